// @ts-check
// The corners of the option resume that the scenarios cannot time. A held id has the same code as a client.

import assert from "node:assert/strict";
import { test } from "node:test";
import { codes } from "../imroute.js";
import { startHolder } from "./fake_node.mjs";

const TO_LOBBY = { kind: "group", to: "lobby" };

/** @param {import("node:test").TestContext} t */
async function withTicket(t) {
  const rig = await startHolder(t, { resume: true });
  const bob = rig.holder.hold("bob", { groups: Array.from({ length: 65 }, (_, i) => `g${i}`) }); // one more than a login names
  /** @type {boolean[]} */
  const gaps = [];
  bob.on("resume", (gap) => gaps.push(gap));
  await rig.line.welcome({ resume: true });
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
  await next.welcome({ resume: true });
  line.deliver(1, "late", TO_LOBBY);
  line.say({ type: "kick", slot: 1, code: codes.superseded });
  assert.deepEqual(next.take("resume"), [{ type: "resume", ticket: "a", received: "5", count: 2, slot: 1 }]);
});

test("a rejoin that fails for the moment is repeated, and then is a gap", async (t) => {
  const { line, nextLine, pass, gaps, bob } = await withTicket(t);
  line.break();
  const next = await nextLine();
  await next.welcome({ resume: true });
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
  await next.welcome();
  assert.equal(reasons.at(-1), "node n1 is too old for this SDK: upgrade the cluster to 0.8.0 or later");
  assert.deepEqual(next.written.map((f) => f.type), ["bye"]);
  await pass(1000);
  await next.welcome({ resume: true });
  assert.deepEqual(next.take("resume").map((f) => f.ticket), ["a"]);
});

test("a fenced id needs no resume", async (t) => {
  const { holder, line } = await startHolder(t, { resume: true, fenced: true });
  const room = holder.hold("room");
  await line.welcome({ handover: 1 });
  assert.deepEqual([room.error, line.take("resume")], [null, []]);
  await room.ready;
});
