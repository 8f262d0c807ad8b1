// @ts-check
// Kept and saved views, and the saved outbox, against a played node.

/** @import { TestContext } from "node:test" */
/** @import { Client, Thread } from "../../../../../web/imroute.js" */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { ImrouteError, codes } from "../../../../../web/imroute.js";
import { Storage, entry, start, texts } from "./fake_app.mjs";
import { settle } from "./fake_node.mjs";

const [OUTBOX, VIEWS, DEVICES] = ["imroute.outbox.:ann/phone", "imroute.views.:ann", "imroute.devices.:ann"];

const sample = (name = "storage-1.json") => new Storage(JSON.parse(readFileSync(new URL(name, import.meta.url), "utf8")));

/** @type {(thread: Thread) => string[]} */
const unsent = (thread) => thread.getSnapshot().outbox.map((m) => m.text);

test("a restart shows the same list, messages and outbox", async (t) => {
  const config = { storage: new Storage(), saveViews: true };
  const first = await start(t, config);
  first.bob.subscribe(() => {});
  await first.login();
  const fetch = [
    entry(1, { edited: "7", revised: "8", data: '{"a":"","b":false}', reactions: [{ key: "👍", count: 2, own: true }] }),
    entry(2, { code: codes.gone, payload: undefined }),
    entry(3, { payload_b64: "/wA=", refs: [{ to: "cat", seq: "4" }] }),
    entry(4, { payload_b64: "YcM=", open: true }),
  ];
  await first.answer({ fetch, list: [{ type: "head", to: "bob", seq: "4", at: "4", count: 3, muted: true, own_data: "pin", own_at: "6" }, fetch[3]] });
  first.bob.enqueue("hello", { data: { n: 0 }, key: "k1" });
  first.bob.enqueue(Uint8Array.of(255), { key: "k2" });
  first.bob.markRead().catch(() => {});
  /** @param {{client: Client, bob: Thread}} app */
  const shown = ({ client, bob }) => [
    client.inbox.getSnapshot().conversations,
    bob.getSnapshot().messages.map((m) => ({ ...m, text: m.text, bytes: [...m.bytes] })),
    bob.getSnapshot().outbox.map(({ key, bytes, time, status }) => ({ key, bytes, time, status })),
  ];
  const before = shown(first);
  await first.stop();
  assert.deepEqual(shown(await start(t, config)), before);
});

test("the sample of version 1 opens, and only its owner sends it", async (t) => {
  const config = { storage: sample(), saveViews: true };
  const cold = await start(t, config);
  assert.deepEqual(texts(cold.bob), ["m1", "", "\ufffd\0", "a"]);
  assert.deepEqual([cold.bob.getSnapshot().stale, cold.bob.getSnapshot().outbox[0].waiting?.reason], [true, "offline"]);

  assert.deepEqual((await cold.login("other")).take("send"), []);
  assert.deepEqual([texts(cold.bob), unsent(cold.bob), cold.client.inbox.getSnapshot().conversations], [[], [], []]);
  assert.deepEqual(await cold.answer(), ["sync", "list"]);
  await cold.client.eraseSaved();

  const owner = await start(t, config);
  assert.deepEqual((await owner.login()).take("send").map((f) => [f.payload, f.data]), [["hello", '{"n":0}']]);
  assert.ok((await owner.answer()).includes("mark bob"));
  await owner.client.eraseSaved();
  owner.bob.enqueue("later");
  await owner.stop();
  assert.deepEqual(config.storage.records, {});
});

test("a refused message of version 1 stays refused, and the next one is sent", async (t) => {
  const app = await start(t, { storage: sample("storage-1-refused.json") });
  const board = app.client.inbox.thread({ kind: "group", to: "board" });
  const sent = (await app.login()).take("send");
  assert.deepEqual(sent.map((f) => [f.to, f.payload, f.refs?.[0].seq]), [["board", "größe", "4"]]);
  const [refused, pending] = board.getSnapshot().outbox;
  assert.deepEqual([refused.key, refused.text, refused.status, refused.error?.code, refused.error?.text], ["k1", "refused", "failed", codes.forbidden, "no"]);
  assert.deepEqual([pending.key, pending.status], ["k2", "pending"]);
});

