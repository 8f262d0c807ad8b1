// @ts-check
// Orders of frames that a real node produces only by chance, and the promises of stores to React.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { setImmediate as settle } from "node:timers/promises";
import { Client, codes } from "imroute";

/** A connection whose node the test plays. */
class Socket {
  /** @type {Socket} */
  static last;
  readyState = 1;
  bufferedAmount = 0;
  /** @type {any[]} */
  sent = [];
  onopen = () => {};
  /** @type {(event: {data: string}) => void} */
  onmessage = () => {};
  constructor() {
    Socket.last = this;
  }
  /** @param {string} text */
  send(text) {
    this.sent.push(JSON.parse(text));
  }
  close() {}
  /** @param {object[]} frames */
  async say(...frames) {
    for (const f of frames) this.onmessage({ data: JSON.stringify(f) });
    await settle();
  }
  /**
   * Answers the oldest frame of a type.
   * @param {string} type
   * @param {object[]} parts
   */
  answer(type, parts = [], code = codes.ok) {
    const i = this.sent.findIndex((f) => f.type === type);
    assert.ok(i >= 0, `no ${type} was sent`);
    const [{ id }] = this.sent.splice(i, 1);
    return this.say(...parts.map((f) => ({ id, ...f })), { type: "result", id, code });
  }
}

async function start(environment = {}) {
  const client = new Client({ client: "ann", addrs: ["n1:1"], environment: { WebSocket: Socket, ...environment } });
  const { inbox } = client;
  client.connect();
  await settle();
  const node = Socket.last;
  node.onopen();
  await node.say({ type: "welcome", epoch: "7", instance: "5", node: "n1", revision: 6, receipts: true, resume: true });
  assert.equal(node.sent.find((f) => f.type === "sync").from_now, true);
  await node.answer("sync");
  return { client, inbox, node };
}

/** @type {(type: string, seq: number, more?: object) => object} */
const fromBob = (type, seq, more) =>
  ({ type, from: "bob", to: "ann", instance: "9", id: `${seq}`, epoch: "7", seq: `${seq}`, at: `${seq}`, payload: `m${seq}`, ...more });
/** @type {(seq: number, unread: number) => object[]} */
const listed = (seq, unread) => [{ type: "head", to: "bob", seq: `${seq}`, at: `${seq}`, count: unread }, fromBob("entry", seq)];

/** Starts with three unread messages of bob in the list. */
async function loaded() {
  const world = await start();
  while (world.node.sent.some((f) => f.type === "list")) await world.node.answer("list", listed(3, 3));
  return world;
}

async function messagesCountOnce() {
  const { inbox, node } = await loaded();
  await node.say(fromBob("deliver", 2, { replayed: true }), fromBob("deliver", 3, { replayed: true }));
  assert.equal(inbox.getSnapshot().unread, 3);
  await node.say({ type: "head", to: "bob", seq: "3", count: 3 });
  await node.say(fromBob("deliver", 4)); // overtakes the answer, which is older
  await node.answer("list", listed(3, 3));
  assert.deepEqual([inbox.getSnapshot().unread, inbox.getSnapshot().conversations[0].last?.text], [4, "m4"]);
}

async function anOlderPageBringsNoTextBack() {
  const { inbox, node } = await loaded();
  const thread = inbox.thread("bob");
  const shown = new Set();
  thread.subscribe(() => thread.getSnapshot().messages.forEach((m) => shown.add(m.text)));
  await settle();
  await node.say(fromBob("deliver", 4), { type: "recall", to: "bob", client: "bob", seq: "2", at: "5" });
  await node.answer("fetch", [1, 2, 3].map((seq) => fromBob("entry", seq)));
  assert.deepEqual([...shown], ["m1", "", "m3", "m4"]);
}

