// @ts-check
// What a client keeps in the application's storage, for whom, and until when. It uses the storage in turns.
//
// The keys name the account as the application has configured it, which is known without a network. But the
// token decides who logs in. So all that is saved also names its owner, the tenant and user of a welcome. A
// client starts with what the last owner had, and sends nothing of it until a welcome has confirmed that
// owner. Another owner's views are dropped, and its unsent messages stay in the record.
//
// If another client erases the storage, or the app clears it, this client writes nothing back. So it saves no more
// views, which have the erased texts, but it does save the messages that are enqueued afterwards.

/** @import { ClientStorage, Config } from "../imroute.js" */
/** @import { Core } from "./core.js" */
/** @import { ImrouteError } from "./errors.js" */
/** @import { InboxView } from "./inbox.js" */
/** @import { ErasedNotice, ViewsNotice } from "./tab_channel.js" */
import { codes } from "./codes.js";
import { Directory } from "./directory.js";
import { withResolvers } from "./environment.js";
import { complain } from "./errors.js";
import { userOf } from "./frames.js";
import { SavedOutbox } from "./saved_outbox.js";
import { SavedViews } from "./saved_views.js";
import { RecordStorage } from "./storage.js";
import { TabChannel } from "./tab_channel.js";

const SAVE_VIEWS_AFTER = 1_000;
const WRITES_OVERLAP_WITHIN = 1_000; // a write takes a moment to reach other processes

/** @type {Map<string, Promise<unknown>>} by the directory's key. A client that starts meanwhile belongs to the next login */
const erasures = new Map();

export class Saved {
  /** @type {ReturnType<typeof withResolvers> | null} resolves when the outbox may send */
  unconfirmed = withResolvers();
  owner = ""; // TENANT:USER; empty if nobody has ever logged in
  #core;
  #inbox;
  #outbox;
  #views;
  #savesViews;
  #areViewsErased = false; // by another party. They stay in memory
  /** @type {Promise<void>} */
  #loaded;
  /** @type {Promise<void>} */
  #adopted;
  /** @type {Promise<unknown>} the end of all uses of the storage so far */
  #queue;
  #outboxQueued = false;
  #isSuspended = false;
  /** @type {unknown} */
  #timer = null;
  #viewsChangedAt = 0; // by the wall clock, which all tabs share
  #viewsSavedAt = -Infinity;

