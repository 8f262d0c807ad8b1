// @ts-check
// The life of one held id: its logins, its handlers, its orderly move and its loss.

/** @import { Config, Message, State } from "../imroute.js" */
/** @import { Connection } from "./connection.js" */
/** @import { Logins } from "./logins.js" */
/** @import { Slot } from "./slot.js" */
/** @import { Handlers, HoldOptions, KindStats } from "./index.js" */
/** @import { Call } from "./mailbox.js" */
/** @import { Context, Frame } from "./types.js" */
import { ImrouteError, codes, faults } from "../imroute.js";
import { checkTime } from "./check.js";
import { Due } from "./due.js";
import { Held } from "./held.js";
import { sentNow } from "./lease.js";
import { Mailbox } from "./mailbox.js";
import { JOB_REVISION, Work } from "./work.js";

/** The steps of an orderly move, in the field handover. */
const STEP = { offer: 1, paused: 2, ready: 3, failed: 4, release: 5, move: 6, finished: 7, sealed: 8, wanted: 9, withdrawn: 10, stuck: 12, due: 16, working: 17 };
const NOT_BEGUN = 90; // the fault for a request that its caller may repeat

const FINISH_TIMEOUT = 5_000;
const MAX_FINISH_TIMEOUT = 60_000;
const HOLD_TIMEOUT = 60_000;
const KICK_WITHIN = 3_000; // after the time of a move
const RETURN_WITHIN = 200; // for telling the senders of the messages that a move leaves
const STUCK_AFTER = 30_000;
const STUCK_AGAIN = 10_000;
const FOREVER = 2 ** 31 - 1;
const BACKLOG = 64 << 10; // bytes in a mailbox from which further messages wait in the node
const BACKLOG_WHILE_ASKING = 16 << 20; // an answer may be queued after those messages
const LINGER = 3_000; // for the unwritten messages of an id that closes

export class Holding {
  /** @type {Held} */
  held;
  /** @type {Logins} set by Held */
  logins = /** @type {never} */ (undefined);
  hasHandler; // its messages go through the mailbox
  startedBy;
  context;
  epoch = "0";
  /** @type {ImrouteError | null} set when the id is lost; no handler begins after that */
  error = null;
  unfinished = false;
  lastActive = 0; // kept only for the ids of a kind
  /** @type {Frame | undefined} the deliver that the id's client is reading */
  arriving;
  /** @type {Pick<KindStats, "failedStarts" | "failures" | "handled" | "handlerTime"> | undefined} of its kind */
  counts;
  /** @type {Work | undefined} if its kind has sync, or the node has begun a round of jobs */
  work;
  /** @type {Promise<void>} */
  ready;

  #heldAt = performance.now();
  #holdTimeout;
  #wanted = Infinity; // when a move must end for its taker
  /** @type {{resolve(): void, reject(why: unknown): void, failure: string} | undefined} until the first welcome */
  #first;
  /** @type {Promise<void> | undefined} */
  #done;
  /** @type {(() => void) | undefined} */
  #resolveDone;
  /** @type {Handlers} */
  #handlers = {};
  #finishTimeout = FINISH_TIMEOUT;
  #manualAck;
  #ifFree;
  #hidesSender;
  #public;
  #opening;
  /** @type {Slot | undefined} of the latest welcome */
  #slot;
  #mailbox = new Mailbox(this);
  #requests = 0; // without an answer
  /** @type {"no" | "asked" | "sealed" | "stopped" | "finished"} how far the id is with leaving */
  #leaving = "no";
  /** @type {Due | undefined} */
  #due;
  /** @type {ImrouteError | undefined} of a handler; the id ends with it once it is sealed */
  #failure;
  /** @type {AbortController | undefined} */
  #abort;
  /** @type {NodeJS.Timeout | undefined} limits the first login, the wait for a handler when the holder closes, and a release */
  #timer;
  /** @type {NodeJS.Timeout | undefined} reports the running handler */
  #stuck;
  /** @type {(() => void) | undefined} see #until */
  #wake;

