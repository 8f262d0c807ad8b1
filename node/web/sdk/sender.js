// @ts-check
// The messages of a client, from the call to the result.

/** @import { Payload, SendOptions } from "../imroute.js" */
/** @import { Core } from "./core.js" */
/** @import { AnySession, Encoded, Frame, Pending, Post } from "./types.js" */
import { checkConversation, checkRefs, checkSignal, checkTimeout, checkTo, traceField, warnOfLiveOptions, warnOfUnknownOptions } from "./checks.js";
import { SENT, codeName, codes, hidesFirstAttempt, inDoubt } from "./codes.js";
import { encodeData } from "./data.js";
import { ImrouteError, faults } from "./errors.js";
import { encodePayload, number, numeral, text, texts } from "./frames.js";
import { Recent } from "./ids.js";
import { keyNumber } from "./keys.js";
import { ACKS, COST, HIGH_WATER, LARGE_UPLOAD, MAX_LATE, NEVER } from "./limits.js";
import { schedules, schedulingFields } from "./schedule.js";
import { deadline } from "./session.js";
import { byteLength } from "./utf8.js";

export class Sender {
  soonest = NEVER; // no message expires before

  #core;
  /** @type {Map<string, Pending>} by id, in the order of ids */
  #pending = new Map();
  #bytes = 0;
  /** @type {Set<Pending>} not written to the present session yet */
  #unsent = new Set();
  #late = new Recent(MAX_LATE); // ids that timed out here: a late result is ignored

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
  }

  get size() {
    return this.#pending.size;
  }
  get hasUnsent() {
    return this.#unsent.size > 0;
  }
  /** Whether a new Sender would do the same. */
  get idle() {
    return this.#pending.size === 0 && this.#late.size === 0;
  }

  /** @param {string} id */
  has(id) {
    return this.#pending.has(id);
  }

  /** @param {AbortSignal} signal of a message */
  neverWrote(signal) {
    return [...this.#unsent].some((p) => p.signal === signal && p.tries === 0);
  }

  /** @type {(to: string, payload: Payload, options: SendOptions, fields: object) => Promise<object>} fields are added to the frame */
  send(to, payload, options, fields) {
    return new Promise((resolve, reject) => {
      const data = encodeData(options.data);
      const scheduling = schedulingFields(options);
      const { kind = "client", key, keep = key !== undefined || data !== "" || scheduling !== null, ack = "owner", refs = [], timeout = this.#core.cfg.timeout, signal, traceparent = "" } = options;
      warnOfUnknownOptions("send", options);
      if (refs.length > 0 && !keep) throw new ImrouteError(codes.bad_request, "only stored messages can forward others: send with keep");
      if (scheduling && !keep) throw new ImrouteError(codes.bad_request, "a scheduled message is stored: leave out keep");
      if (keep) checkConversation({ kind, to });
      if (keep) warnOfLiveOptions(options);
      /** @type {Record<string, unknown>} */
      const more = { ...fields, ...scheduling, ...(keep && { keep: true, refs: checkRefs(refs) }), ...traceField(traceparent) };
      const once = options.once && !keep && (kind === "client" || kind === "user"); // other live messages never arrive twice
      if (once) more.once = true;
      if (data) {
        if (!keep || refs.length > 0) throw new ImrouteError(codes.bad_request, "data needs keep, and a message without refs");
        more.data = data;
      }
      if (key !== undefined) {
        if (!keep || typeof key !== "string" || !key) throw new ImrouteError(codes.bad_request, "key needs keep, and a text that is not empty");
        more.instance = keyNumber(key);
      }
      // Nodes take once only with the kind client, which reaches a user's devices too.
      this.post({ kind: once ? "client" : kind, to: once ? checkTo(kind, to) : to, ack: keep ? "owner" : ack, timeout, signal, payload: encodePayload(payload), more, resolve, reject });
    });
  }

  /**
   * Answers a message or a request. The outcome is not reported: the requester has a time-out.
   * @type {(to: {from: string, instance: string, id: string, traceparent?: string}, payload: Encoded, fault: number) => void}
   */
  reply({ from, instance, id, traceparent }, payload, fault) {
    /** @type {(payload: Encoded, fault: number) => void} */
    const post = (payload, fault) => this.post({ to: from, payload, more: { re: id, re_instance: instance, ...(fault && { fault }), ...traceField(traceparent) }, resolve() {}, reject() {} });
    try {
      post(payload, fault);
    } catch (err) {
      if (this.#core.stopping()) return;
      try { // perhaps the answer is too large: the requester learns that at once
        post(encodePayload(`the answer could not be sent: ${Object(err).message}`), fault || faults.internal);
      } catch {
        // There is no room for that either.
      }
    }
  }

  /**
   * Queues a message. Throws if the message can never be sent, or if the queue is full.
   * @param {Post} post
   */
  post({ kind = "client", to, ack = "owner", timeout = this.#core.cfg.timeout, signal, payload, more, numbered, onRepeat, resolve, reject }) {
    checkTo(kind, to);
    if (!ACKS.has(ack)) throw new ImrouteError(codes.bad_request, `ack ${JSON.stringify(ack)}: want none, owner or client`);
    checkTimeout(timeout, payload.size);
    checkSignal(signal);
    this.#core.checkAlive();
    const { size, value } = payload;
    if (size > this.#core.maxPayload()) throw new ImrouteError(codes.too_large, `payload of ${size} bytes: the cluster takes ${this.#core.maxPayload()} at most`);
    const cost = size + (more?.data?.length ?? 0) + byteLength(to) + COST;
    if ((this.#bytes > 0 && this.#bytes + cost > this.#core.cfg.queueBytes) || (ack !== "none" && this.#core.exchanges.inFlight >= this.#core.cfg.maxInFlight)) {
      throw new ImrouteError(codes.overloaded, "too much is waiting in this client: wait for results, or raise queueBytes or maxInFlight");
    }
    /** @type {Frame} */
    const frame = { type: "send", id: this.#core.exchanges.nextID(), to };
    if (kind !== "client") frame.kind = kind;
    if (ack !== "none") frame.ack = ack;
    if (more) Object.assign(frame, more);
    frame.payload = value;
    const now = this.#core.env.now();
    /** @type {Pending} */
    const p = { id: frame.id, frame, size, cost, ack, once: kind === "service" || frame.once === true, over: null, start: now, deadline: now + timeout, tries: 0, onRepeat, resolve, reject, signal, onAbort: null };
    if (signal && ack !== "none") {
      p.onAbort = () => this.#settle(p, p.tries ? codes.timeout : codes.unavailable, { text: "aborted", cause: signal.reason });
      signal.addEventListener("abort", p.onAbort, { once: true });
    }
    numbered?.(p.id);
    this.#pending.set(p.id, p);
    this.#bytes += cost;
    if (ack !== "none") {
      this.#core.exchanges.countInFlight(1);
    } else {
      resolve({ code: 0, reason: "none", id: p.id, node: "", count: 0, missed: 0, missedIds: [], seq: "", at: "", text: "", rtt: 0 });
    }
    this.soonest = Math.min(this.soonest, p.deadline);
    this.#unsent.add(p);
    this.flush();
    this.#core.sessions.schedule();
  }

  /** Writes messages to the session, unless the browser has buffered too many bytes. */
  flush() {
    const s = this.#core.session();
    if (!s?.open) return;
    for (const p of this.#unsent) {
      if (s.buffered >= HIGH_WATER) break;
      this.#unsent.delete(p);
      const now = this.#core.env.now();
      const left = p.deadline - now;
      if (left <= 0) continue; // its time-out follows
      // The node gives up a little sooner, so that its result arrives in time.
      this.#core.sessions.write(s, { ...p.frame, timeout_ms: deadline(s, now, Math.max(1, Math.ceil(left - Math.min(left / 8, 250)))) });
      if (s.ended) break; // the message waits for the next session
      if (++p.tries > 1) p.onRepeat?.();
      p.over = s;
      if (p.size >= LARGE_UPLOAD) s.large = p.id;
      if (p.ack === "none") this.#drop(p);
    }
  }

  /** Writes all pending messages to the new session, in order and with their old ids. */
  resendAll() {
    this.#unsent.clear();
    for (const p of [...this.#pending.values()]) {
      if (p.once && p.tries) continue; // never repeated: the session that took it reports the outcome
      if (p.size <= this.#core.maxPayload()) this.#unsent.add(p);
      else this.#refuse(p, codes.too_large, `the cluster takes ${this.#core.maxPayload()} bytes at most`);
    }
  }

  /**
   * Ends a message that the present node cannot take. An earlier node may have taken it.
   * @type {(p: Pending, code: number, why: string) => void}
   */
  #refuse(p, code, why) {
    if (p.tries) this.#settle(p, codes.unknown, { text: inDoubt(code, why) });
    else this.#settle(p, code, { text: why });
  }

  /** @param {AnySession} s */
  sessionEnded(s) {
    for (const p of [...this.#pending.values()]) {
      if (p.once && p.over === s) this.#settle(p, codes.unknown, { text: "the connection ended before it was known whether the recipient got the message" });
    }
  }

  /** @param {string} id of a message whose result no longer matters */
  forget(id) {
    const p = this.#pending.get(id);
    if (!p) return;
    if (p.tries) this.#late.set(id, true);
    this.#drop(p);
  }

  /** @param {Pending} p */
  #drop(p) {
    if (!this.#pending.delete(p.id)) return false;
    this.#unsent.delete(p);
    this.#bytes -= p.cost;
    if (p.ack !== "none") this.#core.exchanges.countInFlight(-1);
    if (p.onAbort) p.signal?.removeEventListener("abort", p.onAbort);
    return true;
  }

  /** @type {(p: Pending, code: number, fields: Partial<import("../imroute.js").Result> & {claim?: string, cause?: unknown}) => void} */
  #settle(p, code, { node = "", count = 0, missed = 0, missedIds = [], seq = "", at = "", text: said = "", claim, cause }) {
    if (!this.#drop(p)) return;
    if (p.ack !== "none" && p.tries && (code === codes.timeout || code === codes.unavailable)) this.#late.set(p.id, true);
    const result = { code, reason: codeName(code), id: p.id, node, count, missed, missedIds, seq, at, text: said, rtt: this.#core.env.now() - p.start };
    if (claim) Object.assign(result, { claim });
    if (p.frame.keep && !schedules(p.frame)) this.#core.stored.sent(p.frame, code);
    if (p.ack === "none") return void this.#core.emit("refused", result);
    if (SENT.has(code)) return p.resolve(result);
    const err = new ImrouteError(code, said, cause === undefined ? undefined : { cause });
    p.reject(Object.assign(err, { result }));
  }

  /** @param {number} now */
  expire(now) {
    if (now < this.soonest) return;
    this.soonest = NEVER;
    for (const p of [...this.#pending.values()]) {
      if (p.deadline > now) this.soonest = Math.min(this.soonest, p.deadline);
      else if (p.tries) this.#settle(p, codes.timeout, { text: "no answer within the time-out" });
      else this.#settle(p, codes.unavailable, { text: "no connection within the time-out" });
    }
  }

  /** @type {(s: AnySession, id: string, f: Frame) => void} */
  result(s, id, f) {
    const code = number(f.code);
    const p = this.#pending.get(id);
    // The message is repeated over the new session.
    if (s !== this.#core.session() && code !== codes.delivered && code !== codes.stored && !(p?.once && p.over === s)) return;
    const said = {
      node: text(f.node), count: number(f.count), missed: number(f.missed), missedIds: texts(f.missed_ids),
      seq: numeral(f, "seq"), at: numeral(f, "at"), text: text(f.text), claim: text(f.claim),
    };
    if (p && p.tries > 1 && hidesFirstAttempt(p.frame, code)) this.#settle(p, codes.unknown, { text: inDoubt(code, said.text) });
    else if (p) this.#settle(p, code, said);
    else if (this.#late.delete(id)) return;
    else if (!SENT.has(code)) this.#core.emit("refused", { code, reason: codeName(code), id, ...said, rtt: 0 });
  }

  /** @param {Error} error why the client has ended */
  end(error) {
    for (const p of [...this.#pending.values()]) this.#settle(p, p.tries ? codes.unknown : codes.unavailable, { text: error.message });
  }
}
