#!/usr/bin/env node
/* The event stream of `kavka web`, read as the page reads it: what it costs, and whether its changes
 * add up to the whole state. A proxy in front of the broker counts the requests.
 *
 *	stream.mjs [PARTITIONS [SEED]]
 */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import net from "node:net";
import os from "node:os";
import { promisify } from "node:util";
import zlib from "node:zlib";

const top = new URL("../../", import.meta.url).pathname;
const KAVKA = process.env.KAVKA_BIN ?? `${top}build/release/kavka`;
const PARTITIONS = Number(process.argv[2] ?? 1000);
const [API_FETCH, API_LIST_OFFSETS, API_METADATA] = [1, 2, 3];
const VIEWERS = 30;
const BYTES_PER_SECOND_MAX = 50000;
const FETCHED_BYTES_PER_MS = 500;

const source = fs.readFileSync(`${top}cmd/extras/web/page/changes.js`, "base64");
const { patched } = await import(`data:text/javascript;base64,${source}`);
const home = fs.mkdtempSync(`${os.tmpdir()}/kavka-stream-`);
const env = { ...process.env, HOME: home, XDG_STATE_HOME: home, XDG_CONFIG_HOME: home };
const processes = [];
let seed = Number(process.argv[3] ?? 1);
/* What the proxy has seen: requests by API key, and the bytes on connections that fetch. */
const proxied = { requests: new Array(128).fill(0), fetchedBytes: 0 };

function random(below) {
	seed = (seed * 48271) % 2147483647;
	return seed % below;
}

function kavka(words, input = "") {
	const running = promisify(execFile)(KAVKA, words, { env });

	running.child.stdin.on("error", () => {}).end(input);
	return running;
}

/* Starts a server and returns the port in its first line. */
async function serve(...words) {
	const child = spawn(KAVKA, words, { env, stdio: ["ignore", "pipe", "ignore"] });

	processes.push(child);
	return Number(/:(\d+)/.exec((await once(child.stdout, "data"))[0])[1]);
}

async function listener() {
	const server = net.createServer().listen(0, "127.0.0.1");

	await once(server, "listening");
	return server;
}

function relay(client, port) {
	const broker = net.connect(port, "127.0.0.1");
	let unread = Buffer.alloc(0);
	let isFetching = false;

	broker.on("data", (data) => (proxied.fetchedBytes += isFetching ? data.length : 0));
	client.on("data", (data) => {
		unread = Buffer.concat([unread, data]);
		while (unread.length >= 4 && unread.length >= 4 + unread.readInt32BE()) {
			proxied.requests[unread.readInt16BE(4)]++;
			isFetching = unread.readInt16BE(4) === API_FETCH;
			unread = unread.subarray(4 + unread.readInt32BE());
		}
	});
	for (const socket of [client, broker]) socket.setNoDelay().on("error", () => {});
	client.pipe(broker).pipe(client);
}

class Viewer extends EventEmitter {
	state = null;
	log = null;
	bytes = 0;
	wholeCount = 0;
	updateCount = 0;

	async open(port, isCompressed = true, query = "") {
		const headers = { "Accept-Encoding": isCompressed ? "br, gzip" : "gzip;q=0" };
		const path = `/api/changes${query}`;
		const request = http.get({ host: "127.0.0.1", port, path, headers });

		[this.response] = await once(request, "response");
		assert.equal(this.response.headers["content-encoding"], isCompressed ? "gzip" : undefined);
		this.response.on("error", () => {});
		return this;
	}

	read() {
		const { response } = this;
		const text = response.headers["content-encoding"]
			? response.pipe(zlib.createGunzip())
			: response;
		let unread = "";

		response.on("data", (data) => (this.bytes += data.length));
		text.setEncoding("utf8").on("data", (data) => {
			const events = (unread + data).split("\n\n");

			unread = events.pop();
			for (const event of events) this.take(.../^event: ([\w-]+)\ndata: (.*)$/s.exec(event));
		});
		return this;
	}

	take(_, kind, data) {
		if (kind === "log") this.log = JSON.parse(data);
		if (kind === "log-changes") this.log = patched(this.log, JSON.parse(data));
		if (kind !== "cluster" && kind !== "changes") return;
		this.wholeCount += kind === "cluster";
		this.updateCount++;
		this.state = kind === "cluster" ? JSON.parse(data) : patched(this.state, JSON.parse(data));
		this.emit("update");
	}

	async until(condition) {
		while (!this.state || !condition(this.state)) await once(this, "update");
	}

	updates(count) {
		const end = this.updateCount + count;

		return this.until(() => this.updateCount >= end);
	}
}

