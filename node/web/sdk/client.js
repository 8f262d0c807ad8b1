// The client: logins, reconnects, and all that survives them.

import { AddressBook, parseAddress, secure } from "./addresses.js";
import { REQUEST_REVISION, tooOldFor } from "./calls.js";
import { badClient, checkConfig, checkConversation, checkFrame, checkRefs, checkSignal, checkTimeout, checkTo, positive, warnOfUnknownOptions } from "./checks.js";
import { checkBinary } from "./binary.js";
import { SENT, codeClass, codeName, codes, hidesFirstAttempt, inDoubt } from "./codes.js";
import { encodeData } from "./data.js";
import { deviceName } from "./device.js";
import { NO_WEBSOCKET, browser, withResolvers } from "./environment.js";
import { FAILED, Fault, ImrouteError, complain, errorOfFault, faults, isPromise, tell } from "./errors.js";
import { Malformed, encodePayload, loginGroups, number, numeral, text, texts, u64, userOf } from "./frames.js";
import { Recent, SEEN_IDS, SEEN_SENDERS, randomID, serviceInstance, standsFor } from "./ids.js";
import { InboxView } from "./inbox.js";
import { keyNumber } from "./keys.js";
import {
  ACKS, ANSWER_WITHIN, ASK_AFTER, BINARY_SUBPROTOCOL, CLOCK_AGE, COST, DEFAULT_IDLE, DRAIN_OLD, DRAIN_POLL, GRACE, HIGH_WATER, IDLE_SPREAD, LARGE_UPLOAD,
  LINGER_BYE, MAX_AFTER, MAX_GROUPS, MAX_HEADER, MAX_HELD, MAX_HERE, MAX_LAG, MAX_LATE, MAX_MOVE_PAUSE, MAX_PAYLOAD,
  MAX_SERVICE_LOAD, MAX_TIMEOUT, MAX_TOKEN, MAX_TRACE, MIN_IDLE, NEVER, PROTOCOL_VERSION, SERVICE_LOAD, SLOWEST_WAY,
  STABLE_AFTER, SUBPROTOCOL,
} from "./limits.js";
import { LoginTimes } from "./login_times.js";
import { Content, Message } from "./message.js";
import { Probes } from "./probes.js";
import { Session, deadline, ending, kicked, renewIn, unanswered } from "./session.js";
import { Snapshots } from "./snapshots.js";
import { Stored } from "./stored.js";
import { openingOf, StreamWriter } from "./stream.js";
import { startTicker } from "./ticker.js";
import { byteLength } from "./utf8.js";
import { Watches } from "./watches.js";

const EVENTS = new Set(["message", "revision", "room", "preferences", "state", "left", "unwatched", "refused", "frame"]); // events that no frame type can replace
const MISPLACED = new Set(["login", "welcome", "waiting", "send", "ack", "ping", "bye", "join", "watch", "unwatch", "sync", "fetch", "list", "renew"]); // from a node, after the login
const UNHEARD = "the node was not heard for too long";

/** imroute.d.ts says what the public methods promise. */
export class Client {
  #cfg;
  #env;
  #instance;
  #listeners = new Map();
  #lastClosed = null;
  #connection = new Snapshots({ kind: "closed", code: 0, reason: "none", text: "", retrying: false, afterMs: 0 });

  // Logins.
  #book;
  #probes;
  #times;
  #plan = [];
  #welcomed = false; // there was a session: clients that lose the same node log in at the same time
  #tried = [];
  #attempt = 0;
  #failures = 0;
  #leaving = 0; // why the current node asked to go elsewhere, while that is tried
  #here = 0;
  #dueAt = NEVER;
  #notBefore = 0; // a node has asked for no login before then
  #live = new Set();
  #next = null;
  #cur = null;
  #moving = null; // {resolve, reject}
  #inBackground = false;

  // The end.
  #stopping = false;
  #bye = false;
  #byeBy = NEVER;
  #error = null;
  #finished = false;
  #done = Promise.withResolvers?.() ?? withResolvers();
  #up = null;

  // Sending.
  #counter = 0;
  #pending = new Map(); // by id, in the order of ids
  #bytes = 0;
  #inFlight = 0;
  #unsent = new Set(); // not written to the present session yet
  #soonest = NEVER;
  #askingSince = NEVER;
  #maxPayload = MAX_PAYLOAD;
  #groups = new Map(); // wanted memberships by name
  #asked = new Map(); // by id: other frames without a result
  #asks = new Map(); // by id: requests without an answer
  #services = new Map(); // the same, with a handler
  #late = new Recent(MAX_LATE); // ids that timed out here: a late result is ignored

  // Receiving.
  #epoch = 0n;
  #sender = "0"; // the instance that recipients see
  #seen = new Recent(SEEN_SENDERS); // by instance: message ids, and whether this client has acknowledged them

  // Parts with a job of their own.
  #link; // what they may use of this client
  #watches;
  #stored;
  #inbox = null;
  #streams = new Set();

  // Timers.
  #timer = null;
  #wakeAt = NEVER;
  #unhook = () => {};

