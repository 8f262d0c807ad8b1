// @ts-check
// The succession of a client's sessions, its one timer, and its end.

/** @import { Core } from "./core.js" */
/** @import { AnySession, Ending, Frame } from "./types.js" */
import { codeClass, codeName, codes } from "./codes.js";
import { ImrouteError } from "./errors.js";
import { NOTHING } from "./events.js";
import { Malformed, isAfter, number, numeral, text } from "./frames.js";
import { DRAIN_OLD, DRAIN_POLL, LINGER_BYE, MAX_AFTER, MAX_FAILED_FETCHES, NEVER, STABLE_AFTER } from "./limits.js";
import { ending, kicked } from "./session.js";
import { fetchToken, isFailedFetch, lacksToken, mayBeToken, renewFromSource } from "./tokens.js";

const MIN_REVISION = 6; // of the protocol
const SHUTS_OUT = new Set([codes.kicked, codes.forbidden, codes.bad_token]);

/**
 * A session begins in the phase login, as `next`. Its welcome makes it `current`, and the former one
 * superseded. From then on the client writes only to the new session, but reads the former one to its end
 * first: the new one is arriving, and keeps its frames until then. So the parts of the client get the frames
 * of all sessions in the order of their epochs. Where and when to log in is up to the connector.
 */
export class Sessions {
  /** @type {AnySession | null} */
  current = null;
  /** @type {AnySession | null} */
  next = null;
  dueAt = NEVER; // of the next login
  failures = 0;
  leaving = 0; // why the current node asked to go elsewhere, while that is tried
  epoch = ""; // the highest whose frames were read
  welcomed = false; // there was a session
  isReturning = false; // the next login continues a session, so it must not replace a newer login of the id
  /** @type {ImrouteError | null} set once the client begins to stop */
  error = null;
  isShutOut = false; // the cluster or tokenSource has ended the client because of who it is
  #failedFetches = 0; // in a row

