// @ts-check
// The list of a user's conversations, kept current. Unread counts come from the cluster. Only a
// message that directly follows the last known one is counted here, so none counts twice.

/** @import { Client, Conversation, Inbox, InboxSnapshot, Message, Outgoing, Preferences, Revision, Room, Summary } from "../imroute.js" */
/** @import { Core } from "./core.js" */
/** @import { ThreadCopy, Unsent, Views } from "./records.js" */
/** @import { News } from "./types.js" */
import { PRIORITY } from "./calls.js";
import { checkConversation } from "./checks.js";
import { isAfter, isNext, keyOf, userOf } from "./frames.js";
import { isUnread, recalledCopy, sameMessage } from "./message.js";
import { preferenceFields, roomFields } from "./news.js";
import { EMPTY, lastPageOf } from "./ranges.js";
import { Reader } from "./reader.js";
import { Snapshots, sameMembers, stableList } from "./snapshots.js";
import { ThreadView } from "./thread.js";
import { UnreadTotal } from "./total.js";

const LIST_PAGE = 50;
const MAX_UNREAD = 1000; // the cluster counts no further
const KEPT_THREADS = 10; // closed ones that keep their last page
const MAX_SINGLE_READS = 8; // if more conversations are in doubt, the whole list is read

export class InboxView {
  #client;
  #stored;
  #core;
  #reader;
  #total;
  /** @type {Snapshots<InboxSnapshot>} */
  #snapshots = new Snapshots({ conversations: Object.freeze([]), unread: 0, loading: true, stale: true, more: false, error: null });
  /** @type {Snapshots<readonly Outgoing[]>} apart from the list, whose listeners may enqueue */
  #unsentSnapshots = new Snapshots(Object.freeze([]));
  /** @type {Map<string, Summary>} by key; also those of threads beyond the loaded pages */
  #summaries = new Map();
  /** @type {Map<string, ThreadView>} */
  #threads = new Map();
  /** @type {Set<ThreadView>} those that are open or may have a copy, the last used at the end */
  #recent = new Set();
  #lastUse = 0;
  /** @type {Map<string, Outgoing[]>} by the key of each conversation that has any */
  #unsent = new Map();
  #connected = false;
  #loaded = false;
  #next = ""; // where the next page begins

  // What the next read is for.
  #stale = true;
  #wantsMore = false;
  /** @type {Map<string, Conversation>} */
  #doubts = new Map();

  /**
   * @param {Client} client
   * @param {Core} core
   */
  constructor(client, core) {
    this.#client = client;
    this.#stored = core.stored;
    this.#core = core;
    this.#connected = core.connected;
    const publish = () => this.#publish();
    this.#reader = new Reader({ read: (signal) => this.#read(signal), apply: (news) => this.#apply(news), publish }, client, core.env);
    this.#total = new UnreadTotal(client, publish, core.env);
    this.#stored.follow((news) => this.#hear(news), () => this.#preview());
    client.done.then(() => {
      this.#reader.rest();
      this.#total.reader.rest();
      for (const thread of this.#threads.values()) thread.end();
    });
    this.#reader.want();
  }

  /** @type {Inbox} */
  api = Object.freeze({
    subscribe: this.#snapshots.subscribe,
    getSnapshot: this.#snapshots.getSnapshot,
    getServerSnapshot: this.#snapshots.getServerSnapshot,
    unsent: Object.freeze({
      subscribe: this.#unsentSnapshots.subscribe,
      getSnapshot: this.#unsentSnapshots.getSnapshot,
      getServerSnapshot: this.#unsentSnapshots.getServerSnapshot,
    }),
    loadMore: () => this.#loadMore(),
    thread: (/** @type {import("../imroute.js").ConversationName} */ conversation) => this.#thread(checkConversation(conversation)).api,
  });

  async #loadMore() {
    this.#wantsMore = true;
    const error = await this.#reader.want();
    if (error) throw error;
  }

  /** @param {Conversation} of */
  #thread(of) {
    const key = keyOf(of);
    let thread = this.#threads.get(key);
    if (!thread) {
      /** @type {import("./thread.js").ListEntry} */
      const list = {
        summary: () => this.#summaries.get(key),
        refresh: () => this.#doubt(of),
        used: () => this.#noteUse(this.#thread(of), Math.max(Date.now(), this.#lastUse + 1)),
        showUnsent: (unsent) => this.#showUnsent(key, unsent),
      };
      thread = new ThreadView(this.#client, of, list, this.#core);
      this.#threads.set(key, thread);
    }
    return thread;
  }

