// @ts-check
// Calls and news about stored conversations, and the client's position among their changes.

/** @import { Conversation, ConversationList, ListPage, Member, Message, Page, Payload, Revision, Sync, UserPage } from "../imroute.js" */
/** @import { Answer, Call } from "./calls.js" */
/** @import { Frame, Link, News } from "./types.js" */
import { Calls } from "./calls.js";
import { checkConversation, checkLimit, checkNumber, checkOwnData, checkReaction, checkTo } from "./checks.js";
import { codes, hidesFirstAttempt, inDoubt } from "./codes.js";
import { encodeData } from "./data.js";
import { ImrouteError, tell } from "./errors.js";
import { conversationOf, encodePayload, keyOf, number, numeral, text, texts, u64, userOf } from "./frames.js";
import { MAX_LIST_PAGE, MAX_USER_PAGE } from "./limits.js";
import { revisionOf, withoutRecalled } from "./message.js";
import { CHANGE_KINDS, changeOf, preferencesOf, roomOf, summaryOf } from "./news.js";

const SYNC_REVISION = 3; // asks for all kinds of revisions, and for the data of messages
const NEW_DEVICE_LIMIT = 100; // messages of each conversation that a node gives a client without a position
const VOID_TEXT = "the position among the stored messages is void, because the store was wiped, restored or recovered: see sync.onReset";

/**
 * @typedef {{signal?: AbortSignal}} CallOptions
 * @typedef {{recalls: {with: Conversation, seq: string, all?: boolean}[], revisions: Revision[]}} Meanwhile
 */

export class Stored {
  #link;
  /** @type {Sync | undefined} */
  #sync;
  #calls;
  #at; // of the last change that #advance has let through
  #lastHeadAt = 0n; // of a head that is no answer, such as that of a new membership
  #void = 0n; // #at at the last reset that kept it
  #synced = false; // a catch-up has ended
  #start = 0n; // the lowest position after the last login, if that syncs from now
  /** @type {Set<Meanwhile> | undefined} what came during each read in progress */
  #reads;
  /** @type {(news: News) => void} */
  #follower = () => {};
  /** @type {(() => void) | undefined} */
  #preview;
  #recounts = false; // the last sync has asked for the unread count after each recall

  /**
   * @param {Link} link
   * @param {Sync | undefined} sync
   * @param {number} maxCalls
   */
  constructor(link, sync, maxCalls) {
    this.#link = link;
    this.#sync = sync ? { ...sync, limit: checkLimit(sync.limit) } : undefined;
    this.#calls = new Calls(link, maxCalls, { syncFrame: () => this.#syncFrame(), answered: (call, result) => this.#answered(call, result) });
    this.#at = sync?.since ? BigInt(checkNumber("since", sync.since)) : 0n;
  }

  /** Whether the node reports the unread count after each recall. */
  get recounts() {
    return this.#recounts;
  }

  get syncs() {
    return this.#sync !== undefined;
  }

  get delaysSync() {
    return this.#calls.delaysSync;
  }

  /**
   * Reports all news to follower, including this client's own changes, which nodes do not send back.
   * A client without sync begins one.
   * @param {(news: News) => void} follower
   * @param {() => void} preview may make queries that precede a sync with a backlog
   */
  follow(follower, preview) {
    this.#follower = follower;
    this.#preview = preview;
    if (this.#sync) return;
    this.#sync = { fromNow: true, onReset() {} };
    this.syncAgain();
  }

  /** Tells the node of the present session that the client needs more than before. */
  syncAgain() {
    if (this.#sync && this.#link.session()) this.#calls.add({ type: "sync" }).catch(() => {}); // after a failure the node continues by itself
  }

  /**
   * @param {string | Conversation} conversation
   * @param {Page} [page]
   * @param {number} [priority]
   * @returns {Promise<Message[]>}
   */
  async history(conversation, { before, after, limit, passedOn, signal } = {}, priority = undefined) {
    const of = checkConversation(conversation);
    /** @type {Frame} */
    const frame = { type: "fetch", ...of, limit: checkLimit(limit) };
    if (String(after) === "0") [after, frame.first] = [undefined, "1"]; // in a frame, 0 counts as absent
    for (const [field, v] of Object.entries({ before, after, refs_of: passedOn })) {
      if (v || Number.isNaN(v)) frame[field] = checkNumber(field, v);
    }
    return this.#read(frame, signal, priority, ({ parts }, message) => parts.map((f) => message(f, passedOn ? null : of)));
  }

  /**
   * @param {ListPage} [page]
   * @param {number} [priority]
   * @returns {Promise<ConversationList>}
   */
  async list({ before, limit, only, signal } = {}, priority = undefined) {
    /** @type {Frame} */
    const frame = { type: "list", limit: checkLimit(limit, MAX_LIST_PAGE) };
    if (before) frame.before = checkNumber("before", before);
    if (only !== undefined) Object.assign(frame, checkConversation(only));
    return this.#read(frame, signal, priority, ({ parts, result }, message) => {
      const conversations = parts.flatMap((f, i) => {
        if (f.type !== "head") return [];
        const entry = parts[i + 1]?.type === "entry" && parts[i + 1];
        return [summaryOf(f, entry ? message(entry, conversationOf(f)) : null)];
      });
      return { conversations, next: numeral(result, "before") };
    });
  }