/* Compares the viewer's state with the whole state that a new viewer gets of the same sample. */
async function assertCurrent(viewer, port) {
	const seen = new Map();
	const note = () => seen.set(viewer.state.timestamp, structuredClone(viewer.state));

	note();
	viewer.on("update", note);
	const fresh = (await new Viewer().open(port)).read();
	const whole = await new Promise((resolve) =>
		fresh.once("update", () => resolve(structuredClone(fresh.state))),
	);

	fresh.response.destroy();
	await viewer.until(({ timestamp }) => timestamp >= whole.timestamp);
	viewer.off("update", note);
	/* A viewer on a slow machine may skip a sample. */
	if (!seen.has(whole.timestamp)) await assertCurrent(viewer, port);
	else assert.deepEqual(seen.get(whole.timestamp), whole);
}

async function changesAddUp(viewer, port) {
	const topics = new Set();

	for (let step = 0; step < 12; step++) {
		const topic = `t${random(5)}`;
		const group = `<é "${random(3)}">`;

		if (!topics.has(topic)) {
			await kavka(["topics", "create", topic, "-p", `${1 + random(4)}`, "--wait"]);
			await kavka(["producer", topic], "a\n".repeat(1 + random(9)));
			topics.add(topic);
		} else if (random(2)) {
			await kavka(["consumer", topic, "--group", group, "--from-beginning", "--exit"]);
		} else {
			await kavka(["topics", "delete", topic, "--wait"]);
			topics.delete(topic);
		}
		await viewer.until(
			(state) => state.topics.some((one) => one.topic === topic) === topics.has(topic),
		);
		await assertCurrent(viewer, port);
	}
	assert.ok(viewer.state.groups.length > 0, "this seed creates no group");
	assert.ok(viewer.wholeCount < viewer.updateCount / 2, "it was sent whole states");
}

async function viewersShareSamples(viewer, port) {
	const others = [];

	while (others.length < VIEWERS - 1) others.push(await new Viewer().open(port));
	for (const other of others) other.response.resume();
	await viewer.updates(1);
	const before = { requests: proxied.requests[API_METADATA], at: viewer.state.timestamp };

	await viewer.updates(4);
	const requests = proxied.requests[API_METADATA] - before.requests;
	/* A sample is due twice a second. The proxy may have seen some that have not arrived yet. */
	const samples = (Date.now() - before.at) / 500 + 2;

	console.log(`# ${VIEWERS} viewers: ${requests} Metadata requests for 4 updates`);
	assert.ok(requests >= 3 && requests <= 2 * samples);
	for (const other of others) other.response.destroy();
}

/* Each batch is more than the sampler may fetch in the time that it takes to write the next. */
async function logOfABusyTopicIsCheap(viewer, port) {
	const [partitions, batchBytes] = [3, 800000];
	const batch = `${"x".repeat(batchBytes / 20 - 100)}\n`.repeat(20);
	const options = [`batch.size=${batchBytes}`, "linger.ms=5000"].map(
		(config) => `--command-property=${config}`,
	);
	/* With a format, the producer fetches no sample, which the proxy would count. */
	const produce = ["producer", "busy", "--value-format=string"];
	const viewers = [];
	let writtenBytes = 0;

	await kavka(["topics", "create", "busy", "-p", `${partitions}`, "--wait"]);
	const before = { ...structuredClone(proxied), at: Date.now() };
	const since = (key) => proxied.requests[key] - before.requests[key];

	while (viewers.length < VIEWERS)
		viewers.push((await new Viewer().open(port, true, "?log=busy")).read());
	for (let i = 0; i < 10; i++) {
		await kavka([...produce, "-p", `${i % partitions}`, ...options], batch);
		writtenBytes += batch.length;
		await viewer.updates(1);
	}
	for (const one of viewers)
		await one.until(() => one.log?.partitions.some(({ entries }) => entries.length > 0));
	const ms = Date.now() - before.at;
	const [fetches, listings] = [since(API_FETCH), since(API_LIST_OFFSETS)];
	const fetchedBytes = proxied.fetchedBytes - before.fetchedBytes;
	const samples = ms / 500 + 2;

	console.log(
		`# ${VIEWERS} viewers of a log for ${ms} ms: ${listings} ListOffsets, ${fetches} Fetch, ` +
			`${fetchedBytes} of ${writtenBytes} bytes; ${viewers[0].bytes} bytes to each`,
	);
	/* Four for the log, and up to two for the cluster. */
	assert.ok(listings <= 6 * samples && fetches <= samples);
	assert.ok(fetchedBytes > 0 && fetchedBytes <= ms * FETCHED_BYTES_PER_MS + 2 * batchBytes);

	/* It takes some samples to notice a closed connection. Six outlast the pause after a batch. */
	for (const one of viewers) one.response.destroy();
	for (let round = 0, last = -1; last !== since(API_FETCH); round++) {
		assert.ok(round < 5, "it fetches without viewers");
		last = since(API_FETCH);
		await kavka(produce, "more\n");
		await viewer.updates(6);
	}
	await kavka(["topics", "delete", "busy", "--wait"]);
}

