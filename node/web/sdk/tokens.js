// @ts-check
// The token of a login, and its renewal during the session.

/** @import { Core } from "./core.js" */
/** @import { AnySession, Frame } from "./types.js" */
import { codes } from "./codes.js";
import { ImrouteError, isPromise } from "./errors.js";
import { number, text } from "./frames.js";
import { MAX_TOKEN, NEVER } from "./limits.js";
import { ending, renewIn } from "./session.js";
import { byteLength } from "./utf8.js";

const BEARER_TOKEN = /^[\w.~+/=-]+$/; // the characters that RFC 6750 allows

/**
 * Gives a login its token, or ends it. Returns a promise only if tokenSource does.
 * @type {(core: Core, s: AnySession) => Promise<void> | void}
 */
export function fetchToken(core, s) {
  /** @param {unknown} token */
  const take = (token) => {
    if (token && typeof token !== "string") throw new TypeError(`it returned a value of type ${typeof token}: want the token as a string`);
    s.token = text(token);
    // This counts as a node's refusal. The node itself would end the connection, which a holder's other ids share.
    if (byteLength(s.token) > MAX_TOKEN) core.sessions.end(s, ending(codes.bad_token, `token: want at most ${MAX_TOKEN} bytes`, { told: true }));
  };
  /** @param {unknown} err */
  const fail = (err) => {
    const known = err instanceof ImrouteError;
    const why = `asking tokenSource: ${Object(err).message ?? err}`;
    core.sessions.end(s, ending(known ? err.code : codes.bad_token, why, { here: true, final: known && err.class === "final" }));
  };
  try {
    const token = core.cfg.tokenSource ? core.connector.askTokenSource(s) : core.cfg.token;
    return isPromise(token) ? Promise.resolve(token).then(take).catch(fail) : take(token);
  } catch (err) {
    return fail(err);
  }
}

/**
 * Whether a login was refused after tokenSource had returned nothing. That is a failure of the source, like an exception,
 * and says nothing about the user. The node is asked first, because in development mode it needs no token.
 * @type {(core: Core, s: AnySession, code: number) => boolean}
 */
export function lacksToken(core, s, code) {
  return Boolean(core.cfg.tokenSource) && !s.up && s.token.trim() === "" && (code === codes.bad_token || code === codes.forbidden);
}

/**
 * Whether a login was refused because tokenSource returned something else than a token, such as an error page.
 * The node is asked first, because in development mode it accepts any text.
 * @type {(core: Core, s: AnySession, code: number) => boolean}
 */
export function isFailedFetch(core, s, code) {
  if (!core.cfg.tokenSource || s.up || (code !== codes.bad_token && code !== codes.protocol_error)) return false;
  return !mayBeToken(s.token);
}

/** @type {(answer: string) => boolean} */
export const mayBeToken = (answer) => BEARER_TOKEN.test(answer.trim());

/** @type {(core: Core, token: unknown) => Promise<void>} */
export async function renewToken(core, token) {
  if (typeof token !== "string" || token === "" || byteLength(token) > MAX_TOKEN) throw new ImrouteError(codes.bad_token, `token: want a string of 1 to ${MAX_TOKEN} bytes`);
  core.checkAlive();
  core.cfg.token = token;
  const s = core.session();
  if (!s || s.tokenEnds === NEVER) return;
  const f = await new Promise((resolve) => core.ask({ type: "renew", token }, resolve));
  if (!f || s !== core.session()) return; // the next login has a token
  if (number(f.code) !== codes.ok) {
    if (core.cfg.token === token) core.cfg.token = s.token;
    throw new ImrouteError(number(f.code), text(f.text));
  }
  s.token = token;
  tokenLasts(core, s, f);
  if (number(f.count)) core.permissionsChanged();
}

/**
 * Notes how long the session's token lasts, as a welcome or the result of a renewal says.
 * @type {(core: Core, s: AnySession, f: Frame) => void}
 */
export function tokenLasts(core, s, f) {
  if (number(f.token_ms)) s.tokenEnds = core.env.now() + f.token_ms;
  planRenewal(core, s);
}

/** @type {(core: Core, s: AnySession) => void} */
function planRenewal(core, s) {
  if (!core.cfg.tokenSource || s.tokenEnds === NEVER) return;
  const now = core.env.now();
  s.renewAt = now + renewIn(s.tokenEnds - now);
  core.sessions.schedule();
}

/** @type {(core: Core, s: AnySession) => Promise<void>} */
export async function renewFromSource(core, s) {
  planRenewal(core, s); // the next try, should this one fail or hang
  try {
    const token = await core.connector.askTokenSource(s);
    const overdue = s.tokenEnds <= core.env.now();
    if (s === core.session() && (token !== s.token || overdue)) await renewToken(core, token);
  } catch {
    // If the token expires meanwhile, the next login reports the reason.
  }
}
