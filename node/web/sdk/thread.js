// @ts-check
// The messages of one conversation, without gaps, kept current while somebody subscribes.
//
// A closed thread keeps its last page. It applies news, so that no recalled text stays, but reads only if it
// may have missed some: after a login, when all other calls have had their turn. Programs may take a thread's
// first messages for current ones, so without saveViews that page appears only if a read is not done soon.

/** @import { Client, Conversation, Message, Outgoing, Payload, Revision, SendOptions, Summary, Thread, ThreadSnapshot } from "../imroute.js" */
/** @import { Core } from "./core.js" */
/** @import { FetchPage, Range } from "./ranges.js" */
/** @import { Unsent } from "./records.js" */
/** @import { News } from "./types.js" */
import { PRIORITY } from "./calls.js";
import { checkNumber } from "./checks.js";
import { isAfter, isNext } from "./frames.js";
import { ReadMark } from "./marks.js";
import { recalledCopy, sameMessage } from "./message.js";
import { Outbox } from "./outbox.js";
import {
  EMPTY, MAX_THREAD, appended, joined, lastPageOf, lastSeqOf, readAround, readLatest, readNewestFirst, readSame, withNewer, withOlder,
} from "./ranges.js";
import { Reader } from "./reader.js";
import { Snapshots, stableList } from "./snapshots.js";

/**
 * @typedef {object} ListEntry the conversation in the inbox
 * @property {() => Summary | undefined} summary
 * @property {() => Promise<Error | null>} refresh
 * @property {() => void} used the thread was opened or closed
 * @property {(unsent: Outgoing[]) => void} showUnsent
 */

const AT_END = "end";
const SHOW_COPY_AFTER = 1_000; // while connected
/** @type {ThreadSnapshot} */
const UNLOADED = {
  ...EMPTY, moreNewer: false, outbox: Object.freeze([]), unread: 0, seen: "", data: null, muted: false, ownData: "",
  loading: true, stale: true, error: null,
};

export class ThreadView {
  open = false; // there are subscribers
  usedAt = 0; // when a tab last opened or closed it
  #client;
  #core;
  #with;
  #list;
  #outbox;
  #mark;
  /** @type {Snapshots<ThreadSnapshot>} */
  #snapshots = new Snapshots(UNLOADED, (any) => this.#setOpen(any));
  #range = EMPTY;
  #loaded = false;
  /** @type {unknown} not null while an open thread hides its copy */
  #copyTimer = null;

  // What the next read is for.
  #target = AT_END; // or a seq: the messages there replace the range. Empty once they have
  #stale = true;
  #wantsNewer = false;
  #wantsOlder = false;

