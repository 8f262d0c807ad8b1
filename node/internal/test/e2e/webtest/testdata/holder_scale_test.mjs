// @ts-check
// What many ids of one holder cost, and what happens when a node or the event loop is full. It needs --expose-gc.

/** @import { TestContext } from "node:test" */
/** @import { Message } from "../../../../../web/imroute.js" */
/** @import { HoldOptions, HolderConfig } from "../../../../../web/holder/index.js" */
/** @import { Line } from "./fake_node.mjs" */
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { test } from "node:test";
import { codes } from "../../../../../web/imroute.js";
import { Holder } from "../../../../../web/holder/index.js";
import { SWEEP_EVERY, SeenByID, SeenByIDs } from "../../../../../web/holder/seen.js";
import { settle, startHolder } from "./fake_node.mjs";

const FULL = { type: "kick", code: codes.busy, full: true, retry_ms: 5_000 };

/** @type {(count: number) => number[]} from 1 */
const upTo = (count) => Array.from({ length: count }, (_, i) => i + 1);

/** @type {(line: Line, id: number, slots: number[], fields?: object) => void} */
function broadcast(line, id, slots, fields) {
  line.say({ type: "deliver", kind: "group", to: "lobby", from: "ann", instance: "5", id: String(id), payload: "hi", to_slots: slots, ...fields });
}

/**
 * @param {TestContext} t
 * @param {number} count
 * @param {(slot: number) => HoldOptions} options
 * @param {Partial<HolderConfig>} [config]
 */
async function holdMany(t, count, options, config) {
  return holdAt(await startHolder(t, config), count, options);
}

/**
 * @param {Awaited<ReturnType<typeof startHolder>>} rig
 * @param {number} count
 * @param {(slot: number) => HoldOptions} options
 */
async function holdAt(rig, count, options) {
  const ids = upTo(count).map((slot) => rig.holder.hold(`u${slot}`, options(slot)));
  for (let left = count; left > 0; ) left -= (await rig.line.welcome()).length;
  rig.line.take("resume");
  return { ...rig, ids, slots: upTo(count) };
}

function heap() {
  assert.ok(globalThis.gc, "start Node.js with --expose-gc");
  globalThis.gc();
  return process.memoryUsage().heapUsed;
}

test("an id's connection works through a Proxy and survives a spread", async (t) => {
  const { ids: [id], line } = await holdMany(t, 1, () => ({}));
  assert.deepEqual(Object.keys(id), ["connection"]);
  /** @type {string[]} */
  const kinds = [];
  for (const { connection } of [new Proxy(id, {}), { ...id }]) {
    assert.equal(connection.getSnapshot().kind, "connected");
    connection.subscribe(() => kinds.push(connection.getSnapshot().kind));
  }
  line.break();
  await settle();
  assert.deepEqual(kinds.slice(0, 2), ["closed", "closed"]);
});

test("an idle id takes less than 3 KiB", async (t) => {
  const rig = await startHolder(t); // Node.js loads megabytes of its own modules for the first one
  const before = heap();
  const { ids } = await holdAt(rig, 5_000, () => ({ onMessage() {} }));
  const each = (heap() - before) / ids.length;
  assert.ok(each < 3 << 10, `${each} bytes`);
});

for (const count of [100, 1_000]) {
  test(`32 messages to ${count} ids cost 32 acks and one frame of credit`, async (t) => {
    let got = 0;
    const { line, slots } = await holdMany(t, count, () => ({ onMessage: async () => got++ }));
    for (const id of upTo(32)) broadcast(line, id, slots, { ack: "client" });
    await settle();
    assert.equal(got, 32 * count);
    assert.ok(JSON.stringify(line.written).length / got < 5, "bytes for each member and message");
    assert.deepEqual(line.take("ack").map((f) => f.to_slots), Array(32).fill(slots));
    assert.deepEqual(line.written, [{ type: "credit", credit: 32, to_slots: slots }]);
  });

  test(`300 messages of as many senders to ${count} ids leave less than 1 MiB`, async (t) => {
    const { line, slots, pass } = await holdMany(t, count, () => ({ onMessage() {} }));
    broadcast(line, 1, slots);
    const before = heap();
    for (const sender of upTo(300)) broadcast(line, 2, slots, { instance: String(sender) });
    await pass(2_000);
    line.take("credit");
    const grown = heap() - before;
    assert.ok(grown < 1 << 20, `${grown} bytes`);
  });
}

