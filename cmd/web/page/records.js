/* The records of a topic, a page at a time.
 *
 * What is shown stands in the address: from=newest|live|before|beginning|offset|time, at, partition
 * and filters. Records have an order within their partition only, so going on from page to page is
 * for one partition; of all together there are the newest, or those from some point on. */
import { address, el, setText, showEach } from "./dom.js";
import { field, offerFields, openDialog, timeInput, values } from "./dialog.js";
import { download } from "./download.js";
import { cluster, parseExactly, run } from "./server.js";
import { shellRun } from "./shell.js";
import { count, instant, moment, some } from "./words.js";

const PAGE = 50;
const SEARCHED = 1000; /* of the newest records that pass the command's filters */
const SEARCHED_MAX = 100000;
const SHOWN_MAX = 400;
const LIVE_READS_MAX = 4; /* partitions after each sample; a browser opens six connections */
const TEXT_SHOWN = 300; /* characters of a value before it is opened */

/* ---- One record --------------------------------------------------------------------------- */

/* A key or a value as kavka's consumer tells it: text, JSON of a schema, or bytes in base64. */
function plain(record, what) {
	const value = record[what];

	if (value === null || value === undefined) return null;
	return typeof value === "string" ? value : JSON.stringify(value);
}

const identity = ({ partition, offset, timestamp }) =>
	JSON.stringify([partition, offset, timestamp]);

