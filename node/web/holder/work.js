// @ts-check
// The stored messages of an id whose kind has sync. The node has the rules: the id asks it before each message, and
// reports the outcome.

/** @import { Core } from "../sdk/core.js" */
/** @import { Call } from "./mailbox.js" */
/** @import { Frame } from "./types.js" */
import { Buffer } from "node:buffer";
import * as sdk from "../imroute.js";

/** The SDK's types hide the constructor of Message from applications. */
const { Message, codes } = /** @type {typeof sdk & {Message: new (...args: unknown[]) => sdk.Message}} */ (sdk);

const STEP = { work: 30, begin: 31, end: 32, flush: 33 };
const MAX_TEXT = 250; // characters of an error; the node takes 1024 bytes of valid UTF-8

/**
 * The messages after one reset frame. Those that have not begun when it is over come again, or go to the next holder.
 * @typedef {{number: number, over: boolean}} Round
 */

export class Work {
  #core;
  #maxAttempts;
  /** @type {Round} */
  #round = { number: 0, over: true };
  /** @type {string | undefined} of the running message, if its handler has called replyFault */
  #refusal;
  #unflushed = false;

  /**
   * @param {Core} core
   * @param {number} maxAttempts
   */
  constructor(core, maxAttempts) {
    this.#core = core;
    this.#maxAttempts = maxAttempts;
  }

  /** Asks for the messages that have waited. It must precede the step that opens the id. */
  start() {
    this.#core.write({ type: "sync", id: this.#core.exchanges.nextID(), handover: STEP.work, limit: this.#maxAttempts });
  }

  /** @param {Frame} f a reset */
  beginRound(f) {
    this.#round.over = true;
    this.#round = { number: Number(f.count), over: false };
  }

  /**
   * @param {Frame} f the deliver of a stored message
   * @returns {Call | undefined} for the mailbox
   */
  callOf(f) {
    if (this.#round.over) return undefined;
    /** @type {(m: import("../imroute.js").Message, payload: import("../sdk/types.js").Encoded, fault: number) => void} */
    const reply = (m, payload, fault) => {
      if (fault) this.#refusal = String(payload.value);
      else this.#core.sender.reply(m, payload, fault);
    };
    const message = new Message(() => {}, reply, f, this.#core.user);
    return { message, deadline: Infinity, round: this.#round };
  }

  /**
   * Calls a handler if the node allows that, and reports its outcome. Rejects with what the handler throws.
   * @param {Call} call
   * @param {() => Promise<boolean>} mayBegin the id's last check
   * @param {(attempt: number) => unknown} handler
   */
  async attempt({ message: { at }, round }, mayBegin, handler) {
    if (!round || round.over) return;
    this.#unflushed = true;
    const answer = await this.#ask({ handover: STEP.begin, at, count: round.number });
    if (answer?.code !== codes.ok) {
      round.over ||= answer?.code !== codes.gone;
      return;
    }
    if (!(await mayBegin())) {
      round.over = true;
      return this.#end(at, codes.unavailable);
    }
    this.#refusal = undefined;
    try {
      await handler(Number(answer.count));
    } catch (err) {
      this.#end(at, codes.refused, String(err instanceof Error ? err.message : err));
      throw err;
    }
    this.#end(at, this.#refusal === undefined ? 0 : codes.refused, this.#refusal);
  }

  /** Resolves when the store has the outcomes so far, or the session has ended. */
  async flush() {
    if (this.#unflushed) await this.#ask({ handover: STEP.flush });
    this.#unflushed = false;
  }

  /** @type {(at: string, code: number, text?: string) => void} */
  #end(at, code, text = "") {
    const failure = code ? { code, text: Buffer.from(text.slice(0, MAX_TEXT)).toString() } : {};
    if (this.#core.session()) this.#core.write({ type: "ping", handover: STEP.end, at, ...failure });
  }

  /** @type {(fields: object) => Promise<Frame | null>} */
  #ask(fields) {
    return new Promise((resolve) => (this.#core.session() ? this.#core.exchanges.ask({ type: "ping", ...fields }, resolve) : resolve(null)));
  }
}
