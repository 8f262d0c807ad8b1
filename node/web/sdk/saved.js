// @ts-check
// What a client keeps in the application's storage: one record for its outbox, and one for its views.
//
// The keys name the account as the application has configured it, which is known without a network. But the
// token decides who logs in. So all that is saved also names its owner, the tenant and user of a welcome. A
// client starts with what the last owner had, and sends nothing of it until a welcome has confirmed that
// owner. Another owner's views are dropped, and its unsent messages stay in the record.

/** @import { ClientStorage, Config } from "../imroute.js" */
/** @import { Core } from "./core.js" */
/** @import { InboxView } from "./inbox.js" */
/** @import { Unsent } from "./records.js" */
/** @import { Frame } from "./types.js" */
import { TENANT_REVISION } from "./calls.js";
import { codes } from "./codes.js";
import { withResolvers } from "./environment.js";
import { ImrouteError, complain } from "./errors.js";
import { number, text, userOf } from "./frames.js";
import { RECORD_VERSION, checkUnsent, decodeViews, encodeRecord, viewFields } from "./records.js";

const SAVE_VIEWS_AFTER = 1_000;
const STORAGE_TIMEOUT = 10_000;

/** @type {(what: string, cause: unknown) => ImrouteError} */
const storageError = (what, cause) => new ImrouteError(codes.internal, `storage: ${what}: ${Object(cause).message ?? cause}`, { cause });

export class Saved {
  /** @type {ReturnType<typeof withResolvers> | null} resolves when the outbox may send */
  unconfirmed = withResolvers();
  #core;
  #inbox;
  #storage;
  #outboxKey;
  #viewsKey;
  #savesOutbox;
  #savesViews;
  #owner = ""; // TENANT:USER; empty if nobody has ever logged in
  /** @type {Unsent[]} items of the record that no thread has */
  #foreign = [];
  /** @type {Promise<void>} */
  #loaded;
  /** @type {Promise<unknown>} the end of all uses of the storage so far */
  #queue;
  #outboxQueued = false;
  /** @type {unknown} */
  #timer = null;
  #lastViews = "";

  /**
   * @param {Core} core
   * @param {InboxView} inbox
   * @param {Config & {storage: ClientStorage}} config
   */
  constructor(core, inbox, { storage, saveViews, autoDevice, tenant, client }) {
    this.#core = core;
    this.#inbox = inbox;
    this.#storage = storage;
    this.#outboxKey = `imroute.outbox.${tenant ?? ""}:${client}`;
    this.#viewsKey = `imroute.views.${tenant ?? ""}:${core.user}`;
    this.#savesOutbox = !autoDevice; // under another device's name, a key would not prevent a second copy
    this.#savesViews = Boolean(saveViews);
    this.#queue = this.#loaded = this.#loadOutbox().then(() => this.#loadViews());
  }

  get savesViews() {
    return this.#savesViews;
  }

  async #loadOutbox() {
    if (!this.#savesOutbox) return;
    try {
      const record = await this.#read(this.#outboxKey);
      this.#owner = text(record?.owner);
      for (const item of record?.unsent ?? []) this.#loadUnsent(item);
    } catch (err) {
      if (err instanceof ImrouteError) this.#savesOutbox = false; // a later start may be able to read it
      complain(storageError(`cannot read ${this.#outboxKey}`, err));
    }
    this.#restoreUnsent();
  }

