// @ts-check
// One connection to a node, with its slots and its lease.

/** @import { Form } from "../sdk/types.js" */
/** @import { Frame, Socket } from "./types.js" */
/** @import { Slot } from "./slot.js" */
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { ImrouteError, codes } from "../imroute.js";
import { Acks } from "./acks.js";
import { Lease, sentNow } from "./lease.js";

const PING_EVERY = 500;
const MAX_RENEW_EVERY = 30_000;
const MAX_LOGINS = 2_000; // without an answer; further ones wait in the holder
const FULL_FOR = 1_000; // at least, after a refusal for lack of capacity
const PONG = { type: "pong" };
const BROKEN = "the holder's connection has ended";

/**
 * What a connection needs of its holder.
 * @typedef {object} Owner
 * @property {boolean} fenced
 * @property {(signal: AbortSignal) => string | Promise<string>} token
 * @property {(node: string) => boolean} wants a connection to that node
 * @property {(c: Connection) => void} welcomed
 * @property {() => void} full the node has no capacity for a slot
 * @property {(c: Connection) => void} emptied its last slot has ended
 * @property {() => void} admit the connection may take further logins
 * @property {(c: Connection, id: string) => void} start the node asks for an id of a kind
 * @property {(c: Connection, why: ImrouteError, slots: number) => void} ended
 */

/**
 * A Client keeps the holder connected: it chooses nodes, renews the token, and notices silence. To that
 * client, a Connection is a WebSocket whose messages are the frames without a slot, as objects. After the client has
 * moved on to another node, a connection is *retired*: it stays open by itself until its slots have moved.
 * @implements {Form}
 */
export class Connection {
  /** @type {Socket["onopen"]} */
  onopen = null;
  /** @type {Socket["onmessage"]} */
  onmessage = null;
  /** @type {Socket["onerror"]} */
  onerror = null;
  /** @type {Socket["onclose"]} */
  onclose = null;

  node = "";
  advertised = ""; // the node's address
  slotHeard = 0; // when the last frame for a slot came
  fullUntil = 0;
  acks = new Acks((frame) => this.write(frame));

  #socket;
  /** @type {Form | undefined} once the socket is open */
  #form;
  /** @type {import("node:net").Socket | undefined} */
  #tcp;
  #owner;
  /** @type {"login" | "open" | "draining" | "retired" | "ended"} */
  #phase = "login";
  /** @type {Map<number, Slot>} */
  #slots = new Map();
  #lastNumber = 0;
  /** @type {Set<number>} slots whose login has no answer yet */
  #logins = new Set();
  /** @type {Lease | undefined} */
  #lease;
  /** @type {NodeJS.Timeout | undefined} */
  #pings;
  /** @type {NodeJS.Timeout | undefined} */
  #renewals;
  #tokenLifetime = 0;
  #pongDue = false; // the client has sent a ping, and has heard nothing since
  /** @type {ImrouteError | undefined} */
  #kicked;
  #keepsKinds = false; // retired, and the next connection has not declared them yet

