// @ts-check
// The list of a user's conversations, kept current. Unread counts come from the cluster. Only a
// message that directly follows the last known one is counted here, so none counts twice.

/** @import { Client, Conversation, Environment, Inbox, InboxSnapshot, Message, Preferences, Revision, Room, Summary } from "../imroute.js" */
/** @import { Stored } from "./stored.js" */
/** @import { News } from "./types.js" */
import { checkConversation } from "./checks.js";
import { isAfter, isNext, keyOf, userOf } from "./frames.js";
import { isUnread, recalledCopy, sameMessage } from "./message.js";
import { preferenceFields, roomFields } from "./news.js";
import { Reader } from "./reader.js";
import { Snapshots, sameMembers, stableList } from "./snapshots.js";
import { ThreadView } from "./thread.js";
import { UnreadTotal } from "./total.js";

const LIST_PAGE = 50;
const MAX_UNREAD = 1000; // the cluster counts no further
const MAX_SINGLE_READS = 8; // if more conversations are in doubt, the whole list is read

export class InboxView {
  #client;
  #stored;
  #env;
  #reader;
  #total;
  /** @type {Snapshots<InboxSnapshot>} */
  #snapshots = new Snapshots({ conversations: Object.freeze([]), unread: 0, loading: true, more: false, error: null });
  /** @type {Map<string, Summary>} by key; also those of threads beyond the loaded pages */
  #summaries = new Map();
  /** @type {Map<string, ThreadView>} */
  #threads = new Map();
  #loaded = false;
  #next = ""; // where the next page begins

  // What the next read is for.
  #stale = true;
  #wantsMore = false;
  /** @type {Map<string, Conversation>} */
  #doubts = new Map();

  /**
   * @param {Client} client
   * @param {Stored} stored
   * @param {Environment} env
   */
  constructor(client, stored, env) {
    this.#client = client;
    this.#stored = stored;
    this.#env = env;
    this.#reader = new Reader({ read: () => this.#read(), apply: (news) => this.#apply(news), publish: () => this.#publish() }, client, env);
    this.#total = new UnreadTotal(client, () => this.#publish(), env);
    stored.follow((news) => this.#hear(news));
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
      const list = { summary: () => this.#summaries.get(key), refresh: () => this.#doubt(of) };
      thread = new ThreadView(this.#client, of, list, this.#env, this.#stored.keys);
      this.#threads.set(key, thread);
    }
    return thread;
  }

  /** @param {News} news */
  #hear(news) {
    this.#reader.hear(news);
    if (this.#next && this.#changesTotal(news)) this.#total.reader.want();
    const concerned = news.with ? [this.#threads.get(keyOf(news.with))] : [...this.#threads.values()];
    for (const thread of concerned) if (thread?.open) thread.reader.hear(news);
  }

  /** @param {News} news */
  #changesTotal(news) {
    if (!news.with) return false; // the total follows the next read of the list
    if (news.kind === "message") return isUnread(news.message) && !this.#summaries.get(keyOf(news.with))?.muted;
    if (news.kind === "read") return userOf(news.from) === this.#client.user;
    return news.kind !== "revision" && news.kind !== "room" && news.kind !== "sent" && news.kind !== "recount";
  }

  /** @param {Conversation} of is to be read again */
  #doubt(of) {
    this.#doubts.set(keyOf(of), of);
    return this.#reader.want();
  }

  /** @param {News} news */
  #apply(news) {
    if (!news.with) {
      this.#stale = true;
      return void this.#reader.want();
    }
    const key = keyOf(news.with);
    const summary = this.#summaries.get(key);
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
    if (room.allHistory && !summary.last) this.#doubt(summary.with);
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

  /** @returns {Promise<() => void>} */
  async #read() {
    const whole = this.#stale || this.#doubts.size > MAX_SINGLE_READS;
    const more = this.#wantsMore;
    const open = [...this.#threads.values()].filter((t) => t.open).map((t) => t.api.with);
    const doubts = whole ? open : [...this.#doubts.values()];
    this.#stale = this.#wantsMore = false;
    this.#doubts.clear();
    try {
      const list = whole ? await this.#readLoadedPages() : { conversations: [], next: this.#next };
      if (more && list.next) await this.#readPage(list);
      for (const only of doubts) {
        if (list.conversations.some((c) => c.key === keyOf(only))) continue;
        list.conversations.push(...(await this.#client.conversations({ only })).conversations);
      }
      return () => {
        this.#install(list, whole ? [...this.#summaries.keys()] : doubts.map(keyOf));
        if (whole && list.next) this.#total.reader.want();
      };
    } catch (err) {
      this.#stale = true;
      throw err;
    }
  }

  async #readLoadedPages() {
    const list = await this.#client.conversations({ limit: LIST_PAGE });
    while (this.#loaded && isAfter(list.next, this.#next)) await this.#readPage(list);
    return list;
  }

  /** @param {{conversations: Summary[], next: string}} list gets its next page */
  async #readPage(list) {
    const page = await this.#client.conversations({ before: list.next, limit: LIST_PAGE });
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
      more: this.#next !== "",
      error,
    });
    for (const thread of this.#threads.values()) if (thread.open) thread.publish();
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
