// @ts-check
// Keeps a client's outbox in the storage. A tab also keeps those that it has adopted, each in its own record.

/** @import { Core } from "./core.js" */
/** @import { InboxView } from "./inbox.js" */
/** @import { Unsent } from "./records.js" */
/** @import { Saved } from "./saved.js" */
import { Couriers } from "./couriers.js";
import { complain } from "./errors.js";
import { OutboxRecord, contentName } from "./outbox_record.js";
import { Tabs } from "./tabs.js";

export class SavedOutbox {
  isEnabled = true;
  #core;
  #inbox;
  #saved;
  #own;
  /** @type {Tabs | undefined} */
  #tabs;
  /** @type {Map<string, OutboxRecord>} by the ids of closed tabs */
  #adopted = new Map();
  /** @type {Set<string>} the content names of the items that another party has removed from the storage. They stay in memory only */
  #erased = new Set();

  /**
   * @param {Core} core
   * @param {InboxView} inbox
   * @param {Saved} saved
   * @param {boolean} isTab
   */
  constructor(core, inbox, saved, isTab) {
    const { storage, directory, channel } = saved;
    this.#core = core;
    this.#inbox = inbox;
    this.#saved = saved;
    this.#own = new OutboxRecord(storage, directory.outboxKey(core.id));
    this.couriers = new Couriers(core);
    if (!isTab) return;
    this.joinTabs();
    channel.listen((notice) => notice.type === "unsent" && this.#tabs?.afterWrites(() => this.#watchIfShared(notice).catch(complain)));
  }

  get isTab() {
    return this.#tabs !== undefined;
  }

  /** @returns {Promise<string>} the owner of the last login with this id */
  async load() {
    try {
      await this.#own.read();
      await this.#register();
    } catch (err) {
      this.isEnabled = false; // a later start may be able to read it
      complain(err);
    }
    return this.#own.owner;
  }

  /** Takes what a second client with this id has written meanwhile. */
  async reload() {
    if (!this.isEnabled) return;
    await this.#saved.checkErased();
    await this.#own.read();
    this.restore();
  }

  /** Gives the threads the items of the present owner. */
  restore() {
    const { owner } = this.#saved;
    this.#inbox.restoreUnsent(this.#own.take(owner));
    for (const [sender, record] of this.#adopted) {
      this.#inbox.restoreUnsent(record.take(owner).map((item) => (item.read ? item : { ...item, sender }))); // any id may send a mark
    }
  }

  /** @param {string} owner is not the one that has logged in, so its items stay in their records */
  dropRestored(owner) {
    const items = this.#inbox.dropRestored().filter((item) => !this.#erased.has(contentName(item)));
    this.#own.giveBack(itemsOf(items, "", owner));
    for (const [id, record] of this.#adopted) record.giveBack(itemsOf(items, id, owner));
  }

  async save() {
    const { directory, channel } = this.#saved;
    if (this.#saved.isHandedOver) await this.acceptRemovals(); // another tab may have sent or cancelled them
    const existed = await this.#saveRecord(this.#own, "");
    if (this.#own.exists && !directory.has(this.#core.id)) await this.#register();
    if (this.isTab && this.#own.exists && !existed) channel.post({ type: "unsent", id: this.#core.id, generation: directory.generation });
    for (const [id, record] of this.#adopted) {
      await this.#saveRecord(record, id);
      if (!record.exists) await this.#release(id, record);
    }
    if (this.#adopted.size > 0) this.restore(); // the last write of a tab may have arrived after the adoption
  }

  /** @type {(record: OutboxRecord, sender: string) => Promise<boolean>} returns whether the record existed */
  async #saveRecord(record, sender) {
    await record.read();
    const { exists } = record;
    const { owner } = this.#saved;
    if (!sender || this.#adopted.has(sender)) await record.write({ owner, tab: this.isTab }, itemsOf(this.#itemsToSave(), sender, owner));
    return exists;
  }

  #itemsToSave() {
    const items = this.#inbox.unsent();
    if (this.#erased.size === 0) return items;
    this.#erased = new Set(items.map(contentName).filter((name) => this.#erased.has(name))); // the app may use a key again
    return items.filter((item) => !this.#erased.has(contentName(item)));
  }

  /** Removes the items that this client has written or adopted so far, and never saves them again. */
  async withdraw() {
    const records = [this.#own, ...this.#adopted.values()];
    for (const name of records.flatMap((record) => record.taken)) this.#erased.add(name);
    for (const record of records) await record.withdraw();
  }

  /** Never saves the items again that have left the storage. */
  async acceptRemovals() {
    for (const record of [this.#own, ...this.#adopted.values()]) {
      for (const name of await record.findRemoved()) this.#erased.add(name);
    }
  }

  /** @returns {Promise<string[]>} the ids whose records stay, with the items of other owners */
  async erase() {
    const { storage, directory, owner } = this.#saved;
    await this.#own.erase(owner);
    const kept = this.#own.exists ? [this.#core.id] : [];
    for (const id of (await directory.all()).filter((other) => other !== this.#core.id)) {
      const record = new OutboxRecord(storage, directory.outboxKey(id));
      await record.erase(owner);
      if (record.exists) kept.push(id);
    }
    return kept;
  }

  /** Leaves all outboxes to the other tabs. */
  close() {
    this.#tabs?.close();
  }

  // ---- other tabs -------------------------------------------------------------------------------

  /** Takes the lock of this tab's outbox, at the start or after close. */
  joinTabs() {
    const { directory, channel } = this.#saved;
    this.#tabs = new Tabs(this.#core.id, { directory, channel, env: this.#core.env }, {
      adopt: (id) => this.#saved.inTurn(() => this.#adopt(id)).catch(complain),
      giveUp: (id) => this.#giveUp(id),
    });
  }

  /** Resolves when the outboxes of the tabs that are closed already have been adopted. */
  async watchOthers() {
    if (!this.#tabs || !this.isEnabled) return;
    const ids = await this.#saved.inTurn(() => this.#saved.directory.all());
    await Promise.all(ids.map((id) => this.#tabs?.watch(id)));
  }

  /** @param {{id: string, generation: string}} tab may use another storage */
  async #watchIfShared({ id, generation }) {
    const { directory } = this.#saved;
    await this.#saved.inTurn(() => this.#saved.checkErased());
    if (this.isEnabled && generation === directory.generation) await this.#tabs?.watch(id);
  }

  /** @param {string} id */
  async #adopt(id) {
    const record = new OutboxRecord(this.#saved.storage, this.#saved.directory.outboxKey(id));
    try {
      await record.read();
    } catch (err) {
      this.#tabs?.release(id); // the id stays in the directory, for a later tab
      throw err;
    }
    if (!this.#tabs?.holds(id)) return;
    if (!record.isOfTab || !this.isEnabled) return this.#release(id, record);
    this.#adopted.set(id, record);
    this.#saved.owner ||= record.owner;
    this.restore();
    this.#saved.outboxChanged();
  }

  /** @type {(id: string, record: OutboxRecord) => Promise<void>} */
  async #release(id, record) {
    this.#adopted.delete(id);
    this.#tabs?.release(id);
    if (!record.exists) await this.#saved.directory.remove(id).catch(complain);
  }

  /** @param {string} id */
  #giveUp(id) {
    this.#adopted.delete(id);
    this.#inbox.dropUnsentOf(id);
    this.couriers.dismiss(id);
  }

  /**
   * Each write of the outbox repeats this if it has failed, or if another tab has overwritten the id. A lock would
   * prevent the latter, but a tab can be closed while its first message waits for one.
   */
  #register() {
    return this.#saved.directory.add(this.#core.id).catch(complain);
  }
}

/** @type {(items: Unsent[], sender: string, owner: string) => Unsent[]} as the record of that sender has them */
function itemsOf(items, sender, owner) {
  return items.filter((item) => (item.sender ?? "") === sender).map((item) => ({ ...item, sender: undefined, owner }));
}
