// @ts-check
// The holder against a node that the test plays. The scenarios of the profile holder use real nodes.

/** @import { Message } from "../../../../../web/imroute.js" */
/** @import { Held } from "../../../../../web/holder/index.js" */
import assert from "node:assert/strict";
import { test } from "node:test";
import { codes, faults } from "../../../../../web/imroute.js";
import { Holder, signer } from "../../../../../web/holder/index.js";
import { Line, settle, startHolder } from "./fake_node.mjs";

const FENCED = { fenced: true };
const REQUEST = { timeout_ms: 5_000 };
const NOT_BEGUN = 90;

/** A handler that notes each text, and then waits until the test lets it return. */
function gated() {
  /** @type {string[]} */
  const begun = [];
  let isOpen = false;
  let letGo = () => {};
  return {
    begun,
    /** @param {Message} m */
    onMessage(m) {
      begun.push(m.text);
      return isOpen ? undefined : new Promise((resolve) => (letGo = () => resolve(undefined)));
    },
    async open() {
      isOpen = true;
      letGo();
      await settle();
    },
  };
}

/** @param {Line} line */
const steps = (line) => line.take("ping").map((f) => f.handover);

/** @param {Line} line */
async function credit(line) {
  await settle();
  return line.take("credit").reduce((sum, f) => sum + f.credit, 0);
}

test("idle ids write nothing", async (t) => {
  const { holder, line, pass } = await startHolder(t);
  const bob = holder.hold("bob");
  await line.welcome();
  line.take("resume");
  await pass(130_000);
  assert.deepEqual(line.written, []);
  assert.equal(bob.state.kind, "connected");
});

test("the last receipt of an id precedes its bye, and its step of a handover", async (t) => {
  const { holder, line } = await startHolder(t, FENCED);
  const ids = ["room", "hall"].map((id) => holder.hold(id, { onMessage: (m) => assert.notEqual(m.text, "throw") }));
  await line.welcome();
  for (const slot of [1, 2]) for (const id of ["1", "2", "3"]) line.deliver(slot, "", { id, ack: "owner" });
  ids[0].release();
  line.deliver(2, "throw", { id: "4" });
  line.deliver(2, "on its way", { id: "5", ack: "owner" });
  line.say({ type: "goaway", slot: 2, code: codes.bye, handover: 8, timeout_ms: 5_000 });
  const written = (/** @type {number} */ slot) => line.written.filter((f) => f.slot === slot).map((f) => f.type === "ack" ? f.id : f.type);
  assert.deepEqual([written(1), written(2)], [["1", "3", "ping"], ["1", "3", "ping", "5", "deliver", "bye"]]);
});

test("an id without a listener confirms the repeat of a message that it has had", async (t) => {
  const { holder, line, pass } = await startHolder(t);
  const stop = holder.hold("bob").on("message", () => {});
  await line.welcome();
  line.deliver(1, "", { id: "1", ack: "owner" });
  await settle();
  stop();
  for (const id of ["1", "2"]) line.deliver(1, "", { id, ack: "owner" });
  await pass(100);
  assert.deepEqual(line.take("ack").map((f) => [f.id, f.code]), [["1", undefined], ["1", undefined], ["2", codes.refused]]);
});

test("an id asks its token source again after an empty answer", async (t) => {
  const tokens = ["", "good"];
  const { holder, line, pass } = await startHolder(t);
  const bob = holder.hold("bob", { tokenSource: () => tokens.shift() ?? "" });
  await settle();
  line.say({ type: "kick", slot: line.take("login")[0].slot, code: codes.bad_token });
  await pass(100);
  assert.deepEqual([(await line.welcome())[0].token, bob.state.kind], ["good", "connected"]);
});

test("each id renews its own token", async (t) => {
  let calls = 0;
  const { holder, line, pass } = await startHolder(t, { tokenSource: (id) => `${id} ${++calls}` });
  holder.hold("bob");
  assert.equal((await line.welcome({ token_ms: 3_000 }))[0].token, "bob 2");
  await pass(2_100);
  assert.deepEqual(line.take("renew").map((f) => [f.slot, f.token]), [[1, "bob 3"]]);
});

