// @ts-check
// The services that a client offers, and the requests in their handlers.

/** @import { Core } from "./core.js" */
/** @import { Frame, Service, ServiceCall } from "./types.js" */
import { checkTo } from "./checks.js";
import { codes } from "./codes.js";
import { Fault, ImrouteError, complain, faults } from "./errors.js";
import { encodePayload, number, text, u64 } from "./frames.js";
import { MAX_SERVICE_LOAD, SERVICE_LOAD } from "./limits.js";
import { Memberships } from "./memberships.js";
import { Content } from "./message.js";

export class Services {
  #core;

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
    this.memberships = new Memberships(core, "service");
  }

  /**
   * @param {string} name
   * @param {Service["handler"]} handler
   */
  async serve(name, handler, { capacity = SERVICE_LOAD } = {}) {
    checkTo("service", name);
    if (typeof handler !== "function") throw new TypeError("serve: want a function that answers");
    if (!Number.isInteger(capacity) || capacity < 1 || capacity > MAX_SERVICE_LOAD) throw new ImrouteError(codes.bad_request, `capacity ${capacity}: want 1 to ${MAX_SERVICE_LOAD}`);
    this.#core.checkAlive();
    if (this.memberships.get(name)) throw new ImrouteError(codes.refused, `this client serves ${name} already`);
    const service = { name, handler, capacity, open: new Set() };
    await this.memberships.joined(this.memberships.want(name, service));
    return (/** @type {{timeout?: number}} */ options) => this.#unserve(service, options);
  }

  /**
   * Ends a service. Waits up to timeout for the requests in handlers, and then aborts their
   * signals.
   * @param {Service} v
   */
  async #unserve(v, { timeout = 3_000 } = {}) {
    const why = new ImrouteError(codes.left, "the service was ended");
    if (this.memberships.get(v.name)?.service === v) {
      this.memberships.unwant(v.name, why);
      if (this.#core.session() && !this.#core.stopping()) await new Promise((resolve) => this.#core.ask({ type: "leave", kind: "service", to: v.name }, resolve));
    }
    let timer;
    const late = new Promise((resolve) => (timer = this.#core.env.setTimeout(() => resolve(null), timeout)));
    await Promise.race([Promise.all([...v.open].map((r) => r.done)), late]);
    this.#core.env.clearTimeout(timer);
    for (const r of v.open) r.cancel.abort(why);
  }

  /** @param {Frame} f a request for a handler */
  given(f) {
    const cancel = new AbortController();
    const ids = { instance: u64(f, "instance").toString(), id: u64(f, "id").toString() };
    const q = /** @type {ServiceCall} */ (Object.freeze(new Content(f, { service: text(f.to), from: f.from, ...ids, traceparent: text(f.traceparent), signal: cancel.signal })));
    const v = this.memberships.get(q.service)?.service;
    if (!v) return this.#core.sender.reply(q, encodePayload(`this instance does not serve ${q.service} any more`), faults.gone);
    if (v.open.size >= v.capacity) return this.#core.sender.reply(q, encodePayload("this instance has as many requests as it takes"), faults.busy);
    const waits = Math.min(number(f.timeout_ms) || this.#core.cfg.timeout, 2 ** 31 - 1);
    const timer = this.#core.env.setTimeout(() => cancel.abort(new ImrouteError(codes.timeout, "the time-out of the requester is over")), waits);
    const r = { cancel, done: Promise.resolve() };
    v.open.add(r);
    r.done = this.#handled(v, q).then(() => {
      this.#core.env.clearTimeout(timer);
      v.open.delete(r);
    });
  }

  /** @type {(v: Service, q: ServiceCall) => Promise<void>} */
  async #handled(v, q) {
    try {
      const payload = encodePayload((await v.handler(q)) ?? "");
      this.#core.sender.reply(q, payload, 0);
    } catch (err) {
      if (!(err instanceof Fault)) complain(err);
      const fault = err instanceof Fault ? err : new Fault(faults.internal, String(Object(err).message ?? err));
      this.#core.sender.reply(q, encodePayload(fault.text), fault.code);
    }
  }

  /** @param {Error} error why the client has ended */
  end(error) {
    const { all } = this.memberships;
    this.memberships.end(error);
    for (const { service } of all) for (const r of service?.open ?? []) r.cancel.abort(error);
  }
}
