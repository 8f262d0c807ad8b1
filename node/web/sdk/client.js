// The client as applications see it. Each call goes to the part that has its job.

import { checkConversation, isStorage, warnOfUnknownOptions } from "./checks.js";
import { codes } from "./codes.js";
import { settingsOf } from "./settings.js";
import { Core } from "./core.js";
import { Dialer } from "./dialer.js";
import { NO_WEBSOCKET, browser } from "./environment.js";
import { ImrouteError } from "./errors.js";
import { InboxView } from "./inbox.js";
import { instanceOfKey } from "./keys.js";
import { Saved } from "./saved.js";
import { openingOf, StreamWriter } from "./stream.js";
import { renewToken } from "./tokens.js";

const STORED_EVENTS = new Set(["message", "revision", "room", "preferences"]);

let environmentOfHeldIDs;

/** imroute.d.ts says what the public methods promise. */
export class Client {
  #core;
  /** Unlike a getter, an own property survives a spread, and works through a Proxy such as Vue's reactive. */
  connection;

  /** Only imroute/holder passes a connector: its ids have slots instead of WebSockets. */
  constructor(config, connector = undefined) {
    const given = { ...config };
    const env = connector ? (environmentOfHeldIDs ??= browser()) : { ...browser(), ...given.environment };
    if (!connector && typeof env.WebSocket !== "function") throw new TypeError(NO_WEBSOCKET);
    this.#core = new Core(settingsOf(given), env, connector ?? ((core) => new Dialer(core, given)));
    this.connection = this.#core.events.newStore();
    this.#core.wantsBacklog = Boolean(connector || given.sync);
    if (isStorage(given.storage)) this.#core.saved = new Saved(this.#core, this.#inboxView(), given);
    else if (given.storage) console.warn("imroute: storage is ignored, because it lacks getItem, setItem or removeItem");
  }

  #inboxView() {
    this.#core.followRevisions();
    return (this.#core.inbox ??= new InboxView(this, this.#core));
  }

  get id() {
    return this.#core.id;
  }
  get user() {
    return this.#core.user;
  }
  get inbox() {
    return this.#inboxView().api;
  }
  get state() {
    return this.#core.events.state;
  }
  get groups() {
    return this.#core.groups.names;
  }
  /** Resolves when the client has ended. error then says why. */
  get done() {
    return this.#core.connector.done;
  }
  get error() {
    return this.#core.sessions.error;
  }
  get pending() {
    return this.#core.sending?.size ?? 0;
  }
  get addrs() {
    return this.#core.connector.addrs ?? [];
  }

  on(type, f) {
    if (STORED_EVENTS.has(type)) this.#core.wantsBacklog = true;
    if (type === "revision") this.#core.followRevisions();
    return this.#core.events.on(type, f);
  }

  connect(options) {
    return this.#core.connector.connect(options?.signal ?? undefined);
  }

  send(to, payload, options = {}) {
    return this.#core.sender.send(to, payload, options, {});
  }

  request(to, payload, options = {}) {
    return this.#core.requests.request(to, payload, options);
  }

  watch(ids, f, options) {
    return this.#core.watches.watch(ids, f, options);
  }

  watchFriends(f, options) {
    return this.#core.watches.watchFriends(f, options);
  }

  watchGroup(group, f, options) {
    return this.#core.watches.watchGroup(group, f, options);
  }

  unwatch(ids) {
    this.#core.watches.unwatch(ids);
  }

  serve(name, handler, options) {
    return this.#core.services.serve(name, handler, options);
  }

  join(group) {
    return this.#core.groups.join(group);
  }

  leave(group) {
    return this.#core.groups.leave(group);
  }

  conversations(page) {
    return this.#core.stored.list(page);
  }

  history(conversation, page) {
    return this.#core.stored.history(conversation, page);
  }

