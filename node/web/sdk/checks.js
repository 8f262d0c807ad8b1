// Checks of the application's arguments.

import { codes } from "./codes.js";
import { ImrouteError } from "./errors.js";
import { MAX_U64 } from "./frames.js";
import { KINDS, MAX_OWN_DATA, MAX_REACTION_KEY, MAX_REFS, MAX_REFS_BYTES, MAX_STORED_PAGE, MAX_TENANT, MAX_TIMEOUT, MAX_TRACE, MAX_UPLOAD_TIMEOUT, SLOW_UPLOAD } from "./limits.js";
import { byteLength, wellFormed } from "./utf8.js";

// eslint-disable-next-line no-control-regex
const CONTROL = /[\u0000-\u001f\u007f-\u009f]/;

export function positive(cfg, name, fallback, most = Number.MAX_SAFE_INTEGER) {
  const v = cfg[name] ?? fallback;
  if (!Number.isFinite(v) || v <= 0 || v > most) throw new RangeError(`${name} is ${v}: want a number above 0, at most ${most}`);
  return v;
}

export function checkTo(kind, to) {
  if (!KINDS.has(kind)) throw new ImrouteError(codes.bad_request, `kind ${JSON.stringify(kind)}: want ${[...KINDS].join(", ")}`);
  if (typeof to !== "string") throw new ImrouteError(codes.bad_request, "recipient: want a string");
  if (kind === "all" || kind === "others") {
    if (to !== "") throw new ImrouteError(codes.bad_request, `recipient: must be empty, kind ${kind} means everybody`);
    return to;
  }
  const wrong = kind === "client" ? badClient(to) : badName(to) || (kind === "user" && to.includes("/") ? "a user's id has no '/'" : "");
  if (wrong) throw new ImrouteError(codes.bad_request, `recipient: ${wrong}`);
  return to;
}

/**
 * A conversation as the application names it: by a user, or by {kind, to}.
 * @returns {import("../imroute.js").Conversation}
 */
export function checkConversation(said) {
  const { kind: named = "client", to } = typeof said === "string" ? { to: said } : (said ?? {});
  const kind = named === "user" ? "client" : named;
  if (kind !== "client" && kind !== "group") throw new ImrouteError(codes.bad_request, `kind ${JSON.stringify(kind)}: a stored conversation is with a user or a group`);
  checkTo(kind, to);
  if (kind === "client" && to.includes("/")) throw new ImrouteError(codes.bad_request, `${to} is a device, but conversations are between users: see Message.user`);
  return { kind, to };
}

const KNOWN_OPTIONS = {
  send: ["kind", "ack", "keep", "key", "data", "refs", "schedule", "unschedule", "traceparent", "once", "timeout", "signal"],
  enqueue: ["key", "data", "refs", "traceparent"],
  stream: ["key", "data", "exclusive", "stoppableBy", "refs", "traceparent", "timeout", "signal"],
  request: ["kind", "once", "traceparent", "timeout", "signal"],
};
const MAX_WARNINGS = 100;
/** @type {Set<string>} */
const warnedOptions = new Set();

/**
 * Warns once of each unknown option. It does not throw, because programs that pass one must keep working.
 * @param {keyof typeof KNOWN_OPTIONS} call
 * @param {object} options
 */
export function warnOfUnknownOptions(call, options) {
  const known = KNOWN_OPTIONS[call];
  for (const name of Object.keys(options)) {
    if (!known.includes(name)) warnOnce(`${call} ignores the unknown option ${JSON.stringify(name)}; the known options are ${known.join(", ")}`);
  }
}

/**
 * Warns once of each option that has no effect on a stored message.
 * @param {import("../imroute.js").SendOptions} options
 */
export function warnOfLiveOptions({ ack = "owner", once }) {
  if (ack !== "owner") warnOnce("send ignores ack for a stored message: its result says that it is stored, and not that it was handled");
  if (once) warnOnce("send ignores once for a stored message: a recipient that fails to handle it gets it again");
}

/** @param {string} text */
function warnOnce(text) {
  if (warnedOptions.has(text) || warnedOptions.size >= MAX_WARNINGS) return;
  warnedOptions.add(text);
  console.warn(`imroute: ${text}`);
}

/**
 * Returns the field of a frame for a trace context, or null. The node drops the other values that are not valid.
 * @param {unknown} traceparent
 */
export function traceField(traceparent) {
  return typeof traceparent === "string" && /^[ -~]+$/.test(traceparent) && traceparent.length <= MAX_TRACE ? { traceparent } : null;
}

/** A number of a stored message as the application names it. */
export function checkNumber(name, v) {
  const s = String(v);
  if (!/^[1-9]\d*$/.test(s) || BigInt(s) > MAX_U64) throw new ImrouteError(codes.bad_request, `${name} is ${s}: want the number of a stored message, as its seq or at`);
  return s;
}

/**
 * @param {unknown} key of a reaction
 * @returns {string}
 */