/* JSON in lines, anything else as it is. */
export function readable(text) {
	if (!/^\s*[[{]/.test(text)) return text;
	try {
		return JSON.stringify(parseExactly(text), null, 2);
	} catch {
		return text;
	}
}

function content(record, what) {
	const text = plain(record, what);
	const encoding = record[`${what}Encoding`];

	return [
		el("dt", what === "key" ? "Key" : "Value", encoding && ` (${encoding})`),
		el("dd", text === null ? el("em", "null") : el("pre", readable(text))),
	];
}

function details(record) {
	const headers = record.headers.map(({ key, value, valueEncoding }) =>
		el("li", el("b", key), " ", value ?? "null", valueEncoding && ` (${valueEncoding})`),
	);

	return el(
		"dl",
		el("dt", "Written"),
		el(
			"dd",
			moment(record.timestamp),
			record.timestampType === "LogAppendTime"
				? " by the broker's clock"
				: " by the writer's clock",
		),
		headers.length > 0 && [el("dt", "Headers"), el("dd", el("ul", headers))],
		content(record, "key"),
		content(record, "value"),
	);
}

function recordRow(record) {
	const key = plain(record, "key");
	const value = plain(record, "value");
	const summary = el(
		"summary",
		el("span.place", `${record.partition}/${record.offset}`),
		el("time", moment(record.timestamp)),
		el("span.key", key === null ? "" : key.slice(0, TEXT_SHOWN)),
		el("span.value", value === null ? el("em", "null") : value.slice(0, TEXT_SHOWN)),
	);
	const row = el(
		"details",
		{
			toggle() {
				if (row.children.length === 1) row.append(details(record));
			},
		},
		summary,
	);

	return el("li", row);
}

/* ---- A page of them ----------------------------------------------------------------------- */

const formats = [
	["", "text or JSON"],
	["registry", "by schema (Avro, Protobuf, JSON)"],
	["hex", "hex"],
	["int", "number, 4 bytes"],
	["long", "number, 8 bytes"],
	["double", "fraction, 8 bytes"],
];

/* Whether a JSON value has the field of a filter, "customer.id" or "customer.id=7". */
function hasField(record, filter) {
	const [path, ...wanted] = filter.split("=");
	let value;

	try {
		value = parseExactly(plain(record, "value"));
	} catch {
		return false;
	}
	for (const name of path.trim().replace(/^\./, "").split(".")) {
		if (typeof value !== "object" || !value || !Object.hasOwn(value, name)) return false;
		value = value[name];
	}
	return wanted.length === 0 || (plain({ value }, "value") ?? "null") === wanted.join("=").trim();
}

/* What an address asks for. `limit`: how many records are looked at, or shown. */
function asked(query) {
	const { from = "newest", ...others } = Object.fromEntries(query);
	const isSearch =
		["newest", "live"].includes(from) &&
		Boolean(others.key || others.text || others.header || others.field);

	return {
		from,
		isSearch,
		...others,
		limit: Number(others.limit ?? (isSearch ? SEARCHED : PAGE)),
	};
}

function order(topic, { from, at, partition, key, text, header, format, limit }) {
	const which = {
		newest: () => ({ tail: limit }),
		live: () => ({ tail: limit }),
		before: () => ({ offset: Math.max(0, at - limit), until: at }),
		beginning: () => ({ offset: "beginning", until: "end", "max-messages": limit }),
		offset: () => ({ offset: at, until: "end", "max-messages": limit }),
		time: () => ({ offset: `@${instant(at)}`, until: "end", "max-messages": limit }),
	};

	return {
		command: "consumer",
		options: {
			topic,
			partition,
			...which[from](),
			"grep-key": key,
			grep: text,
			"has-header": header,
			"value-format": format,
		},
	};
}

export function recordsPart({ topic, home, query }) {
	const now = asked(query);
	const sampled = () => cluster.topics.find((other) => other.topic === topic);
	const partitions = sampled()?.partitionCount ?? 1;
	const records = el("ol.records", { "aria-label": "Records" });
	const state = el("p.rest", { role: "status" }, "Reading…");
	const pages = el("nav.pages", { "aria-label": "Pages" });
	const scope = el("p.rest.scope");
	const save = (format, text) =>
		el(
			"button.quiet",
			{ type: "button", disabled: true, click: () => download(topic, format, selected) },
			`Download ${text}`,
		);
	const downloads = [save("jsonl", "JSON"), save("csv", "CSV")];
	let found = [];
	let selected = []; /* by the field filter */
	let isLoading = false;
	/* Where the live view continues, by partition; the one that was read last comes last. */
	let positions = null;
	let topicId = null; /* that the positions belong to */
	let skipped = 0; /* by the live view; offsets include transaction markers, so it is an estimate */
	const form = el(
		"form.tools",
		{
			submit(event) {
				event.preventDefault();
				go(values(form));
			},
			change: () => offerFields(form),
		},
		field({
			name: "partition",
			label: "Partition",
			value: now.partition,
			choices: [["", "all"], ...Array.from({ length: partitions }, (_, i) => [String(i), i])],
		}),
		field({
			name: "from",
			label: "From",
			value: now.from,
			choices: [
				["newest", "the newest"],
				["live", "the newest, live"],
				["beginning", "the beginning"],
				["offset", "an offset"],
				["time", "a time"],
			],
		}),
		field({
			name: "at",
			label: "Offset",
			type: "number",
			min: 0,
			required: true,
			only: ["from", "offset"],
			value: now.from === "offset" && now.at,
		}),
		field({
			name: "at",
			label: "Time",
			...timeInput,
			required: true,
			only: ["from", "time"],
			value: now.from === "time" && now.at,
		}),
		field({ name: "key", label: "Key matches", value: now.key, type: "search" }),
		field({ name: "text", label: "Value matches", value: now.text, type: "search" }),
		field({ name: "header", label: "Header", value: now.header, placeholder: "name=value" }),
		field({ name: "field", label: "Field", value: now.field, placeholder: "customer.id=7" }),
		field({ name: "format", label: "Values are", value: now.format, choices: formats }),
		el("button.main", "Read"),
	);

	function go(wanted) {
		const next = `${home}/records?${new URLSearchParams(wanted)}`;

		if (next === location.hash) load();
		else location.hash = next;
	}

	function link(text, wanted) {
		const next = new URLSearchParams({ ...Object.fromEntries(query), ...wanted });

		return el("a", { href: `${home}/records?${next}` }, text);
	}

	function offerPages() {
		const offsets = found.map((record) => record.offset);
		const first = Math.min(...offsets);
		const last = Math.max(...offsets);
		const links = [];

		if (now.isSearch) {
			if (found.length >= now.limit && now.limit < SEARCHED_MAX)
				links.push(link("Search further back", { limit: 10 * now.limit }));
		} else if (now.partition !== undefined && found.length > 0) {
			if (first > 0 && !now.key && !now.text && !now.header)
				links.push(link("Older", { from: "before", at: first }));
			links.push(link("Newer", { from: "offset", at: last + 1 }));
		} else if (found.length >= now.limit && now.limit < SHOWN_MAX)
			links.push(link("More", { limit: 2 * now.limit }));
		pages.replaceChildren(...links);
	}

	function endOffsets() {
		const all = sampled()?.partitions ?? [];

		return new Map(
			all
				.filter(({ leader, logEndOffset }) => leader !== null && logEndOffset !== null)
				.filter(({ partition }) => partition === Number(now.partition ?? partition))
				.map(({ partition, logEndOffset }) => [partition, logEndOffset]),
		);
	}

	async function readPage() {
		const ends = endOffsets();
		const id = sampled()?.topicId;

		found = (await shellRun(order(topic, now))).output;
		positions = ends;
		topicId = id;
		skipped = 0;
	}

	/* By offset, since --tail selects by timestamp, and a new record may carry an old one. */
	async function readArrived(ranges) {
		const read = ({ partition, end, begin }) =>
			run(order(topic, { ...now, from: "before", partition, at: end, limit: end - begin }));
		const replies = await Promise.all(ranges.map(read));
		/* The first read may have gone past the positions; what it has shown is not skipped. */
		const shown = new Set(found.map(identity));
		const arrived = replies
			.flatMap(({ output }) => output)
			.filter((record) => !shown.has(identity(record)));

		for (const { partition, begin, end } of ranges) {
			const position = positions.get(partition) ?? begin;
			const shownInGap = found.filter(
				(one) => one.partition === partition && one.offset >= position && one.offset < begin,
			);

			skipped += begin - position - shownInGap.length;
			positions.delete(partition);
			positions.set(partition, end);
		}
		skipped += Math.max(0, arrived.length - now.limit);
		found = [...found, ...arrived].slice(-now.limit);
	}

	function follow() {
		const ends = endOffsets();
		const ranges = [];

		if (!sampled()) return;
		/* The first read failed, the topic was created again, or a log was truncated. */
		if (
			sampled().topicId !== topicId ||
			[...ends].some(([partition, end]) => end < positions.get(partition))
		) {
			load();
			return;
		}
		for (const partition of new Set([...positions.keys(), ...ends.keys()])) {
			const end = ends.get(partition);
			const begin = Math.max(positions.get(partition) ?? 0, end - now.limit);

			if (begin < end) ranges.push({ partition, begin, end });
		}
		if (ranges.length > 0) load(() => readArrived(ranges.slice(0, LIVE_READS_MAX)));
	}

	function draw() {
		const isDown = ["newest", "live", "before"].includes(now.from);

		selected = found.filter((record) => !now.field || hasField(record, now.field));
		showEach(
			records,
			(isDown ? selected.toReversed() : selected).slice(0, SHOWN_MAX),
			identity,
			(record) => ({ node: recordRow(record) }),
		);
		setText(
			state,
			(selected.length === 0 ? "No records" : some(selected.length, "record")) +
				(now.field ? ` among ${count(found.length)} read` : "") +
				(selected.length > SHOWN_MAX ? `; ${SHOWN_MAX} are shown` : "") +
				(skipped > 0 ? `; skipped about ${count(skipped)} that arrived too fast` : ""),
		);
		setText(
			scope,
			(now.field
				? `The field filter covers only the ${some(found.length, "record")} that this ` +
					"page has read, and is not part of the command line below. "
				: "") + "Downloads contain only this selection, not the whole topic.",
		);
		for (const button of downloads) button.disabled = selected.length === 0;
		offerPages();
	}

	async function load(read = readPage) {
		isLoading = true;
		try {
			await read();
			draw();
		} catch (error) {
			setText(state, error.message);
		}
		isLoading = false;
	}

	offerFields(form);
	load();
	return {
		node: el(
			"div",
			form,
			el("div.head", state, el("div.buttons", downloads)),
			scope,
			el(
				"div.titles",
				{ "aria-hidden": "true" },
				["Partition/offset", "Written", "Key", "Value"].map((title) => el("span", title)),
			),
			records,
			pages,
		),
		tell() {
			if (now.from === "live" && !isLoading) follow();
		},
	};
}

/* ---- Writing ------------------------------------------------------------------------------ */

export function writeRecord(topic) {
	openDialog({
		title: `Write a record to ${topic}`,
		button: "Write",
		fields: [
			{
				name: "key",
				label: "Key",
				hint: "Records with equal keys go to one partition, in order.",
			},
			{ name: "value", label: "Value", rows: 4 },
			{
				name: "headers",
				label: "Headers",
				rows: 2,
				placeholder: "name=value",
				hint: "One on each line.",
			},
			{
				name: "partition",
				label: "Partition",
				type: "number",
				min: 0,
				hint: "Without it the key decides.",
			},
		],
		order: ({ key, value = "", headers = "", partition }) => ({
			command: "producer",
			options: { topic, verbose: true },
			input: `${JSON.stringify({
				partition: partition && Number(partition),
				key,
				value,
				headers: headers
					.split("\n")
					.filter(Boolean)
					.map((line) => {
						const [name, ...rest] = line.split("=");

						return { key: name, value: rest.join("=") };
					}),
			})}\n`,
		}),
		/* Shows it where it is now. */
		done({ output: [{ partition, offset }] }) {
			location.hash =
				`${address("topics", topic, "records")}?` +
				new URLSearchParams({ partition, from: "offset", at: offset });
		},
	});
}