  constructor(config) {
    const cfg = { ...config };
    this.#env = { ...browser(), ...cfg.environment };
    if (typeof this.#env.WebSocket !== "function") throw new TypeError(NO_WEBSOCKET);
    checkConfig(cfg);
    if (cfg.autoDevice) cfg.client += `/${deviceName(cfg.client)}`;
    if (badClient(cfg.client)) throw new TypeError("client: too long for autoDevice, which adds up to 18 bytes");
    const scheme = globalThis.location?.protocol === "https:" ? "wss" : "ws";
    const addrs = cfg.addrs ?? (globalThis.location?.host ? [globalThis.location.host] : []);
    if (addrs.length === 0) throw new TypeError("addrs is empty: name at least one node, as host:port or wss://host:port");
    this.#book = new AddressBook(addrs, scheme, () => this.#env.random());
    this.#probes = new Probes(this.#env.probe);
    this.#cfg = {
      ...cfg,
      reconnect: cfg.reconnect ?? true,
      timeout: positive(cfg, "timeout", 5_000, MAX_TIMEOUT),
      dialTimeout: positive(cfg, "dialTimeout", 3_000),
      loginTimeout: positive(cfg, "loginTimeout", 10_000),
      backoffMin: positive(cfg, "backoffMin", 50),
      backoffMax: positive(cfg, "backoffMax", 5_000),
      queueBytes: positive(cfg, "queueBytes", 4 << 20),
      maxInFlight: positive(cfg, "maxInFlight", 4096),
    };
    this.#times = new LoginTimes(this.#cfg, cfg);
    this.#link = {
      id: cfg.client,
      session: () => this.#cur,
      maxPayload: () => this.#maxPayload,
      stopping: () => this.#stopping,
      checkAlive: () => this.#checkAlive(),
      ask: (frame, answered) => this.#ask(frame, answered),
      askUrgently: (frame, answered) => this.#askUrgently(frame, answered),
      emit: (type, event) => this.#emit(type, event),
      followsRevisions: () => Boolean(this.#inbox || this.#listeners.get("revision")?.size),
      message: (f) => this.#message(f),
    };
    this.#watches = new Watches(this.#link);
    this.#stored = new Stored(this.#link, cfg.sync, this.#cfg.maxInFlight);
    for (const g of cfg.groups ?? []) this.#want(this.#groups, checkTo("group", g));
    if (this.#groups.size > MAX_GROUPS) throw new RangeError(`groups: a client may be in ${MAX_GROUPS} at most`);
    this.#instance = randomID();
  }

  get id() {
    return this.#cfg.client;
  }
  get user() {
    return userOf(this.id);
  }
  get inbox() {
    this.#inbox ??= new InboxView(this, this.#stored, this.#env);
    return this.#inbox.api;
  }
  connection = Object.freeze({
    subscribe: this.#connection.subscribe,
    getSnapshot: this.#connection.getSnapshot,
    getServerSnapshot: this.#connection.getServerSnapshot,
  });
  get state() {
    return this.#connection.getSnapshot();
  }
  get groups() {
    return [...this.#groups.keys()];
  }
  /** Resolves when the client has ended. error then says why. */
  get done() {
    return this.#done.promise;
  }
  get error() {
    return this.#error;
  }
  get pending() {
    return this.#pending.size;
  }
  get addrs() {
    return this.#book.all();
  }

  /**
   * Calls f for each event of a type, until the returned function is called. Unknown frame types
   * are events too.
   */
  on(type, f) {
    if (typeof f !== "function") throw new TypeError("on: want a function that gets the events");
    let set = this.#listeners.get(type);
    if (!set) this.#listeners.set(type, (set = new Set()));
    set.add(f);
    return () => set.delete(f);
  }

  #emit(type, arg) {
    return [...(this.#listeners.get(type) ?? [])].map((f) => tell(f, arg));
  }

  #checkAlive() {
    if (this.#error) throw this.#error;
  }

  connect(options) {
    const signal = options?.signal ?? undefined;
    if (this.#error) return quietly(Promise.reject(this.#error));
    if (signal && typeof signal.addEventListener !== "function") return Promise.reject(new ImrouteError(codes.bad_request, "signal: want an AbortSignal"));
    if (this.#up) return this.#up.promise;
    this.#up = withResolvers();
    quietly(this.#up.promise);
    const abandon = () => {
      const last = this.#lastClosed ?? this.state;
      const why = last.code ? `; last: ${last.reason}${last.text ? ` (${last.text})` : ""}` : "";
      this.#stop(ending(codes.bye, `login did not succeed in time${why}`));
      this.#act();
    };
    if (signal?.aborted) {
      abandon();
      return this.#up.promise;
    }
    signal?.addEventListener("abort", abandon, { once: true });
    const settle = () => signal?.removeEventListener("abort", abandon);
    this.#up.promise.then(settle, settle);
    this.#hookBrowser();
    this.#plan = this.#book.all();
    this.#dueAt = this.#env.now();
    this.#act();
    return this.#up.promise;
  }

  send(to, payload, options = {}) {
    return this.#send(to, payload, options, {});
  }

  /** Sends a message whose frame has further fields. */
  #send(to, payload, options, fields) {
    return new Promise((resolve, reject) => {
      const data = encodeData(options.data);
      const { kind = "client", key, keep = key !== undefined || data !== "", ack = "owner", refs = [], timeout = this.#cfg.timeout, signal, traceparent = "" } = options;
      warnOfUnknownOptions("send", options);
      if (refs.length > 0 && !keep) throw new ImrouteError(codes.bad_request, "only stored messages pass others on: send with keep");
      if (keep) checkConversation({ kind, to });
      const traced = typeof traceparent === "string" && /^[ -~]+$/.test(traceparent) && traceparent.length <= MAX_TRACE; // the node drops other invalid values
      const more = { ...fields, ...(keep && { keep: true, refs: checkRefs(refs) }), ...(traced && { traceparent }) };
      if (options.once && kind === "client" && !keep) more.once = true; // other messages never arrive twice
      if (data) {
        if (!keep || refs.length > 0) throw new ImrouteError(codes.bad_request, "data needs keep, and a message without refs");
        more.data = data;
      }
      if (key !== undefined) {
        if (!keep || typeof key !== "string" || !key) throw new ImrouteError(codes.bad_request, "key needs keep, and a text that is not empty");
        more.instance = keyNumber(key);
      }
      this.#post({ kind, to, ack: keep ? "owner" : ack, timeout, signal, payload: encodePayload(payload), more, resolve, reject });
    });
  }

  /** Queues a message. Throws if the message can never be sent, or if there is no room. */
  #post({ kind = "client", to, ack = "owner", timeout = this.#cfg.timeout, signal, payload, more, ask, resolve, reject }) {
    checkTo(kind, to);
    if (!ACKS.has(ack)) throw new ImrouteError(codes.bad_request, `ack ${JSON.stringify(ack)}: want none, owner or client`);
    checkTimeout(timeout);
    checkSignal(signal);
    this.#checkAlive();
    const { size, field, value } = payload;
    if (size > this.#maxPayload) throw new ImrouteError(codes.too_large, `payload of ${size} bytes: the cluster takes ${this.#maxPayload} at most`);
    const cost = size + (more?.data?.length ?? 0) + byteLength(to) + COST;
    if ((this.#bytes > 0 && this.#bytes + cost > this.#cfg.queueBytes) || (ack !== "none" && this.#inFlight >= this.#cfg.maxInFlight)) {
      throw new ImrouteError(codes.overloaded, "too much is waiting in this client: wait for results, or raise queueBytes or maxInFlight");
    }
    const frame = { type: "send", id: String(++this.#counter), to };
    if (kind !== "client") frame.kind = kind;
    if (ack !== "none") frame.ack = ack;
    if (more) Object.assign(frame, more);
    frame[field] = value;
    const now = this.#env.now();
    const p = { id: frame.id, frame, size, cost, ack, once: kind === "service" || frame.once === true, over: null, start: now, deadline: now + timeout, tries: 0, resolve, reject, signal, onAbort: null };
    if (signal && ack !== "none") {
      p.onAbort = () => this.#settle(p, p.tries ? codes.timeout : codes.unavailable, { text: "aborted", cause: signal.reason });
      signal.addEventListener("abort", p.onAbort, { once: true });
    }
    if (ask) this.#asks.set((ask.id = p.id), ask);
    this.#pending.set(p.id, p);
    this.#bytes += cost;
    if (ack !== "none") {
      if (this.#inFlight++ === 0) this.#askingSince = now;
    } else {
      resolve({ code: 0, reason: "none", id: p.id, node: "", count: 0, missed: 0, missedIds: [], seq: "", at: "", text: "", rtt: 0 });
    }
    this.#soonest = Math.min(this.#soonest, p.deadline);
    this.#unsent.add(p);
    this.#flush();
    this.#schedule();
  }

  request(to, payload, options = {}) {
    if (typeof to?.type === "string") return this.exchange(to, payload);
    return new Promise((resolve, reject) => {
      const { kind = "client", timeout = this.#cfg.timeout, signal } = options;
      warnOfUnknownOptions("request", options);
      if (kind !== "client" && kind !== "service") throw new ImrouteError(codes.bad_request, `a request goes to a client or a service, not to ${JSON.stringify(kind)}`);
      if (this.#asks.size >= this.#cfg.maxInFlight) throw new ImrouteError(codes.overloaded, "too many requests wait for an answer: wait for some, or raise maxInFlight");
      const start = this.#env.now();
      const ask = { id: "", kind, to, start, timer: null, signal, onAbort: null, resolve, reject };
      const had = () => {
        if (this.#asks.get(ask.id) !== ask) return; // the answer came first
        const give = (text, cause) => this.#answerWith(ask, new ImrouteError(codes.timeout, text, cause && { cause }));
        const left = Math.max(0, start + timeout - this.#env.now());
        ask.timer = this.#env.setTimeout(() => give("it was handed over, but not answered within the time-out"), Math.min(left, 2 ** 31 - 1));
        if (!signal) return;
        if (signal.aborted) return give("aborted", signal.reason);
        ask.onAbort = () => give("aborted", signal.reason);
        signal.addEventListener("abort", ask.onAbort, { once: true });
      };
      const oldNode = this.#cur !== null && this.#cur.revision < REQUEST_REVISION;
      const more = kind === "client" ? { ...(!oldNode && { request: true }), ...(options.once && { once: true }) } : undefined;
      this.#post({ kind, to, timeout, signal, payload: encodePayload(payload), more, ask, resolve: had, reject: (err) => this.#answerWith(ask, err) });
    });
  }

  /** Ends a request with a Reply or an error. The first one counts. */
  #answerWith(ask, outcome) {
    if (this.#asks.get(ask.id) !== ask) return;
    this.#asks.delete(ask.id);
    if (ask.timer !== null) this.#env.clearTimeout(ask.timer);
    if (ask.onAbort) ask.signal.removeEventListener("abort", ask.onAbort);
    const p = this.#pending.get(ask.id); // its result no longer matters
    if (p) {
      if (p.tries) this.#late.set(p.id, true);
      this.#drop(p);
    }
    if (outcome instanceof Error) ask.reject(outcome);
    else ask.resolve(outcome);
  }

  watch(ids, f, options) {
    return this.#watches.watch(ids, f, options);
  }

  watchFriends(f, options) {
    return this.#watches.watchFriends(f, options);
  }

  watchGroup(group, f, options) {
    return this.#watches.watchGroup(group, f, options);
  }

  unwatch(ids) {
    this.#watches.unwatch(ids);
  }

  async serve(name, handler, { capacity = SERVICE_LOAD } = {}) {
    checkTo("service", name);
    if (typeof handler !== "function") throw new TypeError("serve: want a function that answers");
    if (!Number.isInteger(capacity) || capacity < 1 || capacity > MAX_SERVICE_LOAD) throw new ImrouteError(codes.bad_request, `capacity ${capacity}: want 1 to ${MAX_SERVICE_LOAD}`);
    this.#checkAlive();
    if (this.#services.has(name)) throw new ImrouteError(codes.refused, `this client serves ${name} already`);
    const m = this.#want(this.#services, name, { handler, capacity, open: new Set() });
    await this.#joined(m);
    return (options) => this.#unserve(m, options);
  }

  async join(group) {
    checkTo("group", group);
    this.#checkAlive();
    if (!this.#groups.has(group) && this.#groups.size >= MAX_GROUPS) throw new ImrouteError(codes.refused, `a client may be in ${MAX_GROUPS} groups at most`);
    const m = this.#want(this.#groups, group);
    if (!m.member) await this.#joined(m);
  }

  async leave(group) {
    checkTo("group", group);
    this.#checkAlive();
    this.#unwant(this.#groups.get(group), new ImrouteError(codes.left, "left again before it was joined"));
    if (!this.#cur) return; // a client without a session is in no group
    const answer = withResolvers();
    this.#ask({ type: "leave", to: group }, answer.resolve);
    const f = await answer.promise;
    if (f && number(f.code) !== codes.left) throw new ImrouteError(number(f.code), text(f.text));
  }

  conversations(page) {
    return this.#stored.list(page);
  }

  history(conversation, page) {
    return this.#stored.history(conversation, page);
  }

  /**
   * @param {import("../imroute.js").Message} message
   * @param {string} key
   * @returns {boolean}
   */
  hasKey(message, key) {
    return message.instance === this.#stored.keys.instanceOf(key);
  }

  markRead(conversation, seq, options) {
    return this.#stored.changeMessage("mark", conversation, seq, options);
  }

  recall(conversation, seq, options) {
    return this.#stored.changeMessage("recall", conversation, seq, options);
  }

  edit(conversation, seq, payload, options) {
    return this.#stored.edit(conversation, seq, payload, options);
  }

  react(conversation, seq, key, options) {
    return this.#stored.changeReaction("react", conversation, seq, key, options);
  }

  unreact(conversation, seq, key, options) {
    return this.#stored.changeReaction("unreact", conversation, seq, key, options);
  }

  reactors(conversation, seq, key, page) {
    return this.#stored.reactors(conversation, seq, key, page);
  }

  async stream(conversation, options = {}) {
    const of = checkConversation(conversation);
    warnOfUnknownOptions("stream", options);
    const { key, data, refs, traceparent, timeout, signal } = options;
    const fields = openingOf(options);
    const sending = { kind: of.kind, keep: true, key, data, refs, traceparent, timeout, signal };
    const { seq, claim } = await this.#send(of.to, "", sending, fields);
    this.#checkAlive();
    const author = fields.exclusive ? fields.author : undefined;
    const setData = (value, call) => this.#stored.setData(of, seq, value, call, author);
    const opened = { of, seq, claim, author, stoppable: Boolean(fields.stoppable_by), setData };
    const writer = new StreamWriter(this.#link, this.#env, opened, signal);
    this.#streams.add(writer);
    writer.done.then(() => this.#streams.delete(writer));
    return writer.api;
  }

  stop(conversation, seq, options) {
    return this.#stored.stop(conversation, seq, options);
  }

  setData(conversation, seq, data, options) {
    return this.#stored.setData(conversation, seq, data, options);
  }

  setMuted(conversation, muted, options) {
    return this.#stored.setMuted(conversation, muted, options);
  }

  setOwnData(conversation, data, options) {
    return this.#stored.setOwnData(conversation, data, options);
  }

  unread(options) {
    return this.#stored.unread(options);
  }

  roster(group, page) {
    return this.#stored.roster(group, page);
  }

  joinForGood(group, options) {
    return this.#stored.changeMembership("join", group, options);
  }

  leaveForGood(group, options) {
    return this.#stored.changeMembership("leave", group, options);
  }

  block(user, options) {
    return this.#stored.changeBlock("block", user, options);
  }

  unblock(user, options) {
    return this.#stored.changeBlock("unblock", user, options);
  }

  blocked(options) {
    return this.#stored.blocked(options);
  }

  exchange(frame, options) {
    return new Promise((resolve, reject) => {
      const timeout = options?.timeout ?? this.#cfg.timeout;
      checkFrame(frame);
      checkTimeout(timeout);
      this.#checkAlive();
      if (!this.#cur) throw new ImrouteError(codes.connection_lost, "no session at the moment");
      if (this.#cur.stream) checkBinary(frame);
      this.#cur.exchanged = true;
      const t = this.#env.setTimeout(() => {
        this.#asked.set(id, () => {}); // a late answer is ignored
        reject(new ImrouteError(codes.timeout, "no answer within the time-out"));
      }, Math.min(timeout, 2 ** 31 - 1));
      const id = this.#ask(frame, (f) => {
        this.#env.clearTimeout(t);
        if (!f) reject(new ImrouteError(codes.connection_lost, "the session ended before the answer"));
        else resolve({ ...f, reason: codeName(f.code) });
      });
    });
  }

  move(addr) {
    return new Promise((resolve, reject) => {
      this.#checkAlive();
      if (!this.#up) throw new ImrouteError(codes.bad_request, "connect first");
      const a = parseAddress(String(addr), secure(this.#cur?.addr ?? this.#book.configured[0]) ? "wss" : "ws");
      if (!a) throw new ImrouteError(codes.bad_request, `${JSON.stringify(addr)}: want host:port, ws://host:port or wss://host:port`);
      if (!this.#book.all().includes(a)) this.#book.learn([a], a);
      this.#moving?.reject(new ImrouteError(codes.superseded, "another move began"));
      this.#moving = null;
      if (this.#cur?.addr === a && !this.#next) return resolve(this.#cur.node);
      const old = this.#next;
      if (old) this.#end(old, ending(codes.superseded, "another move began"));
      this.#moving = { resolve, reject };
      this.#plan = [a, ...this.#plan.filter((p) => p !== a)];
      this.#tried = [];
      this.#dueAt = this.#env.now();
      this.#act();
    });
  }

  /**
   * @param {string} token
   * @returns {Promise<void>}
   */
  async renew(token) {
    if (typeof token !== "string" || token === "" || byteLength(token) > MAX_TOKEN) throw new ImrouteError(codes.bad_token, `token: want a string of 1 to ${MAX_TOKEN} bytes`);
    this.#checkAlive();
    this.#cfg.token = token;
    const s = this.#cur;
    if (!s || s.tokenEnds === NEVER) return;
    const f = await new Promise((resolve) => this.#ask({ type: "renew", token }, resolve));
    if (!f || s !== this.#cur) return; // the next login has a token
    if (number(f.code) !== codes.ok) {
      if (this.#cfg.token === token) this.#cfg.token = s.token;
      throw new ImrouteError(number(f.code), text(f.text));
    }
    s.token = token;
    this.#tokenLasts(s, f);
    if (!number(f.count)) return;
    // The permissions have changed: find out which watches and conversations they allow.
    this.#watches.askAgain();
    this.#stored.readAgain();
  }

  /** @param {boolean} background */
  setInBackground(background) {
    if (typeof background !== "boolean") throw new TypeError("setInBackground: want true or false");
    if (background === this.#inBackground) return;
    this.#inBackground = background;
    if (!background) this.#resume({ type: "ping", foreground: true });
    else if (this.#cur) this.#write(this.#cur, { type: "ping", background });
  }

  close(options) {
    const timeout = options?.timeout ?? 3_000;
    if (typeof timeout !== "number" || !(timeout >= 0)) return Promise.reject(new ImrouteError(codes.bad_request, "timeout: want a number of milliseconds"));
    if (!this.#stopping) {
      this.#error ??= new ImrouteError(codes.bye, "the client was closed");
      this.#stopping = true;
      for (const s of [...this.#live]) if (s !== this.#cur) this.#end(s, ending(codes.bye, ""));
      this.#bye = this.#cur !== null;
      this.#byeBy = this.#env.now() + timeout;
      this.#act();
    }
    return this.done;
  }

  /** Says bye and waits for nothing, for a page that goes away. */
  abandon() {
    if (!this.#stopping) {
      this.#flush();
      if (this.#cur?.open) this.#write(this.#cur, { type: "bye" });
      this.#stop(ending(codes.bye, "the client was closed"));
      this.#act();
    }
  }

  // ---- timers -----------------------------------------------------------------------------------

  #act() {
    if (this.#finished) return;
    const now = this.#env.now();
    this.#expire(now);
    if (this.#dueAt <= now && !this.#next && !this.#stopping) this.#login(now);
    for (const s of [...this.#live]) {
      if ((s.phase !== "login" && s.phase !== "superseded") || s.deadline > now) continue;
      if (s.phase === "superseded") this.#end(s, ending(codes.superseded, "not closed by its node"));
      else this.#end(s, ending(codes.login_timeout, s.open ? "no answer to login in time" : "no connection in time"));
    }
    if (this.#cur) this.#heartbeat(this.#cur, now);
    if (this.#cur?.renewAt <= now) this.#renewFromSource(this.#cur);
    this.#flush();
    if (this.#bye && this.#cur?.open && this.#unsent.size === 0) {
      this.#bye = false;
      this.#write(this.#cur, { type: "bye" });
      this.#byeBy = Math.min(this.#byeBy, now + LINGER_BYE);
    }
    if (this.#byeBy <= now) {
      this.#byeBy = NEVER;
      for (const s of [...this.#live]) this.#end(s, ending(codes.bye, ""));
    }
    if (this.#stopping && this.#live.size === 0) this.#finish();
    this.#schedule();
  }

  #schedule() {
    if (this.#finished) return;
    let at = Math.min(this.#byeBy, this.#soonest);
    if (!this.#next && !this.#stopping) at = Math.min(at, this.#dueAt);
    for (const s of this.#live) if (s.phase === "login" || s.phase === "superseded") at = Math.min(at, s.deadline);
    if (this.#cur) at = Math.min(at, this.#cur.renewAt, ...this.#heartbeatTimes(this.#cur));
    const now = this.#env.now();
    if (this.#cur?.open && this.#unsent.size > 0) at = Math.min(at, now + DRAIN_POLL);
    if (at === this.#wakeAt && this.#timer !== null) return;
    if (this.#timer !== null) this.#env.clearTimeout(this.#timer);
    this.#timer = null;
    this.#wakeAt = at;
    if (at === NEVER) return;
    const wake = () => {
      this.#timer = null;
      this.#act();
    };
    this.#timer = this.#env.setTimeout(wake, Math.min(Math.max(0, Math.ceil(at - now)), 2 ** 31 - 1));
  }

  /**
   * Checks all timers at once: the timers of hidden pages are slow, and a network may have come
   * back.
   */
  #hookBrowser() {
    const add = globalThis.addEventListener;
    if (typeof add !== "function" || !globalThis.document) return;
    let stopTicker = () => {};
    const tick = () => {
      if (this.#wakeAt <= this.#env.now()) this.#act();
    };
    const visibility = () => {
      stopTicker();
      stopTicker = () => {};
      if (document.visibilityState === "hidden" && this.#cfg.background) stopTicker = startTicker(tick);
      tick();
    };
    const online = () => {
      if (this.#dueAt !== NEVER && !this.#stopping) {
        this.#dueAt = this.#env.now();
        this.#act();
      }
    };
    const hooks = new AbortController();
    const shown = () => document.visibilityState === "visible" && this.#resume({ type: "ping" });
    document.addEventListener("visibilitychange", visibility, { signal: hooks.signal });
    document.addEventListener("visibilitychange", shown, { signal: hooks.signal });
    globalThis.addEventListener("online", online, { signal: hooks.signal });
    visibility();
    this.#unhook = () => {
      stopTicker();
      hooks.abort();
    };
  }

  /**
   * Gets a working session without delay, because the user is back. The application may have been
   * suspended, and its connection may have died unnoticed.
   * @param {{type: "ping", foreground?: true}} ping
   */
  #resume(ping) {
    const s = this.#cur;
    if (s) this.#write(s, ping);
    if (!this.#up || this.#stopping) return;
    const now = this.#env.now();
    this.#failures = 0;
    if (s) {
      const silence = Math.max(now - s.heard, Date.now() - s.heardOn);
      s.answerBy = Math.min(s.answerBy, silence > s.idle ? now : now + ANSWER_WITHIN);
    }
    const dial = this.#next;
    if (!s && dial && !dial.opened && !this.#moving && now - dial.began > ANSWER_WITHIN) {
      this.#end(dial, ending(codes.connection_lost, "no connection while the application was away"));
    }
    if (this.#dueAt !== NEVER) this.#dueAt = Math.min(this.#dueAt, Math.max(now, this.#notBefore));
    this.#act();
  }

  /**
   * When to ping the node, when to look for another one, and when to give it up.
   *
   * A ping is due when nothing was sent or heard for a third of the idle time, and once a minute to
   * hear the node's clock. Silence after it may be a dead node, or a line that stalls. So the session
   * stays for 1.5 times the idle time: TCP may need over twice as long as the stall has lasted.
   * Once the pong is overdue, the client tries a login beside the session, unless a large frame would
   * have to begin again. Without reconnect it ends instead, so that the application can act. A client
   * pings sooner if it awaits results, or if its application has just returned.
   */
  #heartbeatTimes(s) {
    const third = s.idle / 3;
    const way = (s.ahead + s.coming) / SLOWEST_WAY;
    let ping = Math.min(Math.max(s.pinged, Math.min(s.wrote, s.heard)) + third, s.pinged + CLOCK_AGE / 2);
    let look = NEVER;
    const mayLook = s.open && !s.suspect && !s.insideFrame && !this.#pending.has(s.large);
    if (mayLook && this.#inFlight > 0) {
      const ask = Math.max(this.#askingSince, s.since, s.heard, s.busyUntil) + ASK_AFTER;
      if (s.asked === NEVER) ping = Math.min(ping, ask);
      look = Math.max(s.asked, ask) + ANSWER_WITHIN + way;
    }
    if (this.#env.pingEvery) ping = s.pinged + this.#env.pingEvery; // set by imroute/holder
    if (mayLook) look = Math.min(look, Math.max(s.asked + s.pongWithin + way, s.busyUntil));
    const dead = Math.max(s.asked + third, s.heard + 1.5 * s.idle) + way;
    if (s.doubt !== NEVER) return [NEVER, NEVER, s.doubt + GRACE];
    if (!this.#cfg.reconnect) return [ping, NEVER, Math.min(look, dead)];
    return [ping, mayLook ? Math.min(look, s.answerBy + way) : NEVER, dead];
  }

  #heartbeat(s, now) {
    const backlog = s.buffered;
    if (backlog < s.backlog) { // the network still accepts bytes: the node is slow, not dead
      s.ahead = Math.max(s.ahead, backlog);
      if (s.asked !== NEVER) s.asked = now;
    }
    s.backlog = backlog;
    const [ping, look, dead] = this.#heartbeatTimes(s);
    if (dead <= now && s.doubt !== NEVER) return this.#end(s, ending(codes.idle_timeout, UNHEARD));
    if (dead <= now) s.doubt = now;
    if (look <= now) this.#suspect(s, now);
    if (ping > now || s.doubt !== NEVER) return;
    s.pinged = now;
    if (s.asked === NEVER) {
      s.asked = now;
      s.pongWithin = this.#cfg.reconnect ? ANSWER_WITHIN + 2 * s.lag + this.#env.random() * IDLE_SPREAD : s.idle / 3;
      s.ahead = Math.max(backlog, s.unheard); // bytes that left the browser may still be on their way
    }
    this.#write(s, { type: "ping" });
  }

  /** Plans a login beside a silent session. */
  #suspect(s, now) {
    s.suspect = true;
    if (s.heard - s.since >= STABLE_AFTER && s.heard - s.suspected >= s.idle) this.#failures = 0;
    s.suspected = now;
    if (this.#next || this.#dueAt !== NEVER) return;
    // After a suspension, the connection is more likely at fault than the node.
    this.#plan = this.#book.plan(s.addr, s.answerBy === NEVER ? "retry-elsewhere" : "retry-here", []);
    this.#tried = [];
    this.#dueAt = now + Math.max(GRACE, this.#backoff(this.#failures++));
  }

  /** Calls that login off, because the node was heard. One that has been sent may have taken over. */
  #trust(s) {
    s.suspect = false;
    if (s !== this.#cur || this.#leaving || this.#moving) return;
    this.#dueAt = NEVER;
    if (this.#next?.spare && !this.#next.opened) this.#end(this.#next, ending(codes.superseded, "the former session lives"));
  }

  // ---- tokens -----------------------------------------------------------------------------------

  /**
   * Notes how long the session's token lasts, and plans its renewal.
   * @param {Session} s
   * @param {{token_ms?: number}} f a welcome, or the result of a renewal
   */
  #tokenLasts(s, f) {
    if (number(f.token_ms)) s.tokenEnds = this.#env.now() + f.token_ms;
    this.#planRenewal(s);
  }

  /** @param {Session} s */
  #planRenewal(s) {
    if (!this.#cfg.tokenSource || s.tokenEnds === NEVER) return;
    const now = this.#env.now();
    s.renewAt = now + renewIn(s.tokenEnds - now);
    this.#schedule();
  }

  /** @param {Session} s */
  async #renewFromSource(s) {
    this.#planRenewal(s); // the next try, should this one fail or hang
    try {
      const token = await this.#cfg.tokenSource({ signal: s.cancel.signal });
      const overdue = s.tokenEnds <= this.#env.now();
      if (s === this.#cur && (token !== s.token || overdue)) await this.renew(token);
    } catch {
      // If the token expires meanwhile, the next login reports the reason.
    }
  }

  // ---- sessions ---------------------------------------------------------------------------------

  #login(now) {
    if (this.#plan.length === 0 && this.#book.balanced) this.#plan = this.#book.throughBalancer([]);
    if (this.#plan.length === 0) {
      this.#tried = [];
      this.#plan = this.#welcomed ? this.#book.shuffle(this.#book.all()) : this.#book.all();
      if (this.#cur && this.#leaving && this.#plan.length > 1) this.#plan = this.#plan.filter((a) => a !== this.#cur.addr);
    }
    const addr = this.#plan.shift();
    this.#tried.push(addr);
    this.#dueAt = NEVER;
    const s = new Session(addr, ++this.#attempt, now + this.#times.login);
    s.began = now;
    s.spare = Boolean(this.#cur?.suspect) && !this.#leaving && !this.#moving;
    // A balancer may lead to the node again that asked to go elsewhere.
    if (this.#cur && this.#leaving && codeClass(this.#leaving) === "retry-elsewhere") s.avoid = this.#cur.node;
    // The kernel accepts connections for a process that hangs: try the others soon. The address of a
    // living session is only slow.
    s.patience = this.#plan.length > 0 && (s.spare || this.#cur?.addr !== addr) ? this.#times.login / 2 : this.#times.login;
    this.#next = s;
    this.#live.add(s);
    if (!this.#cur) this.#report({ kind: "connecting", addr });
    this.#dial(s);
  }

  async #dial(s) {
    if (this.#probes.needed(s.addr, s.began)) {
      const { deadline } = s;
      s.deadline = s.began + this.#times.dial;
      if (!(await this.#probes.answers(s.addr, s.cancel.signal))) return this.#end(s, ending(codes.connection_lost, unanswered()));
      if (s.ended) return;
      s.deadline = deadline;
    }
    let token = this.#cfg.token;
    if (this.#cfg.tokenSource) {
      try {
        token = await this.#cfg.tokenSource({ signal: s.cancel.signal });
        if (token && typeof token !== "string") throw new TypeError(`it returned a value of type ${typeof token}: want the token as a string`);
      } catch (err) {
        const known = err instanceof ImrouteError;
        return this.#end(s, ending(known ? err.code : codes.bad_token, `asking tokenSource: ${err?.message ?? err}`, { here: true, final: known && err.class === "final" }));
      }
    }
    if (s.ended) return;
    let ws;
    try {
      // JSON comes first for proxies that take the first offer.
      ws = new this.#env.WebSocket(s.addr, this.#cfg.binary ? [SUBPROTOCOL, BINARY_SUBPROTOCOL] : SUBPROTOCOL);
    } catch (err) {
      return this.#end(s, ending(codes.connection_lost, String(err?.message ?? err)));
    }
    s.ws = ws;
    s.deadline = this.#env.now() + this.#times.dial;
    this.#schedule();
    let silence = unanswered(this.#env.origin);
    ws.onopen = () => {
      if (s.ended) return;
      s.begin();
      this.#probes.opened(s.addr, s.cancel.signal);
      silence = unanswered();
      s.deadline = this.#env.now() + s.patience;
      this.#schedule();
      const login = { type: "login", version: PROTOCOL_VERSION, client: this.#cfg.client, instance: this.#instance, attempt: String(s.attempt), progress: true };
      if (this.#cfg.tenant) login.tenant = this.#cfg.tenant;
      if (token) login.token = s.token = token;
      if (this.#cfg.returnIfFree && this.#welcomed) login.if_free = true;
      if (s.avoid) login.node = s.avoid;
      s.groups = loginGroups(this.groups);
      if (s.groups.length) login.groups = s.groups;
      if (this.#stored.syncs) login.keep = true;
      this.#write(s, login);
    };
    ws.onmessage = (e) => this.#heard(s, e.data);
    // Node.js 20 reports no close after a failed dial, and the package ws throws without a listener.
    ws.onerror = () => {
      if (!s.up) this.#end(s, ending(codes.connection_lost, silence));
    };
    ws.onclose = (e) => {
      // From 4000 on: the code of a kick that may have been lost.
      if (e.code >= 4000 && e.code < 5000) this.#end(s, ending(e.code - 4000, e.reason, { told: true }));
      else this.#end(s, ending(codes.connection_lost, e.reason || (s.up ? "the connection broke" : silence)));
    };
  }

  #write(s, frame) {
    if (!s.open) return;
    try {
      const message = s.encode(frame);
      s.ws.send(message);
      s.wrote = this.#env.now();
      s.unheard += message.length;
    } catch (err) {
      this.#end(s, ending(codes.connection_lost, String(err?.message ?? err)));
    }
  }

  #heard(s, data) {
    if (s.ended) return;
    s.heard = this.#env.now();
    s.heardOn = Date.now();
    s.unheard = 0;
    if (s.asked !== NEVER) s.lag = Math.min(s.heard - s.asked, MAX_LAG);
    s.asked = s.doubt = s.answerBy = NEVER;
    if (s.suspect) this.#trust(s);
    if (s.ended) return;
    if (s.phase === "superseded") s.deadline = s.heard + DRAIN_OLD;
    if (s.phase === "arriving") {
      s.hold(data);
      if (s.heldSize > MAX_HELD) for (const o of [...this.#live]) if (o.phase === "superseded") this.#end(o, ending(codes.superseded, "the new session has too much to say"));
    } else {
      this.#read(s, data);
    }
    this.#schedule();
  }

  #read(s, data) {
    s.coming = 0;
    try {
      for (let f = s.frameOf(data); f; f = s.nextFrame()) {
        if (s.up) this.#handle(s, f);
        else this.#answerToLogin(s, f);
      }
    } catch (err) {
      if (!(err instanceof Malformed) && !(err instanceof SyntaxError)) throw err;
      this.#end(s, ending(codes.protocol_error, err.message));
    }
  }

  #answerToLogin(s, f) {
    switch (f.type) {
      case "waiting": {
        const left = Math.min(number(f.timeout_ms), MAX_AFTER);
        s.deadline = this.#env.now() + left + this.#cfg.loginTimeout;
        if (!this.#cur) this.#report({ kind: "waiting", addr: s.addr, leftMs: left });
        return;
      }
      case "kick":
        return this.#end(s, kicked(f));
      case "pong":
        return;
      case "welcome":
        this.#hearClock(s, f);
        return this.#welcome(s, f);
    }
    throw new Malformed(`${f.type} in answer to login`);
  }

  /** Notes the node's clock. The fastest frame of the last minutes counts, as if it had taken no time. */
  #hearClock(s, f) {
    const now = this.#env.now();
    const ahead = number(f.clock) - now;
    if (!f.clock || (ahead <= s.clockAhead && now - s.clockHeard < CLOCK_AGE)) return;
    s.clockAhead = ahead;
    s.clockHeard = now;
  }

  #welcome(s, f) {
    s.epoch = u64(f, "epoch");
    if (s.epoch === 0n) throw new Malformed("welcome without an epoch");
    if (s.epoch < this.#epoch) {
      throw new Malformed(`welcomed with epoch ${s.epoch} although ${this.#epoch} was seen: another cluster, or one set back to old data; if that is meant, start this client anew`);
    }
    s.instance = u64(f, "instance").toString();
    s.deadline = NEVER;
    if (this.#cur?.suspect) this.#end(this.#cur, ending(codes.idle_timeout, UNHEARD)); // there is nothing to wait for
    if (s.ended) return;
    s.node = text(f.node);
    s.revision = number(f.revision);
    s.idle = Math.max(number(f.idle_ms) || DEFAULT_IDLE, MIN_IDLE);
    s.maxPayload = number(f.max_payload) || MAX_PAYLOAD;
    this.#book.welcomed(s.addr, text(f.addr));
    this.#book.learn(texts(f.addrs), s.addr);
    this.#next = null;
    this.#dueAt = NEVER;
    this.#leaving = 0;
    this.#plan = [];
    this.#tried = [];
    this.#here = 0;
    s.up = this.#welcomed = true;
    this.#times.answered();
    s.since = this.#env.now();
    s.phase = "arriving";
    if (this.#cur) {
      this.#cur.phase = "superseded";
      this.#cur.deadline = s.since + DRAIN_OLD;
    }
    this.#cur = s;
    this.#maxPayload = s.maxPayload;
    this.#sender = s.instance;
    if (this.#inBackground) this.#write(s, { type: "ping", background: true });
    this.#joinAll(s);
    this.#tokenLasts(s, f);
    const newer = this.#cfg.tokenSource ? "" : this.#cfg.token;
    if (newer && newer !== s.token) this.renew(newer).catch(() => {}); // renew came during the login
    for (const m of this.#services.values()) this.#askJoin(m);
    this.#watches.welcomed();
    this.#stored.keys.welcomed(f, { instance: this.#instance, tenant: this.#cfg.tenant });
    this.#stored.welcomed();
    this.#resendAll(s);
    this.#moving?.resolve(s.node);
    this.#moving = null;
    this.#arrive();
    this.#report({ kind: "connected", addr: s.addr, node: s.node, epoch: s.epoch.toString() });
    this.#up.resolve();
    this.#flush();
  }

  /**
   * The new session delivers when the former one is read to its end. Otherwise messages of the
   * former one would count as old.
   */
  #arrive() {
    const s = this.#cur;
    if (!s || s.phase !== "arriving") return;
    for (const o of this.#live) if (o.phase === "superseded") return;
    s.phase = "current";
    if (s.epoch > this.#epoch) this.#epoch = s.epoch;
    const held = s.held;
    s.held = [];
    for (const data of held) if (!s.ended) this.#read(s, data);
  }

  #handle(s, f) {
    switch (f.type) {
      case "deliver":
        return this.#deliver(s, f);
      case "result":
        return this.#result(s, f);
      case "presence":
        if (s === this.#cur) this.#watches.saw(f); // the next session reports all states again
        return;
      case "members":
        if (s === this.#cur) this.#watches.sawMembers(f); // the next session begins with a new list
        return;
      case "leave":
        if (f.kind === "group") return this.#stored.changed(f); // the user has left for good, perhaps long ago
        if (s === this.#cur) this.#left((f.kind === "service" ? this.#services : this.#groups).get(text(f.to)), f);
        return;
      case "head":
        if (!f.id) return this.#stored.changed(f);
        if (s === this.#cur) this.#stored.part(f); // of a list
        return;
      case "mark":
      case "recall":
        return this.#stored.changed(f);
      case "edit":
      case "append":
      case "restart":
      case "data":
      case "react":
      case "unreact":
        return this.#stored.revised(f);
      case "room":
        return this.#stored.roomChanged(f);
      case "prefer":
        return this.#stored.preferred(f);
      case "reset":
        return this.#stored.reset(f);
      case "entry":
      case "blocked":
      case "reactions":
      case "roster":
        if (s === this.#cur) this.#stored.part(f);
        return;
      case "pong":
        this.#hearClock(s, f);
        if (this.#cfg.reconnect) s.busyUntil = s.heard + Math.min(number(f.retry_ms), s.idle / 3);
        s.coming = Math.min(number(f.count), 4 * s.maxPayload + MAX_HEADER);
        return;
      case "kick":
        return this.#end(s, kicked(f));
      case "goaway":
        return this.#goaway(s, f);
    }
    if (MISPLACED.has(f.type)) throw new Malformed(`${f.type} out of place`);
    if (!EVENTS.has(f.type)) this.#emit(f.type, f);
    this.#emit("frame", f);
  }

  /** Looks for another node while the session continues. */
  #goaway(s, f) {
    if (s !== this.#cur || this.#stopping || !this.#cfg.reconnect) return;
    const told = this.#book.learn(texts(f.addrs), s.addr);
    const cls = codeClass(number(f.code));
    if (cls === "final" || this.#next || this.#dueAt !== NEVER) return; // a kick follows, or a login has begun
    let plan = this.#book.plan(s.addr, cls, told);
    if (cls === "retry-elsewhere" && (told.length === 0 || !this.#book.balanced)) plan = plan.filter((a) => a !== s.addr);
    if (plan.length === 0) return; // there is no other node: stay until the kick
    if (this.#env.now() - s.since >= STABLE_AFTER) this.#failures = 0;
    this.#plan = plan;
    this.#tried = [];
    this.#leaving = number(f.code);
    this.#dueAt = this.#env.now() + this.#backoff(0);
  }

  /** Ends a session. The first reason counts. */
  #end(s, e) {
    if (s.ended) return;
    s.ended = e;
    s.cancel.abort();
    if (s.ws) {
      if (!s.opened) this.#probes.failed(s.addr, this.#env.now());
      s.ws.onopen = s.ws.onmessage = s.ws.onclose = null;
      try {
        s.ws.close(1000);
      } catch {
        // The connection never opened.
      }
    }
    if (this.#live.delete(s)) this.#ended(s, e);
    this.#act();
  }

  /** Decides what follows the end of a session. */
  #ended(s, e) {
    const was = s === this.#cur;
    const now = this.#env.now();
    if (s === this.#next) this.#next = null;
    for (const p of [...this.#pending.values()]) {
      if (p.once && p.over === s) this.#settle(p, codes.unknown, { text: "the connection ended before it was known whether the recipient got the message" });
    }
    if (was) {
      this.#cur = null;
      if (now - s.since >= STABLE_AFTER && !s.suspect) this.#failures = 0;
      for (const [, q] of this.#asked) q(null);
      this.#asked.clear();
      for (const m of this.#groups.values()) m.member = m.asking = false;
    }
    this.#arrive();
    if (this.#stopping || s.phase === "superseded") return;
    const cls = this.#classify(s, e);
    const taken = this.#cfg.returnIfFree && e.code === codes.already_online; // so the silent session has ended too
    if (cls === "final" && s.spare && !s.up && this.#cur && !this.#moving && !taken) return; // the session may outlast a refusal
    if (cls === "final" || (!this.#cfg.reconnect && s.up)) {
      this.#stop(e);
      return this.#reportClosed(e, false, 0);
    }
    if (was && (this.#next || this.#dueAt !== NEVER)) {
      // The login continues. After a goaway it needs no further delay.
      this.#book.learn(e.addrs, s.addr);
      if (!this.#next && !s.suspect) this.#dueAt = Math.min(this.#dueAt, now + this.#backoff(0));
      const why = e.told && e.code === codes.superseded && this.#leaving ? ending(this.#leaving, "its node asked to connect elsewhere") : e; // by the login after a goaway
      return this.#reportClosed(why, true, this.#next ? 0 : Math.max(0, this.#dueAt - now));
    }
    if (!was && this.#cur && (this.#moving || (s.spare && !this.#cur.suspect))) { // a move has failed, or is not needed: stay
      this.#moving?.reject(new ImrouteError(e.code, e.text));
      this.#moving = null;
      this.#dueAt = NEVER;
      this.#plan = [];
      return;
    }
    this.#replan(s, e, cls, this.#book.learn(e.addrs, s.addr));
    let after = this.#pause(e);
    // The next try of a move may reach another node.
    if (this.#cur && !s.spare && this.#book.balanced) after = Math.min(after, Math.max(MAX_MOVE_PAUSE, e.retry));
    this.#dueAt = now + after;
    this.#notBefore = e.retry > 0 ? this.#dueAt : 0;
    if (!this.#cur) this.#reportClosed(e, true, after);
  }

  /** What to do after an ending: the class of its code, unless this client knows better. */
  #classify(s, e) {
    if (!e.told) return e.final ? "final" : e.here ? "retry-here" : "retry-elsewhere";
    if (e.code === codes.superseded) return "retry-here"; // by an abandoned login of this client; the next one has a higher number
    if (e.code === codes.protocol_error && s.exchanged) return "retry-here"; // that costs the call, not the client
    if (e.code === codes.bad_token && !s.up && this.#plan.length > 0) return "retry-elsewhere"; // that node may lack a key
    if (e.code === codes.token_expired && !s.up && !this.#cfg.tokenSource) return "final"; // there is no other
    return codeClass(e.code);
  }

  #replan(s, e, cls, told) {
    if (e.told) this.#times.answered();
    else if (e.code === codes.login_timeout) this.#times.tooSlow(this.#book.all().length, s.opened);
    if (s.up) {
      this.#tried = [];
      this.#here = cls === "retry-here" ? 1 : 0;
      this.#plan = this.#book.plan(s.addr, cls, told);
    } else if (cls === "retry-here" && this.#here < MAX_HERE) {
      this.#here++;
      this.#plan = [s.addr, ...this.#plan];
    } else if (this.#book.balanced) {
      this.#here = 0;
      // A silent address gets no second try in a row, unless the session there still lives.
      const silent = (!this.#cur || s.spare) && !e.told && this.#env.now() - s.began >= this.#cfg.dialTimeout;
      while (silent && this.#plan[0] === s.addr) this.#plan.shift();
    } else {
      this.#here = 0;
      const front = told.filter((a) => !this.#tried.includes(a));
      this.#plan = [...front, ...this.#plan.filter((a) => !front.includes(a))];
    }
  }

  /**
   * How long to wait before the next login. The time of no_quorum concerns that node only, the time
   * of busy the cluster. So does a second no_quorum beside a silent session: three nodes in trouble suggest that all are.
   */
  #pause(e) {
    let after = this.#backoff(this.#failures++);
    if (e.retry > 0 && (e.code !== codes.no_quorum || this.#plan.length === 0 || (this.#cur?.suspect && this.#tried.length > 1))) {
      const retry = Math.min(e.retry, MAX_AFTER);
      after = Math.max(after, retry + (this.#env.random() * retry) / 4); // spreads clients that got the same time
    }
    return after;
  }

  #backoff(n) {
    const { backoffMin, backoffMax } = this.#cfg;
    if (n === 0) return this.#env.random() * backoffMin;
    const d = Math.min(backoffMax, backoffMin * 2 ** Math.min(n - 1, 40));
    return d / 2 + (this.#env.random() * d) / 2;
  }

  #stop(e) {
    this.#error ??= new ImrouteError(e.code, e.text);
    this.#stopping = true;
    for (const s of [...this.#live]) this.#end(s, e);
  }

  #finish() {
    this.#finished = true;
    if (this.#timer !== null) this.#env.clearTimeout(this.#timer);
    this.#timer = null;
    this.#unhook();
    for (const p of [...this.#pending.values()]) this.#settle(p, p.tries ? codes.unknown : codes.unavailable, { text: this.#error.message });
    for (const m of [...this.#groups.values(), ...this.#services.values()]) {
      this.#unwant(m, this.#error);
      for (const r of m.open ?? []) r.cancel.abort(this.#error);
    }
    this.#stored.end(this.#error);
    for (const writer of this.#streams) writer.fail(this.#error);
    for (const a of [...this.#asks.values()]) this.#answerWith(a, new ImrouteError(codes.unknown, this.#error.message, { cause: this.#error }));
    this.#watches.end(this.#error);
    this.#moving?.reject(this.#error);
    this.#up?.reject(this.#error);
    if (this.state.kind !== "closed" || this.state.retrying) this.#report({ kind: "closed", code: this.#error.code, reason: this.#error.reason, text: this.#error.text, retrying: false, afterMs: 0 });
    this.#done.resolve();
  }

  #reportClosed(e, retrying, afterMs) {
    this.#report(this.#lastClosed = { kind: "closed", code: e.code, reason: codeName(e.code), text: e.text, retrying, afterMs: Math.round(afterMs) });
  }

  #report(state) {
    this.#connection.set(state);
    this.#emit("state", Object.freeze(state));
  }

  // ---- sending ----------------------------------------------------------------------------------

  /** Writes messages to the session, unless the browser has buffered too many bytes. */
  #flush() {
    const s = this.#cur;
    if (!s?.open) return;
    for (const p of this.#unsent) {
      if (s.buffered >= HIGH_WATER) break;
      this.#unsent.delete(p);
      const now = this.#env.now();
      const left = p.deadline - now;
      if (left <= 0) continue; // its time-out follows
      const refusal = tooOldFor(p.frame, s);
      if (refusal) {
        this.#settle(p, p.tries ? codes.unknown : refusal.code, { text: refusal.text });
        continue;
      }
      // The node gives up a little sooner, so that its result arrives in time.
      this.#write(s, { ...p.frame, timeout_ms: deadline(s, now, Math.max(1, Math.ceil(left - Math.min(left / 8, 250)))) });
      if (s.ended) break; // the message waits for the next session
      p.tries++;
      p.over = s;
      if (p.size >= LARGE_UPLOAD) s.large = p.id;
      if (p.ack === "none") this.#drop(p);
    }
  }

  /** Writes all pending messages to the new session, in order and with their old ids. */
  #resendAll(s) {
    this.#unsent.clear();
    for (const p of [...this.#pending.values()]) {
      if (p.once && p.tries) continue; // never repeated: the session that took it reports the outcome
      const tooLarge = `the cluster takes ${s.maxPayload} bytes at most`;
      if (p.size <= s.maxPayload) this.#unsent.add(p);
      else if (p.tries) this.#settle(p, codes.unknown, { text: inDoubt(codes.too_large, tooLarge) });
      else this.#settle(p, codes.too_large, { text: tooLarge });
    }
  }

  #drop(p) {
    if (!this.#pending.delete(p.id)) return false;
    this.#unsent.delete(p);
    this.#bytes -= p.cost;
    if (p.ack !== "none" && --this.#inFlight === 0) this.#askingSince = NEVER;
    if (p.onAbort) p.signal.removeEventListener("abort", p.onAbort);
    return true;
  }

  #settle(p, code, { node = "", count = 0, missed = 0, missedIds = [], seq = "", at = "", text: said = "", claim, cause } = {}) {
    if (!this.#drop(p)) return;
    if (p.ack !== "none" && p.tries && (code === codes.timeout || code === codes.unavailable)) this.#late.set(p.id, true);
    const result = { code, reason: codeName(code), id: p.id, node, count, missed, missedIds, seq, at, text: said, rtt: this.#env.now() - p.start };
    if (claim) result.claim = claim;
    if (p.frame.keep) this.#stored.sent(p.frame, code);
    if (p.ack === "none") return void this.#emit("refused", result);
    if (SENT.has(code)) return p.resolve(result);
    const err = new ImrouteError(code, said, cause === undefined ? undefined : { cause });
    err.result = result;
    p.reject(err);
  }

  #expire(now) {
    if (now < this.#soonest) return;
    this.#soonest = NEVER;
    for (const p of [...this.#pending.values()]) {
      if (p.deadline > now) this.#soonest = Math.min(this.#soonest, p.deadline);
      else if (p.tries) this.#settle(p, codes.timeout, { text: "no answer within the time-out" });
      else this.#settle(p, codes.unavailable, { text: "no connection within the time-out" });
    }
  }

  #result(s, f) {
    const id = u64(f, "id").toString();
    const code = number(f.code);
    if (id === "0" || code === 0) throw new Malformed("result without id or code");
    const p = this.#pending.get(id);
    // The message is repeated over the new session.
    if (s !== this.#cur && code !== codes.delivered && code !== codes.stored && !(p?.once && p.over === s)) return;
    const asked = this.#asked.get(id);
    if (asked) {
      this.#asked.delete(id);
      asked(f);
      return;
    }
    const said = { node: text(f.node), count: number(f.count), missed: number(f.missed), missedIds: texts(f.missed_ids), seq: numeral(f, "seq"), at: numeral(f, "at"), text: text(f.text) };
    said.claim = text(f.claim);
    if (p?.tries > 1 && hidesFirstAttempt(p.frame, code)) this.#settle(p, codes.unknown, { text: inDoubt(code, said.text) });
    else if (p) this.#settle(p, code, said);
    else if (this.#late.delete(id)) return;
    else if (!SENT.has(code)) this.#emit("refused", { code, reason: codeName(code), id, ...said, rtt: 0 });
  }

  #ask(frame, answered) {
    const id = String(++this.#counter);
    this.#asked.set(id, answered);
    this.#write(this.#cur, { ...frame, id });
    return id;
  }

  /** Counts a frame as in flight, so that the heartbeat soon notices a silent node. */
  #askUrgently(frame, answered) {
    if (this.#inFlight++ === 0) this.#askingSince = this.#env.now();
    this.#ask(frame, (f) => {
      if (--this.#inFlight === 0) this.#askingSince = NEVER;
      answered(f);
    });
    this.#schedule();
  }

  // ---- groups and services ----------------------------------------------------------------------

  #want(all, name, more) {
    if (!all.has(name)) all.set(name, { all, name, member: false, asking: false, waiters: [], ...more });
    return all.get(name);
  }

  #unwant(m, why) {
    m?.all.delete(m.name);
    for (const w of m?.waiters.splice(0) ?? []) w.reject(why);
  }

  /** Resolves when the cluster knows of a membership. */
  #joined(m) {
    const answer = withResolvers();
    m.waiters.push(answer);
    if (this.#cur && !m.asking) this.#askJoin(m);
    return answer.promise;
  }

  #askJoin(m) {
    m.asking = true;
    const frame = m.handler ? { type: "join", kind: "service", to: m.name, count: m.capacity } : { type: "join", to: m.name };
    this.#ask(frame, (f) => {
      if (!f || m.all.get(m.name) !== m || !m.asking) return; // the next session joins again, or the application has left
      m.asking = false;
      const code = number(f.code);
      if (code === codes.joined) {
        m.member = true;
        for (const w of m.waiters.splice(0)) w.resolve();
      } else if (code !== codes.unavailable) {
        this.#left(m, f);
      }
    });
  }

  /** Joins the groups that the login did not name. */
  #joinAll(s) {
    for (const [, q] of this.#asked) q(null);
    this.#asked.clear();
    for (const name of s.groups) if (!this.#groups.has(name)) this.#ask({ type: "leave", to: name }, () => {}); // the application has left it
    for (const [name, m] of this.#groups) {
      m.member = s.groups.includes(name);
      m.asking = false;
      if (m.member) for (const w of m.waiters.splice(0)) w.resolve();
      else this.#askJoin(m);
    }
  }

  /**
   * Handles the end of a membership, or its refusal: a pending call rejects. Without one there is a
   * "left" event.
   */
  #left(m, f) {
    if (!m || m.asking) return;
    const error = new ImrouteError(number(f.code), text(f.text));
    const told = m.waiters.length > 0;
    this.#unwant(m, error);
    if (!told) this.#emit("left", { group: "", service: "", [m.handler ? "service" : "group"]: m.name, error });
  }

  // ---- services ---------------------------------------------------------------------------------

  /**
   * Ends a service. Waits up to timeout for the requests in handlers, and then aborts their
   * signals.
   */
  async #unserve(v, { timeout = 3_000 } = {}) {
    if (this.#services.get(v.name) === v) {
      this.#services.delete(v.name);
      if (this.#cur && !this.#stopping) await new Promise((resolve) => this.#ask({ type: "leave", kind: "service", to: v.name }, resolve));
    }
    let timer;
    const late = new Promise((resolve) => (timer = this.#env.setTimeout(resolve, timeout)));
    await Promise.race([Promise.all([...v.open].map((r) => r.done)), late]);
    this.#env.clearTimeout(timer);
    for (const r of v.open) r.cancel.abort(new ImrouteError(codes.left, "the service was ended"));
  }

  /** Passes a request to its handler. */
  #given(f) {
    const cancel = new AbortController();
    const ids = { instance: u64(f, "instance").toString(), id: u64(f, "id").toString() };
    const q = Object.freeze(new Content(f, { service: text(f.to), from: f.from, ...ids, signal: cancel.signal }));
    const v = this.#services.get(q.service);
    if (!v) return this.#reply(q, encodePayload(`this instance does not serve ${q.service} any more`), faults.gone);
    if (v.open.size >= v.capacity) return this.#reply(q, encodePayload("this instance has as many requests as it takes"), faults.busy);
    const waits = Math.min(number(f.timeout_ms) || this.#cfg.timeout, 2 ** 31 - 1);
    const timer = this.#env.setTimeout(() => cancel.abort(new ImrouteError(codes.timeout, "the time-out of the requester is over")), waits);
    const r = { cancel, done: null };
    v.open.add(r);
    r.done = this.#handled(v, q).then(() => {
      this.#env.clearTimeout(timer);
      v.open.delete(r);
    });
  }

  async #handled(v, q) {
    try {
      const payload = encodePayload((await v.handler(q)) ?? "");
      this.#reply(q, payload, 0);
    } catch (err) {
      if (!(err instanceof Fault)) complain(err);
      const fault = err instanceof Fault ? err : new Fault(faults.internal, String(err?.message ?? err));
      this.#reply(q, encodePayload(fault.text), fault.code);
    }
  }

  /** Answers a message or a request. The outcome is not reported: the requester has a time-out. */
  #reply({ from, instance, id }, payload, fault) {
    const post = (payload, fault) => this.#post({ to: from, payload, more: { re: id, re_instance: instance, ...(fault && { fault }) }, resolve() {}, reject() {} });
    try {
      post(payload, fault);
    } catch (err) {
      if (this.#error) return;
      try { // perhaps the answer is too large: the requester learns that at once
        post(encodePayload(`the answer could not be sent: ${err.message}`), fault || faults.internal);
      } catch {
        // There is no room for that either.
      }
    }
  }

  /**
   * Handles an answer. It must come from the client that was asked, or name the instance that only
   * handlers of the request have seen. A late answer is dropped.
   */
  #answered(f) {
    const ask = this.#asks.get(u64(f, "re").toString());
    const instance = u64(f, "re_instance").toString();
    if (!ask) return;
    if (ask.kind === "service" ? instance !== serviceInstance(this.#instance, ask.to) : instance !== this.#sender || !standsFor(f.from, ask.to)) return;
    const reply = Object.freeze(new Content(f, { from: f.from, id: ask.id, rtt: this.#env.now() - ask.start }));
    const fault = number(f.fault);
    if (!fault) this.#answerWith(ask, reply);
    else this.#answerWith(ask, ask.kind === "service" ? new Fault(fault, reply.text) : errorOfFault(fault, reply.text));
  }

  // ---- receiving --------------------------------------------------------------------------------

  #deliver(s, f) {
    const epoch = u64(f, "epoch");
    const id = u64(f, "id");
    const instance = u64(f, "instance");
    if (!text(f.from) || !instance || !id || !epoch) throw new Malformed("deliver without from, instance, id or epoch");
    if (this.#stopping || epoch < this.#epoch) return;
    this.#epoch = epoch;
    if (u64(f, "at") !== 0n) return this.#stored.deliver(f);
    const seen = this.#seen.get(instance) ?? new Recent(SEEN_IDS);
    this.#seen.set(instance, seen);
    if (seen.has(id)) {
      if (f.ack === "client" && seen.get(id)) this.#acknowledge(instance, id);
      return;
    }
    seen.set(id, false);
    if (u64(f, "re") !== 0n || f.kind === "service") {
      if (f.ack === "client") this.#acknowledge(instance, id);
      if (u64(f, "re") !== 0n) this.#answered(f);
      else this.#given(f);
      return;
    }
    const m = this.#message(f);
    const results = this.#emit("message", m);
    if (!m.wantsAck || this.#cfg.manualAck || results.length === 0 || results.includes(FAILED)) return;
    if (results.some(isPromise)) Promise.all(results).then(() => m.ack(), () => {});
    else m.ack();
  }

  #message(f) {
    return new Message((m) => this.#acknowledge(BigInt(m.instance), BigInt(m.id)), (...args) => this.#reply(...args), f, this.user);
  }

  #acknowledge(instance, id) {
    const seen = this.#seen.get(instance);
    if (seen?.has(id)) seen.set(id, true); // if the message arrives again over a new session, that session acknowledges it
    if (this.#cur?.open && this.#cur.buffered < 2 * this.#cfg.queueBytes) this.#write(this.#cur, { type: "ack", instance: instance.toString(), id: id.toString() });
  }
}

/**
 * Lets a promise reject without a report, because applications may start a client and go on.
 * @param {Promise<void>} promise
 * @returns {Promise<void>}
 */
function quietly(promise) {
  promise.catch(() => {});
  return promise;
}