for (const release of ["0.8.0", "0.9.0", "0.10.0"]) {
  test(`the sample of release ${release} opens in a new tab, with its views and the outbox of the closed tab`, async (t) => {
    playFreeLocks(t);
    const { client, bob, lines, login } = await start(t, { storage: sample(`storage-${release}.json`), client: "ann", autoDevice: true, saveViews: true });
    assert.deepEqual(texts(bob), Array.from({ length: 30 }, (_, i) => `m${41 + i}`));
    assert.deepEqual([bob.getSnapshot().moreNewer, client.inbox.getSnapshot().unread], [true, 100]);
    const [refused] = client.inbox.thread({ kind: "group", to: "board" }).getSnapshot().outbox;
    assert.deepEqual([refused.key, refused.text, refused.status, refused.error?.code], ["k1", "refused", "failed", codes.forbidden]);
    await login("");
    await lines[0].open(); // for the id of the closed tab
    assert.deepEqual(lines[0].take("send").map((f) => [f.to, f.payload]), [["bob", "größe"]]);
  });
}

test("a damaged record harms neither the client nor the other record", async (t) => {
  t.mock.method(console, "error", () => {});
  let seed = 1;
  const below = (/** @type {number} */ n) => (seed = (seed * 48271) % 2147483647) % n;
  const wrong = [undefined, null, -1, 1.5, "", "x", "0", [], [null], {}, true];
  for (let i = 0; i < 300; i++) {
    const storage = sample();
    const key = i % 3 ? VIEWS : OUTBOX;
    const whole = storage.records[key];
    const mutated = JSON.stringify(JSON.parse(whole), (_, value) => (below(40) ? value : wrong[below(wrong.length)]));
    storage.records[key] = i % 10 ? mutated : whole.slice(0, below(whole.length));
    const app = await start(t, { storage, saveViews: true });
    app.bob.subscribe(() => {});
    await app.login();
    await app.answer({ fetch: [entry(9)] });
    assert.deepEqual(texts(app.bob), ["m9"], mutated);
    if (key === VIEWS) assert.equal(unsent(app.bob).length, 2, mutated);
    await app.stop();
  }
});

test("an outbox of a later version is reported, and left alone", async (t) => {
  const logged = t.mock.method(console, "error", () => {});
  const storage = new Storage({ [OUTBOX]: '{"version":2}' });
  const app = await start(t, { storage });
  app.bob.enqueue("x");
  assert.equal((await app.login()).take("send").length, 1);
  assert.equal(storage.records[OUTBOX], '{"version":2}');
  assert.match(String(logged.mock.calls[0].arguments[0]), /needs a newer SDK/);
});

test("in a full storage, the outbox displaces the views", async (t) => {
  const storage = sample();
  storage.capacity = Object.values(storage.records).join("").length;
  const app = await start(t, { storage, saveViews: true });
  app.bob.enqueue("more");
  await app.stop();
  assert.deepEqual(Object.keys(storage.records), [OUTBOX, DEVICES]);
  assert.equal(unsent((await start(t, { storage })).bob).at(-1), "more");
});

test("two clients with one id keep each other's messages, and the one that logs in sends both", async (t) => {
  const storage = new Storage();
  const [first, second] = [await start(t, { storage }), await start(t, { storage })];
  for (const [app, text] of /** @type {const} */ ([[first, "one"], [second, "two"]])) {
    app.bob.enqueue(text);
    await settle();
  }
  await second.login();
  await settle();
  assert.deepEqual(unsent(second.bob), ["one", "two"]);
});

test("a logout finds the outbox of a device of 0.7.0 among the keys, and spares other users", async (t) => {
  const storage = Object.assign(sample(), { getAllKeys: async () => Object.keys(storage.records) });
  storage.records["imroute.outbox.:anna/phone"] = storage.records[OUTBOX];
  await (await start(t, { storage, client: "ann/tablet" })).client.eraseSaved();
  assert.deepEqual(Object.keys(storage.records), ["imroute.outbox.:anna/phone"]);
});