  #core;
  /** @type {readonly AnySession[]} replaced by each change, so that a loop may end sessions */
  #live = NOTHING;
  #attempt = 0;
  #bye = false;
  #byeBy = NEVER;
  #finished = false;
  /** @type {unknown} */
  #timer = null;
  #wakeAt = NEVER;

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
  }

  /** Whether a login is planned, or has begun. */
  get loggingIn() {
    return this.next !== null || this.dueAt !== NEVER;
  }

  // ---- the timer --------------------------------------------------------------------------------

  /** Does all that is due. */
  act() {
    if (this.#finished) return;
    const core = this.#core;
    const now = core.env.now();
    core.sending?.expire(now);
    if (this.dueAt <= now && !this.next && !this.error) core.connector.login(now);
    for (const s of this.#live) {
      if (deadlineOf(s) > now) continue;
      if (s.phase === "superseded") this.fail(s, codes.superseded, "not closed by its node");
      else this.fail(s, codes.login_timeout, s.open ? "no answer to login in time" : "no connection in time");
    }
    core.connector.heartbeat?.(now);
    if (this.current && this.current.renewAt <= now) renewFromSource(core, this.current);
    core.sending?.flush();
    if (core.sending?.idle) core.sending = undefined;
    if (this.#bye && this.current?.open && (!core.sending?.hasUnsent || this.#byeBy <= now)) {
      this.#bye = false;
      this.sayBye();
      this.#byeBy = Math.min(this.#byeBy, now + LINGER_BYE);
    }
    if (this.#byeBy <= now) {
      this.#byeBy = NEVER;
      for (const s of this.#live) this.fail(s, codes.bye, "");
    }
    if (this.error && this.#live.length === 0) this.#finish(this.error);
    this.schedule();
  }

  /** For a page whose timers are slow. */
  actIfDue() {
    if (this.#wakeAt <= this.#core.env.now()) this.act();
  }

  schedule() {
    if (this.#finished) return;
    const { env, sending, connector } = this.#core;
    let at = Math.min(this.#byeBy, sending?.soonest ?? NEVER, this.current?.renewAt ?? NEVER, connector.heartbeatAt ?? NEVER);
    if (!this.next && !this.error) at = Math.min(at, this.dueAt);
    for (const s of this.#live) at = Math.min(at, deadlineOf(s));
    if (this.current?.open && sending?.hasUnsent) at = Math.min(at, env.now() + DRAIN_POLL);
    if (at === this.#wakeAt && this.#timer !== null) return;
    if (this.#timer !== null) env.clearTimeout(this.#timer);
    this.#timer = null;
    this.#wakeAt = at;
    if (at === NEVER) return;
    this.#timer = env.setTimeout(this.#wake.bind(this), Math.min(Math.max(0, Math.ceil(at - env.now())), 2 ** 31 - 1));
  }

  #wake() {
    this.#timer = null;
    this.act();
  }

  // ---- one session ------------------------------------------------------------------------------

  /** @param {AnySession} s */
  begin(s) {
    s.attempt = ++this.#attempt;
    this.dueAt = NEVER;
    this.next = s;
    this.#live = this.#live.concat(s);
    if (!this.current) this.#core.report({ kind: "connecting", addr: s.addr });
  }

  /** @param {AnySession} s */
  fetchToken(s) {
    return fetchToken(this.#core, s);
  }

  /** @type {(s: AnySession, frame: Frame) => void} */
  write(s, frame) {
    if (!s.open) return;
    try {
      s.write(frame);
    } catch (err) {
      this.fail(s, codes.connection_lost, String(Object(err).message ?? err));
    }
  }

  /** @param {AnySession} s If its line has stalled, acknowledgements must not pile up. Their senders get a time-out. */
  takesAcks(s) {
    return s.open && s.buffered < 2 * this.#core.cfg.queueBytes;
  }

  /** @type {(s: AnySession, f: Frame) => void} takes any frame but pong and goaway, which are the connector's */
  receive(s, f) {
    try {
      if (f.type === "kick") this.end(s, kicked(f));
      else if (s.up) this.#core.handle(s, f);
      else if (f.type === "welcome") this.#welcome(s, f);
      else if (f.type === "waiting") this.#waiting(s, f);
      else throw new Malformed(`${f.type} in answer to login`);
    } catch (err) {
      if (!(err instanceof Malformed)) throw err;
      this.fail(s, codes.protocol_error, err.message);
    }
  }

  /** @type {(s: AnySession, f: Frame) => void} */
  #waiting(s, f) {
    const left = Math.min(number(f.timeout_ms), MAX_AFTER);
    s.deadline = this.#core.env.now() + left + this.#core.cfg.loginTimeout;
    if (!this.current) this.#core.report({ kind: "waiting", addr: s.addr, leftMs: left });
  }

  /** @type {(s: AnySession, f: Frame) => void} */
  #welcome(s, f) {
    const core = this.#core;
    s.epoch = numeral(f, "epoch");
    if (!s.epoch) throw new Malformed("welcome without an epoch");
    if (isAfter(this.epoch, s.epoch)) {
      throw new Malformed(`welcomed with epoch ${s.epoch} although ${this.epoch} was seen: another cluster, or one set back to old data; if that is meant, start this client anew`);
    }
    const refusal = refusalOf(f, core.resume !== undefined);
    if (refusal) return this.end(s, refusal);
    s.deadline = NEVER;
    s.node = text(f.node);
    core.connector.welcomed(s, f);
    if (s.ended) return;
    this.next = null;
    this.dueAt = NEVER;
    this.leaving = this.#failedFetches = 0;
    s.up = this.welcomed = this.isReturning = true;
    s.since = core.env.now();
    s.phase = "arriving";
    if (this.current) {
      this.current.phase = "superseded";
      this.current.deadline = s.since + DRAIN_OLD;
    }
    this.current = s;
    core.welcomed(s, f);
    this.#arrive();
    core.report({ kind: "connected", addr: s.addr, node: s.node, epoch: s.epoch });
    core.resume?.checkRejoined();
    core.sending?.flush();
  }

  #arrive() {
    const s = this.current;
    if (s?.phase !== "arriving" || this.#live.some((o) => o.phase === "superseded")) return;
    s.phase = "current";
    if (isAfter(s.epoch, this.epoch)) this.epoch = s.epoch;
    this.#core.resume?.ask();
    this.#core.connector.readHeld(s);
  }

  /**
   * For a page that the user has gone back to. It takes its id like a page that has just loaded, because the page in between
   * may still hold that. Its former sessions may have been replaced meanwhile, which must not end the client.
   */
  logInAnew() {
    if (this.error) return;
    this.isReturning = false;
    for (const s of this.#live) this.fail(s, codes.connection_lost, "the page was in the browser's cache");
  }

  /** Stops reading the former sessions, because the arriving one cannot keep more frames. */
  dropSuperseded() {
    for (const s of this.#live) if (s.phase === "superseded") this.fail(s, codes.superseded, "the new session has too much to say");
  }

  /** @type {(s: AnySession, code: number, text: string) => void} ends a session that its node has not ended */
  fail(s, code, text) {
    this.end(s, ending(code, text));
  }

  /** @type {(s: AnySession, e: Ending) => void} the first reason counts */
  end(s, e) {
    if (s.ended) return;
    const core = this.#core;
    const wasCurrent = s === this.current;
    s.ended = e;
    core.connector.close(s);
    this.#live = this.#live.filter((o) => o !== s);
    if (s === this.next) this.next = null;
    core.sending?.sessionEnded(s);
    if (wasCurrent) {
      this.current = null;
      if (core.env.now() - s.since >= STABLE_AFTER && !s.suspect) this.failures = 0;
      core.exchanges.cancelAll();
      core.groups.suspend();
    }
    this.#arrive();
    if (!this.error && s.phase !== "superseded") core.connector.ended(s, e, wasCurrent);
    this.act();
  }

  // ---- what follows the end of a session --------------------------------------------------------

  /**
   * What to do after an ending: the class of its code, unless this client knows better.
   * @type {(s: AnySession, e: Ending, hasUntried: boolean) => string}
   */
  classify(s, e, hasUntried) {
    if (!e.told) return e.final ? "final" : e.here ? "retry-here" : "retry-elsewhere";
    if (e.code === codes.superseded) return "retry-here"; // by an abandoned login of this client; the next one has a higher number
    if (e.code === codes.protocol_error && s.exchanged) return "retry-here"; // that costs the call, not the client
    if (lacksToken(this.#core, s, e.code)) return "retry-here";
    if (mayBeToken(s.token)) this.#failedFetches = 0;
    if (isFailedFetch(this.#core, s, e.code)) return ++this.#failedFetches < MAX_FAILED_FETCHES ? "retry-here" : "final";
    if (e.code === codes.bad_token && !s.up && hasUntried) return "retry-elsewhere"; // that node may lack a key
    if (e.code === codes.token_expired && !s.up && !this.#core.cfg.tokenSource) return "final"; // there is no other
    return codeClass(e.code);
  }

  /** @type {(s: AnySession, e: Ending) => void} lets the login beside s continue; after a goaway it needs no further delay */
  continueLogin(s, e) {
    const now = this.#core.env.now();
    if (!this.next && !s.suspect) this.dueAt = Math.min(this.dueAt, now + this.backoff(0));
    const why = e.told && e.code === codes.superseded && this.leaving ? ending(this.leaving, "its node asked to connect elsewhere") : e; // by the login after a goaway
    this.reportClosed(why, true, this.next ? 0 : Math.max(0, this.dueAt - now));
  }

  /**
   * Counts a failure, and returns how long to wait before the next login.
   * @param {number} asked by the node, or 0
   */
  pause(asked) {
    const after = this.backoff(this.failures++);
    const retry = Math.min(asked, MAX_AFTER);
    return retry > 0 ? Math.max(after, retry + (this.#core.env.random() * retry) / 4) : after; // spreads clients that got the same time
  }

  /** @param {number} n failures so far */
  backoff(n) {
    const { env, cfg } = this.#core;
    if (n === 0) return env.random() * cfg.backoffMin;
    const d = Math.min(cfg.backoffMax, cfg.backoffMin * 2 ** Math.min(n - 1, 40));
    return d / 2 + (env.random() * d) / 2;
  }

  /** @type {(why: {code: number, text: string}, retrying: boolean, afterMs: number) => void} */
  reportClosed({ code, text }, retrying, afterMs) {
    const reason = /** @type {import("../imroute.js").Reason} */ (codeName(code));
    this.#core.report({ kind: "closed", code, reason, text, retrying, afterMs: Math.round(afterMs) });
  }

  // ---- the end of the client --------------------------------------------------------------------

  /** @param {number} timeout for the messages that are not written yet */
  close(timeout) {
    if (this.error) return;
    this.error = new ImrouteError(codes.bye, "the client was closed");
    for (const s of this.#live) if (s !== this.current) this.fail(s, codes.bye, "");
    this.#bye = this.current !== null;
    this.#byeBy = this.#core.env.now() + timeout;
    this.act();
  }

  abandon() {
    if (this.error) return;
    this.sayBye();
    this.stop(ending(codes.bye, "the client was closed"));
    this.act();
  }

  /** Without a bye, the node expects the client back: it keeps its messages to many, and senders see it as missed. */
  sayBye() {
    this.#core.sending?.flush();
    this.#core.flushReceipts();
    this.#core.write({ type: "bye" });
  }

  /** @param {Ending} e */
  stop(e) {
    if (!this.error) this.isShutOut = (e.told ? this.#failedFetches < MAX_FAILED_FETCHES : e.final) && SHUTS_OUT.has(e.code);
    this.error ??= new ImrouteError(e.code, e.text);
    for (const s of this.#live) this.end(s, e);
  }

  /** @param {ImrouteError} error */
  #finish(error) {
    if (this.#finished) return;
    this.#finished = true;
    if (this.#timer !== null) this.#core.env.clearTimeout(this.#timer);
    this.#timer = null;
    this.#core.end(error);
  }
}

/** @type {(s: AnySession) => number} a superseded session is read for as long as it brings frames */
const deadlineOf = (s) => (s.phase === "superseded" ? Math.max(s.deadline, s.heard + DRAIN_OLD) : s.deadline);

/**
 * Refuses the welcome of a node that is too old, and so ends the client. A node leaves out resume while it ends its
 * incarnation, and then another login follows. An id that is handed over never resumes.
 * @type {(welcome: Frame, askedToResume: boolean) => Ending | null}
 */
function refusalOf(welcome, askedToResume) {
  const node = text(welcome.node);
  if (number(welcome.revision) < MIN_REVISION) {
    return ending(codes.refused, `node ${node} is too old for this SDK: upgrade the cluster to 0.10.0 or later`, { final: true });
  }
  if (welcome.resume || !askedToResume || welcome.handover) return null;
  return ending(codes.unavailable, `node ${node} cannot resume sessions at present`, { final: false });
}