async function snapshotsAreStable() {
  const { client, inbox, node } = await loaded();
  const { subscribe, getSnapshot, markRead } = inbox.thread("bob");
  assert.equal(inbox.thread({ kind: "client", to: "bob" }).subscribe, subscribe);
  let calls = 0;
  const stop = subscribe(() => {});
  await settle();
  await node.answer("fetch", [fromBob("entry", 3)]);
  const [list, thread] = [inbox.getSnapshot(), getSnapshot()];
  stop(); // as StrictMode does
  subscribe(() => calls++);
  await node.say({ type: "head", to: "bob", seq: "3", count: 3 });
  await node.answer("list", listed(3, 3));
  await node.answer("fetch");
  assert.ok(inbox.getSnapshot() === list && getSnapshot() === thread && calls === 0 && Object.isFrozen(thread.messages));
  assert.equal(client.connection.getSnapshot(), client.state);

  const marks = [markRead(), markRead()];
  await settle();
  await node.answer("mark");
  await Promise.all(marks);
}

async function aFailedReadIsRepeated() {
  const { inbox, node } = await loaded();
  await node.say({ type: "head", to: "bob", seq: "4", count: 4 });
  await node.answer("list", [], codes.unavailable);
  assert.deepEqual([inbox.getSnapshot().error?.reason, inbox.getSnapshot().unread], ["unavailable", 3]);
  while (!node.sent.some((f) => f.type === "list")) await settle();
  await node.answer("list", listed(4, 4));
  assert.deepEqual([inbox.getSnapshot().error, inbox.getSnapshot().unread], [null, 4]);
}

/** Go's compiler refuses these. */
async function wrongTypesRejectTheCall() {
  const { client, node } = await start();
  const c = /** @type {any} */ (client);
  const calls = [
    c.send("bob", "x", { timeout: "5000" }),
    c.send("bob", "x", { signal: {} }),
    c.send("bob", "x", { keep: true, refs: [null] }),
    c.send(7, "x"),
    c.send("bob", { text: "x" }),
    c.request({ kind: "client", to: "bob" }, "x"),
    c.history(undefined),
    c.history("bob", { before: NaN }),
    c.markRead("bob", 1.5),
    c.markRead("bob", "1", null),
    c.markRead("bob", "1", { signal: AbortSignal.abort() }),
    c.watch(undefined, () => {}),
    c.exchange({ type: "bye" }),
    c.exchange({ type: "mark", seq: 1n }),
    c.close({ timeout: "soon" }),
  ];
  for (const call of calls) await assert.rejects(call);
  assert.deepEqual([client.state.kind, node.sent.map((f) => f.type)], ["connected", ["login", "resume", "list"]]);

  const unknown = assert.rejects(client.exchange({ type: "later" }));
  await node.say({ type: "kick", code: codes.protocol_error });
  await unknown;
  assert.equal(client.error, null);
  await client.close();
  await assert.rejects(client.connect(), { reason: "bye" });
}

async function aUserIsAClient() {
  const { client, inbox } = await loaded();
  assert.equal(inbox.thread({ kind: "user", to: "bob" }), inbox.thread({ kind: "client", to: "bob" }));
  assert.throws(() => inbox.thread({ kind: "user", to: "bob/phone" }), /is a device/);
  await client.close();
}

async function unknownOptionsWarnOnce() {
  const { client, node } = await loaded();
  const { warn } = console;
  /** @type {string[]} */
  const warnings = [];
  console.warn = (text) => warnings.push(text);
  for (const options of [{ kind: "group" }, { kep: true }, { kep: true }, { group: true }]) {
    const sent = client.send("board", "x", /** @type {any} */ (options));
    await settle();
    await node.answer("send", [], codes.delivered);
    await sent;
  }
  console.warn = warn;
  assert.equal(warnings.length, 2);
  assert.match(warnings[0], /"kep".* kind, ack, keep/);
  assert.match(warnings[1], /"group"/);
  await client.close();
}

/** @type {(type: string, seq: number, at: number, more: object) => object} */
const revision = (type, seq, at, more) => ({ type, from: "bob", to: "bob", seq: `${seq}`, at: `${at}`, time: "1", ...more });

