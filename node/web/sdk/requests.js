// @ts-check
// Requests that wait for their answers.

/** @import { Payload } from "../imroute.js" */
/** @import { Core } from "./core.js" */
/** @import { Ask, Frame } from "./types.js" */
import { traceField, warnOfUnknownOptions } from "./checks.js";
import { codes } from "./codes.js";
import { Fault, ImrouteError, errorOfFault } from "./errors.js";
import { encodePayload, number, u64 } from "./frames.js";
import { serviceInstance, standsFor } from "./ids.js";
import { Content } from "./message.js";

const CANCELLED = 92; // the fault with which a caller answers its own request

export class Requests {
  #core;
  /** @type {Map<string, Ask>} by id */
  #asks = new Map();

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
  }

  /** @type {(to: string, payload: Payload, options: import("../imroute.js").SendOptions) => Promise<object>} */
  request(to, payload, options) {
    return new Promise((resolve, reject) => {
      const { kind = "client", timeout = this.#core.cfg.timeout, signal } = options;
      warnOfUnknownOptions("request", options);
      if (kind !== "client" && kind !== "service") throw new ImrouteError(codes.bad_request, `a request goes to a client or a service, not to ${JSON.stringify(kind)}`);
      if (this.#asks.size >= this.#core.cfg.maxInFlight) throw new ImrouteError(codes.overloaded, "too many requests wait for an answer: wait for some, or raise maxInFlight");
      const start = this.#core.env.now();
      /** @type {Ask} */
      const ask = { id: "", kind, to, start, repeated: false, timer: null, signal, onAbort: null, resolve, reject };
      const had = () => {
        if (this.#asks.get(ask.id) !== ask) return; // the answer came first
        /** @type {(text: string, cause?: unknown) => void} */
        const give = (text, cause) => this.#answerWith(ask, new ImrouteError(codes.timeout, text, cause && { cause }));
        const left = Math.max(0, start + timeout - this.#core.env.now());
        ask.timer = this.#core.env.setTimeout(() => give("it was handed over, but not answered within the time-out"), Math.min(left, 2 ** 31 - 1));
        if (!signal) return;
        if (signal.aborted) return give("aborted", signal.reason);
        ask.onAbort = () => give("aborted", signal.reason);
        signal.addEventListener("abort", ask.onAbort, { once: true });
      };
      const more = { ...(kind === "client" && { request: true, ...(options.once && { once: true }) }), ...traceField(options.traceparent) };
      this.#core.sender.post({
        kind, to, timeout, signal, payload: encodePayload(payload), more,
        numbered: (id) => this.#asks.set((ask.id = id), ask),
        onRepeat: () => (ask.repeated = true),
        resolve: had,
        reject: (err) => this.#answerWith(ask, err),
      });
    });
  }

  /** @type {(ask: Ask, outcome: object) => void} ends a request with a Reply or an error; the first one counts */
  #answerWith(ask, outcome) {
    if (this.#asks.get(ask.id) !== ask) return;
    this.#asks.delete(ask.id);
    if (ask.timer !== null) this.#core.env.clearTimeout(ask.timer);
    if (ask.onAbort) ask.signal?.removeEventListener("abort", ask.onAbort);
    this.#core.sending?.forget(ask.id);
    if (ask.kind === "client" && ask.signal?.aborted && Object(outcome).code === codes.timeout) this.#cancel(ask);
    if (outcome instanceof Error) ask.reject(outcome);
    else ask.resolve(outcome);
  }

  /** @param {Ask} ask a request that has left, and must not be begun any more */
  #cancel({ to, id }) {
    this.#core.sender.reply({ from: to, instance: this.#core.publicInstance, id }, encodePayload(""), CANCELLED);
  }

  /**
   * Handles an answer. It must come from the client that was asked, or name the instance that only
   * handlers of the request have seen. A late answer is dropped.
   * @param {Frame} f
   */
  answered(f) {
    const ask = this.#asks.get(u64(f, "re").toString());
    const instance = u64(f, "re_instance").toString();
    if (!ask) return;
    if (ask.kind === "service" ? instance !== serviceInstance(this.#core.instance, ask.to) : instance !== this.#core.publicInstance || !standsFor(f.from, ask.to)) return;
    const reply = Object.freeze(new Content(f, { from: f.from, id: ask.id, rtt: this.#core.env.now() - ask.start }));
    const fault = number(f.fault);
    if (!fault) this.#answerWith(ask, reply);
    else this.#answerWith(ask, ask.kind === "service" ? new Fault(fault, reply.text) : errorOfFault(fault, reply.text, ask.repeated));
  }

  /** @param {Error} error why the client has ended */
  end(error) {
    for (const a of [...this.#asks.values()]) this.#answerWith(a, new ImrouteError(codes.unknown, error.message, { cause: error }));
  }
}
