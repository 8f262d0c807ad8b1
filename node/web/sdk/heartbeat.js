// @ts-check
// What a client concludes from the frames of its node, and from their absence.

/** @import { Core } from "./core.js" */
/** @import { Session } from "./session.js" */
/** @import { Frame } from "./types.js" */
import { number } from "./frames.js";
import { ANSWER_WITHIN, ASK_AFTER, CLOCK_AGE, GRACE, IDLE_SPREAD, MAX_HEADER, MAX_LAG, NEVER, SLOWEST_WAY } from "./limits.js";

/**
 * When to ping the node, when to look for another one, and when to give it up.
 *
 * A ping is due when nothing was sent or heard for a third of the idle time, and once a minute to
 * hear the node's clock. Silence after it may be a dead node, or a line that stalls. So the session
 * stays for 1.5 times the idle time: TCP may need over twice as long as the stall has lasted.
 * Once the pong is overdue, the client tries a login beside the session, unless a large frame would
 * have to begin again. Without reconnect it ends instead, so that the application can act. A client
 * pings sooner if it awaits results, or if its application has just returned.
 * @type {(core: Core, s: Session) => number[]}
 */
export function heartbeatTimes(core, s) {
  const third = s.idle / 3;
  const way = (s.ahead + s.coming) / SLOWEST_WAY;
  let ping = Math.min(Math.max(s.pinged, Math.min(s.wrote, s.heard)) + third, s.pinged + CLOCK_AGE / 2);
  let look = NEVER;
  const mayLook = s.open && !s.suspect && !s.form?.isInsideLargeFrame && !core.sending?.has(s.large);
  if (mayLook && core.exchanges.inFlight > 0) {
    const ask = Math.max(core.exchanges.askingSince, s.since, s.heard, s.busyUntil) + ASK_AFTER;
    if (s.asked === NEVER) ping = Math.min(ping, ask);
    look = Math.max(s.asked, ask) + ANSWER_WITHIN + way;
  }
  if (core.env.pingEvery) ping = s.pinged + core.env.pingEvery; // set by imroute/holder
  if (mayLook) look = Math.min(look, Math.max(s.asked + s.pongWithin + way, s.busyUntil));
  const dead = Math.max(s.asked + third, s.heard + 1.5 * s.idle) + way;
  if (s.doubt !== NEVER) return [NEVER, NEVER, s.doubt + GRACE];
  if (!core.cfg.reconnect) return [ping, NEVER, Math.min(look, dead)];
  return [ping, mayLook ? Math.min(look, s.answerBy + way) : NEVER, dead];
}

/** @type {(s: Session, now: number) => void} */
export function noteProgress(s, now) {
  const backlog = s.buffered;
  if (backlog < s.backlog) { // the network still accepts bytes: the node is slow, not dead
    s.ahead = Math.max(s.ahead, backlog);
    if (s.asked !== NEVER) s.asked = now;
  }
  s.backlog = backlog;
}

/** @type {(core: Core, s: Session, now: number) => void} */
export function notePing(core, s, now) {
  s.pinged = now;
  if (s.asked === NEVER) {
    s.asked = now;
    s.pongWithin = core.cfg.reconnect ? ANSWER_WITHIN + 2 * s.lag + core.env.random() * IDLE_SPREAD : s.idle / 3;
    s.ahead = Math.max(s.backlog, s.unheard); // bytes that left the browser may still be on their way
  }
}

/** @type {(s: Session, now: number) => void} notes any message of the node */
export function hear(s, now) {
  s.heard = now;
  s.heardOn = Date.now();
  s.unheard = 0;
  if (s.asked !== NEVER) s.lag = Math.min(s.heard - s.asked, MAX_LAG);
  s.asked = s.doubt = s.answerBy = NEVER;
}

/** @type {(core: Core, s: Session, f: Frame) => void} */
export function hearPong(core, s, f) {
  if (!s.up) return;
  hearClock(s, f, core.env.now());
  if (core.cfg.reconnect) s.busyUntil = s.heard + Math.min(number(f.retry_ms), s.idle / 3);
  s.coming = Math.min(number(f.count), 4 * core.maxPayload() + MAX_HEADER);
}

/**
 * Notes the node's clock. The fastest frame of the last minutes counts, as if it had taken no time.
 * @type {(s: Session, f: Frame, now: number) => void}
 */
export function hearClock(s, f, now) {
  const ahead = number(f.clock) - now;
  if (!f.clock || (ahead <= s.clockAhead && now - s.clockHeard < CLOCK_AGE)) return;
  s.clockAhead = ahead;
  s.clockHeard = now;
}
