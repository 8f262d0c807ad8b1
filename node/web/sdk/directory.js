// @ts-check
// The record that lists a user's client ids in a storage, which need not be able to list its keys.
//
// Every client makes sure that the record exists, and only eraseSaved removes it. So a client that no longer finds it
// knows that the storage was erased or cleared. The random generation tells it from a later record, and from that of
// another storage.

/** @import { RecordStorage } from "./storage.js" */
import { randomID } from "./ids.js";
import { encodeRecord } from "./records.js";

export class Directory {
  generation = ""; // as last read; empty without a record
  /** @type {"none" | "removed" | "replaced"} */
  #change = "none";
  #proposed = ""; // the generation of a new record, until one has been read
  #storage;
  #outboxPrefix;
  #user;
  /** @type {string[]} as last read */
  #ids = [];

  /**
   * @param {RecordStorage} storage
   * @param {string} tenant as configured
   * @param {string} user
   */
  constructor(storage, tenant, user) {
    this.#storage = storage;
    this.#outboxPrefix = `imroute.outbox.${tenant}:`;
    this.#user = user;
    this.key = `imroute.devices.${tenant}:${user}`;
    this.viewsKey = `imroute.views.${tenant}:${user}`;
  }

  /** @param {string} id */
  outboxKey(id) {
    return this.#outboxPrefix + id;
  }

  /** @param {unknown} id */
  #isOfUser(id) {
    return typeof id === "string" && (id === this.#user || id.startsWith(`${this.#user}/`));
  }

  /**
   * Returns what has happened to the record since the last call. It is replaced if a client has made a new one after
   * an erasure, but also if two clients have made the first one at the same time.
   */
  async takeChange() {
    await this.#refresh();
    const change = this.#change;
    this.#change = "none";
    return change;
  }

  /** Takes the next record that it finds for the first one. */
  forget() {
    this.generation = "";
    this.#change = "none";
  }

  /** @param {string} generation */
  #found(generation) {
    if (this.generation && generation !== this.generation && this.#change !== "removed") this.#change = generation ? "replaced" : "removed";
    if (generation) this.#proposed = "";
    this.generation = generation;
  }

  async #refresh() {
    const text = await this.#storage.readText(this.key);
    this.#ids = [];
    if (text === null) return this.#found("");
    try {
      const { generation, ids } = JSON.parse(text);
      this.#ids = ids.filter((/** @type {unknown} */ id) => this.#isOfUser(id));
      this.#found(String(generation));
    } catch {
      // The record is damaged. Each client adds its id again.
    }
  }

  /** @param {string} id */
  has(id) {
    return this.#ids.includes(id);
  }

  /** Returns the ids that may have an outbox. Only the keys show those of SDKs up to 0.7.0. */
  async all() {
    await this.#refresh();
    const keys = await this.#storage.keys().catch(() => []); // the record has the ids of all current SDKs
    const found = keys.filter((key) => key.startsWith(this.#outboxPrefix)).map((key) => key.slice(this.#outboxPrefix.length));
    return [...new Set([...this.#ids, ...found.filter((id) => this.#isOfUser(id))])];
  }

  /**
   * Writes the record even if it has the id, because a storage may let unchanged records expire. A new record counts
   * once it has been read back: a storage that drops or delays it must not seem erased.
   * @param {string} id
   */
  async add(id) {
    await this.#refresh();
    await this.#write([...new Set([...this.#ids, id])], this.generation || (this.#proposed ||= randomID()));
    await this.#refresh();
  }

  /** @param {string} id */
  async remove(id) {
    await this.#refresh();
    if (this.has(id)) await this.#write(this.#ids.filter((other) => other !== id), this.generation);
  }

  /** @param {string[]} kept ids whose outboxes have the messages of another tenant */
  async erase(kept) {
    if (kept.length === 0) return void (await this.#storage.write(this.key, null));
    this.generation = randomID();
    await this.#write(kept, this.generation);
  }

  /** @type {(ids: string[], generation: string) => Promise<void>} */
  async #write(ids, generation) {
    await this.#storage.write(this.key, encodeRecord("", { generation, ids }));
    this.#ids = ids;
  }
}