test("a client that starts during a logout saves", async (t) => {
  const storage = sample();
  (await start(t, { storage })).client.eraseSaved();
  const next = await start(t, { storage });
  next.bob.enqueue("new");
  await next.stop();
  assert.deepEqual(unsent((await start(t, { storage })).bob), ["new"]);
});

/** @type {Record<string, (t: TestContext, storage: Storage) => Promise<void>>} */
const erasures = {
  "a cleared storage": async (_, storage) => void (storage.records = {}),
  "another client's logout": async (t, storage) => (await start(t, { storage, client: "ann/tablet" })).client.eraseSaved(),
  async "a cleared storage and another client's start"(t, storage) {
    storage.records = {};
    await start(t, { storage, client: "ann/tablet" });
  },
};
for (const [name, erase] of Object.entries(erasures)) {
  test(`after ${name}, a client saves new messages and no erased text`, async (t) => {
    const storage = sample();
    const app = await start(t, { storage, saveViews: true });
    for (const text of ["first", "second"]) {
      await erase(t, storage);
      app.bob.enqueue(text);
      await settle();
      assert.deepEqual(JSON.parse(storage.records[OUTBOX]).unsent.map((/** @type {{payload: string}} */ item) => item.payload), [text]);
    }
    assert.deepEqual((await app.login()).take("send").map((f) => f.payload), ["hello"]); // from memory
    await app.answer({ fetch: [entry(1)] });
    await app.stop();
    assert.doesNotMatch(Object.values(storage.records).join(), /hello|first|m1/);
    assert.deepEqual(unsent((await start(t, { storage })).bob), ["second"]);
  });
}

test("a storage that drops the list of ids keeps the outbox", async (t) => {
  const storage = new Storage();
  storage.setItem = async (key, value) => void (key === DEVICES || (storage.records[key] = value));
  const app = await start(t, { storage });
  for (const text of ["one", "two", "three"]) {
    app.bob.enqueue(text);
    await settle();
  }
  assert.deepEqual(unsent((await start(t, { storage })).bob), ["one", "two", "three"]);
});

test("a storage that writes late keeps the outbox", async (t) => {
  const storage = new Storage();
  /** @type {[string, string][]} */
  const writes = [];
  storage.setItem = async (key, value) => void writes.push([key, value]);
  /** @param {number} most */
  const land = (most) => Object.assign(storage.records, Object.fromEntries(writes.splice(0, most)));
  const app = await start(t, { storage });
  for (const [text, landed] of Object.entries({ one: 1, two: 2, three: 1, four: Infinity })) {
    app.bob.enqueue(text);
    await settle();
    land(landed);
  }
  assert.deepEqual(unsent((await start(t, { storage })).bob), ["one", "two", "three", "four"]);
});

test("each start writes the list of ids, so that it does not expire", async (t) => {
  const storage = new Storage();
  await start(t, { storage });
  const setItem = t.mock.method(storage, "setItem");
  await start(t, { storage });
  assert.deepEqual(setItem.mock.calls.map((call) => call.arguments), [[DEVICES, storage.records[DEVICES]]]);
});

test("eraseSaved takes any kind of keys from getAllKeys", async (t) => {
  const storage = Object.assign(sample(), { getAllKeys: () => new Set([1, ...Object.keys(storage.records)]).values() });
  await (await start(t, { storage, client: "ann/tablet" })).client.eraseSaved();
  assert.deepEqual(storage.records, {});
});

test("enqueue does not call the list's listeners, which may answer each unread conversation", async (t) => {
  const { client, bob } = await start(t);
  const calls = { list: 0, unsent: 0 };
  client.inbox.subscribe(() => calls.list++);
  client.inbox.unsent?.subscribe(() => calls.unsent++);
  bob.enqueue("I am away");
  await settle();
  assert.deepEqual(calls, { list: 0, unsent: 1 });
});

test("two clients that both make the list of ids have erased nothing", async (t) => {
  const config = { storage: sample(), saveViews: true };
  const apps = await Promise.all([start(t, config), start(t, { ...config, client: "ann/tablet" })]);
  apps[0].bob.enqueue("new");
  await apps[0].login();
  await apps[0].answer({ fetch: [entry(9)] });
  await apps[0].stop();
  const { bob } = await start(t, config);
  assert.deepEqual([texts(bob), unsent(bob).length], [["m9"], 3]);
});