  /**
   * @param {import("../imroute.js").Message} message
   * @param {string} key
   * @returns {boolean}
   */
  hasKey(message, key) {
    return message.instance === instanceOfKey(this.#core, key);
  }

  markRead(conversation, seq, options) {
    return this.#core.stored.changeMessage("mark", conversation, seq, options);
  }

  recall(conversation, seq, options) {
    return this.#core.stored.changeMessage("recall", conversation, seq, options);
  }

  edit(conversation, seq, payload, options) {
    return this.#core.stored.edit(conversation, seq, payload, options);
  }

  react(conversation, seq, key, options) {
    return this.#core.stored.changeReaction("react", conversation, seq, key, options);
  }

  unreact(conversation, seq, key, options) {
    return this.#core.stored.changeReaction("unreact", conversation, seq, key, options);
  }

  reactors(conversation, seq, key, page) {
    return this.#core.stored.reactors(conversation, seq, key, page);
  }

  async stream(conversation, options = {}) {
    const of = checkConversation(conversation);
    warnOfUnknownOptions("stream", options);
    const { key, data, refs, traceparent, timeout, signal } = options;
    const fields = openingOf(options);
    const sending = { kind: of.kind, keep: true, key, data, refs, traceparent, timeout, signal };
    const { seq, claim } = await this.#core.sender.send(of.to, "", sending, fields);
    this.#core.checkAlive();
    const author = fields.exclusive ? fields.author : undefined;
    const setData = (value, call) => this.#core.stored.setData(of, seq, value, call, author);
    const opened = { of, seq, claim, author, setData };
    const writer = new StreamWriter(this.#core, this.#core.env, opened, signal);
    (this.#core.streams ??= new Set()).add(writer);
    writer.done.then(() => this.#core.streams.delete(writer));
    return writer.api;
  }

  stop(conversation, seq, options) {
    return this.#core.stored.stop(conversation, seq, options);
  }

  setData(conversation, seq, data, options) {
    return this.#core.stored.setData(conversation, seq, data, options);
  }

  setMuted(conversation, muted, options) {
    return this.#core.stored.setMuted(conversation, muted, options);
  }

  setOwnData(conversation, data, options) {
    return this.#core.stored.setOwnData(conversation, data, options);
  }

  unread(options) {
    return this.#core.stored.unread(options);
  }

  roster(group, page) {
    return this.#core.stored.roster(group, page);
  }

  async joinForGood(group, options) {
    await this.#core.stored.changeMembership("join", group, options);
    if (!this.#core.stored.syncs) await this.#core.groups.join(group, options?.signal); // no sync puts the next session into the group
  }

  async leaveForGood(group, options) {
    await this.#core.stored.changeMembership("leave", group, options);
    this.#core.groups.unwant(group, new ImrouteError(codes.left, "left again before it was joined"));
  }

  block(user, options) {
    return this.#core.stored.changeBlock("block", user, options);
  }

  unblock(user, options) {
    return this.#core.stored.changeBlock("unblock", user, options);
  }

  blocked(options) {
    return this.#core.stored.blocked(options);
  }

  exchange(frame, options) {
    return this.#core.exchanges.exchange(frame, options?.timeout ?? this.#core.cfg.timeout);
  }

  move(addr) {
    return this.#core.connector.move(addr);
  }

  renew(token) {
    return renewToken(this.#core, token);
  }

  /** @param {boolean} background */
  setInBackground(background) {
    if (typeof background !== "boolean") throw new TypeError("setInBackground: want true or false");
    if (background === this.#core.inBackground) return;
    this.#core.inBackground = background;
    this.#core.write(background ? { type: "ping", background } : { type: "ping", foreground: true });
    if (background) this.#core.saved?.flush();
    else this.#core.connector.checkNow?.();
  }

  async eraseSaved() {
    await this.#core.saved?.erase();
  }

  close(options) {
    const timeout = options?.timeout ?? 3_000;
    if (typeof timeout !== "number" || !(timeout >= 0)) return Promise.reject(new ImrouteError(codes.bad_request, "timeout: want a number of milliseconds"));
    this.#core.sessions.close(timeout);
    const { saved } = this.#core;
    return saved ? this.done.then(() => saved.flush()) : this.done;
  }

  /** Says bye and waits for nothing, for a page that goes away. */
  abandon() {
    this.#core.sessions.abandon();
  }
}
