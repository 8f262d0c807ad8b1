// @ts-check
// The messages of one id that wait for its handler.

/** @import { Message } from "../imroute.js" */

const COST = 512; // what a message counts for besides its payload
const GRACE = 250; // ms after a request's deadline in which it still begins
const MAX_CANCELLED = 1024;

/**
 * A message that waits. Its deadline is on the monotonic clock, and Infinity unless it is a request.
 * @typedef {object} Call
 * @property {Message} message
 * @property {number} deadline
 * @property {import("./types.js").Frame} [frame]
 * @property {import("./work.js").Round} [round] of a job
 * @property {{key: string, due: Date}} [schedule] of a job that was scheduled
 */

/**
 * What a mailbox needs of its id.
 * @typedef {object} Recipient
 * @property {(call: Call) => boolean} mayBegin if not, it runs the mailbox when that changes
 * @property {(call: Call) => PromiseLike<unknown> | undefined} handle returns a promise if it is not done yet
 * @property {(call: Call, failure?: {error: unknown}) => void} handled
 * @property {() => void} progressed
 */

/** Hands messages over one at a time and in order. Each id has its own, so one id's backlog delays no other. */
export class Mailbox {
  /** When the last handler began. */
  began = 0;
  /** @type {Call[]} */
  #waiting = [];
  #bytes = 0;
  #running = false;
  #owedBegan = -Infinity; // when the running handler did, if its message is owed
  /** @type {Set<string> | undefined} requests that their cancellations may have overtaken */
  #cancelled;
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

  /** @returns {Call | undefined} */
  get next() {
    return this.#waiting[0];
  }

  get idle() {
    return !this.#running && this.#waiting.length === 0;
  }

  /** Whether a message waits that the store would not bring to the next holder. */
  get hasLive() {
    return this.#waiting.some(({ round }) => !round);
  }

  /** @param {Call} call */
  add(call) {
    if (this.#cancelled?.delete(keyOf(call.message))) return;
    if (this.idle && this.#recipient.mayBegin(call)) {
      this.#begin(call);
    } else {
      this.#waiting.push(call);
      this.#bytes += costOf(call);
    }
    this.run();
  }

  /** @param {{instance: string, id: string}} request is not begun any more */
  cancel(request) {
    const at = this.#waiting.findIndex(({ message }) => message.id === request.id && message.instance === request.instance);
    if (at >= 0) {
      this.#bytes -= costOf(this.#waiting.splice(at, 1)[0]);
      return;
    }
    const cancelled = (this.#cancelled ??= new Set()).add(keyOf(request));
    if (cancelled.size > MAX_CANCELLED) cancelled.delete(cancelled.values().next().value ?? "");
  }

  /**
   * Whether it is working through messages whose senders were told delivered. There may be no next holder for them.
   * @param {number} since a handler that began earlier does not count
   */
  hasBacklog(since) {
    return (this.#running && this.#owedBegan > since) || this.#waiting.some(isOwed);
  }

  /** Removes the messages that have not begun, and returns them. */
  clear() {
    this.#bytes = 0;
    return this.#waiting.splice(0);
  }

  run() {
    while (!this.#running && this.#waiting.length > 0 && this.#recipient.mayBegin(this.#waiting[0])) {
      const call = /** @type {Call} */ (this.#waiting.shift());
      this.#bytes -= costOf(call);
      this.#begin(call);
    }
    this.#recipient.progressed();
  }

  /** @param {Call} call */
  #begin(call) {
    this.began = performance.now();
    if (call.deadline + GRACE < this.began) return; // its caller has left
    this.#running = true;
    this.#owedBegan = isOwed(call) ? this.began : -Infinity;
    let handling;
    try {
      handling = this.#recipient.handle(call);
    } catch (error) {
      return this.#end(call, { error });
    }
    if (!handling) return this.#end(call);
    /** @param {{error: unknown}} [failure] */
    const next = (failure) => {
      this.#end(call, failure);
      this.run();
    };
    Promise.resolve(handling).then(() => next(), (error) => next({ error }));
  }

  /** @type {Recipient["handled"]} */
  #end(call, failure) {
    this.#recipient.handled(call, failure);
    this.#running = false;
  }
}

/** @param {Call} call */
const costOf = ({ message }) => message.text.length + COST;

/** @param {Call} call */
const isOwed = ({ message, deadline, round }) => deadline === Infinity && !message.wantsAck && !round;

/** @param {{instance: string, id: string}} message */
const keyOf = ({ instance, id }) => `${instance} ${id}`;
