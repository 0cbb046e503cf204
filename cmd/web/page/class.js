/* The students of a lab: their progress in the lessons, their grades, partitions and passwords. */
import { openDialog, openNotice } from "./dialog.js";
import { el, setText } from "./dom.js";
import { explanation } from "./listing.js";
import { changeProps } from "./protect.js";
import { cluster, EXIT, run } from "./server.js";
import { shellLine, shellShow } from "./shell.js";
import { table } from "./table.js";
import { count, moment } from "./words.js";

const REFRESH_MS = 5000;
const BARS_MAX = 5; /* with more lessons, their columns are narrow */
const order = { command: "lab students" };

const button = (text, click) => el("button.quiet", { type: "button", click }, text);
const changeButton = (text, click) => el("button.quiet", changeProps(click), text);

const NO_CLASS = [
	"This lab has no students.",
	"`kavka lab up --students FILE` enrols those of a class list, in a new or a secure lab.",
];

function partitionsOf({ prefix }) {
	return cluster.topics
		.filter(({ topic }) => topic.startsWith(prefix))
		.reduce((sum, topic) => sum + topic.partitionCount, 0);
}

function resetPassword({ user, name }) {
	openDialog({
		title: `Reset the password of ${name}?`,
		text:
			"The old invitation stops working. The new one is shown next and contains the " +
			"password, so keep it off the projector.",
		button: "Reset",
		isHarmful: true,
		order: () => ({ command: "lab password", arguments: [user] }),
		done: ({ output: [{ command }] }) =>
			openNotice(
				`New invitation for ${name}`,
				el("p", "Send it privately. The student pastes it into a shell."),
				el("div.same", shellLine(command).node),
			),
	});
}

/* Without a student, for everybody who is enrolled. */
function limitPartitions(student, done) {
	openDialog({
		title: `Limit the partitions of ${student?.name ?? "each student"}`,
		text: "The limit counts all topics of a student. Existing partitions are kept.",
		button: "Set",
		fields: [
			{
				name: "limit",
				label: "Partitions",
				type: "number",
				min: 0,
				value: student?.partitionLimit,
				hint: "Empty for no limit.",
			},
		],
		order: ({ limit = "none" }) => ({
			command: "lab limit",
			arguments: student ? [limit, student.user] : [limit],
		}),
		done,
	});
}

function lessonColumn({ lesson, steps }, kind) {
	const bar = (done) =>
		el(
			"span.steps-done",
			el("progress", { max: steps, value: done, "aria-label": `Steps of ${lesson}` }),
			`${done}/${steps}`,
		);

	return [lesson, (student) => student.done[lesson] ?? 0, steps ? bar : String, kind];
}

/* With the late work of a final grade, or else the recorded passes that no longer hold. */
function gradeStatus({ status, steps, finalAt }) {
	const isOutdated = ({ result, currentResult }) =>
		result === "passed" && currentResult === "failed";
	const [label, test] = finalAt ? ["late", ({ late }) => late] : ["failing now", isOutdated];
	const numbers = steps.filter(test).map(({ step }) => step);

	return numbers.length ? `${status} (${label}: step ${numbers.join(", ")})` : status;
}

const showFinal = (time) => (time ? moment(Date.parse(time)).slice(0, -":00.000".length) : "");

function gradeTable({ ids }) {
	return table({
		label: "Grades",
		key: ({ lesson, user }) => `${lesson} ${user}`,
		columns: [
			["Name", (grade) => grade.name],
			["Lesson", (grade) => grade.lesson],
			["Passed", (grade) => `${grade.passed}/${grade.graded}`],
			["Status", gradeStatus],
			["Final", (grade) => grade.finalAt ?? undefined, showFinal, "optional"],
			...ids.map(({ title }, i) => [title, (grade) => grade.ids[i].value, String, "minor"]),
		],
	});
}

/* Fills `node` while it is on the page. Each student has a command of their own, since a whole class
 * may exceed the time limit of one. */