  /**
   * @param {Context} context
   * @param {string} id
   * @param {HoldOptions} options
   * @param {Connection} [startedBy] its node has started the id on demand, and the id waits for opened or failed
   */
  constructor(context, id, options, startedBy) {
    const { ifFree = false, holdTimeout = HOLD_TIMEOUT, manualAck = false } = options;
    checkTime("holdTimeout", holdTimeout, FOREVER);
    this.context = context;
    this.#manualAck = manualAck;
    this.#ifFree = ifFree;
    this.#hidesSender = options.hidesSender ?? false;
    this.#public = options.public === true;
    this.#holdTimeout = holdTimeout;
    this.startedBy = startedBy;
    this.#opening = startedBy !== undefined;
    this.#setHandlers(options);
    this.hasHandler = this.#opening || options.onMessage !== undefined;
    this.held = new Held(this.#clientConfig(id, options), this);
    this.#timer = setTimeout(() => this.#giveUp(holdTimeout), holdTimeout);
    this.ready = new Promise((resolve, reject) => (this.#first = { resolve, reject, failure: "" }));
    this.logins.login();
  }

  /**
   * @param {string} id
   * @param {HoldOptions} options
   * @returns {Config}
   */
  #clientConfig(id, { tokenSource = this.context.tokenSource, resume = this.context.resume, groups, sync }) {
    const { tenant, timeout, maxInFlight, queueBytes } = this.context;
    return {
      client: id, tenant, timeout, maxInFlight, queueBytes, groups, sync, resume,
      manualAck: this.#manualAck || this.hasHandler,
      tokenSource: /** @type {Config["tokenSource"]} */ (tokenSource), // Logins calls it with the id
      loginTimeout: 2 * MAX_FINISH_TIMEOUT, // the node ends a login that takes too long
    };
  }

  /** @param {number} ms */
  #giveUp(ms) {
    const last = this.context.uplinks.failure || this.#first?.failure;
    this.end(new ImrouteError(codes.timeout, `the id could not be held within ${ms} ms${last ? `; last: ${last}` : ""}`));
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
    return this.context.fenced;
  }

  get done() {
    return (this.#done ??= new Promise((resolve) => (this.#resolveDone = resolve)));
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

  /** With its age, a login that has waited through an outage does not replace one that the user has made since. */
  loginFields() {
    const age_ms = Math.min(Math.floor(performance.now() - this.#heldAt) || 1, 2 ** 32 - 1);
    const offer = { handover: this.#opening ? STEP.paused : STEP.offer, timeout_ms: this.#finishTimeout, revision: JOB_REVISION };
    const timing = this.fenced ? { ...(this.#ifFree ? {} : { age_ms }), ...offer } : { age_ms, sent: String(sentNow()) };
    const fields = { ...timing, ...(this.#hidesSender && { hides_sender: true }), ...(this.#public && { public: true }) };
    if (this.#ifFree) return { ...fields, if_free: true };
    if (!this.#first || this.#holdTimeout >= HOLD_TIMEOUT) return fields;
    return { ...fields, wait_ms: Math.max(1, Math.floor(this.#heldAt + this.#holdTimeout - performance.now())) };
  }

  /** @param {Slot} slot */
  welcomed(slot) {
    clearTimeout(this.#timer);
    this.#first?.resolve();
    this.#timer = this.#first = undefined;
    this.#slot = slot;
    this.epoch = slot.epoch;
  }

  /** @param {Message} m */
  received(m) {
    if (!this.hasHandler) return;
    const frame = this.arriving?.id === m.id && this.arriving.instance === m.instance ? this.arriving : undefined;
    const deadline = frame?.timeout_ms ? performance.now() + frame.timeout_ms : Infinity; // only a request has a time-out
    this.#mailbox.add({ message: m, deadline, frame });
  }

  /** @param {Frame} f a frame that its client gets unless the result is true */
  tookWork(f) {
    if (f.type === "reset" && f.handover) this.work ??= new Work(this.logins.core);
    if (!this.work?.takes(f)) return false;
    const call = f.type === "reset" ? this.work.beginRound(f) : this.work.callOf(f);
    if (call && !this.error) this.#mailbox.add(call);
    return true;
  }

  /** @param {Frame} f the answer with which a caller cancels its request */
  cancelled(f) {
    this.#mailbox.cancel({ instance: f.re_instance, id: f.re });
  }

  /** @param {Frame} f a pong. It may ask for a move, or say how long a taker waits, which needs some of that time to register */
  stepOfNode({ handover, timeout_ms: left = 0 }) {
    if (handover === STEP.due) {
      this.leave();
      if (this.#leaving === "no") this.#step(STEP.working);
    }
    if (handover === STEP.withdrawn) this.#wanted = Infinity;
    if (handover !== STEP.wanted || left < 100) return;
    this.#wanted = Math.min(this.#wanted, performance.now() + left - Math.min(Math.max(left / 5, 100), 500));
    this.changed();
  }

  /** @param {State} state */
  stateChanged(state) {
    if (state.kind !== "closed") return;
    if (this.#first) this.#first.failure = `${state.reason}: ${state.text}`;
    if (this.startedBy) this.#refused(new ImrouteError(state.code, state.text));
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

  /** @type {(call: Call) => boolean} once a move is due, the seal decides who gets a stored message */
  mayBegin(call) {
    if (call.round && (this.#leaving === "asked" || (this.#leaving === "no" && this.#due))) return false;
    if (!this.owns() || this.#failure || this.#opening || this.#leaving === "stopped" || this.#leaving === "finished") return false;
    return this.context.turns?.admit(this.#mailbox) ?? true;
  }

  /**
   * @param {Call} call
   * @returns {Promise<void> | undefined}
   */
  handle(call) {
    const { message, deadline, round } = call;
    const result = /** @type {any} */ (round ? this.#attempt(call, round) : this.#handlers.onMessage?.(message, { deadline, attempt: 0 }));
    if (typeof result?.then !== "function") return undefined;
    this.context.turns?.awaitMicrotasks();
    if (!this.#stuck) this.#checkStuckIn(STUCK_AFTER, -1);
    return result;
  }

  /** @type {(call: Call, round: import("./work.js").Round) => Promise<void> | undefined} a move leaves the backlog to the next holder */
  #attempt(call, round) {
    if (this.#leaving === "sealed" && !round.over) {
      if (this.#due?.hadSlow) this.#returnWaiting(); // the move could not wait for this one, and live ones must not pass it
      round.over = !this.#mailbox.hasLive;
    }
    if (round.over) return undefined;
    const mayBegin = async () => {
      await this.context.turns?.next();
      return this.owns() && this.#leaving !== "stopped" && this.#leaving !== "finished";
    };
    const wasCut = () => this.error !== null && this.#leaving !== "no";
    return this.work?.attempt(call, { handlers: this.#handlers, mayBegin, wasCut });
  }

  /** @type {import("./mailbox.js").Recipient["handled"]} */
  handled(call, failure) {
    const { message } = call;
    this.#due?.handlerEnded(this.#finishTimeout);
    if (failure) this.#handlerFailed(call, failure.error);
    else if (!this.#manualAck) message.ack();
    if (!this.counts) return;
    this.counts.handled++;
    this.counts.handlerTime += performance.now() - this.#mailbox.began;
  }

  /**
   * Tells the log once, and the cluster's health for as long as the handler runs. One timer serves many
   * handlers in a row, because a timer for each would cost more than most of them.
   * @param {number} ms
   * @param {number} logged the beginning of the last handler that the log has named
   */
  #checkStuckIn(ms, logged) {
    this.#stuck = setTimeout(() => {
      this.#stuck = undefined;
      const { running, began } = this.#mailbox;
      if (!running) return;
      const left = began + STUCK_AFTER - performance.now();
      if (left > 0) return this.#checkStuckIn(Math.ceil(left), logged);
      if (began !== logged) this.#warn(`a handler has been running for ${STUCK_AFTER / 1000} s, and later messages wait for it`);
      if (this.error) return;
      if (this.fenced) this.#step(STEP.stuck);
      this.#checkStuckIn(STUCK_AGAIN, began);
    }, ms).unref();
  }

  progressed() {
    if (this.counts) this.lastActive = performance.now();
    this.#slot?.returnCredit();
    if (this.#due && !this.#due.waits) this.#moveNow();
    this.changed();
  }

  /**
   * The state of the id is in doubt, so the id ends without onFinish. A live message stays unacknowledged, so
   * its sender gets unknown. A room acknowledges a stored one, which would otherwise end its successor too.
   * A user's next socket should get it. A room first asks for the seal, so that it can return the messages that
   * are still on their way.
   * @param {import("./mailbox.js").Call} call
   * @param {unknown} err
   */
  #handlerFailed({ message: m, deadline }, err) {
    if (this.error) return; // the loss is the likely cause
    this.context.log.error(`imroute: ${this.held.id} is released without saving, because its handler failed:`, err);
    if (this.counts) this.counts.failures++;
    if (this.fenced) {
      if (deadline !== Infinity) m.replyFault(faults.internal, "the handler failed");
      if (m.at) m.ack();
      this.#returnWaiting();
    }
    this.unfinished = true;
    this.#failure = new ImrouteError(codes.internal, "a handler failed", { cause: err });
    const awaitsSeal = this.fenced && (this.#leaving === "no" || this.#leaving === "asked");
    if (awaitsSeal) this.#askToLeave(STEP.move);
    else this.#close(this.#failure);
  }

  /** Fails the requests that will never begin, and lets the other live messages follow the id. */
  #returnWaiting() {
    for (const { message, deadline, frame } of this.#mailbox.clear()) {
      if (frame && deadline === Infinity && !message.at) {
        const { from, instance, id, kind, to, traceparent, payload, payload_b64 } = frame;
        this.#slot?.write({ type: "deliver", epoch: this.epoch, from, instance, id, kind, to, traceparent, payload, payload_b64 });
      } else if (deadline !== Infinity || (message.wantsAck && this.#leaving === "stopped")) {
        message.replyFault(NOT_BEGUN, "the id has ended before it could begin this request");
      }
    }
  }

  // ---- for its kind -----------------------------------------------------------------------------

  /** @param {Handlers} handlers */
  opened(handlers) {
    this.#setHandlers(handlers);
    if (this.work && !handlers.onMessage) throw new TypeError("open: a kind with sync needs onMessage, or its stored messages would count as done");
    this.#opening = false;
    this.work?.start();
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
    this.context.log.error(`imroute: ${this.held.id} could not be opened:`, err);
    if (this.counts) this.counts.failedStarts++;
    const text = String(err instanceof Error ? err.message : err).slice(0, 200);
    this.lose(new ImrouteError(codes.unavailable, `the id could not be opened: ${text}`, { cause: err }));
    this.#step(STEP.failed, { text });
    this.#endAfter(KICK_WITHIN, "");
  }

  // ---- leaving ----------------------------------------------------------------------------------

  release() {
    if (this.fenced) this.#askToLeave(STEP.release);
    else this.#close(released());
  }

  /**
   * Gives the id up once its running handler has returned, because the holder or its node wants that.
   * @param {number} [timeout] of a holder that closes
   */
  leave(timeout) {
    if (!this.fenced) return this.logins.sessions.close(LINGER);
    if (this.error || this.#leaving !== "no") return;
    const due = (this.#due ??= new Due(this.#mailbox));
    if (timeout) due.closesAt = performance.now() + timeout;
    if (!due.waits || (timeout && timeout <= this.#finishTimeout)) this.#moveNow();
    else if (timeout) this.#timer = setTimeout(() => this.#moveNow(), timeout - this.#finishTimeout);
  }

  /** A holder that closes gives the move all of its remaining time. */
  #moveNow() {
    if (this.error || this.#leaving !== "no") return;
    const left = Math.floor(Math.min((this.#due?.closesAt ?? 0) - performance.now(), MAX_FINISH_TIMEOUT));
    if (left > this.#finishTimeout && !this.#opening) {
      this.#finishTimeout = left;
      this.#step(STEP.ready, { timeout_ms: left });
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
   * Otherwise the move also ends in time for its taker, unless there is a backlog.
   * @param {Frame} f a goaway, which follows the last message
   */
  async sealed(f) {
    if (f.handover !== STEP.sealed || (this.#leaving !== "no" && this.#leaving !== "asked")) return;
    this.#leaving = "sealed";
    if (this.#failure) {
      this.#returnWaiting();
      if (this.work) await this.work.flush();
      return this.#close(this.#failure);
    }
    this.#mailbox.run();
    const time = Number(f.timeout_ms ?? 0);
    const began = performance.now();
    let deadline = began + time;
    const yields = () => !this.#handlers.onFinish && !this.#opening && !this.#mailbox.hasBacklog(began);
    const cutoff = () => {
      if (this.#handlers.onFinish) return deadline - time / 5;
      const reserve = this.#mailbox.length > 0 ? Math.min(time / 5, RETURN_WITHIN) : 0;
      return Math.min(deadline - reserve, yields() ? this.#wanted : Infinity);
    };
    const handled = await this.#until(() => this.idle, cutoff);
    const cutShort = !handled && yields() && this.#wanted <= performance.now();
    if (cutShort) deadline = Math.min(deadline, performance.now() + RETURN_WITHIN);
    this.#leaving = "stopped";
    this.#returnWaiting();
    const quiet = !cutShort && (await this.#until(() => !this.#opening && !this.#mailbox.running, deadline));
    const saved = quiet && (await this.#save(deadline));
    if (this.work) await this.work.flush();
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
    await this.context.turns?.next();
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
        this.context.log.error(`imroute: onFinish of ${this.held.id} failed:`, err);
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
    this.lose(why);
    this.logins.sessions.abandon();
  }

  /**
   * Ends the id after what it has sent.
   * @param {ImrouteError} why
   */
  #close(why) {
    this.lose(why);
    this.logins.sessions.close(LINGER);
  }

  /** @param {ImrouteError} why */
  lose(why) {
    if (this.error) return;
    this.error = this.#failure ?? why;
    const unsaved = this.#handlers.onFinish !== undefined && this.#slot !== undefined && this.#leaving !== "finished";
    this.unfinished ||= unsaved || !this.#mailbox.idle;
    this.#mailbox.clear();
    this.#abort?.abort(this.error);
    this.changed();
  }

  /** An id that is not fenced still hands over what was delivered to it. */
  async clientEnded() {
    clearTimeout(this.#timer);
    await this.#until(() => this.#mailbox.idle, performance.now() + this.#finishTimeout);
    this.lose(/** @type {ImrouteError} */ (this.logins.sessions.error));
    if (!this.#mailbox.running) clearTimeout(this.#stuck);
    this.context.ended(this);
    this.#done ??= Promise.resolve();
    this.#resolveDone?.();
    this.ready.catch(() => {}); // done and error tell the same
    this.#first?.reject(this.error);
  }

  /**
   * Resolves with true once a condition holds, and with false at the deadline or the loss of the id.
   * @param {() => boolean} condition
   * @param {number | (() => number)} deadline
   * @returns {Promise<boolean>}
   */
  async #until(condition, deadline) {
    while (!this.error && !condition()) {
      const left = (typeof deadline === "number" ? deadline : deadline()) - performance.now();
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
    this.context.log.warn(`imroute: ${this.held.id}: ${text}`);
  }
}

const released = () => new ImrouteError(codes.bye, "the id was released");
