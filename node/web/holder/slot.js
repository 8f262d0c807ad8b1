// @ts-check
// One session of a held id.

/** @import { Core } from "../sdk/core.js" */
/** @import { AnySession, Ending, MessageKey } from "../sdk/types.js" */
/** @import { Connection } from "./connection.js" */
/** @import { Holding } from "./holding.js" */
/** @import { Frame } from "./types.js" */
import { setImmediate } from "node:timers";
import { ImrouteError, codes } from "../imroute.js";

const CREDIT = 64; // messages
const CANCELLED = 92; // the fault with which a caller answers its own request
const MAX_HELD = 10_000; // frames; credit limits only the messages among them
const QUERIES = new Set(["fetch", "list", "reactions", "roster", "blocked"]); // their answers keep their order with messages

/**
 * A slot waits in the holder's queue until a connection admits it, and ends with that connection at the latest.
 * @implements {AnySession}
 */
export class Slot {
  phase = "login";
  /** @type {Ending | null} */
  ended = null;
  up = false;
  open = false;
  attempt = 0;
  deadline = Infinity;
  since = 0;
  token = "";
  tokenEnds = Infinity;
  renewAt = Infinity;
  /** @type {readonly string[]} */
  groups = [];
  epoch = "";
  node = "";
  foundFull = false; // its node has refused it for lack of capacity

  #core;
  #holding;
  /** @type {Connection | undefined} */
  #connection;
  #number = 0;
  #askedForToken = false;
  /** @type {Promise<unknown> | undefined} until tokenSource has answered */
  #fetching;
  /** @type {AbortController | undefined} */
  #cancel;
  /** @type {Frame[] | undefined} they wait for the end of the former slot, or for a turn */
  #held;
  #awaitsListener = false; // a frame of this turn may have settled a promise, after which the application adds one
  #used = 0; // credit that was not returned yet
  #query = ""; // id of a query without a result

  /**
   * @param {Core} core
   * @param {Holding} holding
   */
  constructor(core, holding) {
    this.#core = core;
    this.#holding = holding;
  }

  /** The holder's state names the real address. */
  get addr() {
    return "ws://holder/a";
  }

  get form() {
    return this.#connection;
  }

  get buffered() {
    return this.#connection?.bufferedAmount ?? 0;
  }

  /** The frames of this slot may be behind those of others. */
  get heard() {
    return this.#connection?.slotHeard ?? 0;
  }

  get querying() {
    return this.#query !== "";
  }

  get signal() {
    this.#cancel ??= new AbortController();
    if (this.ended) this.#cancel.abort();
    return this.#cancel.signal;
  }

  get wasAdmitted() {
    return this.#connection !== undefined;
  }

