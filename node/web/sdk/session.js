// The state of one connection.

import { formOf } from "./forms.js";
import { Malformed, number, text, texts } from "./frames.js";
import { DEFAULT_IDLE, NEVER, RENEW_AHEAD, RENEW_AT_LEAST, RENEW_OVERDUE } from "./limits.js";

/** Why a session ended. told: by the node. final, here: decided by this client. */
export const ending = (code, text, more) => ({ code, text, told: false, final: false, here: false, retry: 0, addrs: [], ...more });

/** Reading it continues with the frames that are left of earlier messages. */
const EMPTY_MESSAGE = new ArrayBuffer(0);

const DATED = 2 ** 31; // the field timeout_ms with this bit is a deadline on the node's clock

/** The field timeout_ms of a message. A deadline lets the node see how long the message was on its way. */
export function deadline(s, now, left) {
  if (!Number.isFinite(s.clockAhead)) return left; // a slot has no pings to follow the clock
  return DATED + ((Math.ceil(now + s.clockAhead) + left) % DATED);
}

/**
 * How long to wait before tokenSource is asked, for a token with this time left. The waits shrink
 * towards its end, because many sources return their cached token until then.
 * @param {number} left
 * @returns {number}
 */
export function renewIn(left) {
  if (left <= 0) return RENEW_OVERDUE;
  return Math.max(left - Math.min(left / 3, RENEW_AHEAD), RENEW_AT_LEAST);
}

export class Session {
  phase = "login"; // then arriving, current, superseded
  ended = null;
  /** @type {WebSocket | null} */
  ws = null;
  attempt = 0;
  opened = false;
  /** @type {import("./types.js").Form | null} */
  form = null;
  up = false;
  began = 0;
  avoid = ""; // name of a node that has asked the client to go; it must refuse this login while its session lasts
  token = ""; // in force
  tokenEnds = NEVER; // stays so if the token does not expire
  renewAt = NEVER; // when to ask tokenSource
  since = 0;
  heard = 0;
  heardOn = 0; // the same by the wall clock, which also runs while a phone sleeps
  wrote = 0;
  pinged = -1;
  asked = NEVER; // when the first ping was written that nothing has followed
  lag = 0; // how long the last such ping waited
  busyUntil = 0; // the last pong has asked for patience until then
  pongWithin = 0; // how long an idle client waits for the present one
  suspected = -Infinity; // when it last became suspect
  answerBy = NEVER; // when the node must have answered the ping of an application that has returned
  suspect = false; // silent for so long that another login is tried beside it
  spare = false; // is such a login
  doubt = NEVER; // when it had been silent for too long
  ahead = 0; // bytes written before the ping that may not have arrived
  coming = 0; // bytes of a frame that the node has announced: the browser shows a frame when all of it has arrived
  large = ""; // id of the last large message that was written
  backlog = 0; // bytes that the browser had buffered at the last check
  unheard = 0; // characters written since the node was heard
  held = []; // frames that arrived in phase arriving
  heldSize = 0;
  /** @type {import("./types.js").Frame | null} waits for the application's listeners, with the rest of its message */
  postponed = null;
  groups = [];
  epoch = "";
  node = "";
  exchanged = false; // the application has written a frame of its own making
  idle = DEFAULT_IDLE;
  clockAhead = -Infinity; // of the node's clock before ours
  clockHeard = 0;

  constructor(addr, deadline, env) {
    this.addr = addr;
    this.env = env;
    this.deadline = deadline;
    this.cancel = new AbortController();
  }
  get open() {
    return this.ws !== null && this.ws.readyState === 1 && this.ended === null;
  }
  /** Bytes that the runtime has not sent yet. React Native does not count them. */
  get buffered() {
    return this.ws?.bufferedAmount ?? 0;
  }
  /** Notes that the WebSocket has opened, and which form the node has chosen. */
  begin() {
    this.opened = true;
    this.form = this.env.share ? this.ws : formOf(this.ws);
  }
  /** @param {import("./types.js").Frame} frame */
  write(frame) {
    this.unheard += this.form.send(frame);
    this.wrote = this.env.now();
  }
  /**
   * Keeps a WebSocket message until the phase arriving has ended.
   * @param {any} data
   */
  hold(data) {
    this.held.push(data);
    this.heldSize += data.length ?? data.byteLength ?? 0;
  }
  /**
   * Returns a further frame of the last message. Those that have come together with welcome may have to wait.
   * @returns {import("./types.js").Frame | undefined}
   */
  nextFrame() {
    if (!this.form?.hasRest || this.ended) return undefined;
    if (this.phase !== "arriving") return this.form.next();
    this.hold(EMPTY_MESSAGE);
    return undefined;
  }
}

/**
 * Explains a connection that ended before any answer. Browsers hide why a WebSocket did not open.
 * @param {string} [origin] of this page, if the node may have refused it
 * @returns {string}
 */
export function unanswered(origin) {
  if (!origin) return "no node answered there";
  return `no node answered there, or it refuses pages of origin ${origin}: is that in its --allowed-origins?`;
}

/**
 * Adds the cause of a failed dial, as far as the runtime names it. The package ws does.
 * @param {string} silence
 * @param {string} addr
 * @param {Event & {error?: any, message?: string}} [event]
 */
export function dialFailure(silence, addr, event) {
  const error = event?.error?.cause ?? event?.error;
  const said = error?.errors?.map((e) => e.message).join(", ") || error?.message || event?.message;
  const found = `${silence} (${addr}${said ? `: ${String(said).trim()}` : ""})`;
  const tls = addr.startsWith("wss:");
  if (error?.code === "EPROTO" || error?.code === "ECONNRESET") return `${found}; does that port want ${tls ? "ws" : "wss"}://?`;
  if (error?.code) return found;
  return `${found}; check the address, ${tls ? "the certificate, and that the port has TLS" : "and whether it needs wss://"}`;
}

export function kicked(f) {
  const code = number(f.code);
  if (!code) throw new Malformed("kick without a code");
  return ending(code, text(f.text), { told: true, retry: number(f.retry_ms), addrs: texts(f.addrs) });
}
