// @ts-check
// The connections of a holder, and the slots that wait for one.

/** @import { Environment, ImrouteError, State } from "../imroute.js" */
/** @import { Form, HolderEnvironment } from "../sdk/types.js" */
/** @import { HolderConfig, Log } from "./index.js" */
/** @import { Slot } from "./slot.js" */
/** @import { Socket } from "./types.js" */
import { setImmediate } from "node:timers";
import { Client, codes } from "../imroute.js";
import { Connection } from "./connection.js";

const PING_EVERY = 1_000; // all ids depend on this connection, so a silent node must show soon
const ADMIT_FOR = 10; // ms of one turn of the event loop; signing a token takes time
const SEARCH_FOR = 30_000; // a node with capacity
const SEARCH_PAUSE = 10_000; // after that has failed

/**
 * A client that keeps one connection, at whatever node.
 * @typedef {{client: Client, connection?: Connection, wasConnected: boolean, dialing: string}} Uplink
 *
 * What the uplinks need of their holder.
 * @typedef {object} Listener
 * @property {(uplink: Uplink) => Promise<unknown> | undefined} welcomed the former connection stays until that resolves
 * @property {(c: Connection, id: string) => void} start the node asks for an id of a kind
 * @property {(why: ImrouteError, slots: number) => void} ended a connection
 * @property {(why: ImrouteError) => void} refused permanently
 */

/**
 * A holder has one uplink until its node refuses a slot for lack of capacity. It then adds one at another node,
 * which takes the new slots. Those that work stay where they are: if all moved, two holders could chase each
 * other from node to node, and none could outgrow one node.
 */
export class Uplinks {
  /** @type {Uplink[]} the first one lasts as long as the holder */
  all = [];
  /** Why the last attempt to connect has failed, if no other has succeeded since. */
  failure = "";

  #config;
  #listener;
  /** @type {Connection | undefined} takes new slots */
  #preferred;
  /** @type {Set<Slot>} */
  #queue = new Set();
  #admitting = false;
  #searchFrom = 0;
  /** @type {Set<string>} failures since the last welcome */
  #logged = new Set();

  /**
   * @param {HolderConfig & {name: string, fenced: boolean, log: Log, WebSocket: Function}} config
   * @param {Listener} listener
   */
  constructor(config, listener) {
    this.#config = config;
    this.#listener = listener;
    const { addrs, spread } = config;
    const first = spread && Array.isArray(addrs) ? Math.floor(Math.random() * addrs.length) : 0;
    this.client = this.#add(first ? [...addrs.slice(first), ...addrs.slice(0, first)] : addrs).client;
  }

  get connected() {
    return this.all.some((u) => u.connection);
  }

  get hasCapacity() {
    return this.all.some((u) => u.connection?.hasCapacity);
  }

  /** @param {Slot} slot */
  enqueue(slot) {
    this.#queue.add(slot);
    this.#admit();
  }

  /** @param {Slot} slot */
  dequeue(slot) {
    this.#queue.delete(slot);
  }

  close() {
    return Promise.all(this.all.map((u) => u.client.close()));
  }

  /** Lets waiting slots log in, as far as a connection takes them, once per turn of the event loop. */
  #admit() {
    if (this.#admitting || this.#queue.size === 0) return;
    this.#admitting = true;
    setImmediate(() => {
      this.#admitting = false;
      const connection = this.#choose();
      connection?.batch(() => this.#admitTo(connection));
    });
  }

  /** @param {Connection} connection */
  #admitTo(connection) {
    const until = performance.now() + ADMIT_FOR;
    for (const slot of this.#queue) {
      if (!connection.admits) return;
      this.#queue.delete(slot);
      slot.admit(connection);
      if (performance.now() > until) return this.#admit();
    }
  }

