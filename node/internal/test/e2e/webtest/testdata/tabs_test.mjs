// @ts-check
// Tabs that save their views at the same moment, before the write of one has reached the other.

/** @import { TestContext } from "node:test" */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Storage, entry, start, texts } from "./fake_app.mjs";
import { settle } from "./fake_node.mjs";

const VIEWS = "imroute.views.:ann";

/** Plays a browser with a process for each tab. Writes and notices reach other tabs only in `spread`. */
class Browser {
  storage = new Storage();
  viewWrites = 0;
  #t;
  /** @type {Map<string, string | undefined>[]} what each tab still reads in place of a record that has changed */
  #caches = [];
  /** @type {(() => void)[]} */
  #notices = [];

  /** @param {TestContext} t */
  constructor(t) {
    this.#t = t;
    const notices = this.#notices;
    /** @type {Set<EventTarget>} */
    const channels = new Set();
    class Channel extends EventTarget {
      constructor() {
        super();
        channels.add(this);
      }
      /** @param {unknown} data */
      postMessage(data) {
        for (const other of channels) {
          if (other !== this) notices.push(() => channels.has(other) && other.dispatchEvent(new MessageEvent("message", { data })));
        }
      }
      close() {
        channels.delete(this);
      }
    }
    t.mock.property(globalThis, "BroadcastChannel", /** @type {any} */ (Channel));
    t.mock.timers.enable({ apis: ["Date"], now: 1_700_000_000_000 });
  }

  #newTabStorage() {
    /** @type {Map<string, string | undefined>} */
    const cache = new Map();
    this.#caches.push(cache);
    /** @type {(key: string, value?: string) => Promise<void>} */
    const write = (key, value) => {
      for (const other of this.#caches) if (!other.has(key)) other.set(key, this.storage.records[key]);
      cache.set(key, value);
      if (key === VIEWS) this.viewWrites++;
      return value === undefined ? this.storage.removeItem(key) : this.storage.setItem(key, value);
    };
    const getItem = (/** @type {string} */ key) => (cache.has(key) ? cache.get(key) : this.storage.records[key]);
    return { getItem, setItem: write, removeItem: write };
  }

  /** Delivers the notices before the writes, until no tab posts any more. */
  async spread() {
    for (let round = 0; this.#notices.length > 0; round++) {
      assert.ok(round < 10, "the tabs answer each other forever");
      for (const deliver of this.#notices.splice(0)) deliver();
      await settle();
    }
    for (const cache of this.#caches) cache.clear();
  }

  /** @param {string[]} users the tab has a thread with each of them open, which has the message m1 */
  async openTab(...users) {
    /** @type {Map<number, () => void>} */
    const timers = new Map();
    const config = { client: `ann/tab${this.#caches.length}`, storage: this.#newTabStorage(), saveViews: true };
    const tab = await start(this.#t, config, timers);
    for (const user of users) tab.client.inbox.thread(user).subscribe(() => {});
    await tab.login();
    await tab.answer({ fetch: [entry(1)] });
    await this.spread();
    const save = () => (timers.get(1000)?.(), settle());
    return { ...tab, save };
  }

  /** @param {string[]} users returns the texts that a new tab shows of each without a network */
  async offlineTexts(...users) {
    const storage = new Storage({ ...this.storage.records });
    const { client } = await start(this.#t, { client: "ann", autoDevice: true, storage, saveViews: true });
    return users.map((user) => texts(client.inbox.thread(user)).join());
  }
}

/** @typedef {Awaited<ReturnType<Browser["openTab"]>>} Tab */

/** @type {Record<string, (tabs: Tab[]) => Promise<unknown>>} */
const overlaps = {
  "all stay open": (tabs) => Promise.all(tabs.map((tab) => tab.save())),
  "the first writers close": ([a, b, c]) => Promise.all([a.stop(), b.stop(), c.save()]),
  "the last writers close": ([a, b, c]) => a.save().then(() => Promise.all([b.stop(), c.stop()])),
  "all have lost the network": (tabs) => Promise.all(tabs.map((tab) => (tab.lines[0].break(), tab.save()))),
};

for (const [name, overlap] of Object.entries(overlaps)) {
  test(`the threads of all tabs are saved if ${name}`, async (t) => {
    const browser = new Browser(t);
    await overlap([await browser.openTab("bob"), await browser.openTab("cat"), await browser.openTab("dan")]);
    await browser.spread();
    assert.deepEqual(await browser.offlineTexts("bob", "cat", "dan"), ["m1", "m1", "m1"]);
  });
}

test("tabs with the same threads write once each", async (t) => {
  const browser = new Browser(t);
  for (const tab of [await browser.openTab("bob"), await browser.openTab("bob")]) await tab.save();
  await browser.spread();
  assert.equal(browser.viewWrites, 2);
});

test("tabs with more open threads than the record takes stop writing", async (t) => {
  const browser = new Browser(t);
  const users = (/** @type {string} */ prefix) => Array.from({ length: 8 }, (_, i) => prefix + i);
  for (const tab of [await browser.openTab(...users("a")), await browser.openTab(...users("b"))]) await tab.save();
  await browser.spread();
  assert.equal(browser.viewWrites, 4);
});

for (const order of ["first", "last"]) {
  test(`a tab that has missed a recall and saves ${order} leaves no recalled text`, async (t) => {
    const browser = new Browser(t);
    const [online, offline] = [await browser.openTab("bob"), await browser.openTab("bob", "cat")];
    offline.lines[0].break();
    t.mock.timers.tick(100);
    online.lines[0].say({ type: "recall", to: "bob", client: "bob", seq: "1", at: "60" });
    for (const tab of order === "first" ? [offline, online] : [online, offline]) await tab.save();
    await browser.spread();
    assert.deepEqual(await browser.offlineTexts("bob", "cat"), ["", "m1"]);
  });
}

test("a notice brings back no views after an erasure", async (t) => {
  const browser = new Browser(t);
  const tabs = [await browser.openTab("bob"), await browser.openTab("cat")];
  for (const tab of tabs) await tab.save();
  await tabs[0].client.eraseSaved();
  await browser.spread();
  assert.deepEqual(browser.storage.records, {});
});