test("logins beyond the window wait for answers", async (t) => {
  const { holder, line } = await startHolder(t);
  for (let i = 0; i < 2_010; i++) holder.hold(`u${i}`);
  assert.equal((await line.welcome()).length, 2_000);
  assert.equal((await line.welcome()).length, 10);
});

test("a first login may take a minute by default", async (t) => {
  const { holder, line, pass } = await startHolder(t);
  const bob = holder.hold("bob");
  for (let second = 0; second < 60; second++) {
    assert.equal(holder.size, 1);
    line.say({ type: "pong" });
    await pass(1_000);
  }
  await assert.rejects(bob.ready, { reason: "timeout" });
});

test("a refused login is repeated under a new number, and a first one gives up in time", async (t) => {
  const { holder, line, pass } = await startHolder(t);
  const bob = holder.hold("bob", { holdTimeout: 1_000 });
  await settle();
  line.say({ type: "kick", slot: 1, code: 111 });
  await pass(100);
  assert.deepEqual(line.take("login").map((f) => [f.slot, f.attempt, f.if_free]), [[1, "1", undefined], [2, "2", undefined]]);
  await pass(1_000);
  await assert.rejects(bob.ready, { reason: "timeout" });
  assert.deepEqual(line.take("bye").map((f) => f.slot), [1, 2]);
  assert.equal(holder.size, 0);
});

test("a login says whether its socket hides the sender", async (t) => {
  const { holder, line } = await startHolder(t);
  holder.hold("ann");
  holder.hold("bob", { hidesSender: true });
  assert.deepEqual((await line.welcome()).map((f) => f.hides_sender), [undefined, true]);
});

test("a silent node is left within seconds, but not one that is busy with slots", async (t) => {
  const { holder, line, nextLine, pass } = await startHolder(t);
  holder.hold("bob");
  await line.welcome();
  line.answersPings = false;
  for (let i = 0; i < 20; i++) {
    line.deliver(1, "alive");
    await pass(500);
  }
  await assert.rejects(nextLine(), /has not dialled/);
  await pass(5_000);
  const next = await nextLine();
  await pass(100);
  assert.deepEqual((await next.welcome()).map((f) => [f.client, f.if_free]), [["bob", true]]);
});

test("in a drain, the old slot is read to its end, and then its connection closes", async (t) => {
  const { holder, line, nextLine, pass } = await startHolder(t);
  /** @type {string[]} */
  const got = [];
  holder.hold("bob", { onMessage: (m) => got.push(m.text) });
  await line.welcome();
  line.say({ type: "goaway", code: 105, addrs: ["n2:1"] });
  holder.hold("carol");
  const next = await nextLine();
  await pass(100);
  assert.deepEqual((await next.welcome()).map((f) => f.client), ["carol", "bob"]);
  next.deliver(2, "new");
  line.deliver(1, "old");
  assert.equal(line.readyState, 1);
  line.say({ type: "kick", slot: 1, code: 102 });
  assert.deepEqual(got, ["old", "new"]);
  assert.equal(line.readyState, 3);
});

test("a backlog withholds the credit of its own id, unless that awaits an answer", async (t) => {
  const { holder, line } = await startHolder(t);
  const slow = gated();
  const bob = holder.hold("bob", slow);
  holder.hold("carol", { onMessage() {} });
  await line.welcome();
  const flood = (/** @type {number} */ slot) => Array.from({ length: 64 }, () => line.deliver(slot, "x".repeat(4_000)));
  flood(1);
  assert.equal(await credit(line), 0);
  flood(2);
  assert.equal(await credit(line), 64);

  const answer = bob.request("ann", "?");
  assert.equal(await credit(line), 64);
  line.deliver(1, "!", { re: line.take("send")[0].id, re_instance: "9" });
  assert.equal((await answer).text, "!");
  flood(1);
  assert.equal(await credit(line), 0);
  bob.history("ann").catch(() => {});
  await settle();
  assert.equal(await credit(line), 65);
  await slow.open();
  assert.equal(slow.begun.length, 128);
});

test("a message is acknowledged after its handler", async (t) => {
  const { holder, line } = await startHolder(t);
  const slow = gated();
  holder.hold("bob", slow);
  await line.welcome();
  line.deliver(1, "one", { ack: "client" });
  await settle();
  assert.equal(line.take("ack").length, 0);
  await slow.open();
  assert.equal(line.take("ack").length, 1);
});

