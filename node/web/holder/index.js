// @ts-check
// Holds many ids over one connection, in Node.js. index.d.ts documents it.

/** @import { Events } from "../imroute.js" */
/** @import { HoldOptions, HolderConfig, KindOptions } from "./index.js" */
/** @import { Connection } from "./connection.js" */
/** @import { Context } from "./types.js" */
/** @import { Uplink } from "./uplinks.js" */
import { ImrouteError, codes } from "../imroute.js";
import { checkTime } from "./check.js";
import { Gaps } from "./gaps.js";
import { Holding } from "./holding.js";
import { Kind } from "./kind.js";
import { SWEEP_EVERY, SeenByIDs } from "./seen.js";
import { Turns } from "./turns.js";
import { Uplinks } from "./uplinks.js";

export { PermanentError, RetryAfterError } from "./failures.js";
export { signer } from "./signer.js";

const CLOSE_TIMEOUT = 10_000;
const DECLARE_AGAIN = 1_000;

export class Holder {
  #client;
  /** @type {Context} */
  #context;
  #uplinks;
  /** @type {NodeJS.Timeout | undefined} */
  #sweeps;
  /** @type {Set<Holding>} */
  #holdings = new Set();
  /** @type {Map<string, Kind>} by prefix */
  #kinds = new Map();
  /** @type {Promise<{unfinished: string[]}> | undefined} */
  #closing;
  /** @type {ImrouteError | null} */
  #error = null;
  #done;

