// @ts-check
// The messages of one id that wait for its handler.

/** @import { Message } from "../imroute.js" */

const COST = 512; // what a message counts for besides its payload
const GRACE = 250; // ms after a request's deadline in which it still begins

/**
 * A message that waits. Its deadline is on the monotonic clock, and Infinity unless it is a request.
 * @typedef {{message: Message, deadline: number}} Call
 */

/**
 * What a mailbox needs of its id.
 * @typedef {object} Recipient
 * @property {() => boolean} mayBegin
 * @property {(call: Call) => unknown} handle throws no error, and returns a promise if it is not done yet
 * @property {(ms: number) => void} handled
 * @property {() => void} progressed
 */

/** Hands messages over one at a time and in order. Each id has its own, so one id's backlog delays no other. */
export class Mailbox {
  /** @type {Call[]} */
  #waiting = [];
  #bytes = 0;
  #running = false;
  #recipient;

  /** @param {Recipient} recipient */
  constructor(recipient) {
    this.#recipient = recipient;
  }

  /** Of the messages that have not begun. */
  get bytes() {
    return this.#bytes;
  }

  get length() {
    return this.#waiting.length;
  }

  get running() {
    return this.#running;
  }

  get idle() {
    return !this.#running && this.#waiting.length === 0;
  }

  /** @param {Call} call */
  add(call) {
    this.#waiting.push(call);
    this.#bytes += costOf(call);
    this.run();
  }

  /** Removes the messages that have not begun, and returns them. */
  clear() {
    this.#bytes = 0;
    return this.#waiting.splice(0);
  }

  async run() {
    if (this.#running) return;
    this.#running = true;
    while (this.#waiting.length > 0 && this.#recipient.mayBegin()) {
      const call = /** @type {Call} */ (this.#waiting.shift());
      this.#bytes -= costOf(call);
      const began = performance.now();
      if (call.deadline + GRACE < began) continue; // its caller has left
      const handling = this.#recipient.handle(call);
      if (handling) await handling;
      this.#recipient.handled(performance.now() - began);
      if (handling) this.#recipient.progressed();
    }
    this.#running = false;
    this.#recipient.progressed();
  }
}

/** @param {Call} call */
const costOf = ({ message }) => message.text.length + COST;