  /**
   * @param {Socket} socket
   * @param {(socket: Socket) => Form} formOf
   * @param {Owner} owner
   */
  constructor(socket, formOf, owner) {
    this.#socket = socket;
    this.#owner = owner;
    socket.on?.("upgrade", (response) => (this.#tcp = response.socket));
    socket.onopen = () => {
      this.#form = formOf(socket);
      this.onopen?.();
    };
    socket.onerror = (e) => this.onerror?.(e);
    socket.onmessage = (e) => {
      for (let f = this.#nextFrame(e); f; f = this.#nextFrame()) this.#receive(f);
    };
    socket.onclose = (e) => {
      this.onclose?.(e);
      this.#end(new ImrouteError(codes.connection_lost, BROKEN));
    };
  }

  get readyState() {
    return this.#socket.readyState;
  }

  get bufferedAmount() {
    return this.#socket.bufferedAmount;
  }

  get retired() {
    return this.#phase === "retired";
  }

  get isOpen() {
    return this.#phase === "open";
  }

  get hasCapacity() {
    return this.isOpen && this.fullUntil <= performance.now();
  }

  /** Whether a slot may log in now. */
  get admits() {
    return this.#phase === "open" && this.#logins.size < MAX_LOGINS && (this.#lease?.granted ?? true);
  }

  /**
   * Takes a frame of the holder's client.
   * @param {Frame} f
   * @returns {number}
   */
  send(f) {
    if (f.type === "ping") this.#pongDue = true;
    if (f.type === "bye") {
      this.#end(new ImrouteError(codes.bye, "the holder was closed"), true);
      return 0;
    }
    if (f.type !== "login") return this.write(f);
    // A second login of one id would end the first connection, whose slots must work during a move.
    const client = `${f.client}/${randomBytes(8).toString("hex")}`;
    return this.write({ ...f, client, progress: undefined, slots: true, bundles: true, fenced: this.#owner.fenced || undefined });
  }

  /** @param {Frame} f a message for the holder's client, which is decoded already */
  read(f) {
    return f;
  }

  /** @param {Frame} f */
  check(f) {
    this.#form?.check?.(f);
  }

  /** The holder's client has given this connection up. */
  close() {
    if (!this.retired) this.#end(this.#kicked ?? new ImrouteError(codes.connection_lost, BROKEN));
  }

  /** @type {Form["send"]} */
  write(f) {
    return this.#form && this.readyState === 1 ? this.#form.send(f) : 0;
  }

  /** @param {() => void} work whose frames leave in one system call, if the WebSocket allows that */
  batch(work) {
    this.#tcp?.cork();
    try {
      work();
    } finally {
      this.#tcp?.uncork();
    }
  }

  /**
   * Gives a slot its number. Numbers only rise, so no slot gets a frame that was meant for another.
   * @param {Slot} slot
   * @returns {number}
   */
  add(slot) {
    this.#slots.set(++this.#lastNumber, slot);
    this.#logins.add(this.#lastNumber);
    return this.#lastNumber;
  }

  /** @param {number} number */
  remove(number) {
    this.#slots.delete(number);
    this.#answered(number);
    this.#endIfEmpty();
    if (this.isOpen && this.#slots.size === 0) this.#owner.emptied(this);
  }

  /** Reports whether a handler may begin. An expired lease ends the connection, because its timer may be late. */
  checkLease() {
    if (this.#lease?.expired) this.#leaseLost();
    return this.#phase !== "ended";
  }

  /**
   * Moves the slots to the holder's next connection.
   * @param {Promise<unknown>} [declared] the kinds there; without any instance, their ids would be offline
   */
  retire(declared) {
    if (this.#phase === "ended") return;
    this.#keepsKinds = declared !== undefined;
    declared?.then(() => {
      this.#keepsKinds = false;
      this.#endIfEmpty();
    });
    this.#phase = "retired";
    this.onclose?.({ code: 4000 + codes.superseded, reason: "" });
    this.#keepPinging();
    this.#keepRenewing();
    for (const slot of [...this.#slots.values()]) slot.move();
    this.#endIfEmpty();
  }

  /** @param {{data: unknown}} [message] without one, the last message may have a further frame */
  #nextFrame(message) {
    if (!(message || this.#form?.hasRest) || !this.checkLease()) return undefined;
    try {
      return message ? this.#form?.read(message.data) : this.#form?.next?.();
    } catch {
      return void this.#end(new ImrouteError(codes.protocol_error, "the node sent something that is no frame"));
    }
  }

  /** @param {Frame} f */
  #receive(f) {
    if (!f.slot && !Array.isArray(f.to_slots)) return this.#receiveOwn(f);
    // The pong may be far behind on a busy line, and any frame shows that the node lives.
    if (this.#pongDue) this.#forward(PONG);
    this.slotHeard = performance.now();
    if (f.type === "deliver") this.#prepare(f);
    if (!f.slot) {
      for (const number of f.to_slots) this.#slots.get(number)?.receive(f);
      return;
    }
    if (f.type === "kick" && f.full) {
      this.fullUntil = this.slotHeard + Math.max(Number(f.retry_ms) || 0, FULL_FOR);
      this.#owner.full();
    }
    this.#answered(f.slot);
    this.#slots.get(f.slot)?.receive(f);
  }

  /** @param {Frame} f a deliver, whose payload is decoded at most once for all its slots */
  #prepare(f) {
    if (f.ack === "client" && f.kind) this.acks.expect(f, f.to_slots?.length ?? 1);
    if (f.slot) return;
    if (typeof f.payload_b64 === "string") f.payload = new Uint8Array(Buffer.from(f.payload_b64, "base64")); // a copy, out of Buffer's pool
    if (ArrayBuffer.isView(f.payload)) f.shared = { bytes: f.payload, text: undefined };
  }

  /** @param {Frame} f */
  #receiveOwn(f) {
    switch (f.type) {
      case "welcome":
        return this.#welcome(f);
      case "start":
        return this.#owner.start(this, f.to);
      case "goaway":
        if (this.#phase === "open") this.#phase = "draining";
        break;
      case "pong":
        this.#lease?.renew(Number(f.sent), Number(f.lease_ms));
        this.#owner.admit();
        break;
      case "kick":
        this.#kicked = new ImrouteError(f.code, f.text);
        this.#forward(f);
        return this.#end(this.#kicked);
    }
    this.#forward(f);
  }

  /** @param {Frame} f */
  #welcome(f) {
    this.#phase = "open";
    if (!this.#owner.wants(f.node)) return this.#end(new ImrouteError(codes.busy, `node ${f.node} is full`), true);
    this.#tokenLifetime = Number(f.token_ms) || 0;
    this.node = f.node;
    this.advertised = f.addr;
    if (this.#owner.fenced) {
      this.#lease = new Lease(() => this.#leaseLost());
      this.#keepPinging();
    }
    this.#forward(f);
    if (this.#phase === "open") this.#owner.welcomed(this);
  }

  /** @param {Frame} data */
  #forward(data) {
    this.#pongDue = false;
    this.onmessage?.({ data });
  }

  /** @param {number} number */
  #answered(number) {
    if (this.#logins.delete(number)) this.#owner.admit();
  }

  #keepPinging() {
    if (this.#pings) return;
    const ping = () => this.write({ type: "ping", sent: this.#lease?.request() ?? String(sentNow()) });
    this.#pings = setInterval(ping, PING_EVERY);
    ping();
  }

  /** A drain can outlast the token, of which the client has left a third, or two minutes. */
  #keepRenewing() {
    if (!this.#tokenLifetime) return;
    const every = Math.ceil(Math.min(Math.max(this.#tokenLifetime / 8, PING_EVERY), MAX_RENEW_EVERY));
    this.#renewals = setInterval(async () => {
      try {
        const token = await this.#owner.token(AbortSignal.timeout(MAX_RENEW_EVERY));
        if (token) this.write({ type: "renew", id: String(Date.now()), token });
      } catch {
        // The next attempt follows.
      }
    }, every);
  }

  #leaseLost() {
    this.#end(new ImrouteError(codes.lease_lost, "the lease was not renewed in time: the node is out of reach, or this process was paused or blocked"));
  }

  #endIfEmpty() {
    if (this.retired && !this.#keepsKinds && this.#slots.size === 0) this.#end(new ImrouteError(codes.bye), true);
  }

  /**
   * @param {ImrouteError} why
   * @param {boolean} [bye] otherwise only a fenced connection says it, to confirm the loss of its ids
   */
  #end(why, bye = this.#owner.fenced) {
    if (this.#phase === "ended") return;
    const welcomed = this.#phase !== "login";
    this.#phase = "ended";
    clearInterval(this.#pings);
    clearInterval(this.#renewals);
    this.#lease?.end();
    const slots = [...this.#slots.values()];
    this.#slots.clear();
    this.#owner.ended(this, why, slots.length);
    for (const slot of slots) slot.disconnected(why);
    this.acks.flushAcks();
    if (bye && welcomed) this.write({ type: "bye" });
    this.#form?.flush?.();
    this.#socket.onopen = this.#socket.onmessage = this.#socket.onclose = null;
    this.#socket.close(4116); // connection_lost: the node would take 1000 for a bye
    this.onclose?.({ code: 1006, reason: why.message });
  }
}