  /** If all nodes are full, slots try the one that has been so for longest: the limit may be another tenant's. */
  #choose() {
    if (this.#preferred?.hasCapacity) return this.#preferred;
    const open = this.all.flatMap(({ connection }) => (connection?.isOpen ? [connection] : []));
    return (this.#preferred = open.sort((a, b) => a.fullUntil - b.fullUntil).at(0));
  }

  /** @param {string[]} addrs */
  #add(addrs) {
    const { name, tenant, tokenSource, timeout, maxInFlight, queueBytes, binary, WebSocket } = this.#config;
    /** @type {Partial<Environment> & HolderEnvironment} */
    const environment = { WebSocket, pingEvery: PING_EVERY, share: (socket, formOf) => this.#newConnection(uplink, socket, formOf) };
    const client = new Client({
      client: name, addrs, tenant, timeout, maxInFlight, queueBytes, binary, environment,
      resume: false, // each connection has another id, and is in no group
      tokenSource: tokenSource && (({ signal }) => this.#token(signal)),
    });
    /** @type {Uplink} */
    const uplink = { client, wasConnected: false, dialing: "" };
    client.on("message", () => {}); // acknowledges a message to everybody
    client.on("state", (state) => this.#logFailure(uplink, state));
    this.all.push(uplink);
    return uplink;
  }

  /** @param {AbortSignal} signal */
  #token(signal) {
    const { tokenSource, name } = this.#config;
    return tokenSource?.(name, { signal, slots: true }) ?? "";
  }

  /** Looks for a node with capacity, unless the holder has one or is looking. */
  #grow() {
    if (this.hasCapacity || this.client.error || this.all.some((u) => !u.wasConnected)) return;
    if (performance.now() < this.#searchFrom) return;
    const used = this.all.map((u) => u.connection?.advertised);
    const unused = this.client.addrs.filter((addr) => !used.includes(new URL(addr).host));
    const uplink = this.#add(unused.length > 0 ? unused : [...this.client.addrs]); // nodes may share a balancer's address
    uplink.client.connect({ signal: AbortSignal.timeout(SEARCH_FOR) });
    uplink.client.done.then(() => {
      this.all = this.all.filter((u) => u !== uplink);
      const why = /** @type {ImrouteError} */ (uplink.client.error);
      if (!uplink.wasConnected) this.#searchFrom = performance.now() + SEARCH_PAUSE;
      else if (why.code !== codes.bye) this.#listener.refused(why);
    });
  }

  /** @type {(uplink: Uplink, socket: Socket, formOf: (socket: Socket) => Form) => Connection} */
  #newConnection(uplink, socket, formOf) {
    return new Connection(socket, formOf, {
      fenced: this.#config.fenced,
      token: (signal) => this.#token(signal),
      admit: () => this.#admit(),
      wants: (node) => uplink.wasConnected || !this.all.some((u) => u.connection?.node === node),
      welcomed: (c) => this.#welcomed(uplink, c),
      full: () => this.#grow(),
      emptied: (c) => {
        if (c === uplink.connection && uplink.client !== this.client && c !== this.#preferred) uplink.client.close();
      },
      start: this.#listener.start,
      ended: (c, why, slots) => {
        if (c === uplink.connection) uplink.connection = undefined;
        this.#listener.ended(why, slots);
        this.#admit();
      },
    });
  }

  /** @type {(uplink: Uplink, connection: Connection) => void} */
  #welcomed(uplink, connection) {
    const former = uplink.connection;
    this.#preferred = uplink.connection = connection;
    uplink.wasConnected = true;
    this.failure = "";
    this.#logged.clear();
    const declared = this.#listener.welcomed(uplink);
    former?.retire(declared);
    this.#admit();
  }

  /** @type {(uplink: Uplink, state: State) => void} logs each cause of a failed attempt once */
  #logFailure(uplink, state) {
    const addr = uplink.dialing;
    uplink.dialing = state.kind === "connecting" || state.kind === "waiting" ? state.addr : "";
    const searching = uplink.client !== this.client && !uplink.wasConnected;
    if (!addr || state.kind !== "closed" || state.code === codes.bye || searching) return;
    this.failure = `${state.reason}: ${state.text}${state.text.includes(addr) ? "" : ` (${addr})`}`;
    if (this.#logged.has(this.failure) || this.#logged.size >= 100) return;
    this.#logged.add(this.failure);
    this.#config.log.warn(`imroute: the holder cannot connect: ${this.failure}`);
  }
}