  /** @type {(key: string, unsent: Outgoing[]) => void} */
  #showUnsent(key, unsent) {
    if (unsent.length > 0) this.#unsent.set(key, unsent);
    else if (!this.#unsent.delete(key)) return;
    this.#unsentSnapshots.set([...this.#unsent.values()].flat());
  }

  get outboxWeight() {
    return [...this.#unsent.keys()].reduce((sum, key) => sum + (this.#threads.get(key)?.outboxWeight ?? 0), 0);
  }

  /** @type {(thread: ThreadView, time: number) => void} */
  #noteUse(thread, time) {
    thread.usedAt = Math.max(thread.usedAt, time);
    this.#lastUse = Math.max(this.#lastUse, time);
    this.#recent.delete(thread);
    if (thread.open || thread.range.messages.length > 0) this.#recent = new Set([...this.#recent, thread].sort((a, b) => a.usedAt - b.usedAt));
    for (const old of [...this.#recent].filter((t) => !t.open).slice(0, -KEPT_THREADS)) {
      this.#recent.delete(old);
      old.setCopy(EMPTY);
    }
  }

  get #openThreads() {
    return [...this.#recent].filter((t) => t.open);
  }

  stateChanged() {
    if (this.#connected === this.#core.connected) return;
    this.#connected = this.#core.connected;
    this.#publish();
    for (const thread of this.#threads.values()) if (!thread.open) thread.publish();
  }

  /** @returns {Views} what is worth saving */
  views() {
    const { conversations, unread } = this.#snapshots.getSnapshot();
    const threads = [...this.#recent].filter((t) => t.range.messages.length > 0).sort((a, b) => Number(a.open) - Number(b.open));
    return {
      conversations: conversations.slice(0, LIST_PAGE),
      next: conversations.length > LIST_PAGE ? conversations[LIST_PAGE - 1].at : this.#next,
      unread,
      threads: threads.slice(-KEPT_THREADS).map((t) => ({ with: t.api.with, range: lastPageOf(t.range), used: t.open ? this.#lastUse : t.usedAt })),
    };
  }

  /** @param {Views} views */
  restoreViews({ conversations, next, unread, threads }) {
    if (!this.#loaded) {
      this.#summaries = new Map(conversations.map((c) => [c.key, c]));
      this.#next = next;
      this.#total.count = next ? unread : null;
    }
    for (const t of threads) {
      this.#thread(t.with).setCopy(t.range);
      this.#noteUse(this.#thread(t.with), t.used);
    }
    this.#publish();
  }

  /** @param {ThreadCopy[]} copies that another tab has saved. A closed thread has a reason to lack one that is older than its last use */
  restoreThreads(copies) {
    for (const { with: of, range, used } of copies) {
      const thread = this.#thread(of);
      if (!thread.open && used <= thread.usedAt) continue;
      if (thread.range.messages.length === 0) thread.setCopy(range);
      this.#noteUse(thread, used);
    }
  }

  /** Shows no conversation and no message any more. The client has ended. */
  clear() {
    this.#summaries.clear();
    this.#next = "";
    for (const thread of this.#recent) thread.clear();
    this.#publish();
  }

  unsent() {
    return [...this.#threads.values()].flatMap((t) => t.unsent());
  }

  /** @param {Unsent[]} items */
  restoreUnsent(items) {
    for (const thread of new Set(items.map((item) => this.#thread(item.with)))) {
      thread.restoreUnsent(items.filter((item) => this.#thread(item.with) === thread));
    }
  }

  /** @param {string} sender a tab whose outbox another tab looks after from now on */
  dropUnsentOf(sender) {
    for (const thread of this.#threads.values()) thread.dropUnsentOf(sender);
  }

  /** Forgets what belongs to the storage's last owner, and returns the unsent part. */
  dropRestored() {
    this.restoreViews({ conversations: [], next: "", unread: 0, threads: [] });
    return [...this.#threads.values()].flatMap((t) => t.dropRestored());
  }

  /** Reads what the user looks at, before a backlog comes. Failures are left to the read after the backlog. */
  #preview() {
    for (const read of [this.#previewList(), ...this.#openThreads.map((t) => t.preview())]) read.catch(() => {});
  }

  async #previewList() {
    const { conversations, next } = await this.#stored.list({ limit: LIST_PAGE }, PRIORITY.beforeSync);
    const replaced = [...this.#summaries.values()].filter((c) => !isAfter(next, c.at)).map((c) => c.key);
    this.#install({ conversations, next: this.#loaded && isAfter(next, this.#next) ? this.#next : next }, replaced);
    this.#publish();
  }

  #readAgain() {
    this.#stale = true;
    this.#reader.restart();
    for (const thread of this.#recent) thread.readAgain();
    this.#publish();
  }

  /** @param {News} news */
  #hear(news) {
    if (!news.with) return this.#readAgain();
    this.#reader.hear(news);
    if (this.#next && this.#changesTotal(news)) this.#total.reader.want();
    this.#threads.get(keyOf(news.with))?.reader.hear(news);
  }

  /** @param {News} news */
  #changesTotal(news) {
    if (news.kind === "message") return isUnread(news.message) && !this.#summaries.get(keyOf(news.with))?.muted;
    if (news.kind === "read") return userOf(news.from) === this.#client.user;
    return !["revision", "room", "sent", "recount", "renamed"].includes(news.kind);
  }

  /** @param {Conversation} of is to be read again */
  #doubt(of) {
    this.#doubts.set(keyOf(of), of);
    return this.#reader.want();
  }

  /** @param {News} news */
  #apply(news) {
    if (!news.with) return;
    const key = keyOf(news.with);
    const summary = this.#summaries.get(key);
    if (news.kind === "renamed" && !summary?.last?.recalled) return;
    if (news.kind === "left" || (news.kind === "recalled" && news.erased)) this.#summaries.delete(key);
    else if (news.kind === "revision") this.#applyRevision(summary, news.revision);
    else if (news.kind === "room") this.#applyRoom(summary, news.room);
    else if (news.kind === "preferences") this.#applyPreferences(summary, news.preferences);
    else if (news.kind === "recount") this.#applyRecount(summary, news);
    else if (news.kind === "message" && summary) this.#applyMessage(summary, news.message);
    else if (news.kind !== "read" && news.kind !== "recalled") this.#doubt(news.with);
    else if (summary && news.kind === "read") this.#applyMark(summary, news);
    else if (summary) this.#applyRecall(summary, news);
  }

  /**
   * @param {Summary} summary
   * @param {Message} m
   */
  #applyMessage(summary, m) {
    if (!isAfter(m.seq, summary.seq)) return;
    if (!isNext(m.seq, summary.seq)) return void this.#doubt(summary.with);
    const counts = isUnread(m) && isAfter(m.seq, summary.read);
    this.#update(summary, { last: m, seq: m.seq, at: m.at, unread: Math.min(summary.unread + Number(counts), MAX_UNREAD) });
  }

  /**
   * @param {Summary | undefined} summary
   * @param {Revision} revision
   */
  #applyRevision(summary, revision) {
    if (!summary?.last) return;
    const last = summary.last.apply(revision);
    if (last !== summary.last) this.#update(summary, { last });
  }

  /**
   * @param {Summary | undefined} summary
   * @param {Room} room
   */
  #applyRoom(summary, room) {
    if (!summary || !isAfter(room.at, summary.roomAt)) return;
    this.#update(summary, roomFields(room));
    if (summary.seq && !summary.last) this.#doubt(summary.with); // the history may have been open for a moment
  }

  /**
   * @param {Summary | undefined} summary
   * @param {Preferences} preferences
   */
  #applyPreferences(summary, preferences) {
    if (summary && isAfter(preferences.at, summary.ownAt)) this.#update(summary, preferenceFields(preferences));
  }

  /**
   * @param {Summary} summary
   * @param {{from: string, seq: string}} mark
   */
  #applyMark(summary, { from, seq }) {
    if (userOf(from) !== this.#client.user) {
      if (isAfter(seq, summary.seen)) this.#update(summary, { seen: seq });
    } else if (isAfter(seq, summary.read)) {
      const partly = isAfter(summary.seq, seq);
      this.#update(summary, { read: seq, unread: partly ? summary.unread : 0 });
      if (partly) this.#doubt(summary.with);
    }
  }

  /**
   * @param {Summary} summary
   * @param {{seq: string, all?: boolean}} recall
   */
  #applyRecall(summary, { seq, all }) {
    const { last } = summary;
    if (last && all && !isAfter(last.seq, seq)) this.#update(summary, { last: null });
    else if (last?.seq === seq) this.#update(summary, { last: recalledCopy(last) });
    // The cluster's count may or may not have included the message.
    if (all || (isAfter(seq, summary.read) && !this.#stored.recounts)) this.#doubt(summary.with);
  }

  /**
   * @param {Summary | undefined} summary
   * @param {{seq: string, read: string, unread: number}} head
   */
  #applyRecount(summary, { seq, read, unread }) {
    if (!summary) return;
    if (seq !== summary.seq || read !== summary.read) this.#doubt(summary.with);
    else if (unread !== summary.unread) this.#update(summary, { unread });
  }

  /**
   * @param {Summary} summary
   * @param {Partial<Summary>} changes
   */
  #update(summary, changes) {
    this.#summaries.set(summary.key, Object.freeze({ ...summary, ...changes }));
  }

  /** @type {(signal: AbortSignal) => Promise<() => void>} */
  async #read(signal) {
    const whole = this.#stale || this.#doubts.size > MAX_SINGLE_READS;
    const more = this.#wantsMore;
    const open = this.#openThreads.map((t) => t.api.with);
    const doubts = whole ? open : [...this.#doubts.values()];
    this.#stale = this.#wantsMore = false;
    this.#doubts.clear();
    try {
      const list = whole ? await this.#readLoadedPages(signal) : { conversations: [], next: this.#next };
      if (more && list.next) await this.#readPage(list, signal);
      for (const only of doubts) {
        if (list.conversations.some((c) => c.key === keyOf(only))) continue;
        list.conversations.push(...(await this.#client.conversations({ only, signal })).conversations);
      }
      return () => {
        this.#install(list, whole ? [...this.#summaries.keys()] : doubts.map(keyOf));
        if (whole && list.next) this.#total.reader.want();
      };
    } catch (err) {
      this.#stale = true;
      this.#wantsMore ||= more && signal.aborted;
      throw err;
    }
  }

  /** @param {AbortSignal} signal */
  async #readLoadedPages(signal) {
    const list = await this.#client.conversations({ limit: LIST_PAGE, signal });
    while (this.#loaded && isAfter(list.next, this.#next)) await this.#readPage(list, signal);
    return list;
  }

  /** @type {(list: {conversations: Summary[], next: string}, signal: AbortSignal) => Promise<void>} adds the next page */
  async #readPage(list, signal) {
    const page = await this.#client.conversations({ before: list.next, limit: LIST_PAGE, signal });
    list.conversations.push(...page.conversations);
    list.next = page.next;
  }

  /**
   * @param {{conversations: Summary[], next: string}} list
   * @param {string[]} replaced keys that go unless the list has them
   */
  #install({ conversations, next }, replaced) {
    const fresh = conversations.map((c) => keepUnchanged(this.#summaries.get(c.key), c));
    for (const key of replaced) this.#summaries.delete(key);
    for (const c of fresh) this.#summaries.set(c.key, c);
    this.#next = next;
    this.#loaded = true;
  }

  #publish() {
    const listed = [...this.#summaries.values()].filter((c) => !isAfter(this.#next, c.at));
    listed.sort((a, b) => Number(isAfter(b.at, a.at)) - Number(isAfter(a.at, b.at)));
    const { error } = this.#reader;
    const sum = listed.reduce((n, c) => n + (c.muted ? 0 : c.unread), 0);
    this.#snapshots.set({
      conversations: stableList(this.#snapshots.getSnapshot().conversations, listed),
      unread: this.#next ? (this.#total.count ?? sum) : sum,
      loading: !this.#loaded && !error,
      stale: !(this.#reader.current && this.#core.connected),
      more: this.#next !== "",
      error,
    });
    for (const thread of this.#openThreads) thread.publish();
    this.#core.saved?.viewsChanged();
  }
}

/**
 * Returns former if fresh says the same, so that its row is not rendered again.
 * @param {Summary | undefined} former
 * @param {Summary} fresh
 * @returns {Summary}
 */
function keepUnchanged(former, fresh) {
  if (!former) return fresh;
  const merged = { ...fresh, with: former.with, last: sameMessage(former.last, fresh.last) ? former.last : fresh.last };
  if (JSON.stringify(former.data) === JSON.stringify(fresh.data)) merged.data = former.data;
  return sameMembers(former, merged) ? former : Object.freeze(merged);
}
