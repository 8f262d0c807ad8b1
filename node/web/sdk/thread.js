// @ts-check
// The latest messages of one conversation, without gaps, kept current while somebody subscribes.

/** @import { Client, Conversation, Environment, Message, Payload, Revision, SendOptions, Summary, Thread, ThreadSnapshot } from "../imroute.js" */
/** @import { Keys } from "./keys.js" */
/** @import { News } from "./types.js" */
import { isAfter, isNext } from "./frames.js";
import { recalledCopy, sameMessage } from "./message.js";
import { Outbox } from "./outbox.js";
import { Reader } from "./reader.js";
import { Snapshots, stableList } from "./snapshots.js";

const THREAD_PAGE = 30;
const MAX_THREAD = 1000; // messages; beyond that, each new one drops the oldest
const FULL_PAGE_BYTES = 512 << 10; // a page this large may have been cut short by the node

/**
 * @typedef {{messages: readonly Message[], more: boolean}} Range more: there may be earlier messages
 *
 * @typedef {object} ListEntry the conversation in the inbox
 * @property {() => Summary | undefined} summary
 * @property {() => Promise<Error | null>} refresh
 */

/** @type {Range} */
const EMPTY = { messages: Object.freeze([]), more: false };
/** @type {ThreadSnapshot} */
const UNLOADED = { ...EMPTY, outbox: Object.freeze([]), unread: 0, seen: "", data: null, muted: false, ownData: "", loading: true, error: null };

export class ThreadView {
  open = false; // there are subscribers
  #client;
  #with;
  #list;
  #outbox;
  /** @type {Snapshots<ThreadSnapshot>} */
  #snapshots = new Snapshots(UNLOADED, (any) => this.#setOpen(any));
  #range = EMPTY;
  #loaded = false;
  /** @type {{seq: string, done: Promise<void>} | null} */
  #marking = null;

  // What the next read is for.
  #stale = true;
  #wantsNewer = false;
  #wantsOlder = false;

  /**
   * @param {Client} client
   * @param {Conversation} of
   * @param {ListEntry} list
   * @param {Environment} env
   * @param {Keys} keys
   */
  constructor(client, of, list, env, keys) {
    this.#client = client;
    this.#with = Object.freeze(of);
    this.#list = list;
    this.reader = new Reader({ read: () => this.#read(), apply: (news) => this.#apply(news), publish: () => this.publish() }, client, env);
    const lastSeq = () => this.#range.messages.at(-1)?.seq ?? "";
    this.#outbox = new Outbox(client, of, { lastSeq, catchUp: () => this.#catchUp(), publish: () => this.publish() }, env, keys);
    /** @type {Thread} */
    this.api = Object.freeze({
      with: this.#with,
      subscribe: this.#snapshots.subscribe,
      getSnapshot: this.#snapshots.getSnapshot,
      getServerSnapshot: this.#snapshots.getServerSnapshot,
      loadMore: () => this.#loadMore(),
      markRead: () => this.#markRead(),
      send: this.#send.bind(this),
      enqueue: this.#outbox.enqueue.bind(this.#outbox),
      retry: this.#outbox.retry.bind(this.#outbox),
      discard: this.#outbox.discard.bind(this.#outbox),
      recall: (/** @type {string} */ seq) => client.recall(of, seq),
      edit: client.edit.bind(client, of),
      react: client.react.bind(client, of),
      unreact: client.unreact.bind(client, of),
      stream: client.stream.bind(client, of),
      stop: client.stop.bind(client, of),
      setData: client.setData.bind(client, of),
      setMuted: client.setMuted.bind(client, of),
      setOwnData: client.setOwnData.bind(client, of),
    });
  }

  /** Stops the timers, because the client has ended. */
  end() {
    this.reader.rest();
    this.#outbox.end();
  }

  /** @param {boolean} open */
  #setOpen(open) {
    if (open === this.open) return;
    this.open = open;
    // A closed thread hears of no recalls, so it keeps no texts.
    this.#range = EMPTY;
    this.#loaded = false;
    this.reader.error = null;
    if (open) this.#reload();
    if (open && !this.#list.summary()) this.#list.refresh();
    this.publish();
  }

  async #loadMore() {
    if (!this.open) throw new TypeError("loadMore: subscribe to the thread first");
    this.#wantsOlder = true;
    const error = await this.reader.want();
    if (error) throw error;
  }

  /**
   * @param {Payload} payload
   * @param {SendOptions} [options]
   */
  async #send(payload, options) {
    const result = await this.#client.send(this.#with.to, payload, { ...options, kind: this.#with.kind, keep: true });
    if (this.open) await this.reader.want(); // the message is stored even if this read fails
    return result;
  }