test("a plain id hands over what was delivered before its loss", async (t) => {
  const { holder, line } = await startHolder(t);
  const slow = gated();
  const bob = holder.hold("bob", slow);
  await line.welcome();
  line.deliver(1, "one");
  line.deliver(1, "two");
  line.say({ type: "kick", slot: 1, code: 101 });
  await slow.open();
  await bob.done;
  assert.deepEqual([slow.begun, bob.error?.reason, bob.unfinished], [["one", "two"], "replaced", false]);
});

test("a fenced id stops before it confirms a kick", async (t) => {
  const { holder, line } = await startHolder(t, FENCED);
  const slow = gated();
  const room = holder.hold("room", slow);
  await line.welcome();
  line.deliver(1, "one");
  line.deliver(1, "two");
  let confirmedEarlier = true;
  room.signal.addEventListener("abort", () => (confirmedEarlier = line.take("bye").length > 0));
  line.say({ type: "kick", slot: 1, code: 103 });
  assert.deepEqual([confirmedEarlier, line.take("bye")], [false, [{ type: "bye", slot: 1 }]]);
  await slow.open();
  assert.deepEqual([slow.begun, room.error?.reason, room.unfinished], [["one"], "kicked", true]);
});

for (const stopped of /** @type {const} */ (["monotonic", "wall"])) {
  test(`no handler begins after a pause that only the ${stopped} clock shows`, async (t) => {
    const { holder, line, clock, logged } = await startHolder(t, FENCED);
    const slow = gated();
    const rooms = [holder.hold("room-1", slow), holder.hold("room-2")];
    await line.welcome();
    line.deliver(1, "one");
    line.deliver(1, "two");
    clock[stopped] += 2_700; // no timer has run
    await slow.open();
    assert.deepEqual(slow.begun, ["one"]);
    assert.deepEqual(rooms.map((room) => room.error?.reason), ["lease_lost", "lease_lost"]);
    assert.deepEqual([line.take("bye"), logged.length], [[{ type: "bye" }], 1]);
  });
}

test("the lease counts from its ping, and ends without a further frame", async (t) => {
  const { holder, line, pass } = await startHolder(t, FENCED);
  const room = holder.hold("room");
  await line.welcome();
  line.answersPings = false;
  await pass(2_000);
  line.say({ type: "pong", sent: "1600", lease_ms: 3000 }); // the answer to the second ping
  await pass(1_150);
  assert.equal(room.signal.aborted, false);
  await pass(50);
  assert.equal(room.error?.reason, "lease_lost");
});

test("a fenced id is lost with its connection, and its kind is declared again", async (t) => {
  const { holder, line, nextLine } = await startHolder(t, FENCED);
  const declared = holder.declare("room-*", { open: () => ({}), rebalance: true });
  const room = holder.hold("room-1");
  await line.welcome();
  line.say({ type: "result", id: line.take("declare")[0].id, code: 200 });
  await declared;
  line.break();
  assert.equal(room.error?.reason, "connection_lost");
  const next = await nextLine();
  assert.deepEqual(next.written.map((f) => [f.type, f.to, f.rebalance]), [["declare", "room-*", false]]);
});

test("a move waits for the handlers, then onFinish, then the results", async (t) => {
  const { holder, line } = await startHolder(t, FENCED);
  const slow = gated();
  /** @type {Held} */
  const room = holder.hold("room", { ...slow, onFinish: () => void room.send("ann", slow.begun.join()) });
  await line.welcome();
  line.deliver(1, "one");
  line.deliver(1, "two");
  room.release();
  assert.deepEqual(steps(line), [5]);
  line.say({ type: "goaway", slot: 1, code: 100, handover: 8, timeout_ms: 5_000 });
  await slow.open();
  const [saved] = line.take("send");
  assert.deepEqual([saved.payload, steps(line)], ["one,two", []]);
  line.say({ type: "result", slot: 1, id: saved.id, code: 1 });
  await settle();
  assert.deepEqual(steps(line), [7]);
  line.say({ type: "kick", slot: 1, code: 100 });
  await room.done;
  assert.deepEqual([room.error?.reason, room.unfinished], ["bye", false]);
});