  askForToken() {
    if (this.#askedForToken || this.ended) return;
    this.#askedForToken = true;
    const fetching = this.#core.sessions.fetchToken(this);
    if (fetching) this.#fetching = fetching.then(() => (this.#fetching = undefined));
  }

  /**
   * Logs in. A slot that must wait for its token queues again, so that it keeps no other from logging in.
   * @param {Connection} offered
   */
  admit(offered) {
    const { sessions, cfg } = this.#core;
    const { startedBy, context } = this.#holding;
    this.askForToken();
    if (this.ended) return;
    this.deadline = performance.now() + cfg.loginTimeout;
    sessions.schedule();
    if (this.#fetching) return void this.#fetching.then(() => this.ended || context.uplinks.enqueue(this));
    this.#connection = startedBy?.isOpen ? startedBy : offered;
    this.#number = this.#connection.add(this);
    this.open = true;
    sessions.write(this, Object.assign(this.#core.loginOf(this), { credit: CREDIT }, this.#holding.loginFields()));
  }

  /** @param {Frame} f */
  write(f) {
    if (!this.open) return;
    if (f.type === "bye" || f.handover) { // the node takes no ack after the slot's end
      this.#core.flushReceipts();
      this.#connection?.acks.flushAcks();
    }
    this.#connection?.write({ ...f, slot: this.#number });
    if (!QUERIES.has(f.type)) return;
    this.#query = f.id;
    this.returnCredit();
  }

  /** @param {MessageKey} key */
  collectAck(key) {
    const acks = key.toMany ? this.#connection?.acks : undefined;
    acks?.acknowledge(key, this.#number);
    return acks !== undefined;
  }

  /** The session has ended. The bye confirms a loss, so the id stops first. */
  close() {
    if (this.up) this.#lose(codes.connection_lost, "the id's session has ended");
    this.#cancel?.abort();
    this.write({ type: "bye" });
    this.open = false;
    this.#held = undefined;
    this.#holding.context.uplinks.dequeue(this);
    this.#connection?.remove(this.#number);
  }

  /** @param {ImrouteError} why */
  disconnected(why) {
    this.open = false;
    if (this.up) this.#lose(why.code, why.text);
    this.#core.sessions.fail(this, codes.connection_lost, why.message);
  }

  checkLease() {
    this.#connection?.checkLease();
  }

  /** The connection is retired. A slot that is still logging in moves after its welcome. */
  move() {
    if (this !== this.#core.session()) return;
    if (this.#holding.fenced) this.#holding.leave();
    else this.#holding.logins.relocate();
  }

  returnCredit() {
    if (this.#used < CREDIT / 2 || !this.#holding.takesMore(this)) return;
    this.#connection?.acks.returnCredit(this.#used, this.#number);
    this.#used = 0;
  }

  /** @param {Frame} f a frame of the node, which other slots may have too */
  receive(f) {
    if (f.type === "pong") return this.#holding.stepOfNode(f);
    if (f.type === "kick") {
      this.foundFull = f.full === true;
      if (this.up) this.#lose(f.code, f.text);
    }
    if (!this.#held && this.#mayRead(f)) return this.#read(f);
    if ((this.#held ??= []).push(f) <= MAX_HELD) return;
    this.#core.sessions.dropSuperseded();
    this.run();
  }

  /** Reads the frames that have waited. */
  run() {
    while (this.#held && (this.#held.length > MAX_HELD || this.#mayRead(this.#held[0]))) {
      const f = /** @type {Frame} */ (this.#held.shift());
      if (this.#held.length === 0) this.#held = undefined;
      if (this.#connection?.checkLease()) this.#read(f);
    }
  }

  /**
   * The mailbox takes turns by itself. Listeners and services are called as soon as their frame is read.
   * @param {Frame} f
   */
  #mayRead(f) {
    if (this.phase === "arriving" || (this.#awaitsListener && f.type === "deliver" && !this.#core.isHeard)) return false;
    const { turns } = this.#holding.context;
    if (!turns || f.type !== "deliver" || (this.#holding.hasHandler && f.kind !== "service")) return true;
    if (!turns.admit(this)) return false;
    turns.awaitMicrotasks();
    return true;
  }

  #awaitListener() {
    if (this.#awaitsListener) return;
    this.#awaitsListener = true;
    setImmediate(() => {
      this.#awaitsListener = false;
      this.run();
    });
  }

  /** @param {Frame} f */
  #read(f) {
    if (f.type === "goaway") return void this.#holding.sealed(f);
    if (f.type === "result" && f.id === this.#query) this.#query = "";
    if (f.type === "deliver") {
      if (!(f.re && this.#holding.fenced)) this.#used++; // there, an answer takes no credit
      if (f.fault === CANCELLED && f.re_instance === f.instance) this.#holding.cancelled(f);
      if (f.to_slots) f.epoch = this.epoch;
      this.#holding.arriving = f;
    }
    const maySettle = f.type !== "deliver" || f.re || this.#core.isHeard;
    if (!this.#holding.tookWork(f)) this.#core.sessions.receive(this, f.to_slots && f.open ? { ...f } : f); // a client keeps the frame of an open message
    this.#holding.arriving = undefined;
    if (maySettle && !this.#core.isHeard) this.#awaitListener();
    if (f.type === "welcome") {
      this.#core.sessions.schedule();
      if (this.#connection?.retired) this.move();
    }
    this.returnCredit();
    this.#holding.changed();
  }

  /** @type {(code: number, text: string) => void} a fenced id is lost with its session, whatever frames still wait */
  #lose(code, text) {
    if (!this.#holding.fenced) return;
    this.#holding.unfinished ||= this.#held !== undefined;
    this.#held = undefined;
    if (!this.#holding.error) this.#holding.lose(new ImrouteError(code, text));
  }
}
