// @ts-check
// The life of one held id: its logins, its handlers, its orderly move and its loss.

/** @import { Config, Message } from "../imroute.js" */
/** @import { Handlers, HoldOptions, KindStats } from "./index.js" */
/** @import { Call } from "./mailbox.js" */
/** @import { Context, Frame } from "./types.js" */
import { Client, ImrouteError, codes, faults } from "../imroute.js";
import { environmentOf } from "./environment.js";
import { Held } from "./held.js";
import { Mailbox } from "./mailbox.js";
import { Slot } from "./slot.js";

/** The steps of an orderly move, in the field handover. */
const STEP = { offer: 1, paused: 2, ready: 3, failed: 4, release: 5, move: 6, finished: 7, sealed: 8, stuck: 12 };
const NOT_BEGUN = 90; // the fault for a request that its caller may repeat

const FINISH_TIMEOUT = 5_000;
const MAX_FINISH_TIMEOUT = 60_000;
const HOLD_TIMEOUT = 30_000;
const KICK_WITHIN = 3_000; // after the time of a move
const STUCK_AFTER = 30_000;
const STUCK_AGAIN = 10_000;
const FOREVER = 2 ** 31 - 1;
const BACKLOG = 64 << 10; // bytes in a mailbox from which further messages wait in the node
const BACKLOG_WHILE_ASKING = 16 << 20; // an answer may be queued after those messages

// A client that gets a goaway needs another address to go to. Slots ignore both.
const ADDRESSES = ["ws://holder/a", "ws://holder/b"];

export class Holding {
  /** @type {Held} */
  held;
  epoch = "0";
  /** @type {ImrouteError | null} set when the id is lost; no handler begins after that */
  error = null;
  unfinished = false;
  lastActive = performance.now();
  /** @type {Frame | undefined} the deliver that the id's client is reading */
  arriving;
  /** @type {Pick<KindStats, "failedStarts" | "failures" | "handled" | "handlerTime"> | undefined} of its kind */
  counts;
  /** @type {Promise<void>} */
  ready;
  /** @type {Promise<void>} */
  done;

  #context;
  /** @type {Handlers} */
  #handlers = {};
  #finishTimeout = FINISH_TIMEOUT;
  #manualAck;
  #ifFree;
  #opening;
  /** @type {Slot | undefined} of the latest welcome */
  #slot;
  #mailbox = new Mailbox(this);
  #requests = 0; // without an answer
  /** @type {"no" | "asked" | "sealed" | "stopped" | "finished"} how far the id is with leaving */
  #leaving = "no";
  /** @type {AbortController | undefined} */
  #abort;
  /** @type {NodeJS.Timeout | undefined} ends an id whose first login, or whose release, takes too long */
  #timer;
  /** @type {NodeJS.Timeout | undefined} reports the running handler */
  #stuck;
  /** @type {(() => void) | undefined} see #until */
  #wake;