async function showGrades(node, lessons, students, options) {
	const status = el("p.rest", { role: "status" }, "Grading…");
	const grades = [];
	let list = null;

	node.append(el("h2", options["dry-run"] ? "Grades (preview, not recorded)" : "Grades"), status);
	for (const { lesson } of lessons) {
		for (const { user } of students) {
			if (!node.isConnected) return;
			/* A grade with the status "unknown" comes with a failure. */
			const result = await run({
				command: "lab grade",
				arguments: [lesson, user],
				options,
			}).catch((problem) => problem);
			const grade = result.output?.[0];

			if (!grade) {
				node.append(el("p.error", { role: "alert" }, `${lesson}: ${result.message}`));
				break;
			}
			if (!list) node.append((list = gradeTable(grade)).node);
			grades.push(grade);
			list.update(grades);
		}
	}
	status.remove();
}

export function classView() {
	const error = el("p.error", { role: "alert" });
	const place = el("div");
	const limitAll = changeButton("Limit partitions", () => limitPartitions(null, load));
	const grading = button("Grade", () => toggleGrades({}));
	const preview = button("Preview grades", () => toggleGrades({ "dry-run": true }));
	const grades = el("div");
	const buttons = el("div.buttons", preview, grading, limitAll);
	const timer = setInterval(() => pending === 0 && load(), REFRESH_MS);
	let lessons = null;
	let students = [];
	let list = null;
	let begun = null; /* the lessons that `list` has columns for */
	let pending = 0;
	let loadCount = 0;

	const assigned = () => lessons.filter((lesson) => lesson.assigned);

	/* Only on request: this view may be on the projector. */
	function toggleGrades(options) {
		if (grades.firstChild) grades.replaceChildren();
		else showGrades(grades.appendChild(el("section")), assigned(), students, options);
		place.hidden = preview.hidden = Boolean(grades.firstChild);
		setText(grading, place.hidden ? "Hide grades" : "Grade");
		shellShow(place.hidden ? { command: "lab grade", options } : order);
		grading.focus();
	}

	function actions(user) {
		const student = () => students.find((one) => one.user === user);

		return el(
			"span",
			{ role: "group", "aria-label": user },
			changeButton("Limit", () => limitPartitions(student(), load)),
			changeButton("Reset password", () => resetPassword(student())),
		);
	}

	function draw() {
		if (students.length === 0) return;
		/* Of a lesson that a student ran from a file, only the name is known. */
		const shown = Object.keys(students[0].done)
			.map((lesson) => lessons.find((known) => known.lesson === lesson) ?? { lesson })
			.filter(
				({ lesson, assigned }, i) =>
					i === 0 || assigned || students.some(({ done }) => done[lesson] > 0),
			);
		const columns = shown.map(({ lesson, steps }) => `${lesson}/${steps}`).join();
		const kind = shown.length > BARS_MAX ? "narrow" : "";

		if (columns !== begun) {
			begun = columns;
			list = table({
				label: "Students",
				key: (student) => student.user,
				columns: [
					["Name", (student) => student.name],
					["User", (student) => student.user, String, "minor"],
					...shown.map((lesson) => lessonColumn(lesson, kind)),
					["Partitions", partitionsOf, count, "number"],
					["Limit", (student) => student.partitionLimit, count, "number"],
					["Actions", (student) => student.user, actions, "actions"],
				],
			});
			place.replaceChildren(list.node);
		}
		list.update(students);
	}

	async function load() {
		const number = ++loadCount;

		pending++;
		try {
			/* The teacher may assign a lesson at any time. */
			lessons = (await run({ command: "lab lesson", options: { list: true } })).output;
			const { output } = await run(order);

			/* An earlier read may end after the one that follows a change. */
			if (number === loadCount) students = output;
			setText(error, "");
			limitAll.hidden = false;
			grading.hidden = assigned().length === 0 && !place.hidden;
			preview.hidden = grading.hidden || place.hidden;
			draw();
		} catch (problem) {
			if (problem.exit !== EXIT.notFound || !problem.message.includes("has no students"))
				setText(error, problem.message);
			else if (!place.firstChild) place.append(explanation(NO_CLASS));
		}
		pending--;
	}

	limitAll.hidden = grading.hidden = preview.hidden = true;
	shellShow(order);
	load();
	return {
		title: "Class",
		node: el("div.class", el("header.head", el("h1", "Class"), buttons), error, grades, place),
		tell: draw,
		close: () => clearInterval(timer),
	};
}