  /** @param {HolderConfig} config */
  constructor(config) {
    const { name = "holder", tenant, tokenSource, fenced = false, log = console, timeout, maxInFlight, queueBytes, resume } = config;
    const WebSocket = config.WebSocket ?? globalThis.WebSocket;
    if (typeof WebSocket !== "function") throw new TypeError("WebSocket: want a class, such as that of the package ws");
    if (typeof name !== "string" || name.includes("/")) throw new TypeError("name: want a user's id, without '/'");
    if (tokenSource !== undefined && typeof tokenSource !== "function") throw new TypeError("tokenSource: want a function, such as the result of signer");
    const { forgetAfter = Infinity } = config;
    if (typeof forgetAfter !== "number" || !(forgetAfter >= 60_000)) throw new TypeError("forgetAfter: want at least 60000 milliseconds");
    const shared = { tenant, tokenSource, fenced, log, timeout, maxInFlight, queueBytes };
    this.#uplinks = new Uplinks({ ...shared, addrs: config.addrs, spread: config.spread, binary: config.binary, name, WebSocket }, {
      welcomed: (uplink) => this.#welcomed(uplink),
      start: (c, id) => this.#start(c, id),
      ended: (why, ids) => {
        if (fenced && ids > 0 && !this.#error) log.warn(`imroute: ${ids} ids are lost: ${why.message}`);
      },
      refused: (why) => {
        this.#error ??= why;
        this.#client.abandon();
      },
    });
    this.#client = this.#uplinks.client;
    this.#context = {
      ...shared,
      resume,
      uplinks: this.#uplinks,
      gaps: new Gaps(log),
      seen: new SeenByIDs(forgetAfter),
      turns: fenced ? new Turns() : undefined,
      ended: (holding) => this.#holdings.delete(holding),
    };
    this.#done = this.#client.done.then(() => this.#end(/** @type {ImrouteError} */ (this.#client.error)));
  }

  get state() {
    return this.#client.state;
  }

  get size() {
    return this.#holdings.size;
  }

  get kinds() {
    return Object.fromEntries([...this.#kinds.values()].map((kind) => [kind.declaration.to, kind.stats]));
  }

  get done() {
    return this.#done;
  }

  get error() {
    return this.#error;
  }

  /**
   * @param {"state"} type
   * @param {(state: Events["state"]) => unknown} listener
   */
  on(type, listener) {
    return this.#client.on(type, listener);
  }

  /** @param {{signal?: AbortSignal}} [options] */
  async connect(options) {
    try {
      await this.#client.connect(options);
    } catch (err) {
      throw this.#error ?? err;
    }
  }

  /**
   * @param {string} id
   * @param {HoldOptions} [options]
   */
  hold(id, options = {}) {
    return this.#hold(id, options).held;
  }

  /**
   * @param {string} pattern
   * @param {KindOptions} options
   */
  async declare(pattern, options) {
    if (!this.#context.fenced) throw new TypeError("declare needs a holder with fenced: true");
    const kind = new Kind(pattern, options);
    await this.connect();
    this.#checkOpen();
    if (this.#kinds.has(kind.prefix)) throw new ImrouteError(codes.refused, `this holder has already declared ${pattern}`);
    this.#kinds.set(kind.prefix, kind);
    const [first, ...further] = this.#uplinks.all;
    for (const uplink of further) this.#keepDeclaring(kind, uplink);
    try {
      await this.#declare(first, kind.declaration);
    } catch (err) {
      if (err instanceof ImrouteError && err.class !== "final") return this.#keepDeclaring(kind, first);
      this.#kinds.delete(kind.prefix);
      throw err;
    }
  }

  /** @param {{timeout?: number}} [options] */
  close({ timeout = CLOSE_TIMEOUT } = {}) {
    checkTime("timeout", timeout, 2 ** 31 - 1);
    this.#closing ??= this.#close(timeout);
    return this.#closing;
  }

  /** @param {number} timeout */
  async #close(timeout) {
    this.#error ??= new ImrouteError(codes.bye, "the holder was closed");
    for (const { declaration } of this.#kinds.values()) {
      for (const uplink of this.#uplinks.all) this.#declare(uplink, { ...declaration, end: true }).catch(() => {}); // the kind ends with the connection anyway
    }
    this.#kinds.clear();
    const holdings = [...this.#holdings];
    const late = setTimeout(() => this.#endAll(new ImrouteError(codes.timeout, "the time to close the holder is over")), timeout);
    for (const holding of holdings) holding.leave(timeout);
    await Promise.all(holdings.map((holding) => holding.done));
    clearTimeout(late);
    this.#client.close();
    await this.#done;
    return { unfinished: holdings.filter((holding) => holding.unfinished).map((holding) => holding.held.id) };
  }

  /** @param {ImrouteError} why */
  async #end(why) {
    this.#error ??= why;
    const holdings = [...this.#holdings];
    this.#endAll(this.#error);
    clearInterval(this.#sweeps);
    await this.#uplinks.close();
    await Promise.all(holdings.map((holding) => holding.done));
  }

  /** @param {ImrouteError} why */
  #endAll(why) {
    for (const holding of [...this.#holdings]) holding.end(why);
  }

  #checkOpen() {
    if (this.#error) throw this.#error;
  }

  /**
   * @param {string} id
   * @param {HoldOptions} options
   * @param {Connection} [startedBy]
   */
  #hold(id, options, startedBy) {
    const holding = new Holding(this.#context, id, options, startedBy);
    this.#holdings.add(holding);
    if (this.#error) holding.end(this.#error);
    else this.#client.connect();
    return holding;
  }

  /** @type {(uplink: Uplink) => Promise<unknown> | undefined} */
  #welcomed(uplink) {
    // Nothing is forgotten during an outage, because the repeats come after it.
    this.#sweeps ??= setInterval(() => this.#uplinks.connected && this.#context.seen.sweep(), SWEEP_EVERY).unref();
    for (const holding of this.#holdings) holding.logins.capacityAdded();
    if (this.#kinds.size === 0) return undefined;
    return Promise.all([...this.#kinds.values()].map((kind) => this.#keepDeclaring(kind, uplink)));
  }

  /**
   * Declares a kind again until that succeeds, or the connection ends.
   * @param {Kind} kind
   * @param {Uplink} uplink
   */
  async #keepDeclaring(kind, uplink) {
    const { connection } = uplink;
    while (connection && connection === uplink.connection && this.#kinds.get(kind.prefix) === kind && !this.#error) {
      try {
        return await this.#declare(uplink, { ...kind.declaration, rebalance: false });
      } catch (err) {
        this.#context.log.warn(`imroute: ${kind.declaration.to} could not be declared; trying again: ${err}`);
        await new Promise((resolve) => setTimeout(resolve, DECLARE_AGAIN).unref());
      }
    }
  }

  /** @type {(uplink: Uplink, frame: {type: string, [field: string]: unknown}) => Promise<void>} */
  async #declare({ client }, frame) {
    const result = await client.exchange(frame, { timeout: 30_000 });
    if (result.code !== codes.ok) throw new ImrouteError(result.code, String(result.text ?? ""));
  }

  /**
   * @param {Connection} connection
   * @param {string} id
   */
  #start(connection, id) {
    const [kind] = [...this.#kinds.values()].filter((k) => id.startsWith(k.prefix)).sort((a, b) => b.prefix.length - a.prefix.length);
    // A node applies the limit only to its own connection.
    const full = this.#uplinks.all.length > 1 && (kind?.full || (!connection.hasCapacity && this.#uplinks.hasCapacity));
    if (kind && !connection.retired && !full) kind.start(this.#hold(id, { ifFree: true }, connection));
    else connection.write({ type: "start", to: id, code: codes.overloaded });
  }
}
