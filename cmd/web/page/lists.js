/* ACLs, transactions and schemas: views of what one command lists. */
import { address, el, linkTo, setText } from "./dom.js";
import { listing } from "./listing.js";
import { readable } from "./records.js";
import { shellRun, shellShow } from "./shell.js";
import { count } from "./words.js";

export function listView(layout) {
	shellShow(layout.order);
	return {
		title: layout.label,
		node: el("div", el("header.head", el("h1", layout.label)), listing(layout)),
	};
}

export function aclsView() {
	return listView({
		order: { command: "acls list" },
		label: "ACLs",
		empty: "No such ACL.",
		columns: [
			["Principal", (acl) => acl.principal],
			["Permission", (acl) => acl.permissionType],
			["Operation", (acl) => acl.operation],
			["Resource", (acl) => acl.resourceType],
			["Name", (acl) => acl.name],
			["Pattern", (acl) => acl.patternType],
			["Host", (acl) => acl.host, String, "minor"],
		],
	});
}

export function transactionsView() {
	return listView({
		order: { command: "transactions list" },
		label: "Transactions",
		empty: "No such transactional id.",
		columns: [
			["Transactional id", (one) => one.transactionalId],
			["State", (one) => one.state],
			["Producer id", (one) => one.producerId, JSON.stringify, "number minor"],
			["Coordinator", (one) => one.coordinator, String, "number minor"],
		],
	});
}

function oneSubject([subject, version = "latest"]) {
	const state = el("p.intro", { role: "status" });
	const text = el("pre.schema");
	const link = (one) => el("a", { href: address("schemas", subject, one) }, one);

	shellRun({ command: "registry show", arguments: [subject, version] })
		.then(({ output: [one] }) => {
			setText(state, `Version ${one.version}, id ${one.id}, ${one.type}`);
			setText(text, readable(one.schema));
		})
		.catch((problem) => setText(state, problem.message));
	return {
		title: subject,
		node: el(
			"div",
			el("p.way", el("a", { href: "#schemas" }, "Schemas")),
			[el("h1", subject), state, text, el("h2", "Versions")],
			listing({
				order: { command: "registry versions", arguments: [subject] },
				label: "Versions",
				empty: "No such version.",
				columns: [
					["Version", (one) => one.version, link],
					["Id", (one) => one.id, count, "number"],
				],
			}),
		),
	};
}

export function schemasView({ words }) {
	if (words.length > 0) return oneSubject(words);
	return listView({
		order: { command: "registry list" },
		label: "Schemas",
		empty: "No such subject.",
		columns: [
			["Subject", (one) => one.subject, linkTo("schemas")],
			["Version", (one) => one.version, count, "number"],
			["Id", (one) => one.id, count, "number"],
			["Type", (one) => one.type ?? ""],
		],
	});
}