test("credit that a slot returns twice in one tick adds up", async (t) => {
  const { line } = await holdMany(t, 1, () => ({ onMessage() {} }));
  for (const id of upTo(64)) broadcast(line, id, [1]);
  await settle();
  assert.deepEqual(line.written, [{ type: "credit", credit: 64, to_slots: [1] }]);
});

test("an ack names at most 4,096 slots", async (t) => {
  const { line, slots } = await holdMany(t, 4_100, () => ({ async onMessage() {} }));
  for (const part of [slots.slice(0, 100), slots.slice(100)]) broadcast(line, 1, part, { ack: "client" });
  await settle();
  assert.deepEqual(line.take("ack").map((f) => f.to_slots.length), [4_096, 4]);
});

test("an ack waits 10 ms for a slow id, and precedes a bye", async (t) => {
  const { line, slots, ids } = await holdMany(t, 3, (slot) => ({ onMessage: () => slot === 2 && new Promise(() => {}) }));
  broadcast(line, 1, slots, { ack: "client" });
  assert.equal(line.written.length, 0);
  t.mock.timers.tick(10);
  assert.deepEqual(line.take("ack").map((f) => f.to_slots), [[1, 3]]);
  broadcast(line, 2, slots, { ack: "client" });
  ids[0].release();
  assert.deepEqual(line.written.map((f) => f.type), ["ack", "bye"]);
});

for (const stored of [{}, { at: "1", seq: "1" }]) {
  test(`each id has its own epoch, bytes and data: ${JSON.stringify(stored)}`, async (t) => {
    /** @type {unknown[]} */
    const got = [];
    /** @param {Message} m */
    function onMessage(m) {
      got.push([m.epoch, [...m.bytes], JSON.stringify(m.data)]);
      m.bytes.fill(0);
      Object(m.data).n++;
    }
    const { line, slots, ids } = await holdMany(t, 2, () => ({ onMessage }));
    broadcast(line, 1, slots, { ...stored, payload: undefined, payload_b64: "/wE=", data: '{"n":1}' });
    assert.deepEqual(got, ids.map((id) => [id.epoch, [255, 1], '{"n":1}']));
  });
}

test("each id gets each message once, however the copies are spread", async (t) => {
  /** @type {string[]} */
  const got = [];
  const { line, slots, pass } = await holdMany(t, 40, (slot) => ({ onMessage: (m) => got.push(`${slot} ${m.id}`) }));
  let seed = 1;
  const random = (/** @type {number} */ n) => (seed = (seed * 48_271) % 2_147_483_647) % n;
  const want = new Set();
  for (const step of upTo(200)) {
    const [id, every] = [1 + random(30), 2 + random(4)];
    const some = slots.filter((slot) => slot % every === 0);
    for (const slot of some) want.add(`${slot} ${id}`);
    broadcast(line, id, some);
    if (step % 20 === 0) await pass(2_000);
  }
  assert.deepEqual(got, [...want]);
});

test("a message is remembered beyond two minutes and an outage, and only for those who got it", async (t) => {
  const onMessage = t.mock.fn();
  const { holder, line, ids, pass, nextLine } = await holdMany(t, 2, () => ({ onMessage }));
  broadcast(line, 1, [1, 2], { ack: "client" });
  line.say({ type: "kick", slot: 2, code: codes.replaced });
  await ids[1].done;
  await pass(110_000);
  line.break();
  await pass(20_000);
  let next;
  while (!next) next = await nextLine().catch(() => undefined); // it may be between two dials
  holder.hold("u2", { onMessage });
  await next.welcome();
  broadcast(next, 1, [1, 2], { ack: "client" });
  assert.deepEqual([onMessage.mock.callCount(), next.take("ack")[0].to_slots], [3, [1, 2]]);
  await pass(14_000);
  broadcast(next, 1, [1]);
  assert.equal(onMessage.mock.callCount(), 3);
});

