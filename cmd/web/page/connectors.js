/* The connectors of a Kafka Connect cluster, their tasks and offsets. */
import { openDialog } from "./dialog.js";
import { el, linkTo } from "./dom.js";
import { listing } from "./listing.js";
import { listView } from "./lists.js";
import { shellShow } from "./shell.js";
import { count } from "./words.js";

const tones = { RUNNING: "good", FAILED: "bad" };
const showState = (state) => el(`span.health.${tones[state] ?? "warn"}`, state);
const showTrace = (trace) =>
	trace ? el("details", el("summary", trace.split("\n")[0]), el("pre.schema", trace)) : "";

const actions = [
	["Pause", "pause", { wait: true }, "Its tasks stop processing records."],
	["Resume", "resume", { wait: true }, "Its tasks continue from their offsets."],
	["Restart", "restart", {}, "The connector and all its tasks are restarted."],
];

function oneConnector(name) {
	const status = { command: "connectors status", arguments: [name] };
	const tables = el("div");
	const buttons = actions.map(([button, verb, options, text]) => {
		const order = () => ({ command: `connectors ${verb}`, arguments: [name], options });
		const click = () => openDialog({ title: `${button} ${name}?`, text, button, order, done: load });

		return el("button.quiet", { type: "button", click }, button);
	});

	function load() {
		tables.replaceChildren(
			listing({
				order: status,
				label: "Tasks",
				empty: "No such task.",
				columns: [
					["Task", (one) => one.task, (task) => String(task ?? "connector")],
					["State", (one) => one.state, showState],
					["Worker", (one) => one.worker ?? "", String, "minor"],
					["Error", (one) => one.trace ?? "", showTrace],
				],
			}),
			el("h2", "Offsets"),
			listing({
				order: { command: "connectors offsets", arguments: [name] },
				label: "Offsets",
				empty: "No such offset.",
				columns: [
					["Partition", (one) => JSON.stringify(one.partition)],
					["Offset", (one) => JSON.stringify(one.offset)],
				],
			}),
		);
	}

	shellShow(status);
	load();
	return {
		title: name,
		node: el(
			"div",
			el("p.way", el("a", { href: "#connectors" }, "Connectors")),
			el("header.head", el("h1", name), el("div.buttons", buttons)),
			tables,
		),
	};
}

export function connectorsView({ words }) {
	if (words.length > 0) return oneConnector(words[0]);
	return listView({
		order: { command: "connectors list" },
		label: "Connectors",
		empty: "No such connector.",
		columns: [
			["Connector", (one) => one.connector, linkTo("connectors")],
			["Type", (one) => one.type ?? "", String, "minor"],
			["State", (one) => one.state, showState],
			["Tasks", (one) => one.tasks, count, "number"],
			["Failed", (one) => one.failedTasks, count, "number"],
			["Class", (one) => one.class ?? "", String, "minor"],
		],
	});
}