  /**
   * @param {Core} core
   * @param {InboxView} inbox
   * @param {Config & {storage: ClientStorage}} config
   */
  constructor(core, inbox, { storage, saveViews, autoDevice, tenant }) {
    this.#core = core;
    this.#inbox = inbox;
    this.storage = new RecordStorage(storage, core.env);
    this.directory = new Directory(this.storage, tenant ?? "", core.user);
    this.channel = new TabChannel(this.directory.key);
    this.channel.listen((notice) => notice.type === "erased" && this.inTurn(() => this.#erasedElsewhere(notice)).catch(complain));
    this.channel.listen((notice) => notice.type === "views" && this.inTurn(() => this.#savedElsewhere(notice)).catch(complain));
    this.#outbox = new SavedOutbox(core, inbox, this, Boolean(autoDevice));
    this.#views = new SavedViews(core, inbox, this.storage, this.directory.viewsKey);
    this.#savesViews = Boolean(saveViews);
    this.#queue = this.#loaded = this.#load();
    this.#adopted = this.#loaded.then(() => this.#outbox.watchOthers()).catch(complain);
  }

  get savesViews() {
    return this.#savesViews;
  }

  get #writesViews() {
    return this.#savesViews && !this.#areViewsErased;
  }

  get couriers() {
    return this.#outbox.couriers;
  }

  /** Whether another tab may be sending what this client shows as unsent. */
  get isHandedOver() {
    return this.#outbox.isTab && this.#outbox.isEnabled && this.#core.stopping();
  }

  async #load() {
    await erasures.get(this.directory.key);
    this.owner = await this.#outbox.load();
    this.#outbox.restore();
    if (!this.#savesViews) return void (await this.#views.drop()); // no recall would reach them
    const views = await this.#views.read();
    if (!views) return;
    if (this.#outbox.isTab || !this.#outbox.isEnabled) this.owner ||= views.owner;
    if (views.owner === this.owner) this.#inbox.restoreViews(views);
  }

  async welcomed() {
    await this.#loaded;
    const former = this.owner;
    this.owner = `${this.#core.tenant}:${userOf(this.#core.grantedId)}`;
    if (this.owner !== former) {
      if (former) this.#outbox.dropRestored(former);
      this.#outbox.restore();
      this.outboxChanged();
    }
    if (this.#outbox.isTab) await this.#adopted; // older messages go first
    else this.inTurn(() => this.#outbox.reload()).catch(complain);
    this.#release();
  }

  #release() {
    this.unconfirmed?.resolve();
    this.unconfirmed = null;
  }

  /**
   * Lets what waits for a login fail, because the client has ended.
   * @param {ImrouteError} why
   * @param {boolean} isShutOut the user may be deleted, and no recall would reach the views
   */
  end(why, isShutOut) {
    if (why.code === codes.replaced || why.code === codes.already_online) this.#outbox.isEnabled = false; // the record is another client's now
    if (isShutOut && this.#savesViews) {
      this.#savesViews = false;
      this.#loaded.then(() => this.#inbox.clear());
      this.inTurn(() => this.#views.drop());
    }
    this.#release();
    this.flush().then(() => {
      this.#outbox.close();
      this.channel.close();
    });
  }

  /**
   * Lets the page stay in the browser's back/forward cache, which evicts it if another page asks for its lock or
   * posts to its channel. A tab with unsent items is left to be evicted: another tab takes them over, and may cancel
   * one that this page would send on its return.
   */
  suspend() {
    if (this.#outbox.isTab && this.#inbox.unsent().length > 0) return;
    this.#isSuspended = true;
    this.#outbox.close();
    this.channel.close();
  }

  /** The page has returned from the cache. The directory has what the missed notices said. */
  resume() {
    if (!this.#isSuspended || this.#core.stopping()) return;
    this.#isSuspended = false;
    this.channel.open();
    if (this.#outbox.isTab) this.#outbox.joinTabs();
    this.#adopted = this.inTurn(() => this.checkErased()).then(() => this.#outbox.watchOthers()).catch(complain);
  }

  outboxChanged() {
    if (this.#outboxQueued) return;
    this.#outboxQueued = true;
    this.inTurn(async () => {
      this.#outboxQueued = false;
      if (!this.#outbox.isEnabled) return;
      await this.checkErased();
      await this.#outbox.save().catch(() => this.#views.drop().then(() => this.#outbox.save())); // the storage may be full
    }).catch(complain);
  }

  /** Without a connection there is no news, and another tab may have saved later views or erased these. */
  viewsChanged() {
    if (!this.#writesViews || !this.#core.connected || this.#core.stopping()) return;
    this.#viewsChangedAt = Date.now();
    this.#timer ??= this.#core.env.setTimeout(() => this.flush(), SAVE_VIEWS_AFTER);
  }

  /** Saves the views now, if they have changed. Resolves after all writes so far. */
  flush() {
    if (this.#timer === null) return this.#queue;
    this.#core.env.clearTimeout(this.#timer);
    return this.inTurn(async () => {
      this.#timer = null;
      if (this.#writesViews) await this.checkErased();
      const record = this.#writesViews && this.owner && (await this.#views.save(() => this.owner));
      if (!record) return;
      this.#viewsSavedAt = this.#core.env.now();
      this.channel.post({ type: "views", record, changedAt: this.#viewsChangedAt, generation: this.directory.generation });
    }).catch(complain);
  }

  /**
   * Restores the threads that overlapping writes have lost. That write is not posted, so that tabs with more open
   * threads than the record takes do not answer each other forever.
   * @param {ViewsNotice} notice
   */
  async #savedElsewhere({ record, changedAt, generation }) {
    const hasJustSaved = this.#core.env.now() - this.#viewsSavedAt < WRITES_OVERLAP_WITHIN;
    if (!this.#writesViews || this.#core.stopping() || (!hasJustSaved && this.#timer === null)) return;
    await this.checkErased();
    if (!this.#writesViews || generation !== this.directory.generation) return;
    const differs = this.#views.merge(record, this.owner);
    const mayLackRecall = !this.#core.connected && this.#viewsChangedAt < changedAt; // then the other tab writes again
    if (differs && hasJustSaved && !mayLackRecall) await this.#views.saveAgain(() => this.owner);
  }

  erase() {
    const { directory } = this;
    const done = this.inTurn(async () => {
      this.#outbox.isEnabled = this.#savesViews = false;
      await this.#views.erase();
      const kept = await this.#outbox.erase();
      const { generation } = directory;
      await directory.erase(kept);
      this.channel.post({ type: "erased", owner: this.owner, generation });
    });
    /** @type {Promise<unknown>} */
    const ended = this.#queue.then(() => erasures.get(directory.key) === ended && erasures.delete(directory.key));
    erasures.set(directory.key, ended);
    return done;
  }

  /** Finds out whether another client has called eraseSaved, or the app has cleared the storage. Call it in a turn. */
  async checkErased() {
    const change = await this.directory.takeChange();
    if (change === "removed") await this.#withdraw();
    if (change !== "replaced") return;
    if (await this.#views.isRemoved()) this.#areViewsErased = true;
    await this.#outbox.acceptRemovals();
  }

  /** @param {ErasedNotice} notice */
  async #erasedElsewhere({ owner, generation }) {
    if (generation !== this.directory.generation) return; // it is about another storage
    this.directory.forget();
    if (!owner || !this.owner || owner === this.owner) await this.#withdraw();
    else this.outboxChanged(); // the user of that name in another tenant has logged out
  }

  /** Removes what this client has written while another one was erasing. */
  async #withdraw() {
    this.#areViewsErased = true;
    await this.#outbox.withdraw();
    await this.#views.withdraw();
  }

  /** @type {<T>(use: () => Promise<T>) => Promise<T>} */
  inTurn(use) {
    const done = this.#queue.then(use);
    this.#queue = done.catch(() => {}); // the caller gets the error
    return done;
  }
}
