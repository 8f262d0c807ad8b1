// @ts-check
// Connections that a test answers by hand, and a clock that it moves.

/** @import { TestContext } from "node:test" */
/** @import { HolderConfig } from "../../../../../web/holder/index.js" */
import assert from "node:assert/strict";
import { Holder } from "../../../../../web/holder/index.js";

/** @typedef {{type: string, [field: string]: any}} Frame */

/** Lets promises settle, and waiting slots log in. */
export async function settle() {
  for (let i = 0; i < 2; i++) await new Promise((resolve) => setImmediate(resolve));
}

let counter = 0; // of epochs and message ids

export class Line {
  readyState = 0;
  bufferedAmount = 0;
  /** @type {any} */
  onopen;
  /** @type {any} */
  onmessage;
  /** @type {any} */
  onclose;
  /** @type {any} */
  onerror;
  /** @type {Frame[]} what the holder has written, except for the pings of the connection */
  written = [];
  answersPings = true;
  /** @type {Map<number, string>} by slot */
  #epochs = new Map();

  /** @param {string} text */
  send(text) {
    const f = JSON.parse(text);
    if (f.type !== "ping" || f.slot) this.written.push(f);
    else if (this.answersPings) queueMicrotask(() => this.say({ type: "pong", sent: f.sent, lease_ms: 3000 }));
  }

  close() {
    this.readyState = 3;
  }

  /** @param {Frame} f */
  say(f) {
    this.onmessage?.({ data: JSON.stringify(f) });
  }

  /**
   * Removes and returns the written frames of a type.
   * @param {string} type
   */
  take(type) {
    const taken = this.written.filter((f) => f.type === type);
    this.written = this.written.filter((f) => f.type !== type);
    return taken;
  }

  /**
   * Opens the connection, and welcomes its own session.
   * @param {object} [fields]
   */
  async open(fields) {
    this.readyState = 1;
    this.onopen();
    const [{ slots, bundles, fenced, receipts, resume }] = this.take("login");
    this.say({ type: "welcome", epoch: String(++counter), node: "n1", addrs: ["n2:1"], revision: 6, slots, bundles, fenced, receipts, resume, ...fields });
    await settle();
  }

  /**
   * Welcomes the slots that wait for that, and returns their logins.
   * @param {object} [fields]
   */
  async welcome(fields) {
    await settle();
    const logins = this.take("login");
    for (const { slot, receipts, resume, handover } of logins) {
      this.#epochs.set(slot, String(++counter));
      this.say({
        type: "welcome", slot, epoch: this.#epochs.get(slot), instance: "9", node: "n1", revision: 6,
        receipts, handover, resume: resume && !handover, ...fields,
      });
    }
    await settle();
    return logins;
  }

  /**
   * @param {number} slot
   * @param {string} payload
   * @param {object} [fields]
   */
  deliver(slot, payload, fields) {
    this.say({ type: "deliver", slot, from: "ann", instance: "5", id: String(++counter), epoch: this.#epochs.get(slot), payload, ...fields });
  }

  break() {
    this.readyState = 3;
    this.onclose({ code: 1006, reason: "" });
  }
}

/**
 * Starts a connected holder in virtual time.
 * @param {TestContext} t
 * @param {Partial<HolderConfig>} [config]
 * @param {object} [welcome] further fields of its first one
 */
export async function startHolder(t, config, welcome) {
  const clock = { monotonic: 1_000, wall: 1_700_000_000_000 };
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
  performance.now = () => clock.monotonic; // a mock would record each call
  Date.now = () => clock.wall;
  /** @type {Line[]} */
  const lines = [];
  /** @type {string[]} */
  const logged = [];
  class WebSocket extends Line {
    constructor() {
      super();
      lines.push(this);
    }
  }
  const log = { warn: (/** @type {string} */ text) => logged.push(text), error: (/** @type {string} */ text) => logged.push(text) };
  const holder = new Holder({ addrs: ["n1:1"], WebSocket, log, ...config });

  /** @param {number} ms */
  async function pass(ms) {
    await settle();
    for (let left = ms; left > 0; left -= 50) {
      clock.monotonic += 50;
      clock.wall += 50;
      t.mock.timers.tick(50);
      await settle();
    }
  }

  /**
   * Opens the connection that the holder dials next.
   * @param {object} [fields] of its welcome
   */
  async function nextLine(fields) {
    await pass(100);
    const line = lines.find((l) => l.readyState === 0);
    assert.ok(line, "the holder has not dialled");
    await line.open(fields);
    return line;
  }

  holder.connect().catch(() => {});
  return { holder, line: await nextLine(welcome), lines, nextLine, pass, clock, logged };
}
