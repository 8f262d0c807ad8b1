// @ts-check
// The connector of a client with WebSockets of its own: where and when it logs in.

/** @import { Config, State } from "../imroute.js" */
/** @import { Core } from "./core.js" */
/** @import { Connector, Ending, Frame } from "./types.js" */
import { AddressBook, parseAddress, secure } from "./addresses.js";
import { codeClass, codes } from "./codes.js";
import { withResolvers } from "./environment.js";
import { ImrouteError } from "./errors.js";
import { Malformed, number, text, texts } from "./frames.js";
import { hear, hearClock, hearPong, heartbeatTimes, notePing, noteProgress } from "./heartbeat.js";
import { SeenMessages } from "./ids.js";
import { ANSWER_WITHIN, DEFAULT_IDLE, GRACE, MAX_HELD, MAX_HERE, MAX_MOVE_PAUSE, MIN_IDLE, NEVER, STABLE_AFTER } from "./limits.js";
import { LoginTimes } from "./login_times.js";
import { followPage } from "./page.js";
import { Probes } from "./probes.js";
import { Race, closeSocket } from "./race.js";
import { isForListeners } from "./receipts.js";
import { Session, ending, unanswered } from "./session.js";

const UNHEARD = "the node was silent for too long";

/** @implements {Connector} */
export class Dialer {
  seen = new SeenMessages();

  #core;
  #sessions;
  #cfg;
  #env;
  #book;
  #probes;
  #times;
  /** @type {string[]} */
  #plan = [];
  /** @type {string[]} */
  #tried = [];
  #here = 0;
  /** @type {Race | null} */
  #race = null;
  #late = 0; // dials of the last race that timed out
  #openedIn = 0; // how long the last WebSocket took
  /** @type {string[]} have had a login in this round, or sent their session elsewhere; no race prefers them */
  #shunned = [];
  /** @type {Set<string>} have refused the token since the last welcome */
  #keyless = new Set();
  #notBefore = 0; // a node has asked for no login before then
  /** @type {{resolve(node: string): void, reject(error: unknown): void} | null} */
  #moving = null;
  /** @type {ReturnType<typeof withResolvers> | null} */
  #up = null;
  #done = withResolvers();
  #lastFailure = "";
  #unhook = () => {};

  /**
   * @param {Core} core
   * @param {Config} cfg without defaults
   */
  constructor(core, cfg) {
    this.#core = core;
    this.#sessions = core.sessions;
    this.#cfg = Object.assign(core.cfg, { ...cfg, ...core.cfg }); // tokenSource may read any field from `this`
    this.#env = core.env;
    const scheme = globalThis.location?.protocol === "https:" ? "wss" : "ws";
    const addrs = cfg.addrs ?? (globalThis.location?.host ? [globalThis.location.host] : []);
    if (addrs.length === 0) throw new TypeError("addrs is empty: name at least one node, as host:port or wss://host:port");
    this.#book = new AddressBook(addrs, scheme, () => this.#env.random());
    this.#probes = new Probes(this.#env.probe);
    this.#times = new LoginTimes(this.#cfg, cfg);
  }

  get #cur() {
    return /** @type {Session | null} */ (this.#sessions.current);
  }
  get #next() {
    return /** @type {Session | null} */ (this.#sessions.next);
  }
  get done() {
    return this.#done.promise;
  }
  get addrs() {
    return this.#book.all();
  }

