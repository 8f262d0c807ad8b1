// @ts-check
// Holds many ids over one connection, in Node.js. index.d.ts documents it.

/** @import { Events } from "../imroute.js" */
/** @import { HoldOptions, HolderConfig, KindOptions } from "./index.js" */
/** @import { Context, Socket } from "./types.js" */
import { setImmediate } from "node:timers";
import { Client, ImrouteError, codes } from "../imroute.js";
import { Connection } from "./connection.js";
import { environmentOf } from "./environment.js";
import { Holding, checkTime } from "./holding.js";
import { Kind } from "./kind.js";

export { signer } from "./signer.js";

const CLOSE_TIMEOUT = 10_000;
const PING_EVERY = 1_000; // all ids depend on this connection, so a silent node must show soon
const DECLARE_AGAIN = 1_000;

export class Holder {
  #client;
  /** @type {Context} */
  #context;
  /** @type {Connection | undefined} takes new slots */
  #connection;
  #wasConnected = false;
  #admitting = false;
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
    const { addrs, name = "holder", tenant, tokenSource, fenced = false, log = console, timeout, maxInFlight, queueBytes } = config;
    const WebSocket = /** @type {new (url: string, protocol: string) => Socket} */ (config.WebSocket ?? globalThis.WebSocket);
    if (typeof WebSocket !== "function") throw new TypeError("WebSocket: this runtime has none, so pass the class of the package ws");
    if (typeof name !== "string" || name.includes("/")) throw new TypeError("name: want a user's id, without '/'");
    if (tokenSource !== undefined && typeof tokenSource !== "function") throw new TypeError("tokenSource: want a function, such as the result of signer");
    this.#context = {
      tenant, tokenSource, fenced, log, timeout, maxInFlight, queueBytes,
      queue: new Set(),
      admit: () => this.#admit(),
      ended: (holding) => this.#holdings.delete(holding),
    };
    this.#client = new Client({
      client: name, addrs, tenant, timeout, maxInFlight, queueBytes,
      tokenSource: tokenSource && ((call) => tokenSource(name, call)),
      environment: environmentOf((url, protocol) => this.#newConnection(new WebSocket(url, protocol)), PING_EVERY),
    });
    this.#client.on("message", () => {}); // acknowledges a message to everybody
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
    return this.#hold(id, options, false).held;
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
    try {
      await this.#declare(kind.declaration);
    } catch (err) {
      if (err instanceof ImrouteError && err.class !== "final") return this.#keepDeclaring(kind, this.#connection);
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
      this.#declare({ ...declaration, end: true }).catch(() => {}); // the kind ends with the connection anyway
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
   * @param {boolean} opening
   */
  #hold(id, options, opening) {
    const holding = new Holding(this.#context, id, options, opening);
    this.#holdings.add(holding);
    if (this.#error) holding.end(this.#error);
    else this.#client.connect();
    return holding;
  }

  /** Lets waiting slots log in, as far as the connection takes them, once per turn of the event loop. */
  #admit() {
    if (this.#admitting || this.#context.queue.size === 0) return;
    this.#admitting = true;
    setImmediate(() => {
      this.#admitting = false;
      for (const slot of this.#context.queue) {
        if (!this.#connection?.admits) return;
        slot.open(this.#connection);
      }
    });
  }

  /** @param {Socket} socket */
  #newConnection(socket) {
    return new Connection(socket, {
      fenced: this.#context.fenced,
      admit: this.#context.admit,
      welcomed: (c) => this.#welcomed(c),
      start: (c, id) => this.#start(c, id),
      ended: (c, why, ids) => {
        if (c === this.#connection) this.#connection = undefined;
        if (this.#context.fenced && ids > 0 && !this.#error) this.#context.log.warn(`imroute: ${ids} ids are lost: ${why.message}`);
      },
      tooOld: (why) => {
        if (this.#wasConnected) return void this.#context.log.warn(`imroute: ${why.text}`); // so another node is new enough
        this.#error ??= why;
        this.#client.abandon();
      },
    });
  }

  /** @param {Connection} connection */
  #welcomed(connection) {
    const former = this.#connection;
    this.#connection = connection;
    this.#wasConnected = true;
    former?.retire();
    for (const kind of this.#kinds.values()) this.#keepDeclaring(kind, connection);
    this.#admit();
  }

  /**
   * Declares a kind again until that succeeds, or the connection ends.
   * @param {Kind} kind
   * @param {Connection | undefined} connection
   */
  async #keepDeclaring(kind, connection) {
    while (connection && connection === this.#connection && !this.#error) {
      try {
        return await this.#declare({ ...kind.declaration, rebalance: false });
      } catch (err) {
        this.#context.log.warn(`imroute: ${kind.declaration.to} could not be declared; trying again: ${err}`);
        await new Promise((resolve) => setTimeout(resolve, DECLARE_AGAIN).unref());
      }
    }
  }

  /** @param {{type: string, [field: string]: unknown}} frame */
  async #declare(frame) {
    const result = await this.#client.exchange(frame, { timeout: 30_000 });
    if (result.code !== codes.ok) throw new ImrouteError(result.code, String(result.text ?? ""));
  }

  /**
   * @param {Connection} connection
   * @param {string} id
   */
  #start(connection, id) {
    const [kind] = [...this.#kinds.values()].filter((k) => id.startsWith(k.prefix)).sort((a, b) => b.prefix.length - a.prefix.length);
    if (kind && connection === this.#connection) kind.start(this.#hold(id, { ifFree: true }, true));
    else connection.write(JSON.stringify({ type: "start", to: id, code: codes.overloaded }));
  }
}