  /**
   * @param {Context} context
   * @param {string} id
   * @param {HoldOptions} options
   * @param {boolean} [opening] the id was started on demand, and waits for opened or failed
   */
  constructor(context, id, options, opening = false) {
    const { ifFree = false, holdTimeout = HOLD_TIMEOUT, groups, sync, manualAck = false } = options;
    checkTime("holdTimeout", holdTimeout, FOREVER);
    this.#context = context;
    this.#manualAck = manualAck;
    this.#ifFree = ifFree;
    this.#opening = opening;
    this.#setHandlers(options);
    const queued = opening || options.onMessage !== undefined;
    this.held = new Held({ ...this.#clientConfig(id, options), groups, sync, manualAck: manualAck || queued }, this);
    if (queued) this.held.on("message", (m) => this.#mailbox.add({ message: m, deadline: this.#deadlineOf(m) }));
    if (opening) this.held.on("state", (s) => s.kind === "closed" && this.#refused(new ImrouteError(s.code, s.text)));
    this.#endAfter(holdTimeout, `the id could not be held within ${holdTimeout} ms`);
    this.done = Reflect.get(Client.prototype, "done", this.held).then(() => this.#clientEnded());
    this.ready = this.held.connect().catch(async () => {
      await this.done;
      throw this.error;
    });
    this.ready.catch(() => {}); // done and error tell the same
  }

  /**
   * @param {string} id
   * @param {HoldOptions} options
   * @returns {Config}
   */
  #clientConfig(id, { tokenSource = this.#context.tokenSource }) {
    const { tenant, timeout, maxInFlight, queueBytes, queue, admit } = this.#context;
    return {
      client: id, addrs: ADDRESSES, tenant, timeout, maxInFlight, queueBytes,
      tokenSource: tokenSource && ((call) => tokenSource(id, call)),
      reconnect: !this.fenced,
      returnIfFree: true, // the user may have moved to another server meanwhile
      dialTimeout: FOREVER, // the wait for the holder's connection
      loginTimeout: 2 * MAX_FINISH_TIMEOUT, // the node ends a login that takes too long
      environment: environmentOf(() => {
        const slot = new Slot(this, queue);
        admit();
        return slot;
      }, Infinity),
    };
  }

  /** @param {Handlers} handlers */
  #setHandlers(handlers) {
    const { onMessage, onFinish, finishTimeout = FINISH_TIMEOUT } = handlers;
    for (const [name, f] of Object.entries({ onMessage, onFinish })) {
      if (f !== undefined && typeof f !== "function") throw new TypeError(`${name}: want a function`);
    }
    if (onFinish && !this.fenced) throw new TypeError("onFinish needs a holder with fenced: true");
    checkTime("finishTimeout", finishTimeout, MAX_FINISH_TIMEOUT);
    this.#handlers = handlers;
    this.#finishTimeout = Math.ceil(finishTimeout);
  }

  get fenced() {
    return this.#context.fenced;
  }

  get signal() {
    this.#abort ??= new AbortController();
    if (this.error) this.#abort.abort(this.error);
    return this.#abort.signal;
  }

  get idle() {
    return !this.#opening && this.#mailbox.idle;
  }

  get waiting() {
    return this.#mailbox.length;
  }

  /** The check that precedes each call of the application's code. */
  owns() {
    if (this.fenced) this.#slot?.checkLease();
    return !this.error;
  }

  // ---- for its slots ----------------------------------------------------------------------------

  loginFields() {
    const free = this.#ifFree ? { if_free: true } : {};
    return this.fenced ? { ...free, handover: this.#opening ? STEP.paused : STEP.offer, timeout_ms: this.#finishTimeout } : free;
  }

  /**
   * @param {Slot} slot
   * @param {string} epoch
   */
  welcomed(slot, epoch) {
    clearTimeout(this.#timer);
    this.#slot = slot;
    this.epoch = epoch;
  }

  /**
   * A fenced id is lost with its session. The client of another one decides whether it logs in again.
   * @param {ImrouteError} why
   */
  sessionEnded(why) {
    if (this.fenced) this.#lose(why);
  }

  /** @param {Slot} slot */
  takesMore(slot) {
    const asking = (this.#requests > 0 && !this.fenced) || slot.querying || this.#leaving === "asked";
    return this.#mailbox.bytes < (asking ? BACKLOG_WHILE_ASKING : BACKLOG);
  }

  changed() {
    this.#wake?.();
  }

  /** @param {Promise<unknown>} answer */
  awaitAnswer(answer) {
    this.#requests++;
    this.#slot?.returnCredit();
    return answer.finally(() => this.#requests--);
  }

  // ---- for its mailbox --------------------------------------------------------------------------

  mayBegin() {
    return this.owns() && !this.#opening && this.#leaving !== "stopped" && this.#leaving !== "finished";
  }

  /**
   * Only a request has a time-out in its frame.
   * @param {Message} m
   */
  #deadlineOf(m) {
    const f = this.arriving;
    return f?.timeout_ms && f.id === m.id && f.instance === m.instance ? performance.now() + f.timeout_ms : Infinity;
  }

  /**
   * @param {Call} call
   * @returns {Promise<void> | undefined}
   */
  handle({ message: m, deadline }) {
    const acknowledge = () => void (this.#manualAck || m.ack());
    try {
      const result = /** @type {any} */ (this.#handlers.onMessage?.(m, { deadline }));
      if (typeof result?.then !== "function") return acknowledge();
      this.#stuck = setTimeout(() => this.#reportStuck(true), STUCK_AFTER).unref();
      return Promise.resolve(result).then(acknowledge, (err) => this.#handlerFailed(m, err)).finally(() => clearTimeout(this.#stuck));
    } catch (err) {
      return void this.#handlerFailed(m, err);
    }
  }

  /** @param {number} ms that a call of handle has taken */
  handled(ms) {
    if (!this.counts) return;
    this.counts.handled++;
    this.counts.handlerTime += ms;
  }

  /**
   * Tells the log once, and the cluster's health for as long as the handler runs.
   * @param {boolean} first
   */
  #reportStuck(first) {
    if (first) this.#warn(`a handler has been running for ${STUCK_AFTER / 1000} s, and later messages wait for it`);
    if (!this.fenced || this.error) return;
    this.#step(STEP.stuck);
    this.#stuck = setTimeout(() => this.#reportStuck(false), STUCK_AGAIN).unref();
  }

  progressed() {
    this.lastActive = performance.now();
    this.#slot?.returnCredit();
    this.changed();
  }

  /**
   * The state of the id is in doubt, so the id ends without onFinish. A live message stays unacknowledged, so
   * its sender gets unknown. A room acknowledges a stored one, which would otherwise end its successor too.
   * A user's next socket should get it.
   * @param {Message} m
   * @param {unknown} err
   */
  #handlerFailed(m, err) {
    if (this.error) return; // the loss is the likely cause
    this.#context.log.error(`imroute: ${this.held.id} is released without saving, because its handler failed:`, err);
    if (this.counts) this.counts.failures++;
    if (this.fenced) {
      // The request of an older SDK looks like any live message, and SDKs drop an answer that nobody waits for.
      if (m.kind === "client" && !m.at) m.replyFault(faults.internal, "the handler failed");
      if (m.at) m.ack();
      this.#dropWaiting();
    }
    this.unfinished = true;
    this.#close(new ImrouteError(codes.internal, "a handler failed", { cause: err }));
  }

  /** Tells the callers of requests that will never begin. */
  #dropWaiting() {
    for (const { message, deadline } of this.#mailbox.clear()) {
      if (deadline !== Infinity) message.replyFault(NOT_BEGUN, "the id has ended before it could begin this request");
    }
  }

  // ---- for its kind -----------------------------------------------------------------------------

  /** @param {Handlers} handlers */
  opened(handlers) {
    this.#setHandlers(handlers);
    this.#opening = false;
    this.#step(STEP.ready, { timeout_ms: this.#finishTimeout });
    this.#mailbox.run();
  }

  /**
   * Gives a start up at its first refusal, because another instance can do it.
   * @param {ImrouteError} why
   */
  #refused(why) {
    if (this.error) return;
    if (why.class === "final" && why.code !== codes.already_online) this.#warn(`the id could not be started: ${why.message}`);
    this.end(why);
  }

  /** @param {unknown} err */
  failed(err) {
    if (this.error) return;
    this.#context.log.error(`imroute: ${this.held.id} could not be opened:`, err);
    if (this.counts) this.counts.failedStarts++;
    const text = String(err instanceof Error ? err.message : err).slice(0, 200);
    this.#lose(new ImrouteError(codes.unavailable, `the id could not be opened: ${text}`, { cause: err }));
    this.#step(STEP.failed, { text });
    this.#endAfter(KICK_WITHIN, "");
  }

  // ---- leaving ----------------------------------------------------------------------------------

  release() {
    if (this.fenced) this.#askToLeave(STEP.release);
    else this.#close(released());
  }

  /**
   * Gives the id up because the holder or its connection stops.
   * @param {number} [timeout] to finish, if that is more than the id has asked for
   */
  leave(timeout = 0) {
    if (!this.fenced) return void Client.prototype.close.call(this.held);
    if (timeout > this.#finishTimeout && this.#leaving === "no" && !this.#opening) {
      this.#finishTimeout = Math.floor(Math.min(timeout, MAX_FINISH_TIMEOUT));
      this.#step(STEP.ready, { timeout_ms: this.#finishTimeout });
    }
    this.#askToLeave(STEP.move);
  }

  /** @param {number} step */
  #askToLeave(step) {
    if (this.error || this.#leaving !== "no") return;
    if (!this.#slot) return this.#close(released());
    this.#leaving = "asked";
    this.#step(step);
    this.#slot.returnCredit();
    this.#endAfter(this.#finishTimeout + KICK_WITHIN, "the node has not ended the released id");
  }

  /**
   * Finishes the work of the id. Its handlers get four fifths of the time if there is state to save.
   * @param {Frame} f a goaway, which follows the last message
   */
  async sealed(f) {
    if (f.handover !== STEP.sealed || (this.#leaving !== "no" && this.#leaving !== "asked")) return;
    this.#leaving = "sealed";
    const time = Number(f.timeout_ms ?? 0);
    const deadline = performance.now() + time;
    const handled = await this.#until(() => this.idle, deadline - (this.#handlers.onFinish ? time / 5 : 0));
    this.#leaving = "stopped";
    this.#dropWaiting();
    const quiet = await this.#until(() => !this.#opening && !this.#mailbox.running, deadline);
    const saved = quiet && (await this.#save(deadline));
    await this.#until(() => this.held.pending === 0, deadline);
    if (this.error) return;
    this.#leaving = "finished";
    this.unfinished = !handled || !saved;
    if (this.unfinished) this.#warn("the id moves before its work is done: raise finishTimeout");
    this.#step(STEP.finished);
  }

  /**
   * @param {number} deadline
   * @returns {Promise<boolean>}
   */
  async #save(deadline) {
    if (!this.#handlers.onFinish) return true;
    if (!this.owns()) return false;
    const late = new AbortController();
    let saved = false;
    (async () => {
      try {
        await this.#handlers.onFinish?.({ signal: late.signal });
        saved = true;
        this.changed();
      } catch (err) {
        if (late.signal.aborted) return;
        this.#context.log.error(`imroute: onFinish of ${this.held.id} failed:`, err);
        if (this.counts) this.counts.failures++;
        this.#close(new ImrouteError(codes.internal, "onFinish failed", { cause: err }));
      }
    })();
    if (await this.#until(() => saved, deadline)) return true;
    late.abort(this.error ?? new ImrouteError(codes.timeout, "finishTimeout is over"));
    return false;
  }

  /**
   * Ends the id at once.
   * @param {ImrouteError} why
   */
  end(why) {
    this.#lose(why);
    Client.prototype.abandon.call(this.held);
  }

  /**
   * Ends the id after what it has sent.
   * @param {ImrouteError} why
   */
  #close(why) {
    this.#lose(why);
    Client.prototype.close.call(this.held);
  }

  /** @param {ImrouteError} why */
  #lose(why) {
    if (this.error) return;
    this.error = why;
    const unsaved = this.#handlers.onFinish !== undefined && this.#slot !== undefined && this.#leaving !== "finished";
    this.unfinished ||= unsaved || !this.#mailbox.idle;
    this.#mailbox.clear();
    this.#abort?.abort(why);
    this.changed();
  }

  /** An id that is not fenced still hands over what was delivered to it. */
  async #clientEnded() {
    clearTimeout(this.#timer);
    await this.#until(() => this.#mailbox.idle, performance.now() + this.#finishTimeout);
    this.#lose(/** @type {ImrouteError} */ (Reflect.get(Client.prototype, "error", this.held)));
    this.#context.ended(this);
  }

  /**
   * Resolves with true once a condition holds, and with false at the deadline or the loss of the id.
   * @param {() => boolean} condition
   * @param {number} deadline
   * @returns {Promise<boolean>}
   */
  async #until(condition, deadline) {
    while (!this.error && !condition()) {
      const left = deadline - performance.now();
      if (left <= 0) return false;
      let timer;
      await new Promise((resolve) => {
        this.#wake = () => resolve(undefined);
        timer = setTimeout(resolve, left);
      });
      clearTimeout(timer);
    }
    return !this.error;
  }

  /**
   * @param {number} ms
   * @param {string} text
   */
  #endAfter(ms, text) {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.end(new ImrouteError(codes.timeout, text)), ms);
  }

  /**
   * @param {number} handover
   * @param {object} [fields]
   */
  #step(handover, fields) {
    this.#slot?.write({ type: "ping", handover, ...fields });
  }

  /** @param {string} text */
  #warn(text) {
    this.#context.log.warn(`imroute: ${this.held.id}: ${text}`);
  }
}

const released = () => new ImrouteError(codes.bye, "the id was released");

/**
 * @param {string} name
 * @param {number} ms
 * @param {number} most
 */
export function checkTime(name, ms, most) {
  if (typeof ms !== "number" || !(ms >= 1 && ms <= most)) throw new RangeError(`${name} is ${ms}: want 1 to ${most} ms`);
}
