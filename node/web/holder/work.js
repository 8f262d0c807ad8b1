// @ts-check
// The jobs of a fenced id. The node has the rules: the id asks it before each job, and reports the outcome. An id whose kind
// has sync asks for its rounds, which have all its stored messages. For any other id, the node begins rounds with only the jobs.

/** @import { Core } from "../sdk/core.js" */
/** @import { Handlers } from "./index.js" */
/** @import { Call } from "./mailbox.js" */
/** @import { Frame } from "./types.js" */
import { Buffer } from "node:buffer";
import * as sdk from "../imroute.js";
import { decisionOf } from "./failures.js";

/** The SDK's types hide the constructor of Message from applications. */
const { Message, codes, faults } = /** @type {typeof sdk & {Message: new (...args: unknown[]) => sdk.Message}} */ (sdk);

/** In a login, it tells the node that the id takes the rounds which the node begins. */
export const JOB_REVISION = 7;

const STEP = { work: 30, begin: 31, end: 32, flush: 33 };
const MAX_TEXT = 250; // characters of an error; the node takes 1024 bytes of valid UTF-8

/**
 * The messages after one reset frame. Those that have not begun when it is over come again, or go to the next holder.
 * @typedef {{number: number, over: boolean}} Round
 */

/**
 * What an attempt needs of its id.
 * @typedef {object} Runner
 * @property {Handlers} handlers
 * @property {() => Promise<boolean>} mayBegin the id's last check
 * @property {() => boolean} wasCut whether a move has aborted the id's signal
 */

export class Work {
  #core;
  #maxAttempts;
  /** @type {Round} */
  #round = { number: 0, over: true };
  /** @type {WeakMap<sdk.Message, string>} the texts of replyFault, which a handler may also call when a later job runs */
  #refusals = new WeakMap();
  #unflushed = false;

  /**
   * @param {Core} core
   * @param {number} maxAttempts of a kind with sync; 0 if the node begins the rounds
   */
  constructor(core, maxAttempts = 0) {
    this.#core = core;
    this.#maxAttempts = maxAttempts;
  }

  /** Asks for the messages that have waited. It must precede the step that opens the id. */
  start() {
    this.#core.write({ type: "sync", id: this.#core.exchanges.nextID(), handover: STEP.work, limit: this.#maxAttempts });
  }

  /** @param {Frame} f a frame of the node */
  takes(f) {
    const isStored = f.type === "reset" || (f.type === "deliver" && Boolean(f.at));
    return isStored && (this.#maxAttempts > 0 || f.handover === STEP.work);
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
      if (fault) this.#refusals.set(m, String(payload.value));
      else this.#core.sender.reply(m, payload, fault);
    };
    const message = new Message(() => {}, reply, f, this.#core.user);
    const schedule = f.schedule ? { key: String(f.schedule), due: new Date(Number(f.due)) } : undefined;
    return { message, deadline: Infinity, round: this.#round, schedule };
  }

  /**
   * Calls the handler if the node allows that, and reports its outcome. Rejects with what the handler throws, unless
   * that is its decision about the job.
   * @param {Call} call
   * @param {Runner} runner
   */
  async attempt({ message, round, schedule }, { handlers, mayBegin, wasCut }) {
    const { at } = message;
    if (!round || round.over) return;
    this.#unflushed = true;
    const answer = await this.#ask({ handover: STEP.begin, at, count: round.number });
    if (answer?.code !== codes.ok) {
      round.over ||= answer?.code !== codes.gone;
      return;
    }
    if (!(await mayBegin())) {
      round.over = true;
      return this.#end(at, { code: codes.unavailable });
    }
    /** @type {(text: string, decision?: object) => void} a handler may take the abort of its signal for a permanent error */
    const fail = (text, decision) => {
      const fields = wasCut() ? { claim: "waiting" } : decision;
      this.#end(at, { code: codes.refused, text: Buffer.from(text.slice(0, MAX_TEXT)).toString(), ...fields });
    };
    try {
      const listening = this.#tellListeners(message, handlers);
      await handlers.onMessage?.(message, { deadline: Infinity, attempt: Number(answer.count), schedule });
      if (listening) await listening;
    } catch (err) {
      const decision = decisionOf(err);
      fail(String(err instanceof Error ? err.message : err), decision);
      if (decision) return;
      throw err;
    }
    const refusal = this.#refusals.get(message);
    if (refusal === undefined) this.#end(at);
    else fail(refusal);
  }

  /**
   * Without sync, listeners get a job as they get any other message. A job must not count as done if nobody has received it,
   * or if a listener has failed.
   * @param {sdk.Message} message
   * @param {Handlers} handlers
   * @returns {Promise<void> | undefined} if there are listeners; it never rejects
   */
  #tellListeners(message, { onMessage }) {
    if (this.#maxAttempts > 0) return undefined;
    const results = this.#core.events.emit("message", message);
    if (results.length === 0) {
      if (!onMessage) message.replyFault(faults.internal, "the id has no onMessage");
      return undefined;
    }
    return Promise.allSettled(results).then((outcomes) => {
      // The SDK has reported the error, and emit gives a symbol for a listener that has thrown.
      const hasFailed = outcomes.some((o) => o.status === "rejected" || typeof o.value === "symbol");
      if (hasFailed) message.replyFault(faults.internal, "a listener failed");
    });
  }

  /** Resolves when the store has the outcomes so far, or the session has ended. */
  async flush() {
    if (this.#unflushed) await this.#ask({ handover: STEP.flush });
    this.#unflushed = false;
  }

  /** @type {(at: string, failure?: object) => void} */
  #end(at, failure) {
    if (this.#core.session()) this.#core.write({ type: "ping", handover: STEP.end, at, ...failure });
  }

  /** @type {(fields: object) => Promise<Frame | null>} */
  #ask(fields) {
    return new Promise((resolve) => (this.#core.session() ? this.#core.exchanges.ask({ type: "ping", ...fields }, resolve) : resolve(null)));
  }
}