for (const toMany of [false, true]) {
  const key = (/** @type {number} */ sender, id = 1, to = "lobby") => ({ instance: String(sender), id: String(id), to, toMany });

  test(`a late retry is dropped, however busy the other ids are: to many ${toMany}`, () => {
    const all = new SeenByIDs();
    const [bob, busy] = [new SeenByID(all), new SeenByID(all)];
    for (const n of upTo(1_024)) bob.add(key(1, n));
    for (const n of upTo(1_024)) bob.add(key(n));
    for (const n of upTo(60_000)) busy.add(key(n % 2_000, n, "other"));
    for (let ms = 0; ms < 3_600_000; ms += SWEEP_EVERY) all.sweep();
    assert.deepEqual([bob.add(key(1)), new SeenByID(all).add(key(1))], ["seen", "new"]);
    bob.add(key(1, 1_025));
    bob.add(key(1_025));
    assert.deepEqual([bob.add(key(1)), bob.add(key(2))], ["new", "new"]);
  });

  test(`ids that end leave nothing behind: to many ${toMany}`, () => {
    const all = new SeenByIDs();
    const before = heap();
    for (const round of upTo(30)) {
      const id = new SeenByID(all);
      for (const n of upTo(2_000)) id.add(key(n, 1, `room ${round} ${n}`));
      id.end();
    }
    const grown = heap() - before;
    all.sweep(); // so that it is alive until here
    assert.ok(grown < 1 << 20, `${grown} bytes`);
  });

  test(`forgetAfter lets a message age: to many ${toMany}`, async (t) => {
    const onMessage = t.mock.fn();
    const { line, pass } = await holdMany(t, 1, () => ({ onMessage }), { forgetAfter: 60_000 });
    const counts = [];
    for (const ms of [58_000, 34_000, 0, 0]) {
      broadcast(line, 1, [1], toMany ? {} : { kind: "client" });
      await pass(ms);
      counts.push(onMessage.mock.callCount());
    }
    assert.deepEqual(counts, [1, 1, 2, 2]);
  });
}

test("forgetAfter in seconds is refused", () => {
  assert.throws(() => new Holder({ addrs: ["127.0.0.1:1"], WebSocket: class {}, forgetAfter: 600 }), /forgetAfter: want at least/);
});

for (const style of ["onMessage", "async onMessage", "listener", "onFinish", "open"]) {
  test(`a burst of short calls keeps the lease: ${style}`, async (t) => {
    const { holder, line, clock, logged } = await startHolder(t, { fenced: true });
    const count = 100;
    let calls = 0;
    function work() {
      calls++;
      clock.monotonic += 50; // no timer runs meanwhile
      return {};
    }
    const later = () => Promise.resolve().then(() => {}).then(work);
    holder.declare("room-*", { open: later });
    await settle();
    for (const n of upTo(count)) {
      if (style === "open") line.say({ type: "start", to: `room-${n}` });
      else if (style === "listener") holder.hold(`u${n}`).on("message", work);
      else holder.hold(`u${n}`, { onMessage: style === "onMessage" ? work : later, onFinish: work });
    }
    let ticked = clock.monotonic;
    await line.welcome();
    for (const slot of upTo(count)) {
      if (style === "onFinish") line.say({ type: "goaway", slot, code: codes.draining, handover: 8, timeout_ms: 60_000 });
      else if (style !== "open") line.deliver(slot, "move");
    }
    for (let turn = 0; turn < count; turn++) {
      t.mock.timers.tick(clock.monotonic - ticked);
      ticked = clock.monotonic;
      await settle();
    }
    assert.deepEqual([calls, holder.size, logged], [count, count, []]);
  });
}

test("ids that a full node refuses go to another one, and the others stay", async (t) => {
  const { holder, line, nextLine, pass, ids } = await holdMany(t, 1, () => ({}));
  const bob = holder.hold("bob");
  await settle();
  line.say({ ...FULL, slot: line.take("login")[0].slot });
  assert.equal((await nextLine({ node: "n1" })).readyState, 3, "a balancer has led to the full node again");
  const next = await nextLine({ node: "n2" });
  holder.hold("carol");
  assert.deepEqual((await next.welcome()).map((f) => f.client), ["bob", "carol"]);
  await bob.ready;
  await pass(10_000);
  assert.deepEqual([line.take("login"), line.readyState, ids[0].state.kind], [[], 1, "connected"]);

  holder.hold("dan");
  await settle();
  next.say({ ...FULL, slot: next.take("login")[0].slot });
  await pass(50);
  assert.deepEqual((await line.welcome()).map((f) => f.client), ["dan"]);
  for (const slot of [1, 2]) next.say({ type: "kick", slot, code: codes.replaced });
  await settle();
  assert.deepEqual([next.readyState, holder.error], [3, null]);
});

