// @ts-check
// The user's own messages of one thread, from the moment they are written until the thread has them.
//
// Each has a key, so it can be repeated after any error. The store keeps no order among messages with
// keys, so only one is on its way at a time.

/** @import { Client, Conversation, EnqueueOptions, Message, Outgoing, Payload } from "../imroute.js" */
/** @import { ImrouteError as Failure } from "../imroute.js" */
/** @import { Core } from "./core.js" */
/** @import { Unsent } from "./records.js" */
import { warnOfUnknownOptions } from "./checks.js";
import { codes, inDoubt } from "./codes.js";
import { decodeData, encodeData } from "./data.js";
import { ImrouteError } from "./errors.js";
import { payloadBytes, isAfter, number, text } from "./frames.js";
import { randomID } from "./ids.js";
import { instanceOfKey } from "./keys.js";
import { RETRY_MAX, RETRY_MIN, SLOWEST_WAY } from "./limits.js";
import { Content, payloadFields } from "./message.js";

const MAX_OUTBOX = 8 << 20; // the weight of one thread's messages
const MAX_OUTBOXES = 64 << 20;
const ENTRY_WEIGHT = 256; // besides the lengths of payload and data
const ATTEMPT_TIMEOUT = 30_000; // besides the time for the upload
const NO_CONNECTION = /** @type {Failure} */ (new ImrouteError(codes.offline, "this client has no connection"));

/**
 * @typedef {object} Entry
 * @property {Outgoing} shown
 * @property {Payload} payload
 * @property {EnqueueOptions} options
 * @property {number} weight
 * @property {string} [sender] the id of the closed tab that has written it
 * @property {boolean} doubtful an attempt may have stored it
 * @property {string} seq once it is stored
 * @property {string} instance of its message, once that is known
 * @property {Failure} [refusal] why it has failed, unless that is the end of the client
 * @property {boolean} [restored] from the storage
 *
 * @typedef {object} Owner the thread
 * @property {() => Promise<boolean>} catchUp reads new messages; false if that will be tried again
 * @property {() => void} publish
 */

export class Outbox {
  #client;
  #with;
  #thread;
  #env;
  #core;
  /** @type {Map<string, Entry>} by key, in the order of sending */
  #entries = new Map();
  /** @type {{entry: Entry, cancel: AbortController} | null} */
  #sending = null;
  #awaitsResult = false;

  /**
   * @param {Client} client
   * @param {Conversation} of
   * @param {Owner} thread
   * @param {Core} core
   */
  constructor(client, of, thread, core) {
    this.#client = client;
    this.#with = of;
    this.#thread = thread;
    this.#env = core.env;
    this.#core = core;
  }

