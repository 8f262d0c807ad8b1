// @ts-check
// Which of a holder's ids have received which live messages, so that each id drops repeats.

/** @import { MessageKey, Seen } from "../sdk/types.js" */

export const SWEEP_EVERY = 2_000;
const MINUTE = 60_000 / SWEEP_EVERY; // in sweeps; a node repeats a message for so long at most
const TO_MANY_AGE = 2 * MINUTE;
const DIRECT_AGE = 10 * MINUTE; // a sender repeats for as long as its own time-out lasts
const SMALL = 20_000; // messages, words of sets and numbers of ended ids; up to them, nothing ages
const CROWDED = 50_000; // messages; beyond them, a minute must do
const MAX_MESSAGES = 1024; // of one sender to one address
const MAX_SENDERS = 1 << 20;
const PER_WORD = 15; // two bits for each id, in an integer that V8 need not box
const SEEN = 1;
const ACKNOWLEDGED = 2;

/**
 * @typedef {Map<number, number>} Recipients the words of a bit set that are not 0, by their index
 * @typedef {object} Entry one message
 * @property {number} sweep the last one before it came
 * @property {number} state of a direct message
 * @property {Recipients | undefined} recipients of a message to many
 * @property {boolean} shared other entries may have the same recipients, so a change needs a copy
 */

/**
 * A message to many has one entry for all ids, with a bit set of its recipients. Most messages of a room
 * reach the same ids, so each sweep lets the entries with equal sets share one. Memory therefore grows with
 * members plus messages. A back end may retry at any time, so entries age only while the record is large.
 * The number of an id that has ended is given out again only when all entries that could name it are gone.
 */
export class SeenByIDs {
  /** @type {Map<string, Map<string, Entry>>} by sender and message id, oldest first */
  #senders = new Map();
  /** @type {Entry[]} whose recipients have changed since the last sweep */
  #changed = [];
  /** @type {Map<number, {recipients: Recipients, sweep: number}>} the sets of the last minute, by their hash */
  #sets = new Map();
  #size = 0; // of all entries
  #sweep = 0;
  #numbers = 0;
  /** @type {number[]} */
  #free = [];
  /** @type {number[][]} the numbers of ids that have ended, by sweep and newest first */
  #ended = [[]];

  takeNumber() {
    return this.#free.pop() ?? this.#numbers++;
  }

  /** @param {number} number */
  returnNumber(number) {
    this.#ended[0].push(number);
  }

  /** @type {(key: MessageKey, number: number, bits: number) => number} sets bits, and returns the former ones */
  mark({ instance, id, toMany }, number, bits) {
    const sender = toMany ? instance : `${instance} ${number}`; // a sender has an instance for each group
    let entries = this.#senders.get(sender);
    if (!entries) this.#senders.set(sender, (entries = new Map()));
    let entry = entries.get(id);
    if (!entry) {
      entries.set(id, (entry = { sweep: this.#sweep, state: 0, recipients: undefined, shared: false }));
      this.#size++;
    }
    if (!toMany) {
      const before = entry.state;
      entry.state |= bits;
      return before;
    }
    if (!entry.recipients || entry.shared) {
      entry.recipients = new Map(entry.recipients);
      entry.shared = false;
      this.#changed.push(entry);
    }
    const index = Math.floor(number / PER_WORD);
    const shift = 2 * (number % PER_WORD);
    const word = entry.recipients.get(index) ?? 0;
    entry.recipients.set(index, word | (bits << shift));
    return (word >> shift) & (SEEN | ACKNOWLEDGED);
  }

  sweep() {
    this.#share();
    const ages = this.#weight() > SMALL;
    if (ages) this.#sweep++;
    for (const [sender, entries] of this.#senders) {
      for (const [id, entry] of entries) {
        const usual = entry.recipients ? TO_MANY_AGE : DIRECT_AGE;
        const young = this.#sweep - entry.sweep <= (this.#size > CROWDED ? MINUTE : usual);
        if (young && entries.size <= MAX_MESSAGES && this.#senders.size <= MAX_SENDERS) break;
        entries.delete(id);
        this.#size--;
      }
      if (entries.size === 0) this.#senders.delete(sender);
    }
    if (!ages) return;
    this.#ended.unshift([]);
    for (const number of this.#ended.splice(DIRECT_AGE + 1).flat()) this.#free.push(number);
  }

  #weight() {
    let weight = this.#size;
    for (const { recipients } of this.#sets.values()) weight += recipients.size;
    for (const numbers of this.#ended) weight += numbers.length;
    return weight;
  }

  #share() {
    for (const [hash, { sweep }] of this.#sets) if (this.#sweep - sweep > MINUTE) this.#sets.delete(hash);
    for (const entry of this.#changed.splice(0)) {
      const own = /** @type {Recipients} */ (entry.recipients);
      let hash = 0;
      for (const [index, word] of own) hash = (hash + Math.imul(word ^ (word >> 15), 2 * index + 0x9e3779b1)) | 0;
      const other = this.#sets.get(hash)?.recipients;
      entry.recipients = other?.size === own.size && [...own].every(([index, word]) => other.get(index) === word) ? other : own;
      this.#sets.set(hash, { recipients: entry.recipients, sweep: this.#sweep });
      entry.shared = true;
    }
  }
}

/** @implements {Seen} */
export class SeenByID {
  /** @type {SeenByIDs | undefined} */
  #all;
  #number;

  /** @param {SeenByIDs} all */
  constructor(all) {
    this.#all = all;
    this.#number = all.takeNumber();
  }

  /** @type {Seen["add"]} */
  add(key) {
    const before = this.#all?.mark(key, this.#number, SEEN);
    if (!before) return "new";
    return before & ACKNOWLEDGED ? "acknowledged" : "seen";
  }

  /** @param {MessageKey} key */
  acknowledge(key) {
    this.#all?.mark(key, this.#number, ACKNOWLEDGED);
  }

  end() {
    this.#all?.returnNumber(this.#number);
    this.#all = undefined;
  }
}
