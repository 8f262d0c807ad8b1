// @ts-check
// Opens one WebSocket, at whichever of several addresses answers first.
//
// The next address is dialled when the previous one fails, or stays silent for STAGGER. A browser does not show whether
// a silent address is dead or busy with the handshake. So a silent dial is never repeated, and only MAX_DIALS run at once.

/** @import { Core } from "./core.js" */
/** @import { Probes } from "./probes.js" */
/** @import { Session } from "./session.js" */
import { codes } from "./codes.js";
import { formOf, offerOf } from "./forms.js";
import { MAX_DIALS, MAX_RACES, MIN_REDIAL, NEVER, STAGGER } from "./limits.js";
import { dialFailure, unanswered } from "./session.js";

/** @typedef {{addr: string, began: number, deadline: number, cancel: AbortController, ws?: WebSocket}} Dial */

/**
 * Once an address is silent, the known ones come before the rest of the plan. The node of the last session may be
 * restarting, so it is dialled again and again beside the others. usual is how long that session took to open.
 * @typedef {{plan: string[], known: string[], last: string, usual: number, timeout: number, tokenTimeout: number}} Course
 */

/**
 * The races that run in this process. When thousands of its clients return at once, it is so late that every address seems
 * silent, and each further dial would make it later still. So a race that begins beside MAX_RACES others dials in turn.
 * @type {Set<Race>}
 */
const races = new Set();

export class Race {
  /** @type {Set<string>} the addresses whose dials have failed */
  failed = new Set();
  late = 0; // dials that have timed out

  #core;
  #session;
  #probes;
  #course;
  #won;
  /** @type {Set<Dial>} */
  #running = new Set();
  /** @type {Dial | undefined} */
  #newest;
  /** @type {{addr: string, code: number, text: string} | undefined} the first that is no time-out */
  #failure;
  #began;
  #stagger;
  #tickAt = NEVER;
  #redialAt = NEVER;
  #askedForToken = false;
  /** @type {Promise<void> | null} */
  #fetching = null;

  /**
   * @param {Core} core
   * @param {Session} s gets the winner's address and WebSocket, or ends with a failure
   * @param {Probes} probes
   * @param {Course} course
   * @param {(ws: WebSocket) => void} won
   */
  constructor(core, s, probes, course, won) {
    this.#core = core;
    this.#session = s;
    this.#probes = probes;
    this.#course = course;
    this.#won = won;
    this.#began = core.env.now();
    const inTurn = races.add(this).size > MAX_RACES;
    // The dials slow down with each failure, so that an overloaded cluster gets fewer at once.
    this.#stagger = inTurn ? NEVER : Math.max(STAGGER, core.sessions.backoff(core.sessions.failures));
    if (!inTurn && course.known.includes(course.last)) this.#planRedial();
  }

  /** When act is due. While tokenSource runs, only the session's deadline counts. */
  get dueAt() {
    return this.#fetching ? NEVER : Math.min(this.#tickAt, this.#redialAt, ...[...this.#running].map((d) => d.deadline));
  }