async function revisionsOvertakeAPage() {
  const { client, node } = await loaded();
  const page = client.history("bob");
  await node.say(
    revision("edit", 1, 4, { payload: "new" }),
    revision("edit", 2, 5, { payload: "outdated" }),
    revision("append", 3, 7, { offset: 1, payload: "3ab" }), // the entry has a part of it
    revision("append", 3, 8, { offset: 9, payload: "gap" }),
    revision("edit", 1, 9, { to: "cat", payload: "elsewhere" }),
  );
  await node.answer("fetch", [fromBob("entry", 1), fromBob("entry", 2, { revised: "6" }), fromBob("entry", 3, { open: true })]);
  assert.deepEqual((await page).map((m) => m.text), ["new", "m2", "m3ab"]);
}

async function versionsOfAMessageStayApart() {
  const { client, inbox, node } = await loaded();
  /** @type {import("imroute").Revision[]} */
  const pieces = [];
  client.on("revision", (r) => pieces.push(r));
  await node.say(fromBob("deliver", 4, { open: true }), revision("append", 4, 5, { offset: 2, payload: "!" }));
  const { last } = inbox.getSnapshot().conversations[0];
  await node.say(...["a", "b", "b"].map((payload, i) => revision("append", 4, i ? 7 : 6, { offset: 3, payload })));
  const versions = pieces.map((r) => last?.apply(r));
  assert.deepEqual(versions.map((m) => [m?.text, m?.bytes.at(-1)]), [["m4!", 33], ["m4!a", 97], ["m4!b", 98]]);
  assert.equal(versions[0], last);
}

async function aStreamJoinsWritesAndRepeatsPieces() {
  const { client, node } = await start();
  const opening = client.stream("bob");
  await node.say({ type: "result", id: node.sent.find((f) => f.open).id, code: codes.stored, seq: "1" });
  const stream = await opening;
  /** @param {number} code */
  const nextPiece = async (code) => {
    while (!node.sent.some((f) => f.type === "append")) await settle();
    const { offset, payload_b64, end } = node.sent.find((f) => f.type === "append");
    await node.answer("append", [], code);
    return [offset, atob(payload_b64), end];
  };
  stream.write("a");
  await settle();
  stream.write("b");
  stream.write("c");
  const ended = stream.end();
  assert.deepEqual(await nextPiece(codes.timeout), [0, "a", undefined]);
  assert.deepEqual(await nextPiece(codes.ok), [0, "a", undefined]);
  assert.deepEqual(await nextPiece(codes.ok), [1, "bc", true]);
  await ended;
}

async function aSilentStreamSendsAHeartbeatEachSecond() {
  /** @type {Map<() => void, number>} */
  const timers = new Map();
  const { client, node } = await start({
    now: () => 0,
    setTimeout: (/** @type {() => void} */ f, /** @type {number} */ ms) => (timers.set(f, ms), f),
    clearTimeout: (/** @type {() => void} */ f) => timers.delete(f),
  });
  const opening = client.stream("bob");
  await node.say({ type: "result", id: node.sent.find((f) => f.open).id, code: codes.stored, seq: "1", claim: "won" });
  await opening;
  let seconds = 0;
  for (; seconds < 20 && !node.sent.some((f) => f.type === "append"); seconds++) {
    for (const [f, ms] of [...timers]) if (ms === 1000 && timers.delete(f)) f();
    await settle();
  }
  assert.equal(seconds, 1);
}

async function theLaterStateWins() {
  const { inbox, node } = await loaded();
  const club = { kind: "group", to: "club" };
  await node.say({ type: "head", ...club }, { type: "room", ...club, at: "4", data: "1" }, { type: "prefer", ...club, at: "5", muted: true });
  await node.say({ type: "room", ...club, at: "7", data: '{"title":"new"}' });
  await node.answer("list", [{ type: "head", ...club, at: "9", count: 2, data: "2", room_at: "6", own_data: "later", own_at: "8" }]);
  const [{ data, muted, ownData }] = inbox.getSnapshot().conversations;
  assert.deepEqual([data, muted, ownData, inbox.getSnapshot().unread], [{ title: "new" }, false, "later", 5]);
}