test("a backlog leaves onFinish a fifth of the time", async (t) => {
  const { holder, line, pass } = await startHolder(t, FENCED);
  const slow = gated();
  const onFinish = t.mock.fn();
  const room = holder.hold("room", { ...slow, onFinish });
  await line.welcome();
  line.deliver(1, "one");
  line.deliver(1, "two", REQUEST);
  line.say({ type: "goaway", slot: 1, code: 101, handover: 8, timeout_ms: 5_000 });
  await pass(4_100);
  assert.equal(onFinish.mock.callCount(), 0);
  await slow.open();
  assert.deepEqual([slow.begun, onFinish.mock.callCount()], [["one"], 1]);
  const [refusal] = line.take("send");
  assert.equal(refusal.fault, NOT_BEGUN);
  line.say({ type: "result", slot: 1, id: refusal.id, code: 1 });
  await settle();
  assert.deepEqual([steps(line), room.unfinished], [[7], true]);
});

for (const fenced of [true, false]) {
  test(`a handler that fails costs its call and its id; fenced: ${fenced}`, async (t) => {
    const { holder, line, logged } = await startHolder(t, { fenced });
    const onMessage = t.mock.fn(() => Promise.reject(new Error("poison")));
    const onFinish = fenced ? t.mock.fn() : undefined;
    const [bad, good] = [holder.hold("bad", { onMessage, onFinish }), holder.hold("good")];
    await line.welcome();
    line.deliver(1, "poison", { ack: "client", ...REQUEST });
    line.deliver(1, "no request");
    line.deliver(1, "next", REQUEST);
    await settle();
    assert.deepEqual(line.take("send").map((f) => f.fault), fenced ? [faults.internal, NOT_BEGUN] : []);
    assert.deepEqual(line.take("deliver").map((f) => f.payload), fenced ? ["no request"] : []);
    if (fenced) {
      assert.deepEqual([steps(line), line.take("bye")], [[6], []]);
      line.say({ type: "goaway", slot: 1, code: codes.bye, handover: 8, timeout_ms: 5_000 });
      await settle();
    }
    assert.equal(line.take("ack").length, 0);
    assert.deepEqual(line.take("bye"), [{ type: "bye", slot: 1 }]);
    assert.deepEqual([onMessage.mock.callCount(), onFinish?.mock.callCount() ?? 0, logged.length], [1, 0, 1]);
    assert.deepEqual([bad.error?.reason, good.error], ["internal", null]);
  });
}

test("the log and the node learn of a handler that is stuck", async (t) => {
  const { holder, line, pass, logged } = await startHolder(t, FENCED);
  const slow = gated();
  holder.hold("room", slow);
  await line.welcome();
  line.deliver(1, "one");
  await pass(40_000);
  await slow.open();
  await pass(10_000);
  assert.deepEqual([steps(line), logged.length], [[12, 12], 1]);
  assert.match(logged[0], /room: a handler has been running/);
});

test("a request whose caller has left is not begun, but every message is", async (t) => {
  const { holder, line, pass, clock } = await startHolder(t);
  const slow = gated();
  /** @type {number[]} */
  const deadlines = [];
  holder.hold("room", { onMessage: (m, { deadline }) => deadlines.push(deadline) && slow.onMessage(m) });
  await line.welcome();
  const arrival = clock.monotonic;
  line.deliver(1, "first");
  line.deliver(1, "impatient", { timeout_ms: 1_000 });
  line.deliver(1, "message");
  line.deliver(1, "patient", REQUEST);
  await pass(1_300);
  await slow.open();
  assert.deepEqual(slow.begun, ["first", "message", "patient"]);
  assert.deepEqual(deadlines, [Infinity, Infinity, arrival + 5_000]);
});

test("a refused message is not acknowledged, and the id goes on", async (t) => {
  const { holder, line } = await startHolder(t);
  holder.hold("device", { onMessage: (m) => m.text && m.replyFault(502, m.text) });
  await line.welcome();
  line.deliver(1, "broken pipe", { id: "1", ack: "client" });
  line.deliver(1, "", { id: "2", ack: "client" });
  await settle();
  assert.deepEqual(line.take("send").map((f) => [f.re, f.fault, f.payload]), [["1", 502, "broken pipe"]]);
  assert.deepEqual(line.take("ack").map((f) => f.id), ["2"]);
});