test("a final refusal erases the views, and an end for another reason does not", async (t) => {
  const erases = { kicked: true, forbidden: true, bad_token: true, token_expired: false, replaced: false, already_online: false, bad_version: false };
  for (const [reason, want] of Object.entries(erases)) {
    const storage = sample();
    const { client, lines } = await start(t, { storage, saveViews: true });
    client.connect();
    await settle();
    lines[0].onopen?.();
    lines[0].say({ type: "kick", code: Object(codes)[reason] });
    await client.close();
    assert.deepEqual([client.error?.reason, !storage.records[VIEWS], OUTBOX in storage.records], [reason, want, true]);
  }
});

test("a final refusal by tokenSource erases the views, and another failure does not", async (t) => {
  const erases = { forbidden: true, bad_token: true, token_expired: false, unavailable: false, bad_request: false, "no code": false };
  for (const [reason, want] of Object.entries(erases)) {
    const storage = sample();
    const error = reason in codes ? new ImrouteError(Object(codes)[reason]) : new Error("status 502");
    const { client, bob } = await start(t, { storage, saveViews: true, tokenSource: () => Promise.reject(error) });
    client.connect().catch(() => {});
    await settle();
    await client.close();
    assert.deepEqual([reason, !storage.records[VIEWS], texts(bob).length === 0, OUTBOX in storage.records], [reason, want, want, true]);
  }
});

test("the sample with a closed tab opens, and only a free id of that tab sends its message", async (t) => {
  /** @type {Map<number, () => void>} */
  const timers = new Map();
  const storage = sample("storage-1-tabs.json");
  const { client, bob, lines, login } = await start(t, { storage, client: "ann", autoDevice: true, saveViews: true }, timers);
  timers.get(300)?.(); // without Web Locks: no tab has answered
  await settle();
  assert.deepEqual([texts(bob).at(-1), bob.getSnapshot().moreNewer, client.inbox.unsent?.getSnapshot()[0].with?.to], ["m31", true, "bob"]);
  assert.deepEqual((await login()).take("send"), []);
  const written = t.mock.method(lines[0], "send");
  await lines[0].open({ tenant: "acme" });
  const { client: id, if_free: ifFree } = JSON.parse(written.mock.calls[0].arguments[0]);
  assert.deepEqual([id, ifFree], ["ann/web-closed", true]);
  assert.deepEqual(lines[0].take("send").map((f) => f.payload), ["hello"]);
});

/** @type {(t: TestContext, request: (name: string, options: object, use: (lock: object) => unknown) => Promise<unknown>) => void} */
function playWebLocks(t, request) {
  const former = Object.getOwnPropertyDescriptor(globalThis, "navigator");
  Object.defineProperty(globalThis, "navigator", { value: { locks: { request } }, configurable: true });
  t.after(() => (former ? Object.defineProperty(globalThis, "navigator", former) : Reflect.deleteProperty(globalThis, "navigator")));
}

test("a new tab saves a message without waiting for a lock", async (t) => {
  playWebLocks(t, () => new Promise(() => {}));
  const storage = new Storage();
  (await start(t, { storage, client: "ann", autoDevice: true })).bob.enqueue("hello");
  await settle();
  assert.match(Object.values(storage.records).join(), /hello/);
});

const CLOSED_TAB = "imroute.outbox.:ann/web-closed";
/** @type {(t: TestContext) => void} */
const playFreeLocks = (t) => playWebLocks(t, async (_, __, use) => use({}));

test("a closed tab stays in the list of ids while its outbox cannot be read", async (t) => {
  t.mock.method(console, "error", () => {});
  playFreeLocks(t);
  const storage = sample("storage-1-tabs.json");
  t.mock.method(storage, "getItem", (/** @type {string} */ key) => (key === CLOSED_TAB ? Promise.reject(new Error("busy")) : storage.records[key]));
  await (await start(t, { storage, client: "ann", autoDevice: true })).stop();
  assert.deepEqual(unsent((await start(t, { storage: new Storage(storage.records), client: "ann", autoDevice: true })).bob), ["hello"]);
});

