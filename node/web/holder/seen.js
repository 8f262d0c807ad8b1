// @ts-check
// Which of a holder's ids have received which live messages, so that each id drops repeats.

/** @import { MessageKey, Seen } from "../sdk/types.js" */

export const SWEEP_EVERY = 2_000;
const MINUTE = 60_000 / SWEEP_EVERY; // in sweeps
const AGE_EVERY = MINUTE / 2;
const LIMIT = 1024; // of the audiences of an id, the senders to an audience, and the messages of a sender
const PER_WORD = 15; // two bits for each id, in an integer that V8 need not box
const SEEN = 1;
const ACKNOWLEDGED = 2;

/**
 * @typedef {Map<number, number>} Recipients the words of a bit set that are not 0, by their index
 * @typedef {object} Entry one message
 * @property {number} sweep the last one before it came
 * @property {number} first word 0 of its recipients
 * @property {Recipients | undefined} rest the other words
 * @property {boolean} shared other entries may have the same rest, so a change needs a copy
 */

/**
 * @typedef {string | SeenByID} Address that of a message to many, or the recipient of a direct one
 * @typedef {object} Audience the ids that have had messages to one address
 * @property {Address} address
 * @property {Map<string, Map<string, Entry>>} senders by instance and message id, oldest first
 * @property {Set<SeenByID>} members
 * @property {number} numbers given out so far. None is used again, so a new member inherits nothing
 */

/** @typedef {{audience: Audience, number: number}} Member */

/**
 * Makes a key the newest one, and returns the value that no longer fits.
 * @type {<K, V>(map: Map<K, V>, key: K, value: V) => V | undefined}
 */
function setNewest(map, key, value) {
  map.delete(key);
  map.set(key, value);
  if (map.size <= LIMIT) return undefined;
  const [[oldest, dropped]] = map;
  map.delete(oldest);
  return dropped;
}

/**
 * A message has one entry for its whole audience, with a bit set of its recipients. Most messages of a room
 * reach the same ids, so each sweep lets the entries with equal sets share one. Memory therefore grows with
 * members plus messages, and by one set for each change of members. An audience is freed with its last member.
 * A back end may retry at any time, so entries age only if the application asks for that.
 */
export class SeenByIDs {
  /** @type {Map<Address, Audience>} */
  #audiences = new Map();
  /** @type {Entry[]} whose rest has changed since the last sweep */
  #changed = [];
  /** @type {Map<number, {rest: Recipients, sweep: number}>} the sets of the last minute, by their hash */
  #sets = new Map();
  #sweep = 0;
  #maxAge; // in sweeps

  constructor(forgetAfter = Infinity) {
    this.#maxAge = Math.ceil(forgetAfter / SWEEP_EVERY);
  }

  /** @type {(address: Address, id: SeenByID) => Member} */
  join(address, id) {
    const audience = this.#audiences.get(address) ?? { address, senders: new Map(), members: new Set(), numbers: 0 };
    this.#audiences.set(address, audience);
    audience.members.add(id);
    return { audience, number: audience.numbers++ };
  }

  /** @type {(member: Member, id: SeenByID) => void} */
  leave({ audience }, id) {
    audience.members.delete(id);
    if (audience.members.size === 0) this.#audiences.delete(audience.address);
  }

  /** @type {(key: MessageKey, member: Member, bits: number) => number} sets bits, and returns the former ones */
  mark({ instance, id }, { audience, number }, bits) {
    const entries = audience.senders.get(instance) ?? new Map();
    /** @type {Entry | undefined} */
    let entry = entries.get(id);
    if (!entry) {
      entry = { sweep: this.#sweep, first: 0, rest: undefined, shared: false };
      setNewest(entries, id, entry);
      setNewest(audience.senders, instance, entries);
    }
    const index = Math.floor(number / PER_WORD);
    const shift = 2 * (number % PER_WORD);
    const word = index === 0 ? entry.first : (entry.rest?.get(index) ?? 0);
    if (index === 0) entry.first |= bits << shift;
    else this.#ownRest(entry).set(index, word | (bits << shift));
    return (word >> shift) & (SEEN | ACKNOWLEDGED);
  }

  /** @param {Entry} entry */
  #ownRest(entry) {
    if (!entry.rest || entry.shared) {
      entry.rest = new Map(entry.rest);
      entry.shared = false;
      this.#changed.push(entry);
    }
    return entry.rest;
  }

  sweep() {
    this.#share();
    this.#sweep++;
    if (this.#sweep > this.#maxAge && this.#sweep % AGE_EVERY === 0) this.#age();
  }

  #age() {
    for (const { address, senders, members } of this.#audiences.values()) {
      for (const [instance, entries] of senders) {
        for (const [id, entry] of entries) {
          if (this.#sweep - entry.sweep <= this.#maxAge) break;
          entries.delete(id);
        }
        if (entries.size === 0) senders.delete(instance);
      }
      if (senders.size === 0) for (const id of members) id.forget(address);
    }
  }

  #share() {
    for (const [hash, { sweep }] of this.#sets) if (this.#sweep - sweep > MINUTE) this.#sets.delete(hash);
    for (const entry of this.#changed.splice(0)) {
      const own = /** @type {Recipients} */ (entry.rest);
      let hash = 0;
      for (const [index, word] of own) hash = (hash + Math.imul(word ^ (word >> 15), 2 * index + 0x9e3779b1)) | 0;
      const other = this.#sets.get(hash)?.rest;
      entry.rest = other?.size === own.size && [...own].every(([index, word]) => other.get(index) === word) ? other : own;
      this.#sets.set(hash, { rest: entry.rest, sweep: this.#sweep });
      entry.shared = true;
    }
  }
}

/** @implements {Seen} */
export class SeenByID {
  /** @type {SeenByIDs | undefined} */
  #all;
  /** @type {Map<Address, Member>} */
  #memberships = new Map();
  /** @type {Member | undefined} the newest of them */
  #last;

  /** @param {SeenByIDs} all */
  constructor(all) {
    this.#all = all;
  }

  /** @type {Seen["add"]} */
  add(key) {
    const before = this.#mark(key, SEEN);
    if (!before) return "new";
    return before & ACKNOWLEDGED ? "acknowledged" : "seen";
  }

  /** @param {MessageKey} key */
  has(key) {
    return this.#mark(key, 0) !== 0;
  }

  /** @param {MessageKey} key */
  acknowledge(key) {
    this.#mark(key, ACKNOWLEDGED);
  }

  /** @type {(key: MessageKey, bits: number) => number} */
  #mark(key, bits) {
    if (!this.#all) return 0;
    const address = key.toMany ? key.to : this;
    if (!this.#last || this.#last.audience.address !== address) {
      this.#last = this.#memberships.get(address) ?? this.#all.join(address, this);
      const dropped = setNewest(this.#memberships, address, this.#last);
      if (dropped) this.#all.leave(dropped, this);
    }
    return this.#all.mark(key, this.#last, bits);
  }

  /** @param {Address} address */
  forget(address) {
    const member = this.#memberships.get(address);
    if (member) this.#all?.leave(member, this);
    this.#memberships.delete(address);
    this.#last = undefined;
  }

  end() {
    for (const address of this.#memberships.keys()) this.forget(address);
    this.#all = undefined;
  }
}