test("a cancelled request is not begun, also if its cancellation overtakes it", async (t) => {
  const { holder, line } = await startHolder(t, FENCED);
  const slow = gated();
  holder.hold("device", slow);
  await line.welcome();
  for (const id of ["1", "2", "3"]) line.deliver(1, id, { id, ...REQUEST });
  line.deliver(1, "", { id: "5", re: "2", re_instance: "5", fault: 92 });
  line.deliver(1, "", { id: "6", re: "4", re_instance: "5", fault: 92 });
  line.deliver(1, "", { from: "eve", instance: "6", re: "3", re_instance: "5", fault: 92 });
  line.deliver(1, "4", { id: "4", ...REQUEST });
  await slow.open();
  assert.deepEqual(slow.begun, ["1", "3"]);
});

test("a caller cancels the request that it aborts", async (t) => {
  const { holder, line } = await startHolder(t);
  const bob = holder.hold("bob");
  await line.welcome();
  const caller = new AbortController();
  const answer = bob.request("device", "unlock", { signal: caller.signal });
  caller.abort();
  await assert.rejects(answer, { reason: "timeout" });
  const [request, cancellation] = line.take("send");
  assert.deepEqual([cancellation.to, cancellation.re, cancellation.re_instance, cancellation.fault], ["device", request.id, "9", 92]);
});

test("waiting requests keep no taker out, but delivered messages do", async (t) => {
  const { holder, line, pass } = await startHolder(t, FENCED);
  holder.hold("device", { ...gated(), holdTimeout: 3_000 });
  holder.hold("room", gated());
  assert.deepEqual((await line.welcome()).map((f) => f.wait_ms), [3_000, undefined]);
  for (const slot of [1, 2]) {
    line.deliver(slot, "running", { id: "1", ...REQUEST });
    line.deliver(slot, "waiting", { id: "2", ...REQUEST });
    line.deliver(slot, "waiting", { id: "3", ack: slot === 1 ? "client" : undefined });
    line.say({ type: "pong", slot, handover: 9, timeout_ms: 2_000 });
    line.say({ type: "goaway", slot, code: codes.replaced, handover: 8, timeout_ms: 5_000 });
  }
  await pass(1_650);
  const returned = line.take("send");
  assert.deepEqual(returned.map((f) => [f.slot, f.re, f.fault]), [[1, "2", NOT_BEGUN]]);
  assert.deepEqual(line.take("deliver").map((f) => [f.slot, f.id]), [[1, "3"]]);
  for (const { slot, id } of returned) line.say({ type: "result", slot, id, code: codes.delivered });
  await settle();
  assert.deepEqual(line.take("ping").filter((f) => f.slot).map((f) => [f.slot, f.handover]), [[1, 7]]);
});

test("close gives the ids its time, and names those that did not finish", async (t) => {
  const { holder, line, pass } = await startHolder(t, FENCED);
  const pause = (/** @type {number} */ ms) => new Promise((resolve) => setTimeout(resolve, ms));
  holder.hold("slow", { onFinish: () => pause(8_000) });
  holder.hold("stuck", { onFinish: () => pause(80_000) });
  await line.welcome();
  const closed = holder.close({ timeout: 20_000 });
  assert.deepEqual(line.take("ping").map((f) => [f.handover, f.timeout_ms]), [[3, 20_000], [6, undefined], [3, 20_000], [6, undefined]]);
  for (const slot of [1, 2]) line.say({ type: "goaway", slot, code: 100, handover: 8, timeout_ms: 20_000 });
  await pass(8_000);
  assert.deepEqual(steps(line), [7]);
  line.say({ type: "kick", slot: 1, code: 100 });
  await pass(12_000);
  assert.deepEqual(await closed, { unfinished: ["stuck"] });
  await assert.rejects(holder.hold("late").ready, { reason: "bye" });
});

