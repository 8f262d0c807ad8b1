// @ts-check
// One session of a held id.

/** @import { Frame, Socket } from "./types.js" */
/** @import { Connection } from "./connection.js" */
/** @import { Holding } from "./holding.js" */
import { ImrouteError, codes } from "../imroute.js";

const CREDIT = 64; // messages
const TYPE = /^\{"type":"(\w+)"/; // a Client writes the type first
const QUERIES = new Set(["fetch", "list", "reactions", "roster", "blocked"]); // their answers keep their order with messages

/**
 * The Client of a held id takes a Slot for a WebSocket of its own, so it logs in, repeats messages and
 * syncs as any client does. A slot opens when a connection admits it, and closes with that connection.
 * @implements {Socket}
 */
export class Slot {
  /** @type {Socket["onopen"]} */
  onopen = null;
  /** @type {Socket["onmessage"]} */
  onmessage = null;
  /** @type {Socket["onerror"]} */
  onerror = null;
  /** @type {Socket["onclose"]} */
  onclose = null;
  readyState = 0;

  #holding;
  #queue;
  /** @type {Connection | undefined} */
  #connection;
  #number = 0;
  #welcomed = false;
  #used = 0; // credit that was not returned yet
  #query = ""; // id of a query without a result

  /**
   * @param {Holding} holding
   * @param {Set<Slot>} queue the slots that wait for a connection
   */
  constructor(holding, queue) {
    this.#holding = holding;
    this.#queue = queue.add(this);
  }

  get bufferedAmount() {
    return this.#connection?.bufferedAmount ?? 0;
  }

  get querying() {
    return this.#query !== "";
  }

  /** @param {Connection} connection */
  open(connection) {
    this.#queue.delete(this);
    this.#connection = connection;
    this.#number = connection.add(this);
    this.readyState = 1;
    this.onopen?.();
  }

  /**
   * Takes a frame of the id's client.
   * @param {string} text
   */
  send(text) {
    const type = TYPE.exec(text)?.[1] ?? "";
    if (type === "login") return this.write({ ...JSON.parse(text), node: undefined, credit: CREDIT, ...this.#holding.loginFields() });
    this.#connection?.write(`${text.slice(0, -1)},"slot":${this.#number}}`);
    if (!QUERIES.has(type)) return;
    this.#query = JSON.parse(text).id;
    this.returnCredit();
  }

  /** @param {Frame} f */
  write(f) {
    if (this.readyState === 1) this.#connection?.write(JSON.stringify({ ...f, slot: this.#number }));
  }

  /** The id's client has ended this session. The bye confirms a loss, so the id stops first. */
  close() {
    if (this.readyState === 3) return;
    if (this.#welcomed) this.#holding.sessionEnded(new ImrouteError(codes.connection_lost, "the id's session has ended"));
    this.write({ type: "bye" });
    this.readyState = 3;
    this.#queue.delete(this);
    this.#connection?.remove(this.#number);
  }

  /** @param {ImrouteError} why */
  disconnected(why) {
    this.readyState = 3;
    if (this.#welcomed) this.#holding.sessionEnded(why);
    this.onclose?.({ code: 1006, reason: why.message });
  }

  checkLease() {
    this.#connection?.checkLease();
  }

  /** The connection is retired. A slot that is still logging in moves after its welcome. */
  move() {
    if (!this.#welcomed) return;
    if (this.#holding.fenced) this.#holding.leave();
    else this.#forward({ type: "goaway", code: codes.draining });
  }

  returnCredit() {
    if (this.#used < CREDIT / 2 || !this.#holding.takesMore(this)) return;
    this.write({ type: "credit", credit: this.#used });
    this.#used = 0;
  }

  /**
   * Takes a frame of the node.
   * @param {Frame} f
   * @param {string} data the same as text
   */
  receive(f, data) {
    switch (f.type) {
      case "welcome":
        return this.#welcome(f);
      case "pong":
        return;
      case "goaway":
        return this.#holding.sealed(f);
      case "kick":
        if (this.#welcomed) this.#holding.sessionEnded(new ImrouteError(f.code, f.text));
        return this.#forward({ ...f, addrs: undefined });
      case "deliver":
        if (!(f.re && this.#holding.fenced)) this.#used++; // there, an answer takes no credit
        this.#holding.arriving = f;
        break;
      case "result":
        if (f.id === this.#query) this.#query = "";
    }
    this.onmessage?.({ data });
    this.#holding.arriving = undefined;
    this.returnCredit();
    this.#holding.changed();
  }

  /**
   * The client learns no addresses, because the holder chooses the node. Nor does it learn the node's
   * clock, which it could not follow without pings.
   * @param {Frame} f
   */
  #welcome(f) {
    this.#welcomed = true;
    this.#holding.welcomed(this, String(f.epoch));
    this.#forward({ ...f, addr: undefined, addrs: undefined, clock: undefined });
    if (this.#connection?.retired) this.move();
  }

  /** @param {Frame} f */
  #forward(f) {
    this.onmessage?.({ data: JSON.stringify(f) });
  }
}