  /**
   * Makes a call whose answer has messages. They include the recalls and revisions that came meanwhile.
   * @template T
   * @param {Frame} frame
   * @param {AbortSignal | undefined} signal
   * @param {number | undefined} priority
   * @param {(answer: Answer, message: (f: Frame, of: Conversation | null) => Message) => T} decode
   * @returns {Promise<T>}
   */
  async #read(frame, signal, priority, decode) {
    /** @type {Meanwhile} */
    const meanwhile = { recalls: [], revisions: [] };
    (this.#reads ??= new Set()).add(meanwhile);
    try {
      return decode(await this.#calls.add(frame, { signal, priority }), (f, of) => {
        const here = (/** @type {{with: Conversation}} */ news) => of && keyOf(news.with) === keyOf(of);
        const message = this.#link.message(withoutRecalled(f, meanwhile.recalls.filter(here)));
        return meanwhile.revisions.reduce((m, r) => (r.seq === m.seq && here(r) ? m.apply(r) : m), message);
      });
    } finally {
      this.#reads.delete(meanwhile);
    }
  }

  /**
   * Sends a mark or recall frame.
   * @param {"mark" | "recall"} type
   * @param {string | Conversation} conversation
   * @param {string} seq
   * @param {CallOptions} [options]
   */
  async changeMessage(type, conversation, seq, { signal } = {}) {
    await this.#calls.add({ type, ...checkMessage(conversation, seq) }, { signal });
  }

  /**
   * @param {string | Conversation} conversation
   * @param {string} seq
   * @param {Payload} payload
   * @param {CallOptions & {ifVersion?: string}} [options]
   */
  async edit(conversation, seq, payload, { signal, ifVersion } = {}) {
    const { size, value } = encodePayload(payload);
    const most = this.#link.maxPayload();
    if (size > most) throw new ImrouteError(codes.too_large, `payload of ${size} bytes: the cluster takes ${most} at most`);
    const condition = ifVersion === undefined ? {} : { if_version: checkNumber("ifVersion", ifVersion) };
    await this.#calls.add({ type: "edit", ...checkMessage(conversation, seq), ...condition, payload: value }, { signal, size });
  }

  /**
   * @param {string | Conversation} conversation
   * @param {string} seq
   * @param {unknown} data
   * @param {{signal?: AbortSignal}} [options]
   * @param {string} [author] of an exclusive stream
   */
  async setData(conversation, seq, data, { signal } = {}, author = undefined) {
    await this.#calls.add({ type: "data", ...checkMessage(conversation, seq), author, payload: encodeData(data) }, { signal });
  }

  /**
   * @param {string | Conversation} conversation
   * @param {string} seq
   * @param {{signal?: AbortSignal}} [options]
   */
  async stop(conversation, seq, { signal } = {}) {
    await this.#calls.add({ type: "stop", ...checkMessage(conversation, seq) }, { signal });
  }

  /**
   * @param {"react" | "unreact"} type
   * @param {string | Conversation} conversation
   * @param {string} seq
   * @param {string} key
   * @param {CallOptions} [options]
   */
  async changeReaction(type, conversation, seq, key, { signal } = {}) {
    await this.#calls.add({ type, ...checkMessage(conversation, seq), key: checkReaction(key) }, { signal });
  }

  /**
   * @param {string | Conversation} conversation
   * @param {string} seq
   * @param {string} key
   * @param {UserPage} [page]
   * @returns {Promise<string[]>}
   */
  async reactors(conversation, seq, key, page = {}) {
    const parts = await this.#readUsers({ type: "reactions", ...checkMessage(conversation, seq), key: checkReaction(key) }, page);
    return parts.flatMap((f) => texts(f.ids));
  }

  /**
   * @param {string} group
   * @param {UserPage} [page]
   * @returns {Promise<Member[]>}
   */
  async roster(group, page = {}) {
    const parts = await this.#readUsers({ type: "roster", kind: "group", to: checkTo("group", group) }, page);
    return parts.map((f) => ({ user: text(f.client), read: numeral(f, "read") }));
  }

  /**
   * @param {Frame} frame
   * @param {UserPage} page
   * @returns {Promise<Frame[]>}
   */
  async #readUsers(frame, { after, limit, signal }) {
    const client = after ? checkTo("user", after) : undefined;
    const { parts } = await this.#calls.add({ ...frame, client, limit: checkLimit(limit, MAX_USER_PAGE) }, { signal });
    return parts;
  }

  /**
   * @param {string | Conversation} conversation
   * @param {boolean} muted
   * @param {CallOptions} [options]
   */
  async setMuted(conversation, muted, { signal } = {}) {
    if (typeof muted !== "boolean") throw new ImrouteError(codes.bad_request, "muted: want true or false");
    await this.#calls.add({ type: "prefer", ...checkConversation(conversation), set_muted: true, muted }, { signal });
  }

  /**
   * @param {string | Conversation} conversation
   * @param {string} data
   * @param {CallOptions} [options]
   */
  async setOwnData(conversation, data, { signal } = {}) {
    await this.#calls.add({ type: "prefer", ...checkConversation(conversation), set_own_data: true, own_data: checkOwnData(data) }, { signal });
  }

  /**
   * @param {CallOptions} [options]
   * @returns {Promise<number>}
   */
  async unread({ signal } = {}) {
    const { result } = await this.#calls.add({ type: "unread" }, { signal });
    return number(result.count);
  }

  /**
   * Begins or ends a persistent membership.
   * @param {"join" | "leave"} type
   * @param {string} group
   * @param {CallOptions} [options]
   */
  async changeMembership(type, group, { signal } = {}) {
    await this.#calls.add({ type, kind: "group", to: checkTo("group", group), keep: true }, { signal });
  }

  /**
   * Begins or ends a block.
   * @param {"block" | "unblock"} type
   * @param {string} user
   * @param {CallOptions} [options]
   */
  async changeBlock(type, user, { signal } = {}) {
    await this.#calls.add({ type, to: checkTo("user", user) }, { signal });
  }

  /**
   * @param {CallOptions} [options]
   * @returns {Promise<string[]>}
   */
  async blocked({ signal } = {}) {
    const { parts } = await this.#calls.add({ type: "blocked" }, { signal });
    return parts.flatMap((f) => texts(f.ids));
  }

  /**
   * @param {Call} call
   * @param {Frame} result
   */
  #answered(call, result) {
    const { frame, parts } = call;
    const code = number(result.code);
    const done = code === codes.ok || code === codes.joined || code === codes.left;
    if (done) call.resolve({ result, parts });
    else if (call.repeated && hidesFirstAttempt(frame, code)) call.reject(new ImrouteError(codes.unknown, inDoubt(code, text(result.text))));
    else call.reject(new ImrouteError(code, text(result.text)));

    if (frame.type === "sync" && done) this.#caughtUp(u64(result, "at"));
    const kind = CHANGE_KINDS[frame.type];
    const of = conversationOf(frame);
    if (kind === "recalled" && done) for (const { recalls } of this.#reads ?? []) recalls.push({ with: of, seq: frame.seq });
    const rejoined = frame.type === "leave" && code === codes.ok; // since an earlier attempt
    if (kind && done && !rejoined) this.#follower({ kind, with: of, from: this.#link.id, seq: numeral(result, "seq"), at: numeral(result, "at") });
    else if (kind || frame.type === "join") this.#follower({ kind: "stale", with: of });
    const mayHaveRejoined = frame.type === "leave" && code === codes.left && this.#lastHeadAt > u64(result, "at"); // the head has overtaken this result
    if (mayHaveRejoined) this.#follower({ kind: "stale", with: of });
  }

  /** @returns {Frame} */
  #syncFrame() {
    /** @type {Frame} */
    const frame = { type: "sync", at: this.#at.toString(), limit: this.#limit(), keep: true, revision: SYNC_REVISION };
    if (!this.#link.followsRevisions) frame.end = true; // a streamed message then comes when it ends
    this.#recounts = this.#preview !== undefined;
    if (this.#recounts) frame.recount = true;
    if (this.#sync?.onReset) frame.first = "1";
    if (this.#at !== 0n) return frame;
    if (this.#synced) frame.after = "1"; // the store was empty then, and the application may have own texts
    else if (this.#sync?.fromNow) frame.from_now = true;
    return frame;
  }

  /** Without a limit, a position brings everything after it. That of a new device's interrupted first sync is an old message's. */
  #limit() {
    const isNewDevice = !this.#sync?.since && !this.#sync?.fromNow && !this.#synced;
    return this.#sync?.limit ?? (isNewDevice && this.#at !== 0n ? NEW_DEVICE_LIMIT : undefined);
  }

  /**
   * Asks a new session for all that was stored while there was none, before any call of the application.
   * The views read everything again, so without a listener nobody needs that backlog.
   * @param {{mayDelaySync: boolean, firstStored: bigint}} login
   */
  welcomed({ mayDelaySync, firstStored }) {
    this.#calls.restart(this.syncs);
    if (this.#sync) {
      if (!this.#link.wantsBacklog) [this.#at, this.#synced] = [0n, false];
      else if (this.#start !== 0n && !this.#synced) this.#caughtUp(this.#start - 1n); // the sync from now got no result
      this.#start = this.#sync.fromNow && this.#at === 0n && !this.#synced ? firstStored : 0n;
      if (mayDelaySync && (this.#at !== 0n || this.#synced)) this.#preview?.();
    }
    this.#calls.sendWaiting();
    this.readAgain();
  }

  /** Tells the follower that any conversation may have changed. */
  readAgain() {
    this.#follower({ kind: "stale", with: null });
  }

  /**
   * Notes the end of a sync. After one that failed, the node continues by itself.
   * @param {bigint} at
   */
  #caughtUp(at) {
    this.#synced = true;
    if (this.#at === 0n) this.#at = at; // or the next login would bring all that the user has ever left
  }

  /** @param {ImrouteError} error why the client has ended */
  end(error) {
    this.#calls.end(error);
  }

  /**
   * Notes the outcome of a message that this client wanted stored.
   * @param {Frame} frame
   * @param {number} code
   */
  sent(frame, code) {
    if (code !== codes.stored && code !== codes.timeout && code !== codes.unknown) return;
    this.#follower({ kind: "sent", with: { kind: frame.kind === "group" ? "group" : "client", to: frame.to } });
  }

  /** @param {Frame} f a part of the answer to the query that is under way */
  part(f) {
    this.#calls.part(f);
  }

  /**
   * Moves the position to a change. Changes come in their order, but some may come again after a login.
   * @param {Frame} f
   * @returns {boolean} false if the application is not to get it
   */
  #advance(f) {
    const at = u64(f, "at");
    if (at <= this.#at || this.#link.stopping()) return false;
    this.#at = at;
    return true;
  }

  /** @param {Frame} f a stored message */
  deliver(f) {
    if (!this.#advance(f)) return;
    if (!f.replayed) this.#synced = true; // also if the node has continued a failed sync by itself
    const message = this.#link.message(f);
    const to = message.kind === "group" || message.mine ? message.to : message.user;
    /** @type {Conversation} */
    const of = { kind: message.kind === "group" ? "group" : "client", to };
    this.#follower({ kind: "message", with: of, message });
    this.#link.emit("message", message);
  }

  /** @param {Frame} f a revision */
  revised(f) {
    if (!this.#advance(f)) return;
    const revision = revisionOf(f, userOf(this.#link.id));
    for (const { revisions } of this.#reads ?? []) revisions.push(revision);
    this.#follower({ kind: "revision", with: revision.with, revision });
    this.#link.emit("revision", revision);
  }

  /** @param {Frame} f a room frame */
  roomChanged(f) {
    if (!this.#advance(f)) return;
    const room = roomOf(f);
    this.#follower({ kind: "room", with: { kind: "group", to: room.group }, room });
    this.#link.emit("room", room);
  }

  /** @param {Frame} f a prefer frame */
  preferred(f) {
    if (!this.#advance(f)) return;
    const preferences = preferencesOf(f);
    this.#follower({ kind: "preferences", with: preferences.with, preferences });
    this.#link.emit("preferences", preferences);
  }

  /**
   * Handles the news that the position is void. One that stays is void at each login until a new
   * message arrives, and is reported once.
   * @param {Frame} f
   */
  reset(f) {
    if (!this.#sync) return;
    if (u64(f, "at") === 0n) this.#at = 0n;
    else if (this.#void === this.#at) return;
    this.#void = this.#at;
    this.readAgain();
    if (this.#sync.onReset) return void tell(this.#sync.onReset, undefined);
    const none = { id: "", node: "", count: 0, missed: 0, missedIds: [], seq: "", at: "", rtt: 0 };
    this.#link.emit("refused", { code: codes.gone, reason: "gone", text: VOID_TEXT, ...none });
  }

  /** @param {Frame} f news about a conversation other than a message */
  changed(f) {
    if (!this.#sync) return;
    if (f.recount) {
      if (f.client) this.#follower({ kind: "renamed", with: conversationOf(f) });
      return this.#follower({ kind: "recount", with: conversationOf(f), seq: numeral(f, "seq"), read: numeral(f, "read"), unread: number(f.count) });
    }
    if (f.type === "head") this.#lastHeadAt = u64(f, "at");
    const change = changeOf(f);
    if (change.kind === "recalled") for (const { recalls } of this.#reads ?? []) recalls.push(change);
    this.#follower(change);
    if (this.#sync.onChange) tell(this.#sync.onChange, change);
  }
}

/**
 * Returns the fields of a frame that name a stored message.
 * @param {string | Conversation} conversation
 * @param {string} seq
 */
function checkMessage(conversation, seq) {
  return { ...checkConversation(conversation), seq: checkNumber("seq", seq) };
}
