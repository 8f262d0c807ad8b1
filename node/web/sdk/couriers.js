// @ts-check
// Sends the messages of a closed tab under that tab's id, because a key prevents a second copy only there.
//
// A courier is a second login with the token of the client's session, so it has the same account. It logs in
// only if the id is free, and so never ends a tab that has come back.

/** @import { Config, Payload, Result, SendOptions } from "../imroute.js" */
import { codes } from "./codes.js";
import { Core } from "./core.js";
import { Dialer } from "./dialer.js";
import { ImrouteError } from "./errors.js";
import { settingsOf } from "./settings.js";

const COURIER_IDLE = 1_000;

/** @type {(core: Core) => Dialer} held ids have no tabs */
const dialerOf = (core) => /** @type {Dialer} */ (core.connector);

export class Couriers {
  #core;
  /** @type {Map<string, {core: Core, sending: number, timer?: unknown}>} by id */
  #couriers = new Map();

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
  }

  /**
   * Stores a message. A failure that only says that the id is in use is `unavailable`.
   * @param {string} id
   * @param {string} to
   * @param {Payload} payload
   * @param {SendOptions & {signal: AbortSignal}} options
   * @returns {Promise<Result>}
   */
  async send(id, to, payload, options) {
    while (!this.#core.session()) await this.#nextState(options.signal);
    const courier = this.#couriers.get(id) ?? this.#start(id);
    if (courier.timer !== undefined) this.#core.env.clearTimeout(courier.timer);
    courier.sending++;
    try {
      const result = /** @type {Result} */ (await courier.core.sender.send(to, payload, options, {}));
      this.#core.stored.sent({ type: "send", kind: options.kind, to }, codes.stored);
      return result;
    } catch (err) {
      const ended = courier.core.sessions.error;
      if (!ended) throw err;
      if (ended.code === codes.bad_token || ended.code === codes.forbidden) throw new ImrouteError(codes.bad_token, `as ${id}: ${ended.message}`);
      throw new ImrouteError(codes.unavailable, `as ${id}: ${ended.message}`);
    } finally {
      const isIdle = --courier.sending === 0 && !courier.core.stopping();
      if (isIdle) courier.timer = this.#core.env.setTimeout(() => courier.core.sessions.abandon(), COURIER_IDLE);
    }
  }

  /** @param {string} id */
  dismiss(id) {
    this.#couriers.get(id)?.core.sessions.abandon();
  }

  /** @type {(signal: AbortSignal) => Promise<void>} */
  #nextState(signal) {
    this.#core.checkAlive();
    if (signal.aborted) throw new ImrouteError(codes.unavailable, "aborted");
    return new Promise((resolve) => {
      const end = () => {
        stopListening();
        signal.removeEventListener("abort", end);
        resolve();
      };
      const stopListening = this.#core.events.on("state", end);
      signal.addEventListener("abort", end);
    });
  }

  /** @param {string} id */
  #start(id) {
    const { cfg, env } = this.#core;
    const { tenant, binary, background, dialTimeout, loginTimeout } = cfg;
    const { addr, token } = Object(this.#core.session());
    const addrs = [...new Set([addr, ...dialerOf(this.#core).addrs])];
    /** @type {Config} */
    const config = { client: id, addrs, tenant, token, binary, background, dialTimeout, loginTimeout, reconnect: false, manualAck: true };
    const core = new Core(settingsOf(config), env, (made) => new Dialer(made, config));
    core.isCourier = true;
    core.inBackground = true; // so that it holds back no push notification
    /** @type {{core: Core, sending: number, timer?: unknown}} */
    const courier = { core, sending: 0 };
    this.#couriers.set(id, courier);
    dialerOf(core).done.then(() => {
      if (courier.timer !== undefined) env.clearTimeout(courier.timer);
      this.#couriers.delete(id);
    });
    dialerOf(core).connect();
    return courier;
  }
}
