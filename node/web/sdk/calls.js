// @ts-check
// When the calls about stored conversations are sent, and their repeats in the next session.
//
// A node runs one query at a time, so queries form a queue. Changes are sent together, because the
// node takes a session's frames to the store in their order. A call waits for an earlier one only
// where it could otherwise overtake it:
//
// - A query waits for changes, so that its answer includes them. The views' queries that precede a
//   sync do not.
// - A change waits for a sync, whose backlog would otherwise follow the news of that change.
// - Some changes take further steps at the node before they reach the store. One of a membership or
//   a block is never under way together with another change of its conversation. A recall, a stop
//   or new data is never under way together with another change of its message.

/** @import { Frame, Link } from "./types.js" */
import { checkSignal } from "./checks.js";
import { READS, codes } from "./codes.js";
import { ImrouteError } from "./errors.js";
import { conversationOf, keyOf } from "./frames.js";
import { CHANGES_AT_ONCE, HIGH_WATER } from "./limits.js";

/** The order in which waiting queries are sent. */
export const PRIORITY = Object.freeze({ beforeSync: 0, normal: 1, background: 2 });

const ALONE_IN_CONVERSATION = new Set(["join", "leave", "block", "unblock"]);
const ALONE_AT_MESSAGE = new Set(["recall", "stop", "data"]);

/**
 * @typedef {{result: Frame, parts: Frame[]}} Answer The parts are the frames before the result.
 *
 * @typedef {object} Call
 * @property {Frame} frame
 * @property {number} order the same in each attempt, so that a change takes effect once
 * @property {number} priority
 * @property {number} size of the payload
 * @property {Frame[]} parts
 * @property {(answer: Answer) => void} resolve
 * @property {(error: unknown) => void} reject
 * @property {boolean} [underWay] the current session owes its result
 * @property {boolean} [repeated] a session ended after it had sent the frame
 * @property {boolean} [aborted]
 *
 * @typedef {object} CallOwner
 * @property {() => Frame} syncFrame with the position of that moment
 * @property {(call: Call, result: Frame) => void} answered must resolve or reject the call
 */

export class Calls {
  #link;
  #maxCalls;
  #owner;
  /** @type {Call[]} without a result; only the first one can be under way */
  #queries = [];
  /** @type {Call[]} without a result, in their order */
  #changes = [];
  #order = 0; // of the last call

  /**
   * @param {Link} link
   * @param {number} maxCalls
   * @param {CallOwner} owner
   */
  constructor(link, maxCalls, owner) {
    this.#link = link;
    this.#maxCalls = maxCalls;
    this.#owner = owner;
  }

  get delaysSync() {
    return this.#queries[0]?.priority === PRIORITY.beforeSync;
  }