  /**
   * @param {Client} client
   * @param {Conversation} of
   * @param {ListEntry} list
   * @param {Core} core
   */
  constructor(client, of, list, core) {
    this.#client = client;
    this.#core = core;
    this.#with = Object.freeze(of);
    this.#list = list;
    const publish = () => this.publish();
    this.reader = new Reader({ read: (signal) => this.#read(signal), apply: (news) => this.#apply(news), publish }, client, core.env);
    this.#outbox = new Outbox(client, of, { catchUp: () => this.#catchUp(), publish }, core);
    this.#mark = new ReadMark(client, of, core);
    /** @type {Thread} */
    this.api = Object.freeze({
      with: this.#with,
      subscribe: this.#snapshots.subscribe,
      getSnapshot: this.#snapshots.getSnapshot,
      getServerSnapshot: this.#snapshots.getServerSnapshot,
      loadMore: () => this.#loadMore(),
      loadNewer: () => this.#loadNewer(),
      openAt: async (/** @type {string} */ seq) => this.#moveTo(seq === "" || seq === "0" ? "1" : checkNumber("seq", seq)),
      openAtEnd: () => this.#moveTo(AT_END),
      markRead: () => this.#markRead(),
      send: this.#send.bind(this),
      enqueue: this.#outbox.enqueue.bind(this.#outbox),
      retry: this.#outbox.retry.bind(this.#outbox),
      discard: this.#outbox.discard.bind(this.#outbox),
      cancel: this.#outbox.cancel.bind(this.#outbox),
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
    this.#mark.retries.rest();
    this.#outbox.end();
    this.#stopHiding();
  }

  get range() {
    return this.#range;
  }

  /** @param {Range} copy is shown until it has been read again. EMPTY drops a copy */
  setCopy(copy) {
    if (this.#loaded || (this.open && this.reader.current)) return;
    this.#range = copy;
    if (!this.open) this.readAgain();
    this.publish();
  }

  clear() {
    this.#range = EMPTY;
    this.publish();
  }

  get outboxWeight() {
    return this.#outbox.weight;
  }

  /** @param {string} sender */
  dropUnsentOf(sender) {
    this.#outbox.dropOf(sender);
  }

  /** @returns {Unsent[]} */
  unsent(messages = this.#outbox.unsent()) {
    return this.#mark.pending ? [...messages, { with: this.#with, read: this.#mark.pending }] : messages;
  }

  /** @param {Unsent[]} items */
  restoreUnsent(items) {
    for (const { read } of items) if (read) this.#mark.set(read).catch(() => {}); // it is repeated
    this.#outbox.restore(items.filter((item) => !item.read));
  }

  /** Forgets what belongs to the storage's last owner, and returns the unsent part. */
  dropRestored() {
    const items = this.unsent(this.#outbox.dropRestored());
    this.#mark.pending = "";
    this.setCopy(EMPTY);
    return items;
  }

  readAgain() {
    this.#stale = true;
    return this.reader.restart();
  }

  /** Shows the latest messages before a backlog comes. A whole read follows the backlog. */
  async preview() {
    const target = this.#target;
    if (target ? target !== AT_END : this.#range.moreNewer) return;
    const shown = this.#range;
    const fetch = this.#fetcher(PRIORITY.beforeSync);
    const readsMissed = !target && lastSeqOf(shown) && !this.#core.cfg.newestFirst;
    const range = readsMissed ? await withNewer(fetch, shown, MAX_THREAD) : joined(target ? EMPTY : shown, await withOlder(fetch, EMPTY));
    if (!this.open || target !== this.#target || (!target && shown !== this.#range)) return;
    this.#install({ ...range, moreNewer: false });
    this.publish();
  }

  /** @param {boolean} open */
  #setOpen(open) {
    if (open === this.open) return;
    this.open = open;
    this.#stopHiding();
    if (open && !this.#core.saved?.savesViews && this.#range.messages.length > 0) this.#hideCopy();
    this.#loaded = this.#wantsOlder = false;
    this.reader.error = null;
    if (open || this.#range.moreNewer || !this.reader.current) this.#stale = true;
    if (!open) this.#target = AT_END;
    this.reader.restart();
    this.#list.used();
    if (open && !this.#list.summary()) this.#list.refresh();
    this.publish();
  }

  /** Even offline, the copy waits for a timer, so that no listener gets it before subscribe has returned. */
  #hideCopy() {
    this.#copyTimer = this.#core.env.setTimeout(() => {
      this.#copyTimer = null;
      this.publish();
    }, this.#core.connected ? SHOW_COPY_AFTER : 0);
  }

  #stopHiding() {
    if (this.#copyTimer !== null) this.#core.env.clearTimeout(this.#copyTimer);
    this.#copyTimer = null;
  }

  #shown() {
    return this.#core.saved?.savesViews || (this.open && this.#copyTimer === null) ? this.#range : EMPTY;
  }

  async #loadMore() {
    if (!this.open) throw new TypeError("loadMore: subscribe to the thread first");
    this.#wantsOlder = true;
    const error = await this.reader.want();
    if (error) throw error;
  }

  async #loadNewer() {
    if (!this.open) throw new TypeError("loadNewer: subscribe to the thread first");
    this.#wantsNewer = true;
    const error = await this.reader.want();
    if (error) throw error;
  }

  /** @param {string} target */
  async #moveTo(target) {
    this.#target = target;
    if (!this.open) return;
    const read = this.readAgain();
    this.publish();
    const error = await read;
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
    const known = this.open ? "" : this.#unreadUpTo();
    if (known && this.#core.saved) this.#mark.set(known).catch(() => {}); // the app may end before the refresh does
    const error = this.open ? null : await this.#list.refresh();
    if (error) throw error;
    const seq = this.#unreadUpTo();
    if (seq) await this.#mark.set(seq);
  }

  /** @returns {string} the number to mark as read; "" if that would change no count */
  #unreadUpTo() {
    if (this.open && this.#target && this.#target !== AT_END) return ""; // the user is about to see other messages
    const summary = this.#list.summary();
    const read = summary?.read ?? "";
    // A mark would cancel the push at the end of an open message, which the user may not stay for.
    // Only the last messages are spared, because an open one must not keep later ones unread.
    const messages = this.open ? [...this.#shown().messages] : [];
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
    if (!this.open || this.#range.moreNewer) return;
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
    else if (news.kind === "room") this.#lookForEarlier();
    else if (news.kind === "renamed" && this.#range.messages.some((m) => m.recalled)) this.#reload();
    if (news.kind === "left") this.#range = EMPTY;
    if (news.kind === "left" || news.kind === "stale") this.#reload();
  }

  /** @param {Message} m */
  #applyMessage(m) {
    const last = lastSeqOf(this.#range);
    if (this.#range.moreNewer || !isAfter(m.seq, last)) return;
    if (!last || !isNext(m.seq, last)) return this.#readNewer();
    this.#range = appended(this.#range, [m]);
  }

  /** @param {Revision} revision */
  #applyRevision(revision) {
    this.#range = { ...this.#range, messages: this.#range.messages.map((m) => m.apply(revision)) };
  }

  /** @param {{seq: string, all?: boolean}} recall */
  #applyRecall({ seq, all }) {
    const { messages, more, moreNewer } = this.#range;
    if (!all) {
      this.#range = { messages: messages.map((m) => (m.seq === seq ? recalledCopy(m) : m)), more, moreNewer };
      return;
    }
    const rest = messages.filter((m) => isAfter(m.seq, seq));
    this.#range = { messages: rest, more: more && rest.length === messages.length, moreNewer };
    if (moreNewer && rest.length === 0) this.#reload();
  }

  /** @type {(priority: number, signal?: AbortSignal) => FetchPage} */
  #fetcher(priority, signal) {
    return (page) => this.#core.stored.history(this.#with, { ...page, signal }, priority);
  }

  /** @type {(signal: AbortSignal) => Promise<() => void>} */
  async #read(signal) {
    const [stale, newer, older] = [this.#stale, this.#wantsNewer, this.#wantsOlder];
    this.#stale = this.#wantsNewer = this.#wantsOlder = false;
    if (!this.open && (!stale || this.#range.messages.length === 0)) return () => {};
    const fetch = this.#fetcher(this.open ? PRIORITY.normal : PRIORITY.background, signal);
    try {
      let range = await this.#readRange(fetch, stale, newer);
      if (older && range.more) range = await withOlder(fetch, range);
      return () => this.#install(range);
    } catch (err) {
      this.#stale = true;
      this.#wantsNewer ||= newer && signal.aborted && !this.#target;
      this.#wantsOlder ||= older && signal.aborted && this.open;
      if (/** @type {{reason?: string}} */ (err).reason === "forbidden") this.#range = EMPTY;
      throw err;
    }
  }

  /** @type {(fetch: FetchPage, stale: boolean, newer: boolean) => Promise<Range>} */
  async #readRange(fetch, stale, newer) {
    let range = this.#range;
    if (!this.open || this.#target === AT_END) return withOlder(fetch, EMPTY);
    if (this.#target) return readAround(fetch, this.#target);
    if (!stale && !newer) return range;
    if (range.messages.length === 0) return withOlder(fetch, EMPTY);
    if (range.moreNewer) {
      if (stale) range = await readSame(fetch, range);
      return newer && range.moreNewer ? withNewer(fetch, range) : range;
    }
    const extended = stale ? null : await withNewer(fetch, range);
    if (extended && !extended.moreNewer) return extended;
    const read = this.#core.cfg.newestFirst ? readNewestFirst : readLatest;
    return read(fetch, range, (part) => this.reader.installPart(() => this.#install(part)));
  }

  /** @param {Range} range */
  #install(range) {
    const known = new Map(this.#range.messages.map((m) => [m.seq, m]));
    const keep = (/** @type {Message} */ m) => (sameMessage(known.get(m.seq), m) && known.get(m.seq)) || m;
    this.#range = { ...range, messages: range.messages.map(keep) };
    this.#loaded = this.open;
    this.#stopHiding();
    if (this.open) this.#target = "";
  }

  publish() {
    if (!this.open) this.#range = lastPageOf(this.#range);
    this.#core.saved?.viewsChanged();
    const summary = this.open ? this.#list.summary() : undefined;
    const error = this.open ? this.reader.error : null;
    const former = this.#snapshots.getSnapshot();
    const shown = this.#shown();
    this.#snapshots.set({
      messages: stableList(former.messages, shown.messages),
      outbox: stableList(former.outbox, this.#outbox.after(shown.messages)),
      more: shown.more,
      moreNewer: shown.moreNewer ?? false,
      unread: summary?.unread ?? 0,
      seen: summary?.seen ?? "",
      data: summary?.data ?? null,
      muted: summary?.muted ?? false,
      ownData: summary?.ownData ?? "",
      loading: !this.#loaded && !error,
      stale: !(this.open && this.reader.current && this.#core.connected),
      error,
    });
    this.#list.showUnsent(this.#outbox.unstored());
  }
}