/* Bytes for each second of the server's own timestamps, so a slow machine only lowers it. */
async function assertRate(viewer, what, between) {
	await viewer.updates(1);
	const before = { bytes: viewer.bytes };

	await viewer.updates(1);
	before.at = viewer.state.timestamp;
	for (let i = 0; i < 4; i++) {
		await between();
		await viewer.updates(1);
	}
	const bytes = viewer.bytes - before.bytes;

	/* The pause after an update pays for it. */
	await viewer.updates(1);
	const rate = Math.round((1000 * bytes) / (viewer.state.timestamp - before.at));

	console.log(`# ${PARTITIONS} partitions, ${what}: ${bytes} bytes, ${rate} bytes/s`);
	assert.ok(rate < BYTES_PER_SECOND_MAX);
	return bytes;
}

function writeEverywhere() {
	const lines = Array.from({ length: PARTITIONS }, (_, partition) =>
		`${JSON.stringify({ partition, value: "a" })}\n`.repeat(1 + random(4)),
	);

	return kavka(["producer", "wide", "--input", "json"], lines.join(""));
}

async function largeClusterIsCheap(viewer, port) {
	await kavka(["topics", "create", "wide", "-p", `${PARTITIONS}`, "--wait"]);
	await viewer.until(({ topics }) =>
		topics.find(({ topic }) => topic === "wide")?.partitions.every((p) => p.bytes === 0),
	);
	await viewer.updates(1);
	assert.ok((await assertRate(viewer, "idle", () => {})) < 4000);
	await assertRate(viewer, "all written to", writeEverywhere);
	await assertCurrent(viewer, port);
}

/* Long random names do not compress. With many partitions, their CPU time would set the pace. */
async function largeChangesArePaced(_, port) {
	await kavka(["topics", "create", "narrow", "-p", "1", "--wait"]);
	const viewer = (await new Viewer().open(port)).read();
	const name = () => Array.from({ length: 32000 }, () => random(36).toString(36)).join("");
	const create = () =>
		kavka(["groups", "reset", "--create", name(), "-t", "narrow", "--to-earliest", "--execute"]);
	const bytes = await assertRate(viewer, "long group names", () =>
		Promise.all([create(), create(), create()]),
	);

	assert.ok(bytes > 2 * BYTES_PER_SECOND_MAX);
}

async function stalledViewerResynchronizes(viewer, port) {
	const stalled = await new Viewer().open(port, false);

	/* More than the buffers of both sockets hold. */
	for (let sent = 0; sent < 8000; sent += PARTITIONS) {
		await writeEverywhere();
		await viewer.updates(1);
	}
	await viewer.updates(2);
	const { timestamp } = viewer.state;

	await stalled.read().until((state) => state.timestamp >= timestamp);
	assert.ok(stalled.wholeCount >= 2, "the samples were queued for it");
	viewer.response.destroy();
	await assertCurrent(stalled, port);
	stalled.response.destroy();
}

try {
	const [proxy, placeholder] = [await listener(), await listener()];
	/* The broker prints only its advertised port, so it cannot pick its own. */
	const brokerPort = placeholder.address().port;

	await once(placeholder.close(), "close");
	proxy.on("connection", (client) => relay(client, brokerPort));
	env.KAVKA_BOOTSTRAP_SERVERS = `127.0.0.1:${proxy.address().port}`;
	await serve(
		...["broker", "--listen", `127.0.0.1:${brokerPort}`, "--data", `${home}/data`],
		...["--advertise", env.KAVKA_BOOTSTRAP_SERVERS],
	);
	const port = await serve("web", "--listen", "0", "--share-records", "busy");
	const viewer = (await new Viewer().open(port)).read();

	await viewer.updates(1);
	for (const test of [
		changesAddUp,
		viewersShareSamples,
		logOfABusyTopicIsCheap,
		largeClusterIsCheap,
		stalledViewerResynchronizes,
		/* Last: its groups slow the updates, so a stall would reach the idle timeout. */
		largeChangesArePaced,
	]) {
		await test(viewer, port);
		console.log(`ok ${test.name}`);
	}
} catch (error) {
	console.log("not ok", error);
	process.exitCode = 1;
}
await Promise.all(processes.map((child) => child.kill("SIGKILL") && once(child, "exit")));
fs.rmSync(home, { recursive: true });
process.exit();