async function theUnreadCountFollowsARecall() {
  const { inbox, node } = await start();
  while (node.sent.some((f) => f.type === "list")) await node.answer("list", listed(3, 3));
  await node.say({ type: "recall", to: "bob", client: "bob", seq: "2", at: "4" });
  await node.say({ type: "head", to: "bob", seq: "3", count: 2, recount: true });
  assert.deepEqual([inbox.getSnapshot().unread, node.sent.map((f) => f.type)], [2, ["login", "resume"]]);
}

/**
 * The instance that recipients see for a number of ann's.
 * @param {string} number
 * @param {string} tenant
 */
function hashed(number, tenant) {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(BigInt(number));
  return createHash("sha256").update(bytes).update(tenant).update(Buffer.of(0xff)).update("ann").digest().readBigUInt64BE().toString();
}

async function anOutboxKnowsItsMessagesByTheirKeys() {
  for (const [tenant, id] of [["", "ann"], ["acme", "ann"], ["acme", "ann/phone"]]) { // the token changes the last id
    const client = new Client({ client: id, addrs: ["n1:1"], environment: { WebSocket: Socket } });
    const thread = client.inbox.thread("bob");
    thread.subscribe(() => {});
    client.connect();
    await settle();
    const node = Socket.last;
    node.onopen();
    await node.say({
      type: "welcome", epoch: "7", instance: hashed(node.sent[0].instance, tenant), tenant, client: id === "ann" ? undefined : "ann",
      node: "n1", revision: 6, receipts: true, resume: true,
    });
    assert.equal(node.sent[1].recount, true);
    for (let call; (call = node.sent.find((f) => f.id)); ) await node.answer(call.type, call.type === "fetch" ? [fromBob("entry", 1)] : []);

    const key = thread.enqueue("darn");
    const { instance } = node.sent.find((f) => f.type === "send");
    const shown = () => [...thread.getSnapshot().messages, ...thread.getSnapshot().outbox].map((m) => m.text);
    await node.say(fromBob("deliver", 2, { from: "ann", to: "bob", payload: "darn" })); // another message with that text
    assert.deepEqual(shown(), ["m1", "darn", "darn"]);
    await node.say(fromBob("deliver", 3, { from: "ann", to: "bob", instance: hashed(instance, tenant), payload: "d**n" })); // after a hook
    assert.deepEqual(shown(), ["m1", "darn", "d**n"]);
    assert.deepEqual(thread.getSnapshot().messages.map((m) => client.hasKey(m, key)), [false, false, true]);
    client.abandon();
  }
}

async function onlyLaterLoginsAskForAFreeID() {
  for (const returnIfFree of [false, true]) {
    const client = new Client({ client: "ann", addrs: ["n1:1"], returnIfFree, environment: { WebSocket: Socket } });
    const logins = [];
    let node = Socket.last;
    client.connect();
    for (const answers of [
      [{ type: "kick", code: codes.busy }],
      [{ type: "welcome", epoch: "7", revision: 6, receipts: true, resume: true }, { type: "kick", code: codes.idle_timeout }],
      [{ type: "kick", code: codes.already_online }],
    ]) {
      while (Socket.last === node) await settle();
      node = Socket.last;
      node.onopen();
      logins.push(node.sent[0].if_free === true);
      await node.say(...answers);
    }
    assert.deepEqual([logins, client.error?.reason], [[false, false, returnIfFree], "already_online"]);
  }
}

const tests = [
  theUnreadCountFollowsARecall,
  anOutboxKnowsItsMessagesByTheirKeys,
  onlyLaterLoginsAskForAFreeID,
  aUserIsAClient,
  unknownOptionsWarnOnce,
  messagesCountOnce,
  anOlderPageBringsNoTextBack,
  snapshotsAreStable,
  aFailedReadIsRepeated,
  wrongTypesRejectTheCall,
  revisionsOvertakeAPage,
  versionsOfAMessageStayApart,
  aStreamJoinsWritesAndRepeatsPieces,
  aSilentStreamSendsAHeartbeatEachSecond,
  theLaterStateWins,
];
for (const test of tests) await test();
console.log('"ok"');