  /** @param {Unsent} item */
  #loadUnsent(item) {
    try {
      this.#foreign.push(checkUnsent(item));
    } catch (err) {
      complain(storageError(`an item of ${this.#outboxKey} is damaged`, err));
    }
  }

  #restoreUnsent() {
    const isOwn = (/** @type {Unsent} */ item) => item.owner === this.#owner;
    const own = this.#foreign.filter(isOwn);
    this.#foreign = this.#foreign.filter((item) => !isOwn(item));
    this.#inbox.restoreUnsent(own);
  }

  async #loadViews() {
    if (!this.#savesViews) return void (await this.#dropViews()); // no recall would reach them
    try {
      const record = await this.#read(this.#viewsKey);
      if (!record) return;
      const views = decodeViews(record, (f) => this.#core.message(f));
      if (!this.#savesOutbox) this.#owner ||= text(record.owner);
      if (record.owner === this.#owner) this.#inbox.restoreViews(views);
    } catch {
      await this.#dropViews();
    }
  }

  /** @param {Frame} welcome */
  async welcomed(welcome) {
    await this.#loaded;
    const former = this.#owner;
    const tenant = number(welcome.revision) < TENANT_REVISION && former ? former.split(":")[0] : this.#core.tenant;
    this.#owner = `${tenant}:${userOf(text(welcome.client) || this.#core.id)}`;
    if (this.#owner !== former) {
      if (former) this.#foreign.push(...this.#inbox.dropRestored().map((item) => ({ ...item, owner: former })));
      this.#restoreUnsent();
      this.outboxChanged();
    }
    this.#release();
  }

  #release() {
    this.unconfirmed?.resolve();
    this.unconfirmed = null;
  }

  /**
   * Lets what waits for a login fail, because the client has ended.
   * @param {ImrouteError} why
   */
  end(why) {
    if (why.code === codes.replaced || why.code === codes.already_online) this.#savesOutbox = false; // the record is another client's now
    this.#release();
    this.flush();
  }

  outboxChanged() {
    if (this.#outboxQueued) return;
    this.#outboxQueued = true;
    this.#inTurn(async () => {
      this.#outboxQueued = false;
      if (!this.#savesOutbox) return;
      const own = this.#inbox.unsent().map((item) => ({ ...item, owner: this.#owner }));
      const record = encodeRecord(this.#owner, { unsent: [...this.#foreign, ...own] });
      const write = () => this.#write(this.#outboxKey, record);
      await write().catch(() => this.#dropViews().then(write)); // the storage may be full
    }).catch(complain);
  }

  viewsChanged() {
    if (this.#savesViews && !this.#core.stopping()) this.#timer ??= this.#core.env.setTimeout(() => this.flush(), SAVE_VIEWS_AFTER);
  }

  /** Saves the views now, if they have changed. Resolves after all writes so far. */
  flush() {
    if (this.#timer === null) return this.#queue;
    this.#core.env.clearTimeout(this.#timer);
    return this.#inTurn(async () => {
      this.#timer = null;
      if (!this.#savesViews || !this.#owner) return;
      const record = encodeRecord(this.#owner, viewFields(this.#inbox.views()));
      if (record === this.#lastViews) return;
      this.#lastViews = record;
      await this.#write(this.#viewsKey, record).catch(() => this.#dropViews()); // the former record may have recalled texts
    });
  }

  erase() {
    return this.#inTurn(async () => {
      this.#savesOutbox = this.#savesViews = false;
      await this.#write(this.#viewsKey, null);
      await this.#write(this.#outboxKey, this.#foreign.length > 0 ? encodeRecord("", { unsent: this.#foreign }) : null);
    });
  }

  #dropViews() {
    this.#lastViews = "";
    return this.#write(this.#viewsKey, null).catch(complain);
  }

  /** @param {() => Promise<void>} use */
  #inTurn(use) {
    const done = this.#queue.then(use);
    this.#queue = done.catch(() => {}); // the caller gets the error
    return done;
  }

  /** @param {string} key */
  async #read(key) {
    const record = JSON.parse((await this.#call(key, () => this.#storage.getItem(key))) ?? "null");
    if (record?.version > RECORD_VERSION) throw new ImrouteError(codes.internal, `version ${record.version} needs a newer SDK`);
    return record;
  }

  /** @type {(key: string, value: string | null) => Promise<unknown>} null removes the record */
  #write(key, value) {
    return this.#call(key, () => (value === null ? this.#storage.removeItem(key) : this.#storage.setItem(key, value)));
  }

  /** @type {<T>(key: string, call: () => T | Promise<T>) => Promise<T>} */
  async #call(key, call) {
    const late = withResolvers();
    const timer = this.#core.env.setTimeout(() => late.reject(new Error("no answer in time")), STORAGE_TIMEOUT);
    try {
      return await Promise.race([call(), late.promise]);
    } catch (err) {
      throw storageError(key, err);
    } finally {
      this.#core.env.clearTimeout(timer);
    }
  }
}