test("a tab also adopts a message whose write reaches it late", async (t) => {
  playFreeLocks(t);
  const storage = sample("storage-1-tabs.json");
  const { bob } = await start(t, { storage, client: "ann", autoDevice: true });
  const record = JSON.parse(storage.records[CLOSED_TAB]);
  record.unsent.push({ ...record.unsent[0], key: "late", payload: "later" });
  storage.records[CLOSED_TAB] = JSON.stringify(record);
  bob.cancel(bob.getSnapshot().outbox[0].key);
  await settle();
  assert.deepEqual(unsent(bob), ["later"]);
});

test("a client that has ended does not bring back a message that another tab has cancelled", async (t) => {
  playFreeLocks(t);
  const config = { storage: new Storage(), client: "ann", autoDevice: true };
  const ended = await start(t, config);
  const key = ended.bob.enqueue("cancelled");
  await ended.stop();
  (await start(t, config)).bob.cancel(key);
  await settle();
  ended.bob.enqueue("later");
  await settle();
  assert.deepEqual(Object.values(config.storage.records).join().match(/cancelled|later/g), ["later"]);
});

test("the last message of a tab that closes displaces the views too", async (t) => {
  playFreeLocks(t);
  const storage = sample("storage-1-tabs.json");
  const app = await start(t, { storage, client: "ann", autoDevice: true, saveViews: true });
  storage.capacity = Object.values(storage.records).join("").length;
  app.bob.enqueue("last");
  await app.stop();
  assert.match(Object.values(storage.records).join(), /"payload":"last"/);
});

test("after its storage was cleared, a client shows its closed threads until a ban", async (t) => {
  const storage = sample();
  const { client, bob, lines } = await start(t, { storage, saveViews: true });
  storage.records = {};
  bob.enqueue("new");
  await settle();
  client.connect().catch(() => {});
  await settle();
  bob.enqueue("another");
  assert.equal(texts(bob).length, 4);
  lines[0].onopen?.();
  lines[0].say({ type: "kick", code: codes.kicked });
  await client.close();
  assert.deepEqual([texts(bob), client.inbox.getSnapshot().conversations], [[], []]);
});

test("all outboxes together take 64 MiB", async (t) => {
  const { client } = await start(t);
  const enqueue = (/** @type {number} */ i) => client.inbox.thread(`user${i}`).enqueue(new Uint8Array((4 << 20) - 256));
  for (let i = 0; i < 16; i++) enqueue(i);
  assert.throws(() => enqueue(16), { reason: "overloaded" });
});

test("cancel is certain only before a message is written", async (t) => {
  const { bob, login } = await start(t);
  const [offline, written, queued] = ["a", "b", "c"].map((text) => bob.enqueue(text));
  assert.equal(bob.cancel(offline), true);
  const line = await login();
  assert.deepEqual([bob.cancel(queued), bob.cancel(written), bob.cancel("none")], [true, false, false]);
  await settle();
  assert.deepEqual(line.take("send").map((f) => f.payload), ["b"]);
});

test("without saveViews, a reopened thread shows its copy only if the read is slow", async (t) => {
  /** @type {Map<number, () => void>} */
  const timers = new Map();
  const { bob, login, answer } = await start(t, {}, timers);
  await login();
  const close = bob.subscribe(() => {});
  await answer({ fetch: [entry(1, { payload: "hi" })] });
  close();
  await settle();
  assert.deepEqual(texts(bob), []);
  bob.subscribe(() => {});
  await settle();
  assert.deepEqual(texts(bob), []);
  timers.get(1_000)?.();
  assert.deepEqual(texts(bob), ["hi"]);
});