export function checkReaction(key) {
  const valid = typeof key === "string" && key !== "" && byteLength(key) <= MAX_REACTION_KEY && !CONTROL.test(key) && wellFormed(key) === key;
  if (!valid) throw new ImrouteError(codes.bad_request, `key: want a text of 1 to ${MAX_REACTION_KEY} bytes without control characters`);
  return key;
}

/**
 * @param {unknown} data
 * @returns {string}
 */
export function checkOwnData(data) {
  if (typeof data === "string" && byteLength(data) <= MAX_OWN_DATA) return wellFormed(data);
  throw new ImrouteError(codes.bad_request, `ownData: want a string of at most ${MAX_OWN_DATA} bytes, such as from JSON.stringify`);
}

export function checkRefs(refs) {
  if (!Array.isArray(refs)) throw new ImrouteError(codes.bad_request, "refs: want an array");
  const out = refs.map((r) => ({ ...checkConversation(r), seq: checkNumber("seq", r?.seq) }));
  const bytes = out.reduce((n, r) => n + byteLength(r.to) + 10, 0);
  if (out.length > MAX_REFS || bytes > MAX_REFS_BYTES) throw new ImrouteError(codes.bad_request, `${out.length} refs: a message forwards ${MAX_REFS} at most, with names of ${MAX_REFS_BYTES} bytes together`);
  return out;
}

export function checkLimit(n, most = MAX_STORED_PAGE) {
  if (n !== undefined && !(Number.isInteger(n) && n > 0 && n <= most)) throw new ImrouteError(codes.bad_request, `limit is ${n}: want 1 to ${most}`);
  return n;
}

/** @param {unknown} timeout */
export function checkTimeout(timeout, payloadSize = 0) {
  const most = payloadSize > SLOW_UPLOAD ? MAX_UPLOAD_TIMEOUT : MAX_TIMEOUT;
  if (typeof timeout === "number" && timeout > 0 && timeout <= most) return;
  throw new ImrouteError(codes.bad_request, `timeout ${String(timeout)}: want a number of milliseconds above 0, at most ${most}`);
}

/**
 * Throws if a call's signal is none, or has aborted.
 * @param {AbortSignal | undefined} signal
 */
export function checkSignal(signal) {
  if (!signal) return;
  if (typeof signal.addEventListener !== "function") throw new ImrouteError(codes.bad_request, "signal: want an AbortSignal");
  if (signal.aborted) throw new ImrouteError(codes.unavailable, "aborted", { cause: signal.reason });
}

/**
 * Throws if a frame for exchange cannot be written, or can have no result.
 * @param {{type?: unknown} | undefined} frame
 */
export function checkFrame(frame) {
  if (typeof frame?.type !== "string" || ["login", "ack", "ping", "bye"].includes(frame.type)) {
    throw new ImrouteError(codes.bad_request, "frame: want an object whose type gets a result");
  }
  JSON.stringify(frame);
}

/** @type {(storage: unknown) => boolean} */
export const isStorage = (storage) => ["getItem", "setItem", "removeItem"].every((name) => typeof Object(storage)[name] === "function");

/**
 * Throws if no login can succeed with a configuration.
 * @param {import("../imroute.js").Config} cfg
 */
export function checkConfig({ client, autoDevice, tenant, token, tokenSource, addrs, groups, storage, saveViews }) {
  if (typeof client !== "string") throw new TypeError("client: want a string");
  if (badClient(client)) throw new TypeError(`client: ${badClient(client)}`);
  if (autoDevice && client.includes("/")) throw new TypeError("client: with autoDevice, name only the user");
  if (tenant && (typeof tenant !== "string" || badName(tenant) || /[:/]/.test(tenant) || byteLength(tenant) > MAX_TENANT)) {
    throw new TypeError(`tenant: want at most ${MAX_TENANT} bytes, without ':', '/', '*' and control characters`);
  }
  if (token && typeof token !== "string") throw new TypeError("token: want a string; a function belongs in tokenSource");
  if (tokenSource && typeof tokenSource !== "function") throw new TypeError("tokenSource: want a function");
  if (saveViews && !isStorage(storage)) throw new TypeError("saveViews: want a storage with getItem, setItem and removeItem, such as localStorage");
  for (const [name, list] of Object.entries({ addrs, groups })) {
    if (typeof list === "string") throw new TypeError(`${name}: want an array of strings`);
  }
}

/**
 * What is wrong with a client id, or "".
 * @param {string} id
 * @returns {string}
 */
export function badClient(id) {
  return badName(id) || (/^[^/]+(\/[^/]+)?$/.test(id) ? "" : "want USER or USER/DEVICE");
}

/** What is wrong with a name, or "". */
export function badName(s) {
  const bytes = byteLength(s);
  if (bytes === 0 || bytes > 255) return "want 1 to 255 bytes";
  if (CONTROL.test(s)) return "control characters are not allowed";
  if (s.includes("*")) return "'*' is not allowed, it is kept for patterns";
  if (wellFormed(s) !== s) return "a surrogate without its other half is no text";
  return "";
}
