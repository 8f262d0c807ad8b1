// @ts-check
// A server of holders_faults_test.go. It holds users, which it takes from the other servers, and
// fenced rooms, which start on demand. It reports what its ids do as lines of JSON. The lines "cut" and
// "heal" of its input stall its connections in both directions, and let them continue.

/** @import { Handlers, Held } from "../../../../web/holder/index.js" */
import { writeSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as pause } from "node:timers/promises";
import { Holder } from "../../../../web/holder/index.js";

const [ids, first, ...addrs] = process.argv.slice(2);

/** @type {(() => void)[] | null} what a cut has kept from happening */
let stalled = null;

/** @param {() => void} step */
const pass = (step) => (stalled ? stalled.push(step) : step());

class StallingSocket {
  /** @type {Record<string, any>} */
  #listeners = this;
  #socket;
  readyState = 0;
  bufferedAmount = 0;

  /**
   * @param {string} url
   * @param {string} protocol
   */
  constructor(url, protocol) {
    this.#socket = new WebSocket(url, protocol);
    for (const type of ["open", "message", "error", "close"]) {
      this.#socket.addEventListener(type, (e) => pass(() => {
        if (type !== "message") this.readyState = type === "open" ? 1 : 3;
        this.#listeners[`on${type}`]?.(e);
      }));
    }
  }

  /** @param {string} text */
  send(text) {
    pass(() => this.#socket.send(text));
  }

  close() {
    pass(() => this.#socket.close());
  }
}

let holds = 0;

/**
 * @param {() => Held} heldOf
 * @returns {Handlers & {report: (event: string, fields?: object) => void}}
 */
function handlers(heldOf) {
  const hold = ++holds;
  /** @type {(event: string, fields?: object) => void} All processes share the clock of hrtime. */
  const report = (event, fields) => {
    const { id, epoch } = heldOf();
    writeSync(1, `${JSON.stringify({ event, hold, id, epoch, at: String(process.hrtime.bigint()), ...fields })}\n`);
  };
  return {
    report,
    onMessage(m) {
      report("begin", { from: m.from, instance: m.instance, counter: m.id, epoch: m.epoch });
      return pause(5); // the work
    },
  };
}

const log = { warn() {}, error: console.error };
const users = new Holder({ addrs, WebSocket: StallingSocket, log });
const rooms = new Holder({ addrs, WebSocket: StallingSocket, log, fenced: true });

rooms.declare("room-*", {
  open(room) {
    const { report, onMessage } = handlers(() => room);
    report("open");
    room.signal.addEventListener("abort", () => report("lost"));
    setTimeout(() => room.release(), 2_000);
    return { onMessage, onFinish: () => report("finish") };
  },
});

let next = Number(first);
setInterval(() => {
  /** @type {Held} */
  const user = users.hold(`user-${next++ % Number(ids)}`, handlers(() => user));
}, 500);

for await (const line of createInterface({ input: process.stdin })) {
  /** @type {(() => void)[]} */
  const steps = stalled ?? [];
  stalled = line === "cut" ? steps : null;
  if (!stalled) for (const step of steps) step();
}
process.exit();