test("ten closed threads keep 128 KiB each, and are read after the open one", async (t) => {
  const { client, bob, login, answer } = await start(t, { storage: new Storage(), saveViews: true });
  await login();
  const fetch = [1, 2, 3].map((seq) => entry(seq, { payload: "x".repeat(50_000) }));
  const names = [..."abcdefghijk"];
  for (const name of names) {
    const close = client.inbox.thread(name).subscribe(() => {});
    await answer({ fetch });
    close();
  }
  await settle();
  assert.deepEqual(names.map((name) => texts(client.inbox.thread(name)).length), [0, ...Array(10).fill(2)]);
  await login();
  bob.subscribe(() => {});
  const fetched = (await answer()).filter((query) => query.startsWith("fetch"));
  assert.deepEqual(fetched, ["bob", ...names.slice(1)].map((name) => `fetch ${name}`));
  assert.deepEqual(texts(client.inbox.thread("k")), []);
});

test("after a long gap, an open thread shows the missed messages before it reads its older ones again", async (t) => {
  const { bob, login, answer } = await start(t);
  bob.subscribe(() => {});
  await login();
  await answer({ fetch: [entry(1)] });
  /** @type {[number, boolean | undefined][]} */
  const shown = [];
  bob.subscribe(() => shown.push([texts(bob).length, bob.getSnapshot().stale]));
  const pages = [Array.from({ length: 30 }, (_, i) => entry(i + 3)), [entry(2)], [entry(1, { code: codes.gone, payload: "" })]];
  await login();
  await answer({
    get fetch() {
      return pages.shift() ?? [];
    },
  });
  assert.deepEqual([shown, texts(bob)[0]], [[[1, true], [32, true], [32, false]], ""]);
});

test("a read replaces a copy that has missed a revision and applied a later one", async (t) => {
  const { bob, login, answer } = await start(t);
  bob.subscribe(() => {});
  await login();
  await answer({ fetch: [entry(1)] });
  (await login()).say({ type: "react", from: "bob", to: "bob", seq: "1", at: "61", key: "x", count: 1 });
  await answer({ fetch: [entry(1, { payload: "new", revised: "61", reactions: [{ key: "x", count: 1 }] })] });
  assert.deepEqual(texts(bob), ["new"]);
});

test("a replaced client leaves the outbox to its successor, and unused views are removed", async (t) => {
  const storage = sample();
  const { bob, login, stop } = await start(t, { storage });
  (await login()).say({ type: "kick", code: codes.replaced });
  storage.records[OUTBOX] = "the successor's";
  bob.enqueue("late");
  await stop();
  assert.deepEqual([storage.records[OUTBOX], storage.records[VIEWS]], ["the successor's", undefined]);
});

test("a mark from the list is saved offline", async (t) => {
  const config = { storage: sample(), saveViews: true };
  const offline = await start(t, config);
  offline.bob.markRead().catch(() => {});
  await offline.stop();
  assert.match(config.storage.records[OUTBOX], /"read":"4"/);
});

test("any room frame may mean that earlier messages are readable", async (t) => {
  const { client, login, answer } = await start(t);
  const club = /** @type {const} */ ({ kind: "group", to: "club" });
  client.inbox.thread(club).subscribe(() => {});
  const line = await login();
  await answer({ list: [{ type: "head", ...club, seq: "1", at: "2" }] });
  line.say({ type: "room", ...club, at: "60" });
  assert.deepEqual(await answer(), ["list club", "fetch club"]);
});

test("a room stays in the list if the user was added again before the result of the leave came", async (t) => {
  const { client, login, answer } = await start(t);
  const club = /** @type {const} */ ({ kind: "group", to: "club" });
  const parts = { list: [{ type: "head", ...club, at: "2" }] };
  const line = await login();
  await answer(parts);
  const left = client.leaveForGood("club");
  await settle();
  line.say({ type: "head", ...club, at: "61" });
  await settle();
  line.say({ type: "result", id: line.take("leave")[0].id, code: codes.left, at: "60" });
  await left;
  await answer(parts);
  assert.deepEqual(client.inbox.getSnapshot().conversations.map((c) => c.with.to), ["club"]);
});

test("a client that has ever had a listener reads its views, and then the backlog", async (t) => {
  const { client, bob, login, answer } = await start(t);
  const parts = { list: [{ type: "head", to: "bob", seq: "1", at: "1" }] };
  bob.subscribe(() => {});
  await login();
  await answer(parts);
  client.on("message", () => {})();
  await login();
  assert.deepEqual(await answer(parts), ["list", "fetch bob", "sync", "list", "fetch bob"]);
});
