// @ts-check
// The corners of resuming that the scenarios cannot time. A held id has the same code as a client.

import assert from "node:assert/strict";
import { test } from "node:test";
import { codes } from "../../../../../web/imroute.js";
import { startHolder } from "./fake_node.mjs";

const TO_LOBBY = { kind: "group", to: "lobby" };

/** @param {import("node:test").TestContext} t */
async function withTicket(t) {
  const rig = await startHolder(t);
  const bob = rig.holder.hold("bob", { groups: Array.from({ length: 65 }, (_, i) => `g${i}`) }); // one more than a login names
  /** @type {boolean[]} */
  const gaps = [];
  bob.on("resume", (gap) => gaps.push(gap));
  await rig.line.welcome();
  assert.deepEqual(rig.line.written.map((f) => f.type), ["join", "resume"]);
  rig.line.say({ type: "resume", slot: 1, ticket: "a" });
  return { ...rig, bob, gaps };
}

test("the count includes repeats and the rest of the former session, and stored messages have their own", async (t) => {
  const { line, nextLine } = await withTicket(t);
  for (const kind of ["group", "all", "others", "prefix", "user", undefined]) line.deliver(1, "", { kind, id: "1" });
  line.deliver(1, "", { ...TO_LOBBY, seq: "1", at: "1" });
  line.say({ type: "goaway", code: codes.draining, addrs: ["n2:1"] });
  const next = await nextLine();
  await next.welcome();
  line.deliver(1, "late", TO_LOBBY);
  line.say({ type: "kick", slot: 1, code: codes.superseded });
  assert.deepEqual(next.take("resume"), [{ type: "resume", ticket: "a", received: "5", count: 2, slot: 1 }]);
});

test("a rejoin that fails for the moment is repeated, and then is a gap", async (t) => {
  const { line, nextLine, pass, gaps, bob } = await withTicket(t);
  line.break();
  const next = await nextLine();
  await next.welcome();
  next.say({ type: "result", slot: 1, id: next.take("join")[0].id, code: codes.busy });
  next.say({ type: "resume", slot: 1, ticket: "b" });
  await pass(500);
  assert.deepEqual(gaps, [false]);
  next.say({ type: "result", slot: 1, id: next.take("join")[0].id, code: codes.joined });
  assert.deepEqual([gaps, bob.groups.length], [[false, true], 65]);
});

test("an id leaves a session without resume, and keeps its ticket for the next one", async (t) => {
  const { line, nextLine, bob, pass } = await withTicket(t);
  /** @type {string[]} */
  const reasons = [];
  bob.on("state", (state) => state.kind === "closed" && reasons.push(state.text));
  line.break();
  const next = await nextLine();
  await next.welcome({ resume: false });
  assert.equal(reasons.at(-1), "node n1 cannot resume sessions at present");
  assert.deepEqual(next.written.map((f) => f.type), ["bye"]);
  await pass(1000);
  await next.welcome();
  assert.deepEqual(next.take("resume").map((f) => f.ticket), ["a"]);
});

test("a fenced id needs no resume", async (t) => {
  const { holder, line } = await startHolder(t, { fenced: true });
  const room = holder.hold("room");
  await line.welcome();
  assert.deepEqual([room.error, line.take("resume")], [null, []]);
  await room.ready;
});

test("the gaps that no listener handles share a line of the log", async (t) => {
  const { holder, line, pass, logged } = await startHolder(t);
  for (const id of ["ann", "bob", "cat"]) holder.hold(id);
  holder.hold("dan").on("resume", () => {});
  await line.welcome();
  for (const slot of [1, 2, 3, 4]) line.say({ type: "resume", slot, ticket: "a", gap: true });
  await pass(2_000);
  assert.deepEqual(logged, ['imroute: ann and 2 more: messages may be missing; listen for the event "resume" to reload the state']);
});

test("resume: false applies to one id, or to all", async (t) => {
  const { holder, line } = await startHolder(t, { resume: false });
  holder.hold("ann");
  holder.hold("bob", { resume: true });
  assert.deepEqual((await line.welcome()).map((f) => f.resume), [undefined, true]);
});
