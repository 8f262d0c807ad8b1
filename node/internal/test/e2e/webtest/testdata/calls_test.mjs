// @ts-check
// Which changes and queries share a round trip. A held id has the same code as a client.

/** @import { Frame, Line } from "./fake_node.mjs" */
import assert from "node:assert/strict";
import { test } from "node:test";
import { codes } from "../../../../../web/imroute.js";
import { settle, startHolder } from "./fake_node.mjs";

const LOBBY = /** @type {const} */ ({ kind: "group", to: "lobby" });

/** @param {import("node:test").TestContext} t */
async function online(t) {
  const rig = await startHolder(t, { resume: false });
  const ann = rig.holder.hold("ann", { sync: {} });
  await rig.line.welcome();
  await roundTrips(rig.line);
  return { ...rig, ann };
}

/** @type {(line: Line, f: Frame) => void} */
const answer = (line, { id }) => line.say({ type: "result", slot: 1, id, code: codes.ok });

/**
 * Answers frames until there are none, and returns the types of those of each round trip.
 * @param {Line} line
 */
async function roundTrips(line) {
  const trips = [];
  for (await settle(); line.written.length > 0; await settle()) {
    const frames = line.written.splice(0);
    trips.push(frames.map((f) => f.type));
    for (const f of frames) answer(line, f);
  }
  return trips;
}

test("changes share a round trip, also with an earlier query, and a later query follows them", async (t) => {
  const { ann, line } = await online(t);
  const calls = [
    ann.history("bob"), ann.markRead("bob", "1"), ann.react("bob", "1", "+1"), ann.unreact("bob", "1", "+1"), ann.edit("bob", "2", "new"),
    ann.recall("bob", "3"), ann.setMuted("bob", true), ann.joinForGood("lobby"), ann.block("eve"), ann.unread(),
  ];
  answer(line, line.take("fetch")[0]);
  assert.deepEqual(await roundTrips(line), [["mark", "react", "unreact", "edit", "recall", "prefer", "join", "block"], ["unread"]]);
  await Promise.all(calls);
});

test("the number and the size of the changes under way are limited", async (t) => {
  const { ann, line } = await online(t);
  for (let i = 0; i < 150; i++) ann.markRead(`user-${i}`, "1");
  assert.deepEqual((await roundTrips(line)).map((trip) => trip.length), [64, 64, 22]);
  for (let i = 0; i < 3; i++) ann.edit("bob", "1", "x".repeat(200_000));
  assert.deepEqual(await roundTrips(line), [["edit", "edit"], ["edit"]]);
});

test("a change of access is alone in its conversation", async (t) => {
  const { ann, line } = await online(t);
  ann.joinForGood("lobby");
  ann.markRead(LOBBY, "1");
  ann.react(LOBBY, "1", "+1");
  ann.leaveForGood("lobby");
  ann.setMuted("eve", true);
  ann.block("eve");
  assert.deepEqual(await roundTrips(line), [["join", "prefer"], ["mark", "react", "block"], ["leave"]]);
});

test("a recall, a stop and new data are alone at their message", async (t) => {
  const { ann, line } = await online(t);
  ann.setData("bob", "1", {});
  ann.stop("bob", "1");
  ann.recall("bob", "1");
  ann.recall("bob", "2");
  ann.recall("bob", "3");
  assert.deepEqual(await roundTrips(line), [["data", "recall", "recall"], ["stop"], ["recall"]]);
});

test("the next session repeats the changes without a result after its sync, with their numbers", async (t) => {
  const { ann, line, nextLine } = await online(t);
  const cancel = new AbortController();
  const aborted = assert.rejects(ann.edit("bob", "1", "aborted", { signal: cancel.signal }), { reason: "timeout" });
  const calls = ["a", "b", "c"].map((text) => ann.edit("bob", "1", text));
  const [, a, b, c] = line.take("edit");
  assert.ok(Number(a.order) < Number(b.order) && Number(b.order) < Number(c.order));
  answer(line, b);
  cancel.abort();
  line.break();
  const next = await nextLine();
  await next.welcome();
  assert.deepEqual(next.take("edit"), []);
  answer(next, next.take("sync")[0]);
  assert.deepEqual(next.written.map((f) => [f.payload, f.order]), [["a", a.order], ["c", c.order]]);
  await roundTrips(next);
  await Promise.all([aborted, ...calls]);
});

test("a query does not wait for a change that was aborted before it was sent", async (t) => {
  const { ann, line } = await online(t);
  const cancel = new AbortController();
  ann.joinForGood("lobby");
  const aborted = assert.rejects(ann.markRead(LOBBY, "1", { signal: cancel.signal }), { reason: "unavailable" });
  ann.unread();
  cancel.abort();
  assert.deepEqual(await roundTrips(line), [["join"], ["unread"]]);
  await aborted;
});

test("a page lacks the text that the client has recalled during its query", async (t) => {
  const { ann, line } = await online(t);
  const page = ann.history("bob");
  const recalled = ann.recall("bob", "1");
  const [fetch] = line.take("fetch");
  line.say({ type: "entry", slot: 1, re: fetch.id, from: "ann", to: "bob", instance: "9", id: "1", seq: "1", at: "1", time: "1000", payload: "oops" });
  answer(line, line.take("recall")[0]);
  await recalled;
  answer(line, fetch);
  assert.deepEqual((await page).map((m) => [m.text, m.recalled]), [["", true]]);
});