  /** @param {AbortSignal} [signal] */
  connect(signal) {
    if (this.#sessions.error) return quietly(Promise.reject(this.#sessions.error));
    if (signal && typeof signal.addEventListener !== "function") return Promise.reject(new ImrouteError(codes.bad_request, "signal: want an AbortSignal"));
    if (this.#up) return this.#up.promise;
    this.#up = withResolvers();
    quietly(this.#up.promise);
    const abandon = () => {
      this.#sessions.stop(ending(codes.bye, `login did not succeed in time${this.#lastFailure}`));
      this.#sessions.act();
    };
    if (signal?.aborted) {
      abandon();
      return this.#up.promise;
    }
    signal?.addEventListener("abort", abandon, { once: true });
    const settle = () => signal?.removeEventListener("abort", abandon);
    this.#up.promise.then(settle, settle);
    this.#unhook = followPage(this.#core);
    this.#plan = this.#book.all();
    this.#sessions.dueAt = this.#env.now();
    this.#sessions.act();
    return this.#up.promise;
  }

  /** @param {string} addr */
  move(addr) {
    return new Promise((resolve, reject) => {
      this.#core.checkAlive();
      if (!this.#up) throw new ImrouteError(codes.bad_request, "connect first");
      const a = parseAddress(String(addr), secure(this.#cur?.addr ?? this.#book.configured[0]) ? "wss" : "ws");
      if (!a) throw new ImrouteError(codes.bad_request, `${JSON.stringify(addr)}: want host:port, ws://host:port or wss://host:port`);
      if (!this.#book.all().includes(a)) this.#book.learn([a], a);
      this.#moving?.reject(new ImrouteError(codes.superseded, "another move began"));
      this.#moving = null;
      if (this.#cur?.addr === a && !this.#next) return resolve(this.#cur.node);
      const old = this.#next;
      if (old) this.#sessions.fail(old, codes.superseded, "another move began");
      this.#moving = { resolve, reject };
      this.#beginRound([a, ...this.#plan.filter((p) => p !== a)]);
      this.#sessions.dueAt = this.#env.now();
      this.#sessions.act();
    });
  }

  /** @type {(type: string, state: State) => void} */
  observe(type, state) {
    if (type !== "state") return;
    if (state.kind === "closed" && state.code) this.#lastFailure = `; last: ${state.reason}${state.text ? ` (${state.text})` : ""}`;
    if (state.kind === "connected") this.#up?.resolve();
  }

  logGap() {
    console.warn(`imroute: ${this.#core.id}: messages may be missing; listen for the event "resume" to reload the state`);
  }

  /** @param {Error} error */
  finish(error) {
    this.#unhook();
    this.#moving?.reject(error);
    this.#up?.reject(error);
    this.#done.resolve();
  }

  // ---- a silent node ----------------------------------------------------------------------------

  /**
   * Gets a working session without delay, because the user is back. The application may have been
   * suspended, and its connection may have died unnoticed. The caller has written a ping.
   */
  checkNow() {
    const s = this.#cur;
    if (!this.#up || this.#sessions.error) return;
    const now = this.#env.now();
    this.#sessions.failures = 0;
    if (s) {
      const silence = Math.max(now - s.heard, Date.now() - s.heardOn);
      s.answerBy = Math.min(s.answerBy, silence > s.idle ? now : now + ANSWER_WITHIN);
    }
    const dial = this.#next;
    if (!s && dial && !dial.opened && !this.#moving && now - dial.began > ANSWER_WITHIN) {
      this.#sessions.fail(dial, codes.connection_lost, "no connection while the application was away");
    }
    if (this.#sessions.dueAt !== NEVER) this.#sessions.dueAt = Math.min(this.#sessions.dueAt, Math.max(now, this.#notBefore));
    this.#sessions.act();
  }

  get heartbeatAt() {
    return Math.min(this.#race?.dueAt ?? NEVER, ...(this.#cur ? heartbeatTimes(this.#core, this.#cur) : []));
  }

  /** @param {number} now */
  heartbeat(now) {
    this.#race?.act(now);
    const s = this.#cur;
    if (!s) return;
    noteProgress(s, now);
    const [ping, look, dead] = heartbeatTimes(this.#core, s);
    if (dead <= now && s.doubt !== NEVER) return this.#sessions.fail(s, codes.idle_timeout, UNHEARD);
    if (dead <= now) s.doubt = now;
    if (look <= now) this.#suspect(s, now);
    if (ping > now || s.doubt !== NEVER) return;
    notePing(this.#core, s, now);
    this.#sessions.write(s, { type: "ping" });
  }

  /** @type {(s: Session, now: number) => void} plans a login beside a silent session */
  #suspect(s, now) {
    s.suspect = true;
    if (s.heard - s.since >= STABLE_AFTER && s.heard - s.suspected >= s.idle) this.#sessions.failures = 0;
    s.suspected = now;
    if (this.#sessions.loggingIn) return;
    // After a suspension, the connection is more likely at fault than the node.
    this.#beginRound(this.#book.plan(s.addr, s.answerBy === NEVER ? "retry-elsewhere" : "retry-here", []));
    this.#sessions.dueAt = now + Math.max(GRACE, this.#sessions.backoff(this.#sessions.failures++));
  }

  /**
   * Calls that login off, because the node was heard. One that has been sent may have taken over.
   * @param {Session} s
   */
  #trust(s) {
    s.suspect = false;
    if (s !== this.#cur || this.#sessions.leaving || this.#moving) return;
    this.#sessions.dueAt = NEVER;
    if (this.#next?.spare && !this.#next.opened) this.#sessions.fail(this.#next, codes.superseded, "the former session is still open");
  }

  // ---- one WebSocket ----------------------------------------------------------------------------

  /** @param {number} now */
  login(now) {
    if (this.#plan.length === 0 && this.#book.balanced) this.#beginRound(this.#book.throughBalancer([]));
    if (this.#plan.length === 0) {
      this.#beginRound(this.#sessions.welcomed ? this.#book.shuffle(this.#book.all()) : this.#book.all());
      if (this.#cur && this.#sessions.leaving && this.#plan.length > 1) this.#plan = this.#plan.filter((a) => a !== this.#cur?.addr);
    }
    const s = new Session(this.#plan[0], NEVER, this.#env);
    s.began = now;
    s.spare = Boolean(this.#cur?.suspect) && !this.#sessions.leaving && !this.#moving;
    // A balancer may lead to the node again that asked to go elsewhere.
    if (this.#cur && this.#sessions.leaving && codeClass(this.#sessions.leaving) === "retry-elsewhere") s.avoid = this.#cur.node;
    this.#sessions.begin(s);
    if (!s.ended) this.#dial(s); // a listener may have closed the client
  }

  /** @param {Session} s */
  askTokenSource(s) {
    return this.#cfg.tokenSource?.({ signal: s.cancel.signal });
  }

  /**
   * Dials the addresses of the plan up to the first repeat, which is due only after a pause.
   * @param {Session} s
   */
  #dial(s) {
    const end = this.#moving ? 1 : this.#plan.findIndex((a, i) => this.#plan.indexOf(a) < i);
    const course = {
      plan: this.#plan.slice(0, end < 0 ? undefined : end),
      known: this.#moving ? [] : this.#book.known().filter((a) => !this.#shunned.includes(a) && a !== this.#cur?.addr),
      last: this.#book.way.addr,
      usual: this.#openedIn,
      timeout: this.#times.dial,
      tokenTimeout: this.#times.login,
    };
    this.#race = new Race(this.#core, s, this.#probes, course, (ws) => this.#opened(s, ws));
    this.#race.startNext();
  }

  /** @type {(s: Session) => void} takes the address of s out of the plan, and those that have failed */
  #endRace(s) {
    if (!this.#race) return;
    this.#race.stop();
    for (const addr of this.#race.failed.add(s.addr)) {
      if (this.#plan.includes(addr)) this.#tried.push(...this.#plan.splice(this.#plan.indexOf(addr), 1));
    }
    this.#late = this.#race.late;
    this.#race = null;
  }

  /** @type {(s: Session, ws: WebSocket) => void} */
  #opened(s, ws) {
    // The slower addresses have had their turn since this one refused the token, so a further refusal is final.
    if (this.#keyless.has(s.addr) && this.#plan.indexOf(s.addr) === this.#plan.length - 1) this.#plan = [];
    this.#endRace(s);
    this.#shunned.push(s.addr);
    this.#openedIn = this.#env.now() - s.began;
    s.begin();
    this.#probes.opened(s.addr, s.cancel.signal);
    // The kernel accepts connections for a process that hangs: try the others soon. The address of a
    // living session is only slow.
    const hasOthers = this.#plan.length > 0 && (s.spare || this.#cur?.addr !== s.addr);
    s.deadline = this.#env.now() + (hasOthers ? this.#times.login / 2 : this.#times.login);
    this.#sessions.schedule();
    ws.onmessage = (e) => this.#heard(s, e.data);
    ws.onerror = () => {
      if (!s.up) this.#sessions.fail(s, codes.connection_lost, unanswered());
    };
    ws.onclose = (e) => {
      this.#readPostponed(s, false);
      // From 4000 on: the code of a kick that may have been lost.
      if (e.code >= 4000 && e.code < 5000) this.#sessions.end(s, ending(e.code - 4000, e.reason, { told: true }));
      else this.#sessions.fail(s, codes.connection_lost, e.reason || (s.up ? "the connection broke" : unanswered()));
    };
    this.#sessions.write(s, { ...this.#core.loginOf(s), ...(s.avoid && this.#cur && { node: s.avoid }) });
  }

  /** @type {(s: Session, data: unknown) => void} */
  #heard(s, data) {
    if (s.ended) return;
    hear(s, this.#env.now());
    if (s.suspect) this.#trust(s);
    if (s.ended) return;
    if (s.phase === "arriving") {
      s.hold(data);
      if (s.heldSize > MAX_HELD) this.#sessions.dropSuperseded();
    } else {
      this.#read(s, data);
    }
    this.#sessions.schedule();
  }

  /** @param {Session} s */
  readHeld(s) {
    for (const data of s.held.splice(0)) if (!s.ended) this.#read(s, data);
  }

  /** @type {(s: Session, data: unknown) => void} */
  #read(s, data) {
    const hasRead = this.#readPostponed(s, false); // so that the client never falls behind by more than a message
    s.coming = 0;
    if (!s.ended) this.#readFrames(s, () => s.form?.read(data), true, hasRead);
  }

  /** @type {(s: Session, mayPostpone: boolean) => boolean} reports whether a frame was waiting */
  #readPostponed(s, mayPostpone) {
    const f = s.postponed;
    if (!f || s.ended) return false;
    s.postponed = null;
    this.#readFrames(s, () => f, mayPostpone, false);
    this.#sessions.schedule();
    return true;
  }

  /**
   * Any frame may settle a promise, after which the application adds its listeners. So while there is none for
   * `message`, a message that follows another kind of frame waits for a later task, as does all that follows welcome.
   * @type {(s: Session, first: () => Frame | undefined, mayPostpone: boolean, mayHaveSettled: boolean) => void}
   */
  #readFrames(s, first, mayPostpone, mayHaveSettled) {
    const wasUp = s.up;
    try {
      for (let f = first(); f; f = s.nextFrame()) {
        const isUnheard = (isForListeners(f) || s.up !== wasUp) && !this.#core.events.has("message");
        if (isUnheard && mayHaveSettled && mayPostpone) {
          s.postponed = f;
          return void this.#env.setTimeout(() => this.#readPostponed(s, true), 0);
        }
        mayHaveSettled ||= !isUnheard;
        if (f.type === "pong") hearPong(this.#core, s, f);
        else if (f.type === "goaway" && s.up) this.#goaway(s, f);
        else this.#sessions.receive(s, f);
      }
    } catch (err) {
      if (!(err instanceof Malformed) && !(err instanceof SyntaxError)) throw err;
      this.#sessions.fail(s, codes.protocol_error, err.message);
    }
  }

  /** @type {(s: Session, f: Frame) => void} */
  welcomed(s, f) {
    hearClock(s, f, this.#env.now());
    if (this.#cur?.suspect) this.#sessions.fail(this.#cur, codes.idle_timeout, UNHEARD); // there is nothing to wait for
    if (s.ended) return;
    s.idle = Math.max(number(f.idle_ms) || DEFAULT_IDLE, MIN_IDLE);
    this.#book.welcomed(s.addr, text(f.addr));
    this.#book.learn(texts(f.addrs), s.addr);
    this.#beginRound([]);
    this.#keyless.clear();
    this.#here = 0;
    this.#times.answered();
    this.#moving?.resolve(s.node);
    this.#moving = null;
  }

  /** @param {Session} s */
  close(s) {
    s.cancel.abort();
    s.form?.flush?.();
    if (s.ws) closeSocket(s.ws);
    else this.#endRace(s);
  }

  // ---- the next login ---------------------------------------------------------------------------

  /** @param {string[]} plan */
  #beginRound(plan) {
    this.#plan = plan;
    this.#tried = [];
    this.#shunned = [];
  }

  /** @type {(s: Session, f: Frame) => void} looks for another node while the session continues */
  #goaway(s, f) {
    if (s !== this.#cur || this.#sessions.error || !this.#cfg.reconnect) return;
    const told = this.#book.learn(texts(f.addrs), s.addr);
    const cls = codeClass(number(f.code));
    if (cls === "final" || this.#sessions.loggingIn) return; // a kick follows, or a login has begun
    let plan = this.#book.plan(s.addr, cls, told);
    if (cls === "retry-elsewhere" && (told.length === 0 || !this.#book.balanced)) plan = plan.filter((a) => a !== s.addr);
    if (plan.length === 0) return; // there is no other node: stay until the kick
    if (this.#env.now() - s.since >= STABLE_AFTER) this.#sessions.failures = 0;
    this.#beginRound(plan);
    this.#sessions.leaving = number(f.code);
    this.#sessions.dueAt = this.#env.now() + this.#sessions.backoff(0);
  }

  /** @type {(s: Session, e: Ending, was: boolean) => void} */
  ended(s, e, was) {
    const cls = this.#sessions.classify(s, e, this.#plan.length > 0);
    const taken = this.#cfg.returnIfFree && e.code === codes.already_online; // so the silent session has ended too
    if (cls === "final" && s.spare && !s.up && this.#cur && !this.#moving && !taken) return; // the session may outlast a refusal
    if (cls === "final" || (!this.#cfg.reconnect && s.up)) {
      this.#sessions.stop(e);
      return this.#sessions.reportClosed(e, false, 0);
    }
    if (was && this.#sessions.loggingIn) {
      if (this.#book.learn(e.addrs, s.addr).length > 0) this.#shunned.push(s.addr);
      return this.#sessions.continueLogin(s, e);
    }
    if (!was && this.#cur && (this.#moving || (s.spare && !this.#cur.suspect))) { // a move has failed, or is not needed: stay
      this.#moving?.reject(new ImrouteError(e.code, e.text));
      this.#moving = null;
      this.#sessions.dueAt = NEVER;
      this.#plan = [];
      return;
    }
    this.#replan(s, e, cls, this.#book.learn(e.addrs, s.addr));
    let after = this.#pause(e);
    // The next try of a move may reach another node.
    if (this.#cur && !s.spare && this.#book.balanced) after = Math.min(after, Math.max(MAX_MOVE_PAUSE, e.retry));
    this.#sessions.dueAt = this.#env.now() + after;
    this.#notBefore = e.retry > 0 ? this.#sessions.dueAt : 0;
    if (!this.#cur) this.#sessions.reportClosed(e, true, after);
  }

  /** @type {(s: Session, e: Ending, cls: string, told: string[]) => void} */
  #replan(s, e, cls, told) {
    if (e.code === codes.bad_token) this.#keyless.add(s.addr);
    if (e.told) this.#times.answered();
    else if (e.code === codes.login_timeout || (!s.opened && this.#late > 0)) this.#times.tooSlow(this.#book.all().length, s.opened, Math.max(this.#late, 1));
    if (s.up) {
      this.#here = cls === "retry-here" ? 1 : 0;
      this.#beginRound(this.#book.plan(s.addr, cls, told));
      if (told.length > 0) this.#shunned.push(s.addr);
    } else if (cls === "retry-here" && this.#here < MAX_HERE) {
      this.#here++;
      this.#plan = [s.addr, ...this.#plan];
    } else if (this.#book.balanced) {
      this.#here = 0;
      // A silent address gets no second try in a row, unless the session there still lives.
      const unheard = s.opened ? !e.told : e.code === codes.login_timeout;
      const silent = (!this.#cur || s.spare) && unheard && this.#env.now() - s.began >= this.#cfg.dialTimeout;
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
   * @param {Ending} e
   */
  #pause(e) {
    const concernsAll = e.code !== codes.no_quorum || this.#plan.length === 0 || (this.#cur?.suspect && this.#tried.length > 1);
    return this.#sessions.pause(concernsAll ? e.retry : 0);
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
