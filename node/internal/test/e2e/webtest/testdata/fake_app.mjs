// @ts-check
// An app with views and a storage, whose node the test plays.

/** @import { TestContext } from "node:test" */
/** @import { Config, Thread } from "../../../../../web/imroute.js" */
import { Client, codes } from "../../../../../web/imroute.js";
import { Line, settle } from "./fake_node.mjs";

/** Answers later, as AsyncStorage does. */
export class Storage {
  capacity = Infinity;
  /** @param {Record<string, string>} records */
  constructor(records = {}) {
    this.records = records;
  }
  /** @param {string} key */
  async getItem(key) {
    return this.records[key];
  }
  /** @type {(key: string, value: string) => Promise<void>} */
  async setItem(key, value) {
    if (Object.values({ ...this.records, [key]: value }).join("").length > this.capacity) throw new Error("quota");
    this.records[key] = value;
  }
  /** @param {string} key */
  async removeItem(key) {
    delete this.records[key];
  }
}

/** @type {(seq: number, more?: object) => object} */
export const entry = (seq, more) => ({ type: "entry", from: "bob", to: "ann", seq: `${seq}`, at: `${seq}`, time: "5", payload: `m${seq}`, ...more });
/** @type {(thread: Thread) => string[]} */
export const texts = (thread) => thread.getSnapshot().messages.map((m) => m.text);

/**
 * Starts a client whose timers never fire.
 * @param {TestContext} t
 * @param {Partial<Config>} [config]
 * @param {Map<number, () => void>} [timers] gets the last one for each delay
 */
export async function start(t, config, timers = new Map()) {
  /** @type {Line[]} */
  const lines = [];
  class WebSocket extends Line {
    constructor() {
      super();
      lines.unshift(this);
    }
  }
  /** @type {(fire: () => void, ms: number) => unknown} */
  const setTimeout = (fire, ms) => timers.set(ms, fire);
  const environment = { WebSocket, now: () => 0, random: () => 0, setTimeout, clearTimeout() {} };
  const client = new Client({ client: "ann/phone", addrs: ["n1:1"], environment, ...config });
  t.after(() => client.abandon());
  const bob = client.inbox.thread("bob");
  await settle();

  async function login(tenant = "acme") {
    lines[0]?.break();
    client.connect();
    await settle();
    await lines[0].open({ tenant });
    return lines[0];
  }

  /**
   * Answers all queries, and returns their types and conversations.
   * @param {Record<string, object[]>} [parts] by type
   */
  async function answer(parts = {}) {
    const asked = [];
    for (;;) {
      await settle();
      const [f] = ["sync", "list", "fetch", "mark"].flatMap((type) => lines[0].take(type));
      if (!f) return asked;
      asked.push(f.to ? `${f.type} ${f.to}` : f.type);
      for (const part of parts[f.type] ?? []) lines[0].say({ type: "", id: f.id, ...part });
      lines[0].say({ type: "result", id: f.id, code: codes.ok, at: "50" });
    }
  }

  function stop() {
    client.abandon();
    return client.close();
  }
  return { client, bob, lines, login, answer, stop };
}
