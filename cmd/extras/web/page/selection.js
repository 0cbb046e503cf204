/* Translates a selection of records into the consumer's options. */
import { instant, TIME_PATTERN } from "./words.js";

const NAME = String.raw`[\p{L}\p{N}_$@ -]+`;
const FILTER = new RegExp(
	String.raw`^\.?(${NAME}(?:\.${NAME}|\[\d+\])*?)\s*(?:(==?|!=|[<>]=?)\s*("[^"]*"|[^"<>=]+))?$`,
	"u",
);
const NUMBER = /^-?((0|[1-9]\d*)(\.\d+)?|\.\d+)(e[+-]?\d+)?$/i;
const CONJUNCTION = /\s(and|or)\s|&&|\|\|/i;
const DATE_LIKE = /^(\d{4}([-./])\d\d?\2\d|\d\d?([-./])\d\d?\3\d{4})/;
const TIME = new RegExp(`^${TIME_PATTERN}$`);

/* A jq filter that gives milliseconds since 1970, from those or from ISO 8601, which is in `zone`
 * unless it has an offset. fromdate takes neither fractions nor offsets. */
function jqInstant(zone) {
	const parts =
		"^(?<d>[0-9-]{10})([T ](?<t>[0-9:]{5})(:(?<s>[0-9.]+))?)? ?(?<z>Z|[+-][0-9:]{4,5})?$";
	const minutes = "(.[1:3] | tonumber) * 60 + (.[-2:] | tonumber)";
	const offset = `if . == "Z" then 0 elif .[:1] == "-" then -(${minutes}) else ${minutes} end`;

	return (
		`if type == "number" then . else capture("${parts}") | ` +
		`(.d + "T" + (.t // "00:00") + ":00Z" | fromdate) * 1000 + (.s // "0" | tonumber) * 1000 - ` +
		`(.z // "${zone}" | ${offset}) * 60000 end`
	);
}

function jqStep(name) {
	if (/^\d+$/.test(name)) return `[${name}]`;
	return /^[a-z_]\w*$/i.test(name) ? `.${name}` : `.${JSON.stringify(name)}`;
}

/* A field filter, such as "customer.id", "paid=true" or "total>7.5", as a jq condition. The `?`
 * drops the values that lack the path. A number or a boolean also matches its text in a string,
 * which is how many programs write 64-bit integers. */
function condition(filter) {
	const [, names, sign, value] = filter.trim().match(FILTER) ?? [];
	const isQuoted = value?.startsWith('"');

	if (!names || CONJUNCTION.test(isQuoted ? names : filter))
		throw new Error(
			`The field filter "${filter}" is invalid. Expected a path, and optionally one ` +
				'comparison (=, !=, <, <=, > or >=), such as customer.id=7. Put text with signs or ' +
				'"and" in quotes: name="a<b".',
		);
	const path = names.trim().match(/[^.[\]]+/g).map(jqStep).join("").replace(/^\[/, ".[");
	const operator = sign === "=" ? "==" : sign;

	if (!sign) return `(${path})? != null`;
	if (NUMBER.test(value)) return `(${path} | tonumber)? ${operator} ${value}`;
	if (/^(true|false)$/.test(value)) return `(${path} | tostring)? ${operator} "${value}"`;
	if (value === "null") return `(${path})? ${operator} null`;
	const text = isQuoted ? value.slice(1, -1) : value;

	if (TIME.test(text)) {
		const time = instant(text);
		const zone = time.match(/Z$|[+-]\d\d:\d\d$/)[0];

		return `(${path} | ${jqInstant(zone)})? ${operator} ${Date.parse(time)}`;
	}
	if (/[<>]/.test(sign) && !isQuoted && DATE_LIKE.test(text))
		throw new Error(
			`The field filter "${filter}" is invalid. Expected a time such as ` +
				"2027-01-08 09:00, or text in quotes.",
		);
	/* jq orders values of all types. */
	return `(${path}${/[<>]/.test(sign) ? " | strings" : ""})? ${operator} ${JSON.stringify(text)}`;
}

/* The command that reads a selection, as records.js describes it. Throws if that is invalid. */
export function readOrder(topic, selection) {
	const { from, at, partition, key, text, header, field, format, keys, limit } = selection;
	const which = {
		newest: () => ({ tail: limit }),
		live: () => ({ tail: limit }),
		before: () => ({ offset: Math.max(0, at - limit), until: at, exit: true }),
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
			"isolation-level": "read_committed",
			"grep-key": key,
			grep: text,
			"has-header": header,
			jq: field && condition(field),
			"key-format": keys ?? "auto",
			"value-format": format ?? "auto",
			"raw-on-error": true,
		},
	};
}
