// @ts-check
// Tells the node which direct messages the client has read, so that their senders get `delivered`.

/** @import { Sessions } from "./sessions.js" */
/** @import { AnySession, Frame, MessageKey } from "./types.js" */
import { codes } from "./codes.js";

/** @type {(f: Frame) => boolean} whether a frame is a message, and neither an answer nor a call of a service */
export const isForListeners = (f) => f.type === "deliver" && !f.re && f.kind !== "service";

/** @type {(f: Frame) => boolean} */
export const wantsReceipt = (f) => f.ack === "owner" && (!f.kind || f.kind === "service");

/**
 * A receipt covers all earlier messages of its session. The first message of a read is confirmed before any listener
 * runs, because one may block. The others share a receipt, which a microtask writes: the timers of hidden pages are slow.
 */
export class Receipts {
  #sessions;
  /** @type {AnySession | undefined} has got a receipt in the present read */
  #session;
  /** @type {MessageKey | undefined} its last message since then */
  #owed;

  /** @param {Sessions} sessions */
  constructor(sessions) {
    this.#sessions = sessions;
  }

  /** @type {(s: AnySession, key: MessageKey) => void} */
  confirm(s, key) {
    if (s === this.#session) return void (this.#owed = key);
    this.flush();
    this.#session = s;
    Promise.resolve().then(() => this.flush());
    this.#write(s, key);
  }

  /** @type {(s: AnySession, key: MessageKey) => void} nobody gets this message, so no later receipt may confirm it */
  refuse(s, { instance, id }) {
    this.flush();
    if (this.#sessions.takesAcks(s)) this.#sessions.write(s, { type: "ack", instance, id, code: codes.refused });
  }

  /** Must precede a frame after which the node takes no receipt. */
  flush() {
    const [s, key] = [this.#session, this.#owed];
    this.#session = this.#owed = undefined;
    if (s && key) this.#write(s, key);
  }

  /** @type {(s: AnySession, key: MessageKey) => void} */
  #write(s, { instance, id }) {
    if (this.#sessions.takesAcks(s)) this.#sessions.write(s, { type: "ack", instance, id });
  }
}
