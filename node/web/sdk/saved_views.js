// @ts-check
// Keeps the list and the recent threads in one record, which all tabs of a user share.
//
// A client first takes over the threads that another tab has saved, and keeps them current from then on. So its
// write loses none, and a recall reaches them after that tab has closed.
//
// Tabs get the same news, so they often save at the same moment, and neither has read the other's write. A lock would
// not help, because a write to localStorage reaches other processes later than the lock does. So each tab also posts
// its record to the others, and those that were saving too write again with the threads of both.

/** @import { Core } from "./core.js" */
/** @import { InboxView } from "./inbox.js" */
/** @import { Views } from "./records.js" */
/** @import { RecordStorage } from "./storage.js" */
import { complain } from "./errors.js";
import { keyOf, text } from "./frames.js";
import { decodeViews, encodeRecord, viewFields } from "./records.js";
import { parseRecord } from "./storage.js";

/** @type {(views: Views) => string} */
const threadNames = ({ threads }) => JSON.stringify(threads.map((t) => keyOf(t.with)).sort());

export class SavedViews {
  #core;
  #inbox;
  #storage;
  #key;
  /** @type {string | null} */
  #written = null;
  #writtenThreads = "";
  #existed = false; // when this client last read or wrote the record

  /**
   * @param {Core} core
   * @param {InboxView} inbox
   * @param {RecordStorage} storage
   * @param {string} key
   */
  constructor(core, inbox, storage, key) {
    this.#core = core;
    this.#inbox = inbox;
    this.#storage = storage;
    this.#key = key;
  }

  /** @returns {Promise<Views & {owner: string} | null>} null unless the record is new to this client. A damaged one is dropped */
  async read() {
    try {
      const stored = await this.#storage.readText(this.#key);
      this.#existed = stored !== null;
      if (stored === this.#written) return null;
      this.#written = null;
      return this.#decode(stored);
    } catch {
      await this.drop();
      return null;
    }
  }

  /** @param {string | null} stored */
  #decode(stored) {
    const record = parseRecord(stored);
    return record && { ...decodeViews(record, (f) => this.#core.message(f)), owner: text(record.owner) };
  }

  /**
   * @param {() => string} owner
   * @returns {Promise<string | null>} the record, if it was written
   */
  async save(owner) {
    const other = await this.read();
    if (other?.owner === owner()) this.#inbox.restoreThreads(other.threads);
    const views = this.#inbox.views();
    const record = encodeRecord(owner(), viewFields(views));
    if (record === this.#written) return null;
    this.#written = record;
    this.#writtenThreads = threadNames(views);
    this.#existed = true;
    await this.#storage.write(this.#key, record).catch(() => this.drop()); // the former record may have recalled texts
    return this.#written;
  }

  /**
   * Takes over the threads of a record that another tab has written at about the same time as this one.
   * @param {string} record
   * @param {string} owner
   * @returns {boolean} whether one of the two writes has threads that the other lacks
   */
  merge(record, owner) {
    const other = this.#decode(record);
    if (other?.owner !== owner || threadNames(other) === this.#writtenThreads) return false;
    this.#inbox.restoreThreads(other.threads);
    return true;
  }

  /** @param {() => string} owner writes even if the storage still shows this client's last record */
  saveAgain(owner) {
    this.#written = null;
    return this.save(owner);
  }

  /** Whether another party has removed the record. */
  async isRemoved() {
    return this.#existed && (await this.#storage.readText(this.#key)) === null;
  }

  /** Removes the record if this client has written it last. */
  async withdraw() {
    if (this.#written !== null && (await this.#storage.readText(this.#key)) === this.#written) await this.erase();
  }

  erase() {
    this.#existed = false;
    this.#written = null;
    return this.#storage.write(this.#key, null);
  }

  drop() {
    return this.erase().catch(complain);
  }
}