  /** @returns {Promise<boolean>} false if the read has failed, and will be repeated */
  async #catchUp() {
    const error = this.open ? await this.reader.want() : null;
    return !error || error.class === "final";
  }

  async #markRead() {
    const error = this.open ? null : await this.#list.refresh();
    if (error) throw error;
    const seq = this.#unreadUpTo();
    if (!seq) return;
    if (this.#marking?.seq === seq) return this.#marking.done;
    const marking = { seq, done: this.#client.markRead(this.#with, seq) };
    this.#marking = marking;
    try {
      await marking.done;
    } finally {
      if (this.#marking === marking) this.#marking = null;
    }
  }

  /** @returns {string} the number to mark as read; "" if that would change no count */
  #unreadUpTo() {
    const summary = this.#list.summary();
    const read = summary?.read ?? "";
    // A mark would cancel the push at the end of an open message, which the user may not stay for.
    // Only the last messages are spared, because an open one must not keep later ones unread.
    const messages = [...this.#range.messages];
    while (messages.at(-1)?.open && !messages.at(-1)?.mine) messages.pop();
    const seq = (this.open ? messages.at(-1) : summary)?.seq ?? "";
    const unread = summary?.unread || messages.some((m) => !m.mine && isAfter(m.seq, read));
    return unread && isAfter(seq, read) ? seq : "";
  }

  #reload() {
    this.#stale = true;
    this.reader.want();
  }

  #readNewer() {
    this.#wantsNewer = true;
    this.reader.want();
  }

  /** Reads again if the thread seemed to have reached its beginning. */
  #lookForEarlier() {
    const { messages, more } = this.#range;
    if (!more && messages[0]?.seq !== "1") this.#reload();
  }

  /** @param {News} news */
  #apply(news) {
    if (news.kind === "message") this.#applyMessage(news.message);
    else if (news.kind === "revision") this.#applyRevision(news.revision);
    else if (news.kind === "recalled") this.#applyRecall(news);
    else if (news.kind === "sent" || news.kind === "conversation") this.#readNewer();
    else if (news.kind === "room" && news.room.allHistory) this.#lookForEarlier();
    if (news.kind === "left") this.#range = EMPTY;
    if (news.kind === "left" || news.kind === "stale") this.#reload();
  }

  /** @param {Message} m */
  #applyMessage(m) {
    const { messages, more } = this.#range;
    const last = messages.at(-1);
    if (last && !isAfter(m.seq, last.seq)) return;
    if (!last || !isNext(m.seq, last.seq)) return this.#readNewer();
    const full = messages.length >= MAX_THREAD;
    this.#range = { messages: [...messages.slice(full ? 1 : 0), m], more: more || full };
  }

  /** @param {Revision} revision */
  #applyRevision(revision) {
    const { messages, more } = this.#range;
    this.#range = { messages: messages.map((m) => m.apply(revision)), more };
  }

  /** @param {{seq: string, all?: boolean}} recall */
  #applyRecall({ seq, all }) {
    const { messages, more } = this.#range;
    if (!all) {
      this.#range = { messages: messages.map((m) => (m.seq === seq ? recalledCopy(m) : m)), more };
      return;
    }
    const rest = messages.filter((m) => isAfter(m.seq, seq));
    this.#range = { messages: rest, more: more && rest.length === messages.length };
  }

  /** @returns {Promise<() => void>} */
  async #read() {
    const [stale, newer, older] = [this.#stale, this.#wantsNewer, this.#wantsOlder];
    this.#stale = this.#wantsNewer = this.#wantsOlder = false;
    if (!this.open) return () => {};
    try {
      let range = this.#range;
      if (stale || (newer && range.messages.length === 0)) range = await this.#readAgain(range);
      else if (newer) range = await this.#withNewer(range);
      if (older && range.more) range = await this.#withOlder(range);
      return () => this.#install(range);
    } catch (err) {
      this.#stale = true;
      if (/** @type {{reason?: string}} */ (err).reason === "forbidden") this.#range = EMPTY;
      throw err;
    }
  }

  /**
   * Reads the latest messages, back to the first one of range.
   * @param {Range} range
   * @returns {Promise<Range>}
   */
  async #readAgain({ messages }) {
    const first = messages[0]?.seq;
    let range = await this.#withOlder(EMPTY, Math.min(Math.max(messages.length, THREAD_PAGE), MAX_THREAD));
    while (first && range.more && range.messages.length < MAX_THREAD && isAfter(range.messages[0].seq, first)) {
      range = await this.#withOlder(range);
    }
    return range;
  }

  /**
   * @param {Range} range
   * @returns {Promise<Range>}
   */
  async #withNewer(range) {
    const page = await this.#client.history(this.#with, { after: range.messages.at(-1)?.seq, limit: THREAD_PAGE });
    if (isFull(page, THREAD_PAGE)) return this.#readAgain(range);
    const dropped = range.messages.length >= MAX_THREAD ? page.length : 0;
    return { messages: [...range.messages.slice(dropped), ...page], more: range.more || dropped > 0 };
  }

  /**
   * @param {Range} range
   * @param {number} [limit]
   * @returns {Promise<Range>}
   */
  async #withOlder({ messages }, limit = THREAD_PAGE) {
    const page = await this.#client.history(this.#with, { before: messages[0]?.seq, limit });
    return { messages: [...page, ...messages], more: isFull(page, limit) && page[0].seq !== "1" };
  }

  /** @param {Range} range */
  #install({ messages, more }) {
    // A thread that was closed during the read has missed news. If it is open again, another read follows.
    if (!this.open || (this.#stale && !this.#loaded)) return;
    const known = new Map(this.#range.messages.map((m) => [m.seq, m]));
    const keep = (/** @type {Message} */ m) => (sameMessage(known.get(m.seq), m) && known.get(m.seq)) || m;
    this.#range = { messages: messages.map(keep), more };
    this.#loaded = true;
  }

  publish() {
    const summary = this.open ? this.#list.summary() : undefined;
    const { error } = this.reader;
    const former = this.#snapshots.getSnapshot();
    this.#snapshots.set({
      messages: stableList(former.messages, this.#range.messages),
      outbox: stableList(former.outbox, this.#outbox.after(this.#range.messages)),
      more: this.#range.more,
      unread: summary?.unread ?? 0,
      seen: summary?.seen ?? "",
      data: summary?.data ?? null,
      muted: summary?.muted ?? false,
      ownData: summary?.ownData ?? "",
      loading: !this.#loaded && !error,
      error,
    });
  }
}

/**
 * Whether a page may have left messages out.
 * @param {Message[]} page
 * @param {number} limit
 * @returns {boolean}
 */
function isFull(page, limit) {
  return page.length >= limit || page.reduce((bytes, m) => bytes + m.bytes.length, 0) >= FULL_PAGE_BYTES;
}