test("in a drain, the old connection lasts until the kinds are declared on the new one", async (t) => {
  const { holder, line, nextLine } = await startHolder(t, { fenced: true });
  holder.declare("room-*", { open: () => ({}) });
  await settle();
  line.say({ type: "result", id: line.take("declare")[0].id, code: codes.ok });
  line.say({ type: "goaway", code: codes.draining, addrs: ["n2:1"] });
  const next = await nextLine();
  assert.equal(line.readyState, 1);
  next.say({ type: "result", id: next.take("declare")[0].id, code: codes.ok });
  await settle();
  assert.equal(line.readyState, 3);
});

test("the old connection renews its token during a long drain", async (t) => {
  const { holder, line, nextLine, pass } = await startHolder(t, { tokenSource: (id, { slots }) => `${id} ${slots}` }, { token_ms: 8_000 });
  holder.hold("bob");
  await line.welcome();
  line.say({ type: "goaway", code: codes.draining, addrs: ["n2:1"] });
  await nextLine();
  await pass(1_000);
  assert.deepEqual(line.take("renew").map((f) => f.token), ["holder true"]);
});

test("a former slot is read for as long as its connection brings frames", async (t) => {
  /** @type {string[]} */
  const got = [];
  const { line, nextLine, pass } = await holdMany(t, 2, (slot) => ({ onMessage: (m) => slot === 1 && got.push(m.text) }));
  line.say({ type: "goaway", code: codes.draining, addrs: ["n2:1"] });
  const next = await nextLine();
  await next.welcome();
  next.deliver(1, "new");
  for (let i = 0; i < 5; i++) await pass(1_000).then(() => line.deliver(2, "ahead"));
  line.deliver(1, "old");
  await pass(2_100);
  assert.deepEqual(got, ["old", "new"]);
});

test("a login states how long it has waited, and a failure names its cause once", async (t) => {
  const { holder, line, lines, nextLine, pass, logged } = await startHolder(t, {}, { addrs: [] });
  line.break();
  const [early] = [holder.hold("ann", { holdTimeout: 900 }), holder.hold("bob")];
  for (let i = 0; i < 2; i++) {
    await pass(500);
    lines.at(-1)?.onerror({ error: new Error("self-signed certificate") });
  }
  await assert.rejects(early.ready, /ws:\/\/n1:1.*self-signed certificate/);
  assert.deepEqual(logged.map((text) => text.includes("self-signed certificate")), [true]);
  assert.deepEqual((await (await nextLine()).welcome()).map((f) => f.age_ms), [1_100]);
});

for (const fenced of [false, true]) {
  test(`a login has the fields by which a newer one wins; fenced: ${fenced}`, async (t) => {
    const { holder, line } = await startHolder(t, { fenced });
    holder.hold("ann");
    const [login] = await line.welcome();
    assert.deepEqual([login.age_ms, "sent" in login], [1, !fenced]);
  });
}

test("each id fetches its first token in the async context of its hold", async (t) => {
  const { holder, line } = await startHolder(t);
  const user = new AsyncLocalStorage();
  t.after(() => user.disable());
  const tokenSource = async () => String(user.getStore());
  for (const id of ["ann", "bob"]) user.run(id, () => holder.hold(id, { tokenSource }));
  assert.deepEqual((await line.welcome()).map((f) => [f.client, f.token]), [["ann", "ann"], ["bob", "bob"]]);
});

test("spread begins at a random address", async (t) => {
  t.mock.method(Math, "random", () => 0.7);
  for (const spread of [false, true]) {
    const holder = new Holder({ addrs: ["n1:1", "n2:1", "n3:1"], spread, WebSocket: class { close() {} } });
    holder.connect().catch(() => {});
    assert.deepEqual(holder.state, { kind: "connecting", addr: `ws://${spread ? "n3" : "n1"}:1/v1/ws` });
    await holder.close();
  }
});