  /**
   * @param {Payload} payload
   * @param {EnqueueOptions} [options]
   * @returns {string} the key
   */
  enqueue(payload, options = {}) {
    warnOfUnknownOptions("enqueue", options);
    const { key = randomID(), refs, traceparent } = options;
    if (typeof key !== "string" || !key) throw new ImrouteError(codes.bad_request, "key: want a text that is not empty");
    const content = new Content({ payload: payloadBytes(payload) });
    const json = encodeData(options.data);
    const data = decodeData(json); // a checked copy
    if (this.#entries.has(key)) return key;
    const weight = ENTRY_WEIGHT + (typeof payload === "string" ? payload.length : payload.byteLength) + (json?.length ?? 0);
    this.#checkCapacity(weight);
    const { text, bytes } = content; // a copy, because the caller may reuse its buffer
    this.#entries.set(key, {
      shown: Object.freeze({ key, with: this.#with, text, bytes, time: new Date(), status: "pending", error: null, waiting: null }),
      payload: typeof payload === "string" ? text : bytes,
      options: { key, refs, traceparent, data },
      weight,
      doubtful: false,
      seq: "",
      instance: "",
    });
    this.#changed();
    return key;
  }

  /** @param {string} key */
  retry(key) {
    const entry = this.#entries.get(key);
    if (entry?.shown.status !== "failed") return;
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    entry.refusal = undefined;
    entry.shown = Object.freeze({ ...entry.shown, status: "pending", error: null });
    this.#changed();
  }

  /** @param {string} key */
  discard(key) {
    if (this.#sending?.entry.shown.key === key) this.#sending.cancel.abort();
    if (this.#entries.delete(key)) this.#changed();
  }

  /**
   * @param {string} key
   * @returns {boolean} whether the message will certainly not be stored
   */
  cancel(key) {
    const entry = this.#entries.get(key);
    if (!entry) return false;
    const attempt = this.#sending?.entry === entry && this.#awaitsResult ? this.#sending.cancel.signal : null;
    const underWay = attempt && (entry.sender || !this.#core.sending?.neverWrote(attempt));
    this.discard(key);
    return !underWay && !entry.doubtful && !entry.seq && !this.#core.saved?.isHandedOver;
  }

  get weight() {
    let sum = 0;
    for (const entry of this.#entries.values()) sum += entry.weight;
    return sum;
  }

  /** @returns {Outgoing[]} */
  unstored() {
    return [...this.#entries.values()].filter((entry) => !entry.seq).map((entry) => entry.shown);
  }

  /** @returns {Unsent[]} */
  unsent(entries = [...this.#entries.values()]) {
    return entries.filter((entry) => !entry.seq).map(({ shown, options, refusal, sender }) => {
      const content = { ...payloadFields(shown), size: shown.bytes.length, data: encodeData(options.data) };
      return { with: this.#with, ...options, ...content, time: shown.time.getTime(), code: refusal?.code, text: refusal?.text, sender };
    });
  }

  /** @param {Unsent[]} items of one record. They go before the messages of this run, and among those of other records by their time */
  restore(items) {
    const present = [...this.#entries.values()].reverse();
    const entries = [];
    for (const entry of items.filter(({ key }) => !this.#entries.has(key)).map(restoredEntry)) {
      while (present.at(-1)?.restored && present[present.length - 1].shown.time <= entry.shown.time) entries.push(...present.splice(-1));
      entries.push(entry);
    }
    this.#entries = new Map([...entries, ...present.reverse()].map((entry) => [entry.shown.key, entry]));
    this.#changed();
  }

  /** @param {string} sender */
  dropOf(sender) {
    for (const [key, entry] of this.#entries) if (entry.sender === sender) this.discard(key);
  }

  /** Removes and returns what restore has added. */
  dropRestored() {
    const items = this.unsent([...this.#entries.values()].filter((entry) => entry.restored));
    for (const { key } of items) this.discard(key);
    return items;
  }

  /** Ends the pause before the next attempt, which fails because the client has ended. */
  end() {
    this.#sending?.cancel.abort();
  }

  /**
   * Returns what the thread shows after its messages, and forgets the entries that are among those.
   * @param {readonly Message[]} messages
   * @returns {Outgoing[]}
   */
  after(messages) {
    const last = messages.at(-1)?.seq ?? "";
    const instances = new Set(this.#entries.size > 0 ? messages.map((m) => m.instance) : []);
    for (const [key, entry] of this.#entries) {
      entry.instance ||= instanceOfKey(this.#core, key, entry.sender);
      if (!instances.has(entry.instance) && (!entry.seq || isAfter(entry.seq, last))) continue;
      this.#entries.delete(key);
      this.#core.saved?.outboxChanged();
    }
    this.#explainWaiting();
    return [...this.#entries.values()].map((entry) => entry.shown);
  }

  #explainWaiting() {
    const obstacle = this.#core.connected ? (this.#sending?.entry.shown.error ?? null) : NO_CONNECTION;
    for (const entry of this.#entries.values()) {
      const waiting = isDue(entry) ? obstacle : null;
      if (waiting !== entry.shown.waiting) entry.shown = Object.freeze({ ...entry.shown, waiting });
    }
  }

  /** @param {number} weight of a new message */
  #checkCapacity(weight) {
    const isFull = this.#entries.size > 0 && this.weight + weight > MAX_OUTBOX;
    if (isFull || (this.#core.inbox?.outboxWeight ?? 0) + weight > MAX_OUTBOXES) {
      throw new ImrouteError(codes.overloaded, "the outbox is full: wait until messages are sent, or discard some");
    }
  }

  #changed() {
    this.#core.saved?.outboxChanged();
    this.#sendNext();
    this.#thread.publish();
  }

  async #sendNext() {
    if (this.#core.saved?.unconfirmed) await this.#core.saved.unconfirmed.promise;
    const entry = !this.#sending && [...this.#entries.values()].find(isDue);
    if (!entry) return;
    const cancel = new AbortController();
    this.#sending = { entry, cancel };
    await this.#sendUntilSettled(entry, cancel.signal);
    this.#sending = null;
    if (entry.seq || entry.refusal) this.#core.saved?.outboxChanged();
    this.#sendNext();
    this.#thread.publish();
    if (!entry.seq || !(await this.#thread.catchUp())) return;
    // The thread is closed, or the message was deleted at once.
    if (this.#entries.get(entry.shown.key) === entry) this.discard(entry.shown.key);
  }

  /**
   * Repeats a message until it is stored, refused for good, or discarded.
   * @param {Entry} entry
   * @param {AbortSignal} signal
   */
  async #sendUntilSettled(entry, signal) {
    const timeout = ATTEMPT_TIMEOUT + entry.shown.bytes.length / SLOWEST_WAY;
    for (let pause = RETRY_MIN; ; pause = Math.min(2 * pause, RETRY_MAX)) {
      const nextAttempt = this.#env.now() + pause * (0.5 + this.#env.random() / 2);
      try {
        this.#awaitsResult = true;
        const { seq } = await this.#attempt(entry, timeout, signal);
        entry.seq = seq;
        if (!seq) return void this.discard(entry.shown.key); // a server's job is in no conversation
        if (entry.shown.error) entry.shown = Object.freeze({ ...entry.shown, error: null });
        return;
      } catch (err) {
        this.#attemptFailed(entry, /** @type {Failure} */ (err));
      } finally {
        this.#awaitsResult = false;
      }
      if (entry.shown.status === "failed" || signal.aborted) return;
      this.#thread.publish();
      await this.#waitUntil(nextAttempt, signal);
    }
  }

  /** @type {(entry: Entry, timeout: number, signal: AbortSignal) => Promise<{seq: string}>} */
  #attempt(entry, timeout, signal) {
    const { kind, to } = this.#with;
    const options = { ...entry.options, kind, timeout, signal };
    const { saved } = this.#core;
    return saved && entry.sender ? saved.couriers.send(entry.sender, to, entry.payload, options) : this.#client.send(to, entry.payload, options);
  }

  /**
   * @param {Entry} entry
   * @param {Failure} cause
   */
  #attemptFailed(entry, cause) {
    if (entry.sender && cause.code === codes.bad_token) Object.assign(entry, { sender: undefined, instance: "" }); // only this client can retry it
    if (entry.doubtful && cause.code === codes.gone) return this.discard(entry.shown.key); // it was stored, and has been deleted
    const ended = this.#client.error;
    const final = ended !== null || !(cause instanceof ImrouteError) || cause.class === "final";
    entry.doubtful ||= cause.code === codes.timeout || cause.code === codes.unknown || (Boolean(entry.sender) && cause.code === codes.unavailable);
    let error = ended ?? cause;
    if (final && entry.doubtful) {
      error = /** @type {Failure} */ (new ImrouteError(codes.unknown, inDoubt(error.code, error.text), { cause: error }));
    }
    if (final && !ended) entry.refusal = error;
    if (!final && error.message === entry.shown.error?.message) return;
    entry.shown = Object.freeze({ ...entry.shown, status: final ? "failed" : "pending", error });
  }

  /**
   * @param {number} time
   * @param {AbortSignal} signal ends the wait
   * @returns {Promise<void>}
   */
  #waitUntil(time, signal) {
    return new Promise((resolve) => {
      if (signal.aborted) return resolve();
      const end = () => {
        this.#env.clearTimeout(timer);
        signal.removeEventListener("abort", end);
        resolve();
      };
      const timer = this.#env.setTimeout(end, Math.max(0, time - this.#env.now()));
      signal.addEventListener("abort", end);
    });
  }
}

/** @type {(entry: Entry) => boolean} */
const isDue = (entry) => entry.shown.status === "pending" && !entry.seq;

/** @type {(item: Unsent) => Entry} */
function restoredEntry(item) {
  const { key, refs, traceparent, sender } = item;
  const content = new Content(item);
  const refusal = number(item.code) ? /** @type {Failure} */ (new ImrouteError(item.code, text(item.text))) : undefined;
  const status = refusal ? "failed" : "pending";
  const time = new Date(number(item.time));
  const payload = item.payload_b64 ? content.bytes : content.text;
  return {
    shown: Object.freeze({ key, with: item.with, text: content.text, bytes: content.bytes, time, status, error: refusal ?? null, waiting: null }),
    payload,
    weight: ENTRY_WEIGHT + payload.length + text(item.data).length,
    sender,
    options: { key, refs, traceparent, data: decodeData(item.data) },
    doubtful: !refusal || refusal.code === codes.unknown,
    seq: "",
    instance: "",
    refusal,
    restored: true,
  };
}