  /**
   * @param {Frame} frame
   * @param {{signal?: AbortSignal, priority?: number, size?: number}} [options]
   * @returns {Promise<Answer>}
   */
  add(frame, { signal, priority = PRIORITY.normal, size = 0 } = {}) {
    return new Promise((resolve, reject) => {
      checkSignal(signal);
      this.#link.checkAlive();
      if (this.#isFull()) throw new ImrouteError(codes.overloaded, "too many calls wait for a result: wait for some, or raise maxInFlight");
      const abort = () => this.#abort(call, signal?.reason);
      /** @type {Call} */
      const call = {
        frame,
        order: ++this.#order,
        priority,
        size,
        parts: [],
        resolve(answer) {
          signal?.removeEventListener("abort", abort);
          resolve(answer);
        },
        reject(error) {
          signal?.removeEventListener("abort", abort);
          reject(error);
        },
      };
      signal?.addEventListener("abort", abort);
      if (isQuery(call)) this.#enqueue(call);
      else this.#changes.push(call);
      this.sendWaiting();
    });
  }

  /** @param {Call} query */
  #enqueue(query) {
    const first = this.#queries[0]?.underWay ? 1 : 0;
    let place = this.#queries.length;
    while (place > first && this.#queries[place - 1].priority > query.priority) place--;
    this.#queries.splice(place, 0, query);
  }

  /** Queries in the background do not count, so that they never cause the refusal of another call. */
  #isFull() {
    const left = this.#maxCalls - this.#changes.length;
    return left <= 0 || (this.#queries.length >= left && this.#queries[left - 1].priority !== PRIORITY.background);
  }

  /**
   * Drops the calls that concerned only the former session.
   * @param {boolean} syncs whether the new one begins with a sync
   */
  restart(syncs) {
    const isOver = (/** @type {Call} */ c) => c.frame.type === "sync" || c.aborted || c.priority === PRIORITY.beforeSync;
    for (const call of [...this.#queries, ...this.#changes].filter(isOver)) {
      this.#remove(call);
      call.reject(new ImrouteError(codes.connection_lost));
    }
    if (syncs) this.#queries.unshift({ frame: { type: "sync" }, order: 0, priority: PRIORITY.normal, size: 0, parts: [], resolve() {}, reject() {} });
  }

  sendWaiting() {
    if (!this.#link.session()) return;
    this.#sendQuery();
    this.#sendChanges();
  }

  #sendQuery() {
    const call = this.#queries[0];
    if (!call || (!this.delaysSync && this.#changes[0]?.order < call.order)) return;
    this.#send(call);
  }

  #sendChanges() {
    const sync = this.#queries.find((c) => c.frame.type === "sync");
    let bytes = 0;
    for (const [i, call] of this.#changes.slice(0, CHANGES_AT_ONCE).entries()) {
      if ((sync && sync.order < call.order) || bytes >= HIGH_WATER) return;
      if (!call.underWay && !this.#changes.slice(0, i).some((earlier) => conflict(earlier.frame, call.frame))) this.#send(call);
      bytes += call.size;
    }
  }

  /** @param {Call} call */
  #send(call) {
    if (call.underWay || !this.#link.session()) return;
    const isSync = call.frame.type === "sync";
    const frame = isSync ? this.#owner.syncFrame() : call.frame;
    call.underWay = true;
    call.parts = [];
    this.#link.ask(isQuery(call) ? frame : { ...frame, order: String(call.order) }, (result) => {
      call.underWay = false;
      if (!result) return void (call.repeated = true); // the next session sends it again
      this.#remove(call);
      this.sendWaiting(); // first, because the news may make the application call again
      this.#owner.answered(call, result);
    });
    if (isSync) this.#link.syncWritten();
  }

  /**
   * @param {Call} call
   * @param {unknown} cause
   */
  #abort(call, cause) {
    call.aborted = true;
    call.reject(new ImrouteError(call.underWay || call.repeated ? codes.timeout : codes.unavailable, "aborted", { cause }));
    if (call.underWay) return;
    this.#remove(call);
    this.sendWaiting();
  }

  /** @param {Call} call */
  #remove(call) {
    const calls = isQuery(call) ? this.#queries : this.#changes;
    const place = calls.indexOf(call);
    if (place >= 0) calls.splice(place, 1);
  }

  /** @param {Frame} f a part of the answer to the query that is under way */
  part(f) {
    this.#queries[0]?.parts.push(f);
  }

  /** @param {ImrouteError} error why the client has ended */
  end(error) {
    for (const call of [...this.#queries.splice(0), ...this.#changes.splice(0)]) call.reject(error);
  }
}

/** @type {(a: Frame, b: Frame) => boolean} whether the node might carry out two changes in the wrong order */
function conflict(a, b) {
  const eitherIs = (/** @type {Set<string>} */ types) => types.has(a.type) || types.has(b.type);
  const sameConversation = a.to === b.to && keyOf(conversationOf(a)) === keyOf(conversationOf(b));
  return sameConversation && (eitherIs(ALONE_IN_CONVERSATION) || (a.seq === b.seq && eitherIs(ALONE_AT_MESSAGE)));
}

/** @param {Call} call */
function isQuery({ frame }) {
  return frame.type === "sync" || READS.has(frame.type);
}
