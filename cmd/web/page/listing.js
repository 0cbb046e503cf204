/* A searchable table of what a command prints. */
import { el, setText } from "./dom.js";
import { run } from "./server.js";
import { table } from "./table.js";

/* `rows(output)` gives the rows; the other fields are those of table(). Returns the element, whose
 * `change(edit)` replaces the rows by `edit(rows)`. */
export function listing({ order, rows = (output) => output, ...layout }) {
	const list = table({ key: (row) => JSON.stringify(row), ...layout });
	const error = el("p.error", { role: "alert" });
	const search = el("input", {
		type: "search",
		placeholder: "Search",
		"aria-label": `Search ${layout.label}`,
		input: draw,
	});
	const refresh = el("button.quiet", { type: "button", click: load }, "Refresh");
	let all = [];

	function draw() {
		const wanted = search.value.toLowerCase();
		const matches = (row) =>
			layout.columns.some(
				([, value, , kind]) =>
					kind !== "actions" && `${value(row)}`.toLowerCase().includes(wanted),
			);

		list.update(all.filter(matches));
	}

	async function load() {
		try {
			all = rows((await run(order)).output);
			setText(error, "");
			draw();
		} catch (problem) {
			setText(error, problem.message);
		}
		list.node.hidden = error.textContent !== "";
	}

	list.node.hidden = true;
	load();
	return Object.assign(el("div", el("div.tools", search, refresh), error, list.node), {
		change(edit) {
			all = edit(all);
			draw();
		},
	});
}