test("a kind opens few ids at a time, reports a failure, and releases idle ids", async (t) => {
  const { holder, line, pass } = await startHolder(t, FENCED);
  /** @type {{resolve: (handlers: object) => void, reject: (err: Error) => void}[]} */
  const opening = [];
  holder.declare("r*", { open: () => assert.fail("a shorter pattern") });
  holder.declare("room-*", { maxOpening: 1, idle: 1_000, open: () => new Promise((resolve, reject) => opening.push({ resolve, reject })) });
  await settle();
  for (const { id } of line.take("declare")) line.say({ type: "result", id, code: 200 });
  for (const to of ["room-1", "room-2", "other"]) line.say({ type: "start", to });
  assert.deepEqual((await line.welcome()).map((f) => [f.client, f.if_free, f.handover]), [["room-1", true, 2], ["room-2", true, 2]]);
  assert.deepEqual(line.take("start"), [{ type: "start", to: "other", code: 6 }]);
  assert.equal(opening.length, 1);
  opening[0].reject(new Error("no database"));
  await settle();
  assert.deepEqual(line.take("ping"), [{ type: "ping", slot: 1, handover: 4, text: "no database" }]);
  opening[1].resolve({});
  await pass(500);
  line.deliver(2, "keeps it");
  await pass(950);
  assert.deepEqual(steps(line), [3]);
  await pass(100);
  assert.deepEqual(steps(line), [5]);
});

test("a final kick of the connection ends all ids", async (t) => {
  const { holder, line } = await startHolder(t);
  const bob = holder.hold("bob");
  await line.welcome();
  line.say({ type: "kick", code: 103 });
  await holder.done;
  assert.deepEqual([holder.error?.reason, bob.error?.reason, holder.size], ["kicked", "kicked", 0]);
});

test("a message that is no frame ends the connection", async (t) => {
  const { line } = await startHolder(t);
  line.onmessage({ data: "{" });
  assert.equal(line.readyState, 3);
});

test("wrong arguments throw, and hold nothing", async (t) => {
  const { holder } = await startHolder(t);
  assert.throws(() => holder.hold("a*"), /client/);
  assert.throws(() => holder.hold("bob", { onFinish() {} }), /fenced/);
  assert.throws(() => holder.hold("bob", { holdTimeout: 0 }), /holdTimeout/);
  await assert.rejects(holder.declare("room-*", { open: () => ({}) }), /fenced/);
  assert.equal(holder.size, 0);
  assert.throws(() => new Holder({ addrs: ["n1:1"], name: "a/b", WebSocket: Line }), /name/);
  assert.throws(() => signer({ key: "c2hvcnQ=" }), /32 bytes/);
  assert.throws(() => signer({ key: "a pass phrase, which is long enough but no base64 at all!" }), /base64/);
});

/**
 * Opens the id job-1 of a kind with sync, whose handler waits for the test, and sends it stored messages.
 * @param {import("node:test").TestContext} t
 * @param {string[]} texts
 */
async function withJobs(t, texts) {
  const rig = await startHolder(t, FENCED);
  const { holder, line } = rig;
  /** @type {string[]} */
  const begun = [];
  let letGo = () => {};
  const onMessage = (/** @type {Message} */ m) => new Promise((resolve) => (begun.push(m.text), (letGo = () => resolve(undefined))));
  const declared = holder.declare("job-*", { sync: true, open: () => ({ onMessage }) });
  await settle();
  line.say({ type: "result", id: line.take("declare")[0].id, code: codes.ok });
  await declared;
  line.say({ type: "start", to: "job-1" });
  await line.welcome();
  line.take("ping");
  line.say({ type: "reset", slot: 1, count: 1 });
  for (const [i, text] of texts.entries()) line.deliver(1, text, { at: String(i + 1), seq: String(i + 1) });
  await settle();
  line.say({ type: "result", slot: 1, id: line.take("ping")[0].id, code: codes.ok, count: 1 });
  await settle();
  const finishOne = () => (letGo(), settle());
  return { ...rig, begun, finishOne };
}

const DUE = { type: "pong", slot: 1, handover: 16 };
const SEALED = { type: "goaway", slot: 1, code: codes.draining, handover: 8, timeout_ms: 5_000 };