  /** @param {number} now */
  act(now) {
    if (this.dueAt > now) return;
    const { plan, known, last } = this.#course;
    if (this.#redialAt <= now) {
      this.#planRedial();
      if (!this.#isDialling(last)) this.#dial(this.#add(last));
    }
    if (this.#tickAt <= now) {
      plan.unshift(...known.splice(0));
      this.startNext();
    }
    for (const d of [...this.#running]) if (d.deadline <= now) this.#failed(d, codes.login_timeout, "no connection in time");
  }

  startNext() {
    const { plan, last } = this.#course;
    this.#tickAt = this.#core.env.now() + this.#stagger;
    const addr = plan.find((a) => !this.failed.has(a) && !this.#isDialling(a));
    if (!addr || [...this.#running].filter((d) => d.addr !== last).length >= MAX_DIALS) return;
    this.#newest = this.#add(addr);
    this.#dial(this.#newest);
  }

  /** @param {string} addr */
  #isDialling(addr) {
    return [...this.#running].some((d) => d.addr === addr);
  }

  /**
   * The pause grows, so that a node is found within a fifth of the time that it was away. In a browser it doubles,
   * because Chromium delays all WebSockets of a page after many have failed.
   */
  #planRedial() {
    const { env, sessions } = this.#core;
    const age = env.now() - this.#began;
    const pause = env.origin ? STAGGER + age : Math.max(MIN_REDIAL, Math.min(2 * this.#course.usual, STAGGER), age / 5);
    this.#redialAt = env.now() + Math.max(pause, sessions.backoff(sessions.failures));
  }

  /** @type {(addr: string) => Dial} */
  #add(addr) {
    const now = this.#core.env.now();
    const d = { addr, began: now, deadline: now + this.#course.timeout, cancel: new AbortController() };
    this.#running.add(d);
    return d;
  }

  /** Closes the dials that still run. */
  stop() {
    races.delete(this);
    for (const d of this.#running) this.#close(d);
    this.#tickAt = this.#redialAt = NEVER;
  }

  /** @param {Dial} d */
  async #dial(d) {
    const { cfg, env, sessions } = this.#core;
    if (this.#probes.needed(d.addr, d.began) && !(await this.#probes.answers(d.addr, d.cancel.signal))) {
      return this.#failed(d, codes.connection_lost, unanswered());
    }
    if (this.#running.has(d)) this.#fetchToken();
    if (this.#fetching) await this.#fetching;
    if (!this.#running.has(d)) return;
    try {
      const socket = new env.WebSocket(d.addr, /** @type {string} */ (offerOf(env.WebSocket, cfg.binary)));
      d.ws = /** @type {WebSocket} */ (env.share?.(socket, formOf) ?? socket);
    } catch (err) {
      return this.#failed(d, codes.connection_lost, String(Object(err).message ?? err));
    }
    d.deadline = env.now() + this.#course.timeout;
    sessions.schedule();
    const { ws } = d;
    ws.onopen = () => this.#opened(d, ws);
    // Only the error event has the cause, and the package ws throws without a listener.
    ws.onerror = (e) => this.#failed(d, codes.connection_lost, dialFailure(unanswered(env.origin), d.addr, e));
    ws.onclose = (e) => this.#failed(d, codes.connection_lost, e.reason || unanswered(env.origin));
  }

  /** The first dial that needs the token asks for it. So no token is fetched while probes fail. */
  #fetchToken() {
    if (this.#askedForToken) return;
    this.#askedForToken = true;
    const { cfg, env, sessions } = this.#core;
    const fetching = sessions.fetchToken(this.#session);
    if (!cfg.tokenSource) return;
    this.#session.deadline = env.now() + this.#course.tokenTimeout;
    this.#fetching = Promise.resolve(fetching).then(() => {
      this.#fetching = null;
      this.#session.deadline = NEVER;
      this.#tickAt = env.now() + this.#stagger;
      if (this.#redialAt !== NEVER) this.#planRedial();
    });
    sessions.schedule();
  }

  /** @type {(d: Dial, ws: WebSocket) => void} */
  #opened(d, ws) {
    if (!this.#running.delete(d)) return;
    Object.assign(this.#session, { addr: d.addr, began: d.began, ws });
    this.#won(ws);
  }

  /** @type {(d: Dial, code: number, text: string) => void} */
  #failed(d, code, text) {
    if (!this.#running.has(d)) return;
    this.#close(d);
    this.failed.add(d.addr);
    if (!this.#failure || this.#failure.code === codes.login_timeout) this.#failure = { addr: d.addr, code, text };
    if (code === codes.login_timeout) this.late++;
    if (code === codes.login_timeout && d.addr === this.#course.last) this.#redialAt = NEVER;
    if (d === this.#newest || this.#running.size === 0) this.startNext(); // otherwise its successor has started already
    if (this.#running.size > 0 || this.#session.ended) return this.#core.sessions.schedule();
    this.#session.addr = this.#failure.addr;
    this.#core.sessions.fail(this.#session, this.#failure.code, this.#failure.text);
  }

  /** @param {Dial} d */
  #close(d) {
    this.#running.delete(d);
    d.cancel.abort();
    if (!d.ws) return;
    this.#probes.failed(d.addr, this.#core.env.now());
    closeSocket(d.ws);
  }
}

/** The close code of connection_lost. A node takes 1000 for a bye, and then keeps no messages for the next session. */
const ABANDONED = 4116;

/** @param {WebSocket} ws */
export function closeSocket(ws) {
  ws.onopen = ws.onmessage = ws.onclose = null;
  try {
    ws.close(ABANDONED);
  } catch {
    // The connection never opened.
  }
}
