/* The command line that does the same as what was clicked, to copy. */
import { el, setText } from "./dom.js";
import { lineOf, run } from "./server.js";

/* The clipboard of navigator is for https only, and classes open this page by a plain address. */
function copy(code) {
	const selection = getSelection();

	selection.selectAllChildren(code);
	document.execCommand("copy");
	selection.removeAllRanges();
}

/* A line with its button: { node, show(text) }. */
export function shellLine(text = "") {
	const code = el("code", text);
	const button = el(
		"button.quiet",
		{
			type: "button",
			"aria-label": "Copy the command",
			click() {
				copy(code);
				setText(button, "Copied");
			},
			blur: () => setText(button, "Copy"),
		},
		"Copy",
	);

	return {
		node: el("span.line", code, button),
		show(line) {
			setText(code, line);
			/* The command comes after its input, which may be long. */
			if (line.startsWith("printf")) code.scrollTop = code.scrollHeight;
			setText(button, "Copy");
		},
	};
}

/* Shows the line of `order` in `line` as soon as it is known, unless a later one overtakes it. */
export async function showOrder(line, order) {
	line.order = order;
	try {
		const text = await lineOf(order);

		if (line.order === order) line.show(text);
	} catch (error) {
		if (line.order === order) line.show(`# ${error.message}`);
	}
}

const bar = shellLine();

export function shellBar(footer) {
	footer.append(el("span.label", "In a shell"), bar.node);
}

/* In the bar at the foot of the page: what the view shows. */
export function shellShow(order) {
	showOrder(bar, order);
}

/* Runs it for somebody who looks on, so its line is in the bar. */
export async function shellRun(order, signal) {
	shellShow(order);
	return run(order, signal);
}