test("an idle id moves as soon as it is due", async (t) => {
  const { holder, line } = await startHolder(t, FENCED);
  holder.hold("room", { onMessage() {} });
  await line.welcome();
  line.say(DUE);
  assert.deepEqual(steps(line), [6]);
});

test("an id that is due finishes its long job, and leaves the next one with the messages after it", async (t) => {
  const { line, pass, begun, finishOne } = await withJobs(t, ["long", "next"]);
  line.say(DUE);
  assert.deepEqual(steps(line), [17]);
  line.deliver(1, "live");
  await pass(20_000);
  assert.deepEqual(steps(line), []);
  await finishOne();
  assert.deepEqual(steps(line), [32, 6]);
  line.say(SEALED);
  await settle();
  assert.deepEqual([begun, steps(line), line.take("deliver").map((f) => f.payload)], [["long"], [33], ["live"]]);
});

test("after a short job, a move still works through to a live message", async (t) => {
  const { line, finishOne } = await withJobs(t, ["short", "next"]);
  line.deliver(1, "live");
  line.say(DUE);
  await finishOne();
  assert.deepEqual(steps(line), [17, 32, 6]);
  line.say(SEALED);
  await settle();
  assert.deepEqual([steps(line), line.take("deliver")], [[31], []]);
});

test("close lets a job of minutes finish", async (t) => {
  const { holder, line, pass, begun, finishOne } = await withJobs(t, ["long", "next"]);
  holder.close({ timeout: 600_000 });
  await pass(180_000);
  assert.deepEqual(new Set(steps(line)), new Set([12]));
  await finishOne();
  assert.deepEqual([begun, steps(line)], [["long"], [32, 3, 6]]);
});

test("close leaves a move its time if the handler does not return", async (t) => {
  const { holder, line, pass } = await withJobs(t, ["stuck"]);
  holder.close({ timeout: 20_000 });
  await pass(14_900);
  assert.deepEqual(steps(line), []);
  await pass(100);
  assert.deepEqual(steps(line), [6]);
});

test("an id that is due waits for the handler after a slow one, but not for that after a quick one", async (t) => {
  const { line, pass, begun, finishOne } = await withJobs(t, ["slow"]);
  for (const text of ["quick", "last"]) line.deliver(1, text);
  line.say(DUE);
  await pass(6_000);
  await finishOne();
  assert.deepEqual([begun, steps(line)], [["slow", "quick"], [17, 32]]);
  await finishOne();
  assert.deepEqual([begun, steps(line)], [["slow", "quick", "last"], [6]]);
});

/**
 * Gives jobs to the id in slot 1, in a round that the node begins.
 * @param {Line} line
 * @param {string[]} texts
 * @returns {Promise<number[]>} the code of each job's outcome
 */
async function outcomesOfJobs(line, texts) {
  const outcomes = [];
  for (const [i, text] of texts.entries()) {
    line.say({ type: "reset", slot: 1, count: i + 1, handover: 30 });
    line.deliver(1, text, { at: String(i + 1), handover: 30 });
    await settle();
    line.say({ type: "result", slot: 1, id: line.take("ping")[0].id, code: codes.ok, count: 1 });
    await settle();
    outcomes.push(line.take("ping")[0].code ?? 0);
  }
  return outcomes;
}

test("a job is not done if its listener fails", async (t) => {
  const { holder, line } = await startHolder(t, FENCED);
  t.mock.method(console, "error", () => {});
  holder.hold("room").on("message", (m) => {
    if (m.text === "throws") throw new Error("as the test wants");
    return m.text === "rejects" ? Promise.reject(new Error("as the test wants")) : Promise.resolve();
  });
  await line.welcome();
  assert.deepEqual(await outcomesOfJobs(line, ["throws", "rejects", "succeeds"]), [codes.refused, codes.refused, 0]);
});

test("a late refusal of a job does not fail the next one", async (t) => {
  const { holder, line } = await startHolder(t, FENCED);
  /** @type {Message | undefined} */
  let former;
  holder.hold("room", {
    onMessage(m) {
      former?.replyFault(faults.internal, "too late");
      former = m;
    },
  });
  await line.welcome();
  assert.deepEqual(await outcomesOfJobs(line, ["first", "second"]), [0, 0]);
});
