// Code generated from node/web/sdk by "make sdk". DO NOT EDIT.

// ---- codes.js ----
// Result codes, and what a client does about each.

// codes begin: written from the table in mesh/wire/code.go by `go test ./node/web -run TestCodes -update`
const table = [
  [0, "none", "final"],
  [1, "delivered", "final"],
  [2, "offline", "final"],
  [3, "unavailable", "retry-here"],
  [4, "timeout", "retry-here"],
  [5, "unknown", "retry-here"],
  [6, "overloaded", "retry-here"],
  [7, "too_large", "final"],
  [8, "bad_request", "final"],
  [9, "out_of_order", "final"],
  [10, "forbidden", "final"],
  [11, "accepted", "final"],
  [12, "not_owner", "retry-here"],
  [13, "rate_limited", "retry-here"],
  [14, "stored", "final"],
  [15, "gone", "final"],
  [16, "full", "retry-here"],
  [17, "not_author", "final"],
  [18, "stopped", "final"],
  [20, "joined", "final"],
  [21, "left", "final"],
  [22, "group_closed", "final"],
  [25, "version_mismatch", "final"],
  [100, "bye", "final"],
  [101, "replaced", "final"],
  [102, "superseded", "final"],
  [103, "kicked", "final"],
  [104, "idle_timeout", "retry-here"],
  [105, "draining", "retry-elsewhere"],
  [106, "lease_lost", "retry-elsewhere"],
  [107, "bad_token", "final"],
  [108, "token_expired", "retry-here"],
  [109, "slow_reader", "retry-here"],
  [110, "protocol_error", "final"],
  [111, "busy", "retry-elsewhere"],
  [112, "already_online", "final"],
  [113, "login_timeout", "retry-elsewhere"],
  [114, "bad_version", "final"],
  [115, "shutting_down", "retry-elsewhere"],
  [116, "connection_lost", "retry-elsewhere"],
  [117, "no_quorum", "retry-elsewhere"],
  [200, "ok", "final"],
  [201, "not_leader", "retry-elsewhere"],
  [202, "not_member", "final"],
  [203, "bad_incarnation", "final"],
  [204, "not_ready", "retry-here"],
  [205, "refused", "final"],
  [206, "internal", "retry-here"],
];
// codes end

/** @type {Map<number, {name: string, class: string}>} */
const byCode = new Map(table.map(([code, name, cls]) => [code, { name, class: cls }]));

/** @type {Readonly<Record<string, number>>} numbers by name: codes.delivered is 1 */
const codes = Object.freeze(Object.fromEntries(table.map(([code, name]) => [name, code])));

const SENT = new Set([codes.delivered, codes.accepted, codes.stored]);

/** Types of frames that change nothing. */
const READS = new Set(["fetch", "list", "blocked", "reactions", "roster", "unread"]);

function codeName(code) {
  return byCode.get(code)?.name ?? `code_${code}`;
}

/** What to do about a code. An unknown code, of a newer node, is retry-elsewhere. */
function codeClass(code) {
  return byCode.get(code)?.class ?? "retry-elsewhere";
}

/**
 * Whether the result of a repeated frame is a refusal that says nothing about the first attempt. A
 * caller who believed it and sent the message anew could double it.
 * @param {{type: string, keep?: boolean}} frame
 * @param {number} code
 * @returns {boolean}
 */
function hidesFirstAttempt(frame, code) {
  if (READS.has(frame.type) || SENT.has(code) || [codes.timeout, codes.unknown, codes.bad_request].includes(code)) return false;
  // The message is gone or another user's, whatever came before.
  if (frame.type === "recall" || frame.type === "edit") return code !== codes.gone && code !== codes.forbidden;
  if (frame.type === "stop" || frame.type === "data") return ![codes.gone, codes.forbidden, codes.not_author].includes(code);
  return true;
}

/**
 * The text of the result that replaces such a refusal.
 * @param {number} code
 * @param {string} why
 * @returns {string}
 */
function inDoubt(code, why) {
  return `the first attempt got no answer and may have taken effect; the retry was refused (${codeName(code)}${why && `: ${why}`})`;
}

// ---- errors.js ----
// The errors of this SDK, and how exceptions of the application are shown.

class ImrouteError extends Error {
  constructor(code, text = "", options) {
    super(text ? `${codeName(code)}: ${text}` : codeName(code), options);
    this.name = "ImrouteError";
    this.code = code;
    this.reason = codeName(code);
    this.class = codeClass(code);
    this.text = text;
    this.result = undefined;
  }
}

/**
 * The answer to a request whose handler failed. Requester and handler agree on the meaning of code,
 * never 0.
 */
class Fault extends Error {
  constructor(code, text = "", options) {
    if (!Number.isInteger(code) || code < 1 || code >= 2 ** 32) throw new RangeError(`fault ${code}: want a whole number from 1 to 4294967295`);
    super(text ? `fault ${code}: ${text}` : `fault ${code}`, options);
    this.name = "Fault";
    this.code = code;
    this.text = text;
  }
}

/** Codes of faults that this client answers with. */
const faults = Object.freeze({ internal: 1, busy: 2, gone: 3 });

/**
 * Returns the error for an answer with a fault. Two faults answer in place of a handler.
 * @param {number} fault
 * @param {string} text
 * @param {boolean} repeated more than one session has taken the request, so an earlier holder may have handled it
 * @returns {Error}
 */
function errorOfFault(fault, text, repeated) {
  if (fault === 90) return new ImrouteError(repeated ? codes.unknown : codes.unavailable, text);
  if (fault === 91) return new ImrouteError(codes.unknown, text);
  return new Fault(fault, text);
}

const FAILED = Symbol("a listener threw");

/** Shows an exception of the application, which does not end the client. */
function complain(err) {
  if (typeof globalThis.reportError === "function") globalThis.reportError(err);
  else console.error(err);
}

const isPromise = (r) => typeof r?.then === "function";

/** Calls a function of the application, and shows what it throws. */
function tell(f, news) {
  try {
    const r = f(news);
    if (isPromise(r)) r.then(undefined, complain);
    return r;
  } catch (err) {
    complain(err);
    return FAILED;
  }
}

// ---- limits.js ----
// Constants of the protocol, limits and times.

const PROTOCOL_VERSION = 1;
const SUBPROTOCOL = "imroute.v1.json";
const BINARY_SUBPROTOCOL = "imroute.v1.binary";
const PATH = "/v1/ws";

const NEVER = Infinity;
const DEFAULT_IDLE = 30_000; // all times are in milliseconds
const MIN_IDLE = 100;
const STABLE_AFTER = 10_000; // a session this old resets the backoff
const MAX_AFTER = 600_000; // the longest wait that a node can ask for
const DRAIN_OLD = 2_000; // of silence, while a superseded session is read to its end
const LINGER_BYE = 1_000; // for the node to close after bye
const MAX_HERE = 3; // logins in a row at a node that answers "retry here"
const BALANCER_TRIES = 4; // logins in a row at a balancer, which may choose a node that is about to end
const STAGGER = 250; // how long an address that does not answer delays the next one
const MIN_REDIAL = 25; // between two dials of a node that may be restarting
const MAX_DIALS = 3; // WebSockets that are opening at once
const MAX_RACES = 256; // clients of one process that dial their addresses side by side
const MAX_MOVE_PAUSE = 500; // between two tries to move through a balancer
const RENEW_AHEAD = 120_000; // before a token expires, or a third of its time if that is less
const RENEW_AT_LEAST = 100; // between two calls of tokenSource
const RENEW_OVERDUE = 5_000; // the same once the token should have expired
const MAX_FAILED_FETCHES = 15; // refused answers in a row that cannot be tokens; the app may have been signed out
const MAX_TOKEN = 24 << 10;
const ASK_AFTER = 1_000; // of silence while a result is awaited: ping
const CLOCK_AGE = 120_000; // clocks drift apart: a reading counts no longer
const ANSWER_WITHIN = 2_000; // of silence after that ping: look for another node
const IDLE_SPREAD = 1_000; // the most that an idle client adds to that at random, so that not all dial together
const MAX_LAG = 5_000; // the longest round trip for which an idle client allows
const SLOWEST_WAY = 32; // bytes a millisecond: the assumed speed of a slow line, where the node shows no progress
const LARGE_UPLOAD = 128 << 10; // bytes of a payload that is worth waiting out a stall for
const GRACE = 200; // before a silent node counts as dead: the page may have been suspended, and may have frames to read
const HIGH_WATER = 256 << 10; // bytes that the browser may buffer for a connection; further messages wait here
const DRAIN_POLL = 20;
const RETRY_MIN = 250; // before an inbox repeats a read or a message
const RETRY_MAX = 5_000;
const MAX_HELD = 1 << 20; // characters of frames that wait until the former session is read to its end
const MAX_LEARNED = 32;
const MAX_LATE = 1024;
const MAX_TIMEOUT = 60_000;
const SLOW_UPLOAD = 64 << 10; // bytes; a longer payload may have more than MAX_TIMEOUT, for its upload
const MAX_UPLOAD_TIMEOUT = 2 ** 31 - 1;
const MAX_PAYLOAD = 1 << 20;
const MAX_HEADER = 8 << 10;
const MAX_NODE_MESSAGE = 8 << 10; // bytes after which a node cuts its binary frames, small ones too
const SHARED_MESSAGE = 16 << 10; // bytes of the binary frames that a client joins into one message
const MAX_FRAME = 256 << 20; // characters or bytes of a frame that comes in parts
const COST = 64; // what a message counts for besides its payload and recipient
const MAX_GROUPS = 1000;
const LOGIN_GROUPS = 64;
const LOGIN_GROUP_BYTES = 3 << 10;
const MAX_SERVICE_LOAD = 10_000;
const SERVICE_LOAD = 64; // default of serve
const MAX_WATCHES = 1000;
const WATCH_IDS = 64; // in one frame
const WATCH_BYTES = 3 << 10;
const WATCH_ASKS = 60; // watch and unwatch frames without a result, of the 64 that every node accepts; further ones wait
const CHANGES_AT_ONCE = 64; // changes of stored conversations without a result; a node queues as many blocks
const MAX_STORED_PAGE = 1000;
const MAX_LIST_PAGE = 100;
const MAX_USER_PAGE = 100;
const MAX_REACTION_KEY = 64; // bytes
const MAX_OWN_DATA = 1024; // bytes
const MAX_TENANT = 64;
const MAX_REFS = 100;
const MAX_TRACE = 128;
const MAX_REFS_BYTES = 4 << 10;
const KINDS = new Set(["client", "group", "all", "others", "prefix", "user", "service"]);
const SERVICE = 6; // the number of that kind in mesh/wire
const ACKS = new Set(["none", "owner", "client"]);

// ---- utf8.js ----
// UTF-8, also where there is no TextDecoder, as in React Native.

const encoder = new TextEncoder();
const nativeDecoder = globalThis.TextDecoder && new TextDecoder("utf-8", { ignoreBOM: true });

const REPLACEMENT = 0xfffd;
const MAX_SPREAD = 4096; // arguments of one call; the stack of Hermes is small

/**
 * Counts the bytes of a text without encoding it. Half a surrogate pair takes three, as U+FFFD.
 * @param {string} s
 * @returns {number}
 */
function byteLength(s) {
  let size = s.length;
  for (let i = s.search(/[\x80-\uffff]/); i >= 0 && i < s.length; i++) {
    const point = /** @type {number} */ (s.codePointAt(i));
    if (point >= 0x80) size += point < 0x800 ? 1 : 2;
    if (point > 0xffff) i++;
  }
  return size;
}

/**
 * Replaces each surrogate that lacks its other half with U+FFFD.
 * @type {(s: string) => string}
 */
const wellFormed = (s) => s.replace(/[\ud800-\udbff][\udc00-\udfff]|[\ud800-\udfff]/g, (c) => (c.length === 2 ? c : "\ufffd"));

/**
 * Decodes as TextDecoder does, and keeps a byte order mark.
 * @param {Uint8Array} bytes
 * @returns {string}
 */
function decodeText(bytes) {
  if (nativeDecoder) return nativeDecoder.decode(bytes);
  let decoded = "";
  for (let at = 0; at < bytes.length; ) {
    const points = [];
    while (at < bytes.length && points.length < MAX_SPREAD) {
      const { point, size } = codePointAt(bytes, at);
      points.push(point);
      at += size;
    }
    decoded += String.fromCodePoint(...points);
  }
  return decoded;
}

/** @type {Record<number, number[]>} after these first bytes, other second ones are overlong, surrogates or beyond U+10FFFF */
const SECOND_BYTES = { 0xe0: [0xa0, 0xbf], 0xed: [0x80, 0x9f], 0xf0: [0x90, 0xbf], 0xf4: [0x80, 0x8f] };
const FURTHER_BYTES = [0x80, 0xbf];

/**
 * Reads one character. A sequence that breaks off counts as one U+FFFD.
 * @param {Uint8Array} bytes
 * @param {number} at
 * @returns {{point: number, size: number}}
 */
function codePointAt(bytes, at) {
  const first = bytes[at];
  if (first < 0x80) return { point: first, size: 1 };
  if (first < 0xc2 || first > 0xf4) return { point: REPLACEMENT, size: 1 };
  const size = sizeOfCharacter(first);
  let point = first & (0x7f >> size);
  for (let i = 1; i < size; i++) {
    const [lowest, highest] = (i === 1 && SECOND_BYTES[first]) || FURTHER_BYTES;
    const byte = bytes[at + i] ?? 0;
    if (byte < lowest || byte > highest) return { point: REPLACEMENT, size: i };
    point = (point << 6) | (byte & 0x3f);
  }
  return { point, size };
}

/**
 * Returns bytes without a last character that is cut short.
 * @param {Uint8Array} bytes
 * @returns {Uint8Array}
 */
function wholeCharacters(bytes) {
  for (let have = 1; have <= Math.min(3, bytes.length); have++) {
    const byte = bytes[bytes.length - have];
    if (byte < 0x80) break;
    if (byte >= 0xc0) return have < sizeOfCharacter(byte) ? bytes.subarray(0, -have) : bytes;
  }
  return bytes;
}

/** @type {(first: number) => number} */
const sizeOfCharacter = (first) => (first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4);

/**
 * Orders texts by their bytes, as the cluster does. JavaScript's own order differs for emoji.
 * @param {string} a
 * @param {string} b
 * @returns {number}
 */
function compareTexts(a, b) {
  const [x, y] = [encoder.encode(a), encoder.encode(b)];
  const at = x.findIndex((byte, i) => byte !== y[i]);
  return at < 0 ? x.length - y.length : x[at] - (y[at] ?? -1);
}

// ---- frames.js ----
// Reads and writes the fields of frames.

class Malformed extends Error {}

const DIGITS = /^\d{1,20}$/;
const MAX_U64 = (1n << 64n) - 1n;
const NUMERAL = /^[1-9]\d*$/;
const MAX_NUMERAL = String(MAX_U64);

/** A 64-bit number: text, or an integer that JSON keeps exactly. Absent: 0. */
function u64(frame, field) {
  const v = frame[field];
  if (v === undefined || v === null) return 0n;
  if (typeof v === "string" && DIGITS.test(v)) {
    const n = BigInt(v);
    if (n <= MAX_U64) return n;
  } else if (Number.isSafeInteger(v) && v >= 0) {
    return BigInt(v);
  }
  throw new Malformed(`${field}: not a 64-bit number`);
}

/** Such a number as a decimal string. Absent: "". */
function numeral(frame, field) {
  const v = frame[field];
  if (v === undefined) return "";
  if (typeof v === "string" && NUMERAL.test(v) && !isAfter(v, MAX_NUMERAL)) return v; // as nodes write it; a BigInt is slow
  return (u64(frame, field) || "").toString();
}

const text = (v) => (typeof v === "string" ? v : "");
const number = (v) => (Number.isFinite(v) && v > 0 ? v : 0);
const texts = (v) => (Array.isArray(v) ? v.filter((s) => typeof s === "string") : []);

function toBase64(bytes) {
  let s = "";
  for (let i = 0; i < bytes.length; i += MAX_SPREAD) s += String.fromCharCode(...bytes.subarray(i, i + MAX_SPREAD));
  return btoa(s);
}

function fromBase64(s) {
  let raw;
  try {
    raw = atob(s);
  } catch {
    throw new Malformed("payload_b64: not base64");
  }
  const bytes = new Uint8Array(raw.length);
  for (let i = 0; i < raw.length; i++) bytes[i] = raw.charCodeAt(i);
  return bytes;
}

/**
 * Returns the payload for a frame, and its size in bytes, which the cluster counts.
 * @param {import("../imroute.js").Payload} payload
 * @returns {import("./types.js").Encoded}
 */
function encodePayload(payload) {
  if (typeof payload === "string") return { size: byteLength(payload), value: payload };
  const value = payloadBytes(payload).slice(); // the caller may reuse its buffer
  return { size: value.length, value };
}

/**
 * @param {import("../imroute.js").Payload} payload
 * @returns {Uint8Array} which may share the memory of payload
 */
function payloadBytes(payload) {
  if (typeof payload === "string") return encoder.encode(payload);
  if (ArrayBuffer.isView(payload)) return new Uint8Array(payload.buffer, payload.byteOffset, payload.byteLength);
  if (payload instanceof ArrayBuffer) return new Uint8Array(payload);
  if (payload === undefined) throw new TypeError('payload is missing: give a string or bytes, "" for an empty message');
  throw new ImrouteError(codes.bad_request, "payload: want a string or bytes");
}

/**
 * The conversation that a frame or a ref names.
 * @returns {import("../imroute.js").Conversation}
 */
const conversationOf = (f) => ({ kind: text(f.kind) || "client", to: text(f.to) });

/** @type {(conversation: {kind: string, to: string}) => string} */
const keyOf = ({ kind, to }) => `${kind} ${to}`;

/** @type {(client: string) => string} */
const userOf = (client) => (client.includes("/") ? client.slice(0, client.indexOf("/")) : client);

/**
 * Compares two numerals without converting them: they have no leading zeros.
 * @type {(a: string, b: string) => boolean}
 */
const isAfter = (a, b) => (a.length === b.length ? a > b : a.length > b.length);

/** @type {(a: string, b: string) => boolean} */
const isNext = (a, b) => BigInt(a) === BigInt(b) + 1n;

/** Splits ids over frames that a node accepts. */
function watchFrames(ids) {
  const frames = [];
  let bytes = Infinity;
  for (const id of ids) {
    const n = byteLength(id) + 3;
    if (bytes + n > WATCH_BYTES || frames.at(-1).ids.length === WATCH_IDS) {
      frames.push({ ids: [] });
      bytes = 0;
    }
    frames.at(-1).ids.push(id);
    bytes += n;
  }
  return frames;
}

function loginGroups(names) {
  let bytes = 0;
  const i = names.findIndex((n, i) => (bytes += byteLength(n) + 3) > LOGIN_GROUP_BYTES || i === LOGIN_GROUPS);
  return i < 0 ? names : names.slice(0, i);
}

// ---- checks.js ----
// Checks of the application's arguments.

// eslint-disable-next-line no-control-regex
const CONTROL = /[\u0000-\u001f\u007f-\u009f]/;

function positive(cfg, name, fallback, most = Number.MAX_SAFE_INTEGER) {
  const v = cfg[name] ?? fallback;
  if (!Number.isFinite(v) || v <= 0 || v > most) throw new RangeError(`${name} is ${v}: want a number above 0, at most ${most}`);
  return v;
}

function checkTo(kind, to) {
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
function checkConversation(said) {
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
function warnOfUnknownOptions(call, options) {
  const known = KNOWN_OPTIONS[call];
  for (const name of Object.keys(options)) {
    if (!known.includes(name)) warnOnce(`${call} ignores the unknown option ${JSON.stringify(name)}; the known options are ${known.join(", ")}`);
  }
}

/**
 * Warns once of each option that has no effect on a stored message.
 * @param {import("../imroute.js").SendOptions} options
 */
function warnOfLiveOptions({ ack = "owner", once }) {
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
function traceField(traceparent) {
  return typeof traceparent === "string" && /^[ -~]+$/.test(traceparent) && traceparent.length <= MAX_TRACE ? { traceparent } : null;
}

/** A number of a stored message as the application names it. */
function checkNumber(name, v) {
  const s = String(v);
  if (!/^[1-9]\d*$/.test(s) || BigInt(s) > MAX_U64) throw new ImrouteError(codes.bad_request, `${name} is ${s}: want the number of a stored message, as its seq or at`);
  return s;
}

/**
 * @param {unknown} key of a reaction
 * @returns {string}
 */
function checkReaction(key) {
  const valid = typeof key === "string" && key !== "" && byteLength(key) <= MAX_REACTION_KEY && !CONTROL.test(key) && wellFormed(key) === key;
  if (!valid) throw new ImrouteError(codes.bad_request, `key: want a text of 1 to ${MAX_REACTION_KEY} bytes without control characters`);
  return key;
}

/**
 * @param {unknown} data
 * @returns {string}
 */
function checkOwnData(data) {
  if (typeof data === "string" && byteLength(data) <= MAX_OWN_DATA) return wellFormed(data);
  throw new ImrouteError(codes.bad_request, `ownData: want a string of at most ${MAX_OWN_DATA} bytes, such as from JSON.stringify`);
}

function checkRefs(refs) {
  if (!Array.isArray(refs)) throw new ImrouteError(codes.bad_request, "refs: want an array");
  const out = refs.map((r) => ({ ...checkConversation(r), seq: checkNumber("seq", r?.seq) }));
  const bytes = out.reduce((n, r) => n + byteLength(r.to) + 10, 0);
  if (out.length > MAX_REFS || bytes > MAX_REFS_BYTES) throw new ImrouteError(codes.bad_request, `${out.length} refs: a message forwards ${MAX_REFS} at most, with names of ${MAX_REFS_BYTES} bytes together`);
  return out;
}

function checkLimit(n, most = MAX_STORED_PAGE) {
  if (n !== undefined && !(Number.isInteger(n) && n > 0 && n <= most)) throw new ImrouteError(codes.bad_request, `limit is ${n}: want 1 to ${most}`);
  return n;
}

/** @param {unknown} timeout */
function checkTimeout(timeout, payloadSize = 0) {
  const most = payloadSize > SLOW_UPLOAD ? MAX_UPLOAD_TIMEOUT : MAX_TIMEOUT;
  if (typeof timeout === "number" && timeout > 0 && timeout <= most) return;
  throw new ImrouteError(codes.bad_request, `timeout ${String(timeout)}: want a number of milliseconds above 0, at most ${most}`);
}

/**
 * Throws if a call's signal is none, or has aborted.
 * @param {AbortSignal | undefined} signal
 */
function checkSignal(signal) {
  if (!signal) return;
  if (typeof signal.addEventListener !== "function") throw new ImrouteError(codes.bad_request, "signal: want an AbortSignal");
  if (signal.aborted) throw new ImrouteError(codes.unavailable, "aborted", { cause: signal.reason });
}

/**
 * Throws if a frame for exchange cannot be written, or can have no result.
 * @param {{type?: unknown} | undefined} frame
 */
function checkFrame(frame) {
  if (typeof frame?.type !== "string" || ["login", "ack", "ping", "bye"].includes(frame.type)) {
    throw new ImrouteError(codes.bad_request, "frame: want an object whose type gets a result");
  }
  JSON.stringify(frame);
}

/** @type {(storage: unknown) => boolean} */
const isStorage = (storage) => ["getItem", "setItem", "removeItem"].every((name) => typeof Object(storage)[name] === "function");

/**
 * Throws if no login can succeed with a configuration.
 * @param {import("../imroute.js").Config} cfg
 */
function checkConfig({ client, autoDevice, tenant, token, tokenSource, addrs, groups, storage, saveViews }) {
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
function badClient(id) {
  return badName(id) || (/^[^/]+(\/[^/]+)?$/.test(id) ? "" : "want USER or USER/DEVICE");
}

/** What is wrong with a name, or "". */
function badName(s) {
  const bytes = byteLength(s);
  if (bytes === 0 || bytes > 255) return "want 1 to 255 bytes";
  if (CONTROL.test(s)) return "control characters are not allowed";
  if (s.includes("*")) return "'*' is not allowed, it is kept for patterns";
  if (wellFormed(s) !== s) return "a surrogate without its other half is no text";
  return "";
}

// ---- ids.js ----
// Instances and message ids: how they are made, and remembered against repeats.

/** The first n primes: SHA-256 takes its constants from their roots. */
function primes(n) {
  const out = [];
  for (let k = 2; out.length < n; k++) if (out.every((p) => k % p !== 0)) out.push(k);
  return out;
}
const fraction = (x) => ((x - Math.floor(x)) * 2 ** 32) | 0;
let rounds; // constants of SHA-256, made when needed

/** SHA-256. crypto.subtle is asynchronous, and exists in secure contexts only. */
function sha256(bytes) {
  rounds ??= primes(64).map((p) => fraction(Math.cbrt(p)));
  const h = primes(8).map((p) => fraction(Math.sqrt(p)));
  const padded = new Uint8Array((bytes.length + 9 + 63) & ~63);
  padded.set(bytes);
  padded[bytes.length] = 0x80;
  const view = new DataView(padded.buffer);
  view.setUint32(padded.length - 8, Math.floor(bytes.length / 2 ** 29));
  view.setUint32(padded.length - 4, bytes.length << 3);
  const w = new Int32Array(64);
  const turn = (x, n) => (x >>> n) | (x << (32 - n));
  for (let at = 0; at < padded.length; at += 64) {
    for (let i = 0; i < 16; i++) w[i] = view.getInt32(at + 4 * i);
    for (let i = 16; i < 64; i++) {
      const x = w[i - 15];
      const y = w[i - 2];
      w[i] = w[i - 16] + (turn(x, 7) ^ turn(x, 18) ^ (x >>> 3)) + w[i - 7] + (turn(y, 17) ^ turn(y, 19) ^ (y >>> 10));
    }
    let [a, b, c, d, e, f, g, k] = h;
    for (let i = 0; i < 64; i++) {
      const t1 = (k + (turn(e, 6) ^ turn(e, 11) ^ turn(e, 25)) + ((e & f) ^ (~e & g)) + rounds[i] + w[i]) | 0;
      const t2 = ((turn(a, 2) ^ turn(a, 13) ^ turn(a, 22)) + ((a & b) ^ (a & c) ^ (b & c))) | 0;
      [k, g, f, e, d, c, b, a] = [g, f, e, (d + t1) | 0, c, b, a, (t1 + t2) | 0];
    }
    [a, b, c, d, e, f, g, k].forEach((v, i) => (h[i] = (h[i] + v) | 0));
  }
  const out = new DataView(new ArrayBuffer(32));
  h.forEach((v, i) => out.setInt32(4 * i, v));
  return new Uint8Array(out.buffer);
}

/**
 * The instance of a client's requests to a service, as in mesh/wire.CastSender. It derives from the
 * secret instance of the login. So only an instance of the service that got the request can name it
 * in an answer.
 */
function serviceInstance(secret, service) {
  return hashOf(secret, [SERVICE, ...encoder.encode(service)]);
}

/**
 * The instance that the cluster derives from a number of 64 bits and further bytes.
 * @param {string} number
 * @param {number[]} bytes
 * @returns {string}
 */
function hashOf(number, bytes) {
  const b = new Uint8Array(8 + bytes.length);
  new DataView(b.buffer).setBigUint64(0, BigInt(number));
  b.set(bytes, 8);
  return (new DataView(sha256(b).buffer).getBigUint64(0) || 1n).toString();
}

/** Whether from is the client `to`, or a device of the user `to`. */
const standsFor = (from, to) => from === to || (!to.includes("/") && from.startsWith(`${to}/`));

const SEEN_IDS = 1024; // remembered for each sender
const SEEN_SENDERS = 1024;

/**
 * A Map that forgets the entry that was set first when there are too many. A forgotten message id
 * counts as new: losing a message is worse than repeating it.
 */
class Recent extends Map {
  constructor(most) {
    super();
    this.most = most;
  }
  set(key, value) {
    this.delete(key);
    super.set(key, value);
    if (this.size > this.most) this.delete(this.keys().next().value);
    return this;
  }
}

/** The live messages that one client has received. types.d.ts describes it as Seen. */
class SeenMessages {
  #senders = new Recent(SEEN_SENDERS); // by instance: the state of each message id

  /** @type {import("./types.js").Seen["add"]} */
  add({ instance, id }) {
    const ids = this.#senders.get(instance) ?? new Recent(SEEN_IDS);
    this.#senders.set(instance, ids);
    const before = ids.get(id);
    if (!before) ids.set(id, "seen");
    return before ?? "new";
  }

  /** @type {import("./types.js").Seen["has"]} */
  has({ instance, id }) {
    return this.#senders.get(instance)?.has(id) ?? false;
  }

  /** @type {import("./types.js").Seen["acknowledge"]} */
  acknowledge({ instance, id }) {
    const ids = this.#senders.get(instance);
    if (ids?.has(id)) ids.set(id, "acknowledged");
  }
}

let randomPool = new DataView(new ArrayBuffer(0)); // a call for 8 bytes costs as much as one for many
let randomUsed = 0;

/**
 * A random number of 64 bits other than 0, as a decimal string.
 * @returns {string}
 */
function randomID() {
  if (randomUsed === randomPool.byteLength) {
    // Polyfills of getRandomValues refuse a BigUint64Array.
    const bytes = globalThis.crypto?.getRandomValues ? crypto.getRandomValues(new Uint8Array(256)) : bytesWithoutCrypto();
    [randomPool, randomUsed] = [new DataView(bytes.buffer), 0];
  }
  randomUsed += 8;
  return (randomPool.getBigUint64(randomUsed - 8) || 1n).toString();
}

/** For React Native. The clocks keep two runs apart even if Math.random begins with the same seed. */
function bytesWithoutCrypto() {
  return sha256(encoder.encode([Math.random(), Math.random(), Math.random(), Date.now(), performance.now()].join()));
}

// ---- device.js ----
// Device names for tabs. A reload keeps the name, because the keys of messages belong to one client id.
//
// A duplicated tab gets a copy of sessionStorage. So the name is there only between the end of a
// page and its reload, never while a client uses it.

/**
 * Returns a device name that no other client has.
 * @param {string} user
 * @returns {string}
 */
function deviceName(user) {
  const key = `imroute.device.${user}`;
  const name = takeSavedName(key) ?? newDeviceName();
  globalThis.addEventListener?.("pagehide", () => withStorage((storage) => storage.setItem(key, name)));
  globalThis.addEventListener?.("pageshow", (e) => e.persisted && withStorage((storage) => storage.removeItem(key)));
  return name;
}

/** @returns {string} */
function newDeviceName() {
  return `web-${BigInt(randomID()).toString(36)}`;
}

/**
 * @param {string} key
 * @returns {string | undefined}
 */
function takeSavedName(key) {
  return withStorage((storage) => {
    const saved = storage.getItem(key) ?? "";
    storage.removeItem(key);
    // A tab that has left the page may have been duplicated since.
    const [navigation] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType("navigation"));
    return navigation?.type === "reload" && /^web-\w{1,13}$/.test(saved) ? saved : undefined;
  });
}

/**
 * Runs f, unless there is no page or the browser denies it storage.
 * @template T
 * @param {(storage: Storage) => T} f
 * @returns {T | undefined}
 */
function withStorage(f) {
  try {
    return globalThis.document ? f(sessionStorage) : undefined;
  } catch {
    return undefined;
  }
}

// ---- settings.js ----
// What a client keeps of its configuration.

/** @typedef {ReturnType<typeof settingsOf>} Settings */

/**
 * Checks a configuration, and adds the defaults.
 * @param {import("../imroute.js").Config} cfg
 */
function settingsOf(cfg) {
  checkConfig(cfg);
  const client = cfg.autoDevice ? `${cfg.client}/${deviceName(cfg.client)}` : cfg.client;
  if (cfg.autoDevice && badClient(client)) throw new TypeError("client: too long for autoDevice, which adds up to 18 bytes");
  const { tenant, token, tokenSource, groups, sync, manualAck, binary, background } = cfg;
  const reconnect = cfg.reconnect ?? true;
  return {
    client, tenant, token, tokenSource, groups, sync, manualAck, binary, background, reconnect,
    resume: cfg.resume ?? reconnect,
    returnIfFree: cfg.returnIfFree ?? !cfg.autoDevice, // only a courier can have taken a tab's name, and it must give way
    newestFirst: Boolean(cfg.newestFirst),
    timeout: positive(cfg, "timeout", 5_000, MAX_TIMEOUT),
    dialTimeout: positive(cfg, "dialTimeout", 3_000),
    loginTimeout: positive(cfg, "loginTimeout", 10_000),
    backoffMin: positive(cfg, "backoffMin", 50),
    backoffMax: positive(cfg, "backoffMax", 5_000),
    queueBytes: positive(cfg, "queueBytes", 4 << 20),
    maxInFlight: positive(cfg, "maxInFlight", 4096),
  };
}

// ---- snapshots.js ----
// A value that changes, in the form that React's useSyncExternalStore expects.

/**
 * Whether two objects or arrays have identical members.
 * @param {any} a
 * @param {any} b
 * @returns {boolean}
 */
function sameMembers(a, b) {
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((key) => a[key] === b[key]);
}

/**
 * Returns former if next has the same elements, so that nothing is rendered again.
 * @template T
 * @param {readonly T[]} former
 * @param {readonly T[]} next
 * @returns {readonly T[]}
 */
function stableList(former, next) {
  const same = former.length === next.length && former.every((element, i) => element === next[i]);
  return same ? former : Object.freeze(next);
}

/** @template {object} T */
class Snapshots {
  /** @type {Set<{listener: () => void}>} one function may subscribe twice */
  #subscriptions = new Set();
  #first;
  #snapshot;
  #subscribersChanged;

  /**
   * @param {T} first
   * @param {(any: boolean) => void} [subscribersChanged] learns whether there are any subscribers
   */
  constructor(first, subscribersChanged = () => {}) {
    this.#snapshot = this.#first = Object.freeze(first);
    this.#subscribersChanged = subscribersChanged;
  }

  /** @param {() => void} listener */
  subscribe = (listener) => {
    if (typeof listener !== "function") throw new TypeError("subscribe: want a function");
    const subscription = { listener };
    this.#subscriptions.add(subscription);
    this.#subscribersChanged(true);
    return () => {
      this.#subscriptions.delete(subscription);
      // React's StrictMode subscribes again at once.
      Promise.resolve().then(() => this.#subscribersChanged(this.#subscriptions.size > 0));
    };
  };

  getSnapshot = () => this.#snapshot;

  /** A server and the page that hydrates its HTML must render the same, whatever the page has loaded since. */
  getServerSnapshot = () => this.#first;

  /** @param {T} next */
  set(next) {
    if (sameMembers(this.#snapshot, next)) return;
    this.#snapshot = Object.freeze(next);
    for (const s of [...this.#subscriptions]) {
      if (this.#subscriptions.has(s)) tell(s.listener, undefined);
    }
  }
}

// ---- events.js ----
// The application's listeners, and the state of the connection as it sees it.

/** @type {State} */
const NOT_STARTED = Object.freeze({ kind: "closed", code: 0, reason: "none", text: "", retrying: false, afterMs: 0 });
const notStarted = () => NOT_STARTED;
/** @type {readonly never[]} */
const NOTHING = Object.freeze([]);

class Events {
  state = NOT_STARTED;
  /** @type {readonly {type: string, f: Function}[]} replaced by each change, which a listener may make */
  #listeners = NOTHING;
  /** @type {Snapshots<State> | undefined} */
  #snapshots;

  /**
   * Each held id has a store, and few have subscribers. Bound functions take less memory than closures.
   * @returns {ClientStore<State>}
   */
  newStore() {
    return Object.freeze({ subscribe: this.#subscribe.bind(this), getSnapshot: this.#getState.bind(this), getServerSnapshot: notStarted });
  }

  #getState() {
    return this.state;
  }

  /** @param {() => void} listener */
  #subscribe(listener) {
    return (this.#snapshots ??= new Snapshots(this.state)).subscribe(listener);
  }

  /** @param {State} state */
  setState(state) {
    if (!sameMembers(this.state, state)) this.state = state;
    this.#snapshots?.set(state);
  }

  /** @type {(type: string, f: Function) => () => boolean} returns the function that removes f */
  on(type, f) {
    if (typeof f !== "function") throw new TypeError("on: want a function that gets the events");
    const find = () => this.#listeners.find((l) => l.type === type && l.f === f);
    if (!find()) this.#listeners = this.#listeners.concat({ type, f });
    return () => {
      const found = find();
      this.#listeners = this.#listeners.filter((l) => l !== found);
      return found !== undefined;
    };
  }

  /** @param {string} type */
  has(type) {
    return this.#listeners.some((l) => l.type === type);
  }

  /** @type {(type: string, event: unknown) => readonly unknown[]} returns what the listeners return */
  emit(type, event) {
    if (this.#listeners.length === 0) return NOTHING;
    return this.#listeners.filter((l) => l.type === type).map((l) => tell(l.f, event));
  }
}

// ---- exchanges.js ----
// The ids of a client's frames, and the results of those that are no messages.

class Exchanges {
  inFlight = 0; // results for which the heartbeat soon notices a silent node
  askingSince = NEVER;

  #core;
  #counter = 0;
  /** @type {Map<string, Answered> | undefined} by id, over the current session */
  #asked;

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
  }

  nextID() {
    return String(++this.#counter);
  }

  /** @param {1 | -1} change */
  countInFlight(change) {
    if (this.inFlight === 0) this.askingSince = this.#core.env.now();
    this.inFlight += change;
  }

  /** @type {(frame: Frame, answered: Answered) => void} */
  ask(frame, answered) {
    const id = this.nextID();
    (this.#asked ??= new Map()).set(id, answered);
    this.#core.write({ ...frame, id });
  }

  /** @type {(frame: Frame, answered: Answered) => void} */
  askUrgently(frame, answered) {
    this.countInFlight(1);
    this.ask(frame, (f) => {
      this.countInFlight(-1);
      answered(f);
    });
    this.#core.sessions.schedule();
  }

  /** @type {(frame: Frame, timeout: number) => Promise<Frame>} sends a frame that the application has made */
  exchange(frame, timeout) {
    return new Promise((resolve, reject) => {
      checkFrame(frame);
      checkTimeout(timeout);
      this.#core.checkAlive();
      const s = this.#core.session();
      if (!s) throw new ImrouteError(codes.connection_lost, "no session at the moment");
      try {
        s.form?.check?.({ ...frame, id: String(this.#counter + 1) });
      } catch (err) {
        throw new ImrouteError(codes.bad_request, Object(err).message);
      }
      s.exchanged = true;
      const late = () => reject(new ImrouteError(codes.timeout, "no answer within the time-out"));
      const t = this.#core.env.setTimeout(late, Math.min(timeout, 2 ** 31 - 1));
      this.ask(frame, (f) => {
        this.#core.env.clearTimeout(t);
        if (!f) reject(new ImrouteError(codes.connection_lost, "the session ended before the answer"));
        else resolve({ ...f, reason: codeName(f.code) });
      });
    });
  }

  /** @type {(s: AnySession, f: Frame) => void} */
  result(s, f) {
    const id = numeral(f, "id");
    if (!id || !number(f.code)) throw new Malformed("result without id or code");
    const answered = this.#asked?.get(id);
    if (!answered || s !== this.#core.session()) return this.#core.sender.result(s, id, f);
    this.#asked?.delete(id);
    if (this.#asked?.size === 0) this.#asked = undefined;
    answered(f);
  }

  cancelAll() {
    for (const answered of this.#asked?.values() ?? []) answered(null);
    this.#asked = undefined;
  }
}

// ---- probes.js ----
// Keeps Firefox from delaying the login that follows an outage.
//
// Each WebSocket that fails makes Firefox hold back the next one to that address by half as long
// again, up to a minute. It forgets an address a minute after that delay. HTTP requests cost no such
// delay. So after a failure, the client asks by HTTP whether a node answers before it dials again.

const BLIND_FIRST = 2_000;
const BLIND_DOUBLES_UP_TO = 30_000;
const BLIND_LAST = 70_000; // Firefox has forgotten the few failures before
const BLIND_DESPITE_PROOF = 120_000;
const MAX_PROBED = 128; // addresses

/**
 * Asks whether a node answers at a WebSocket URL. A node refuses the request, and lets pages of any
 * origin see that. A proxy without a node behind it has another status.
 * @param {string} url
 * @param {AbortSignal} signal
 * @returns {Promise<boolean>}
 */
async function probeByHTTP(url, signal) {
  const answer = await fetch(url.replace(/^ws/, "http"), { method: "HEAD", cache: "no-store", credentials: "omit", signal });
  return answer.status === 400;
}

/**
 * What is known about an address. works: whether a probe has succeeded there, or has failed beside an
 * open connection, as under a Content-Security-Policy. first, last: dials that have failed in a row.
 * @typedef {{works?: boolean, first?: number, last: number}} Probed
 */

class Probes {
  /** @type {Map<string, Probed>} */
  #known = new Map();
  #probe;

  /** @param {typeof probeByHTTP} [probe] without it, each login dials */
  constructor(probe) {
    this.#probe = probe;
  }

  /** @param {string} url */
  #at(url) {
    const known = this.#known.get(url) ?? { last: 0 };
    if (this.#known.size >= MAX_PROBED) this.#known.clear();
    this.#known.set(url, known);
    return known;
  }

  /**
   * Whether a probe must precede a dial. Probes may be blocked, so some dials go ahead blindly.
   * @param {string} url
   * @param {number} now
   */
  needed(url, now) {
    const { works, first, last } = this.#at(url);
    if (!this.#probe || works === false || first === undefined) return false;
    const outage = last - first;
    const pause = outage > BLIND_DOUBLES_UP_TO ? BLIND_LAST : Math.max(outage, BLIND_FIRST);
    return now - last < (works ? BLIND_DESPITE_PROOF : pause);
  }

  /**
   * @param {string} url
   * @param {AbortSignal} signal
   * @returns {Promise<boolean>}
   */
  async answers(url, signal) {
    const answered = (await this.#probe?.(url, signal).catch(() => false)) ?? false;
    if (answered) this.#at(url).works = true;
    return answered;
  }

  /**
   * Notes a WebSocket that did not open.
   * @param {string} url
   * @param {number} now
   */
  failed(url, now) {
    const known = this.#at(url);
    known.first ??= now;
    known.last = now;
  }

  /**
   * Notes a WebSocket that has opened, and finds out once whether probes work there.
   * @param {string} url
   * @param {AbortSignal} signal is aborted when the connection ends
   */
  async opened(url, signal) {
    const known = this.#at(url);
    known.first = undefined;
    if (!this.#probe || known.works !== undefined) return;
    if (!(await this.answers(url, signal)) && !signal.aborted) known.works = false;
  }
}

// ---- environment.js ----
// What the client needs from its runtime.

const browser = () => ({
  WebSocket: globalThis.WebSocket,
  now: () => performance.now(),
  setTimeout: (f, ms) => globalThis.setTimeout(f, ms),
  clearTimeout: (t) => globalThis.clearTimeout(t),
  random: Math.random,
  origin: globalThis.location?.origin,
  probe: /\bGecko\/\d/.test(globalThis.navigator?.userAgent ?? "") ? probeByHTTP : undefined,
});

/** @returns {{promise: Promise<any>, resolve(value?: any): void, reject(error: unknown): void}} */
function withResolvers() {
  const r = {};
  r.promise = new Promise((resolve, reject) => Object.assign(r, { resolve, reject }));
  return r;
}

const NO_WEBSOCKET = "this runtime has no WebSocket: pass a class as environment: { WebSocket }";

// ---- memberships.js ----
// The groups, or the services, that each new session joins again.

class Memberships {
  #core;
  #kind;
  /** @type {Map<string, Membership> | undefined} the wanted ones by name */
  #all;

  /**
   * @param {Core} core
   * @param {"group" | "service"} kind
   */
  constructor(core, kind) {
    this.#core = core;
    this.#kind = kind;
  }

  get size() {
    return this.#all?.size ?? 0;
  }
  get names() {
    return [...(this.#all?.keys() ?? NOTHING)];
  }
  get all() {
    return [...(this.#all?.values() ?? NOTHING)];
  }

  /** @param {string} name */
  get(name) {
    return this.#all?.get(name);
  }

  /**
   * @param {string} group
   * @param {AbortSignal} [signal] ends only the wait
   */
  async join(group, signal) {
    checkTo("group", group);
    this.#core.checkAlive();
    if (!this.get(group) && this.size >= MAX_GROUPS) throw new ImrouteError(codes.refused, `a client may be in ${MAX_GROUPS} groups at most`);
    const m = this.want(group);
    if (m.member) return;
    const done = withResolvers();
    const abort = () => done.reject(new ImrouteError(codes.timeout, "aborted", { cause: signal?.reason }));
    if (signal?.aborted) abort();
    signal?.addEventListener("abort", abort);
    this.joined(m).then(done.resolve, done.reject);
    await done.promise.finally(() => signal?.removeEventListener("abort", abort));
  }

  /** @param {string} group */
  async leave(group) {
    checkTo("group", group);
    this.#core.checkAlive();
    this.unwant(group, new ImrouteError(codes.left, "left again before it was joined"));
    if (!this.#core.session()) return; // a client without a session is in no group
    const answer = withResolvers();
    this.#core.ask({ type: "leave", to: group }, answer.resolve);
    const f = await answer.promise;
    if (f && number(f.code) !== codes.left) throw new ImrouteError(number(f.code), text(f.text));
  }

  /** @type {(name: string, service?: Membership["service"]) => Membership} */
  want(name, service) {
    const m = this.get(name) ?? { name, service, member: false, asking: false, waiter: undefined, retry: undefined };
    (this.#all ??= new Map()).set(name, m);
    return m;
  }

  /** @type {(name: string, why: Error) => void} */
  unwant(name, why) {
    const m = this.get(name);
    if (!m) return;
    this.#all?.delete(name);
    this.#reset(m);
    m.waiter?.reject(why);
  }

  /** @type {(m: Membership) => Promise<void>} resolves when the cluster knows of a membership */
  joined(m) {
    const { promise } = (m.waiter ??= withResolvers());
    if (this.#core.session() && !m.asking && !m.retry) this.#askJoin(m, false, 0);
    return promise;
  }

  /** @param {readonly string[]} named by the login of the new session, and so joined already */
  restore(named) {
    for (const name of named) if (!this.get(name)) this.#core.ask({ type: "leave", to: name }, () => {}); // the application has left it
    for (const m of this.all) {
      this.#reset(m);
      if (named.includes(m.name)) this.#confirm(m);
      else this.#askJoin(m, true, 0);
    }
  }

  suspend() {
    for (const m of this.all) this.#reset(m);
  }

  /** @param {Frame} f a leave from the node */
  removed(f) {
    const m = this.get(text(f.to));
    if (m && !m.asking) this.#left(m, f);
  }

  /** @param {Error} error why the client has ended */
  end(error) {
    for (const name of this.names) this.unwant(name, error);
  }

  /** @param {Membership} m */
  #reset(m) {
    m.member = m.asking = false;
    if (m.retry) this.#core.env.clearTimeout(m.retry);
    m.retry = undefined;
  }

  /** @param {Membership} m */
  #confirm(m) {
    m.member = true;
    m.waiter?.resolve();
    m.waiter = undefined;
  }

  /** @type {(m: Membership, restoring: boolean, failures: number) => void} */
  #askJoin(m, restoring, failures) {
    const { resume, env, sessions } = this.#core;
    m.asking = true;
    m.retry = undefined;
    const frame = m.service ? { type: "join", kind: "service", to: m.name, count: m.service.capacity } : { type: "join", to: m.name };
    this.#core.ask(frame, (f) => {
      if (!f) return; // the next session joins again
      if (!m.asking) return resume?.checkRejoined(); // the application has left
      m.asking = false;
      const code = number(f.code);
      if (code === codes.joined) {
        this.#confirm(m);
        if (restoring && failures > 0 && !m.service) resume?.oweGap(); // the replay has left this group out
      } else if (resume && (code === codes.unavailable || (restoring && codeClass(code) !== "final"))) {
        const pause = Math.max(RETRY_MIN + sessions.backoff(failures), Math.min(number(f.retry_ms), MAX_AFTER));
        m.retry = env.setTimeout(() => this.#askJoin(m, restoring, failures + 1), pause);
      } else if (code !== codes.unavailable) {
        this.#left(m, f);
      }
      resume?.checkRejoined();
    });
  }

  /**
   * Handles the end of a membership, or its refusal: a pending call rejects. Without one there is a
   * "left" event.
   * @type {(m: Membership, f: Frame) => void}
   */
  #left(m, f) {
    const error = new ImrouteError(number(f.code), text(f.text));
    this.unwant(m.name, error);
    if (!m.waiter) this.#core.emit("left", { group: "", service: "", [this.#kind]: m.name, error });
  }
}

// ---- data.js ----
// The JSON beside the payload of a stored message. Frames have it as text.

const MAX_MESSAGE_DATA = 4 << 10; // bytes

/**
 * Replaces the halves of surrogate pairs, for which a node would refuse the whole message. JSON.stringify
 * escapes those, and no whole pair.
 * @param {string} json
 */
const withoutHalves = (json) => json.replace(/\\(?:ud[89a-f]..|.)/g, (escape) => (escape.length > 2 ? "\ufffd" : escape));

/**
 * @param {unknown} value
 * @returns {string} empty for undefined and null
 */
function encodeData(value) {
  if (value === undefined || value === null) return "";
  let json, cause;
  try {
    json = JSON.stringify(value);
  } catch (err) {
    cause = err;
  }
  if (json === undefined) throw new ImrouteError(codes.bad_request, "data: want a value that JSON can hold", { cause });
  json = withoutHalves(json);
  const size = encoder.encode(json).length;
  if (size > MAX_MESSAGE_DATA) throw new ImrouteError(codes.too_large, `data of ${size} bytes: at most ${MAX_MESSAGE_DATA}`);
  return json;
}

/**
 * @param {unknown} json a field of a frame
 * @returns {unknown} undefined if it has no JSON
 */
function decodeData(json) {
  try {
    return typeof json === "string" && json ? JSON.parse(json) : undefined;
  } catch {
    return undefined;
  }
}

// ---- growing.js ----
// The payload of an open message. A piece costs its own size, however long the payload is.

/** An immutable payload. Longer versions share its memory, and write only after its end. */
class Growing {
  #room;
  #decoded;

  /**
   * @param {{bytes: Uint8Array, used: number}} room
   * @param {string} text
   * @param {number} decoded the bytes that text stands for
   */
  constructor(room = { bytes: new Uint8Array(0), used: 0 }, text = "", decoded = 0) {
    this.#room = room;
    this.#decoded = decoded;
    this.bytes = room.bytes.subarray(0, room.used);
    /** The whole characters so far. */
    this.text = text;
  }

  /**
   * @param {Uint8Array} piece
   * @returns {Growing}
   */
  with(piece) {
    const { length } = this.bytes;
    const size = length + piece.length;
    let room = this.#room;
    if (room.used !== length || room.bytes.length < size) {
      room = { bytes: new Uint8Array(Math.max(size, 2 * length)), used: length };
      room.bytes.set(this.bytes);
    }
    room.bytes.set(piece, length);
    room.used = size;
    const fresh = wholeCharacters(room.bytes.subarray(this.#decoded, size));
    return new Growing(room, this.text + decodeText(fresh), this.#decoded + fresh.length);
  }
}

// ---- reactions.js ----
// The reactions of a stored message.

/** @type {readonly Reaction[]} */
const NO_REACTIONS = Object.freeze([]);

/**
 * @param {unknown} field of a frame
 * @returns {readonly Reaction[]}
 */
function reactionsOf(field) {
  if (!Array.isArray(field)) return NO_REACTIONS;
  const reactions = field.filter(Boolean).map((r) => Object.freeze({ key: text(r.key), count: number(r.count), own: r.own === true }));
  return Object.freeze(reactions);
}

/**
 * Returns the reactions after a react or unreact, in the order of the cluster.
 * @param {readonly Reaction[]} before
 * @param {Revision} revision
 * @returns {Reaction[]}
 */
function withReaction(before, { kind, key, count, mine }) {
  const others = before.filter((r) => r.key !== key);
  if (count === 0) return others;
  const own = mine ? kind === "react" : before.some((r) => r.key === key && r.own);
  return [...others, { key, count, own }].sort((a, b) => compareTexts(a.key, b.key));
}

// ---- message.js ----
// Received messages, their revisions, requests and answers.

/** A received payload, as text or bytes; with fields, a request or an answer. */
class Content {
  #text;
  #bytes;
  #shared; // {bytes, text} of the frame, which many ids of a holder may have; the application gets a copy of the bytes
  constructor(f, fields) {
    if (fields) Object.assign(this, fields);
    if (ArrayBuffer.isView(f.payload)) this.#shared = f.shared ?? { bytes: f.payload, text: undefined };
    else if (typeof f.payload_b64 === "string") this.#bytes = fromBase64(f.payload_b64);
    else this.#text = text(f.payload);
  }
  get text() {
    return (this.#text ??= this.#shared ? (this.#shared.text ??= decodeText(this.#shared.bytes)) : decodeText(this.#bytes));
  }
  get bytes() {
    if (this.#shared) [this.#bytes, this.#shared] = [new Uint8Array(this.#shared.bytes), undefined];
    return this.#bytes ?? encoder.encode(this.#text);
  }
}

/**
 * @param {import("./types.js").Frame} f the frame of a revision
 * @param {string} me this user
 * @returns {import("../imroute.js").Revision}
 */
function revisionOf(f, me) {
  const user = userOf(text(f.from));
  const fields = {
    kind: f.end === true ? "end" : f.type,
    with: conversationOf(f),
    seq: numeral(f, "seq"),
    from: text(f.from),
    user,
    mine: user === me,
    at: numeral(f, "at"),
    time: new Date(Number(u64(f, "time"))),
    offset: number(f.offset),
    incomplete: f.incomplete === true,
    stopped: f.stopped === true,
    data: decodeData(f.type === "data" ? new Content(f).text : f.data),
    key: text(f.key),
    count: number(f.count),
  };
  return Object.freeze(new Content(f, fields));
}

/** A received message. */
class Message extends Content {
  #ack;
  #reply;
  #refused = false;
  #body; // {text, bytes} in place of the frame's payload; a Growing while the message is open
  constructor(ack, reply, f, me, body, data = decodeData(f.data)) {
    super(f);
    this.from = f.from;
    this.user = userOf(text(f.from));
    this.mine = this.user === me;
    this.replayed = f.replayed === true;
    this.imported = f.imported === true;
    this.kind = text(f.kind) || "client";
    this.to = text(f.to);
    this.group = this.kind === "group" ? this.to : "";
    this.instance = numeral(f, "instance") || "0";
    this.id = numeral(f, "id") || "0";
    this.epoch = numeral(f, "epoch") || "0";
    this.wantsAck = f.ack === "client";
    this.seq = numeral(f, "seq");
    this.at = numeral(f, "at");
    this.time = this.at ? new Date(Number(u64(f, "time"))) : null;
    this.recalled = number(f.code) === codes.gone;
    const state = this.recalled ? {} : f;
    this.revised = numeral(state, "revised");
    this.edited = u64(state, "edited") ? new Date(Number(u64(state, "edited"))) : null;
    this.open = state.open === true;
    this.incomplete = state.incomplete === true;
    this.stopped = state.stopped === true;
    this.data = this.recalled ? undefined : data;
    this.reactions = reactionsOf(state.reactions);
    this.#body = body ?? (this.open ? new Growing().with(new Content(f).bytes) : null);
    this.traceparent = text(f.traceparent);
    this.refs = Array.isArray(f.refs) ? f.refs.filter(Boolean).map((r) => ({ ...conversationOf(r), seq: numeral(r, "seq") })) : [];
    this.#ack = ack;
    this.#reply = reply;
    Object.freeze(this);
  }
  get text() {
    return this.#body ? this.#body.text : super.text;
  }
  get bytes() {
    return this.#body ? this.#body.bytes : super.bytes;
  }
  get version() {
    return this.revised || this.at;
  }
  /** Returns this message as it is after a revision from its conversation. */
  apply(revision) {
    if (revision.seq !== this.seq || this.recalled || !isAfter(revision.at, this.revised)) return this;
    const revised = (fields, body, { data } = this) => {
      const f = { ...stateOf(this), ...fields, revised: revision.at };
      return new Message(this.#ack, this.#reply, f, this.mine ? this.user : "", body, data);
    };
    switch (revision.kind) {
      case "edit":
        return revised({ edited: revision.time.getTime(), open: false }, revision);
      case "end":
        return revised({ open: false, incomplete: revision.incomplete, stopped: revision.stopped }, revision, revision);
      case "restart":
        return revised({ open: true, incomplete: false }, new Growing().with(revision.bytes), revision);
      case "data":
        return revised({}, this.#body ?? this, revision);
      case "append": {
        const known = this.open ? this.bytes.length - revision.offset : -1;
        return known < 0 ? this : revised({}, this.#body.with(revision.bytes.subarray(known))); // after a gap, the end brings the text
      }
      case "react":
      case "unreact":
        return revised({ reactions: withReaction(this.reactions, revision) }, this.#body ?? this);
    }
    return this;
  }
  ack() {
    if (this.wantsAck && !this.#refused) this.#ack(this);
  }
  /** Answers a message that was sent with request. */
  reply(payload) {
    this.#reply(this, encodePayload(payload), 0);
  }
  /** Answers such a message with a failure, or refuses another one. */
  replyFault(code, text = "") {
    const fault = new Fault(code, text);
    this.#refused = true; // the node takes the fault in place of the ack
    this.#reply(this, encodePayload(fault.text), fault.code);
  }
}

/**
 * Returns the fields of a frame that say which stored message m is.
 * @param {import("../imroute.js").Message} m
 */
function identityOf({ from, kind, to, instance, id, epoch, seq, at, replayed, imported, time }) {
  return { from, kind, to, instance, id, epoch, seq, at, replayed, imported, time: time?.getTime() };
}

/**
 * Returns the frame of a stored message, without its payload.
 * @param {import("../imroute.js").Message} m
 */
function stateOf(m) {
  const { traceparent, refs, open, incomplete, stopped, reactions } = m;
  return { ...identityOf(m), traceparent, refs, open, incomplete, stopped, reactions, edited: m.edited?.getTime() };
}

/**
 * Returns the field of a frame for a payload, which is text if that loses nothing.
 * @param {{text: string, bytes: Uint8Array, open?: boolean}} content
 */
function payloadFields(content) {
  return content.open || content.text.includes("\ufffd") ? { payload_b64: toBase64(content.bytes) } : { payload: content.text };
}

/**
 * Returns the fields of the entry frame for a stored message.
 * @param {import("../imroute.js").Message} m
 */
function entryOf(m) {
  if (m.recalled) return { ...identityOf(m), code: codes.gone };
  return { ...stateOf(m), ...payloadFields(m), revised: m.revised, data: JSON.stringify(m.data) };
}

/**
 * Takes the payload from an entry that was recalled after the node sent it.
 * @param {import("./types.js").Frame} f
 * @param {{seq: string, all?: boolean}[]} recalls
 * @returns {import("./types.js").Frame}
 */
function withoutRecalled(f, recalls) {
  const seq = u64(f, "seq");
  const gone = recalls.some((r) => seq === BigInt(r.seq) || (r.all && seq < BigInt(r.seq)));
  return gone ? { ...f, code: codes.gone, payload: undefined, payload_b64: undefined, refs: undefined } : f;
}

/**
 * Returns a stored message as it is after its recall.
 * @param {import("../imroute.js").Message} m
 * @returns {import("../imroute.js").Message}
 */
function recalledCopy(m) {
  if (m.recalled) return m;
  return new Message(() => {}, () => {}, { ...identityOf(m), code: codes.gone }, m.mine ? m.user : "");
}

/**
 * Whether a stored message counts as unread until it is marked.
 * @type {(m: import("../imroute.js").Message) => boolean}
 */
const isUnread = (m) => !m.mine && !m.recalled && !m.imported;

/**
 * Whether two stored messages are the same one, in the same state.
 * @param {import("../imroute.js").Message | null | undefined} a
 * @param {import("../imroute.js").Message | null | undefined} b
 * @returns {boolean}
 */
function sameMessage(a, b) {
  if (!a || !b) return !a && !b;
  if (a === b) return true;
  const same = ["at", "instance", "id", "from", "recalled", "revised", "open"].every((field) => a[field] === b[field]);
  // A copy may have missed one revision, and applied a later one.
  const content = (m) => JSON.stringify([payloadFields(m), m.data, m.reactions, m.edited, m.incomplete, m.stopped]);
  return same && ((!a.revised && !a.open) || content(a) === content(b));
}

// ---- receipts.js ----
// Tells the node which direct messages the client has read, so that their senders get `delivered`.

/** @type {(f: Frame) => boolean} whether a frame is a message, and neither an answer nor a call of a service */
const isForListeners = (f) => f.type === "deliver" && !f.re && f.kind !== "service";

/** @type {(f: Frame) => boolean} */
const wantsReceipt = (f) => f.ack === "owner" && (!f.kind || f.kind === "service");

/**
 * A receipt covers all earlier messages of its session. The first message of a read is confirmed before any listener
 * runs, because one may block. The others share a receipt, which a microtask writes: the timers of hidden pages are slow.
 */
class Receipts {
  #sessions;
  /** @type {AnySession | undefined} has got a receipt in the present read */
  #session;
  /** @type {MessageKey | undefined} its last message since then */
  #owed;

  /** @param {Sessions} sessions */
  constructor(sessions) {
    this.#sessions = sessions;
  }

  /** @type {(s: AnySession, key: MessageKey) => void} */
  confirm(s, key) {
    if (s === this.#session) return void (this.#owed = key);
    this.flush();
    this.#session = s;
    Promise.resolve().then(() => this.flush());
    this.#write(s, key);
  }

  /** @type {(s: AnySession, key: MessageKey) => void} nobody gets this message, so no later receipt may confirm it */
  refuse(s, { instance, id }) {
    this.flush();
    if (this.#sessions.takesAcks(s)) this.#sessions.write(s, { type: "ack", instance, id, code: codes.refused });
  }

  /** Must precede a frame after which the node takes no receipt. */
  flush() {
    const [s, key] = [this.#session, this.#owed];
    this.#session = this.#owed = undefined;
    if (s && key) this.#write(s, key);
  }

  /** @type {(s: AnySession, key: MessageKey) => void} */
  #write(s, { instance, id }) {
    if (this.#sessions.takesAcks(s)) this.#sessions.write(s, { type: "ack", instance, id });
  }
}

// ---- receiver.js ----
// Takes each deliver: drops repeats, hands the rest over, and acknowledges what was handled.

const TO_MANY = new Set(["group", "all", "others", "prefix"]);

/** @type {WeakMap<Frame, MessageKey>} of the frames that a holder gives to many ids */
const checkedKeys = new WeakMap();

/** @type {(f: Frame) => MessageKey} */
function checkDeliver(f) {
  const key = { instance: numeral(f, "instance"), id: numeral(f, "id"), to: text(f.to), toMany: TO_MANY.has(f.kind) };
  if (!text(f.from) || !key.instance || !key.id || !numeral(f, "epoch")) throw new Malformed("deliver without from, instance, id or epoch");
  if (f.to_slots) checkedKeys.set(f, key);
  return key;
}

class Receiver {
  #core;
  /** @type {(m: Message) => void} */
  #ack = ({ instance, id, to, kind }) => this.#acknowledge({ instance, id, to, toMany: TO_MANY.has(kind) });
  /** @type {(m: Message, payload: Encoded, fault: number) => void} */
  #reply = (m, payload, fault) => this.#core.sender.reply(m, payload, fault);

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
    this.receipts = new Receipts(core.sessions);
  }

  /** @type {(s: AnySession, f: Frame) => void} */
  deliver(s, f) {
    const core = this.#core;
    const key = checkedKeys.get(f) ?? checkDeliver(f);
    if (core.stopping()) return;
    if (f.epoch !== core.sessions.epoch) {
      if (isAfter(core.sessions.epoch, numeral(f, "epoch"))) return;
      core.sessions.epoch = numeral(f, "epoch");
    }
    const isStored = numeral(f, "at") !== "";
    if (key.toMany) core.resume?.count(isStored);
    if ((wantsReceipt(f) || f.ack === "client") && !core.isCourier) {
      const isDropped = isForListeners(f) && !isStored && !core.isHeard && !core.connector.seen.has(key);
      if (isDropped) return this.receipts.refuse(s, key);
      if (f.ack === "owner") this.receipts.confirm(s, key);
    }
    if (isStored) return core.stored.deliver(f);
    const before = core.connector.seen.add(key);
    if (before !== "new") {
      if (f.ack === "client" && before === "acknowledged") this.#acknowledge(key);
      return;
    }
    const isAnswer = numeral(f, "re") !== "";
    if (isAnswer || f.kind === "service") {
      if (f.ack === "client") this.#acknowledge(key);
      return isAnswer ? core.requests.answered(f) : core.services.given(f);
    }
    const m = this.message(f);
    const results = core.emit("message", m);
    if (!m.wantsAck || core.cfg.manualAck || results.length === 0 || results.includes(FAILED)) return;
    if (results.some(isPromise)) Promise.all(results).then(() => m.ack(), () => {});
    else m.ack();
  }

  /** @type {Link["message"]} */
  message(f) {
    return /** @type {import("../imroute.js").Message} */ (new Message(this.#ack, this.#reply, f, this.#core.user));
  }

  /** @param {MessageKey} key */
  #acknowledge(key) {
    const core = this.#core;
    core.connector.seen.acknowledge(key); // if the message arrives again over a new session, that session acknowledges it
    const s = core.session();
    if (!s || !core.sessions.takesAcks(s)) return;
    if (!s.collectAck?.(key)) core.write({ type: "ack", instance: key.instance, id: key.id });
  }
}

// ---- requests.js ----
// Requests that wait for their answers.

const CANCELLED = 92; // the fault with which a caller answers its own request

class Requests {
  #core;
  /** @type {Map<string, Ask>} by id */
  #asks = new Map();

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
  }

  /** @type {(to: string, payload: Payload, options: import("../imroute.js").SendOptions) => Promise<object>} */
  request(to, payload, options) {
    return new Promise((resolve, reject) => {
      const { kind = "client", timeout = this.#core.cfg.timeout, signal } = options;
      warnOfUnknownOptions("request", options);
      if (kind !== "client" && kind !== "service") throw new ImrouteError(codes.bad_request, `a request goes to a client or a service, not to ${JSON.stringify(kind)}`);
      if (this.#asks.size >= this.#core.cfg.maxInFlight) throw new ImrouteError(codes.overloaded, "too many requests wait for an answer: wait for some, or raise maxInFlight");
      const start = this.#core.env.now();
      /** @type {Ask} */
      const ask = { id: "", kind, to, start, repeated: false, timer: null, signal, onAbort: null, resolve, reject };
      const had = () => {
        if (this.#asks.get(ask.id) !== ask) return; // the answer came first
        /** @type {(text: string, cause?: unknown) => void} */
        const give = (text, cause) => this.#answerWith(ask, new ImrouteError(codes.timeout, text, cause && { cause }));
        const left = Math.max(0, start + timeout - this.#core.env.now());
        ask.timer = this.#core.env.setTimeout(() => give("it was handed over, but not answered within the time-out"), Math.min(left, 2 ** 31 - 1));
        if (!signal) return;
        if (signal.aborted) return give("aborted", signal.reason);
        ask.onAbort = () => give("aborted", signal.reason);
        signal.addEventListener("abort", ask.onAbort, { once: true });
      };
      const more = { ...(kind === "client" && { request: true, ...(options.once && { once: true }) }), ...traceField(options.traceparent) };
      this.#core.sender.post({
        kind, to, timeout, signal, payload: encodePayload(payload), more,
        numbered: (id) => this.#asks.set((ask.id = id), ask),
        onRepeat: () => (ask.repeated = true),
        resolve: had,
        reject: (err) => this.#answerWith(ask, err),
      });
    });
  }

  /** @type {(ask: Ask, outcome: object) => void} ends a request with a Reply or an error; the first one counts */
  #answerWith(ask, outcome) {
    if (this.#asks.get(ask.id) !== ask) return;
    this.#asks.delete(ask.id);
    if (ask.timer !== null) this.#core.env.clearTimeout(ask.timer);
    if (ask.onAbort) ask.signal?.removeEventListener("abort", ask.onAbort);
    this.#core.sending?.forget(ask.id);
    if (ask.kind === "client" && ask.signal?.aborted && Object(outcome).code === codes.timeout) this.#cancel(ask);
    if (outcome instanceof Error) ask.reject(outcome);
    else ask.resolve(outcome);
  }

  /** @param {Ask} ask a request that has left, and must not be begun any more */
  #cancel({ to, id }) {
    this.#core.sender.reply({ from: to, instance: this.#core.publicInstance, id }, encodePayload(""), CANCELLED);
  }

  /**
   * Handles an answer. It must come from the client that was asked, or name the instance that only
   * handlers of the request have seen. A late answer is dropped.
   * @param {Frame} f
   */
  answered(f) {
    const ask = this.#asks.get(u64(f, "re").toString());
    const instance = u64(f, "re_instance").toString();
    if (!ask) return;
    if (ask.kind === "service" ? instance !== serviceInstance(this.#core.instance, ask.to) : instance !== this.#core.publicInstance || !standsFor(f.from, ask.to)) return;
    const reply = Object.freeze(new Content(f, { from: f.from, id: ask.id, rtt: this.#core.env.now() - ask.start }));
    const fault = number(f.fault);
    if (!fault) this.#answerWith(ask, reply);
    else this.#answerWith(ask, ask.kind === "service" ? new Fault(fault, reply.text) : errorOfFault(fault, reply.text, ask.repeated));
  }

  /** @param {Error} error why the client has ended */
  end(error) {
    for (const a of [...this.#asks.values()]) this.#answerWith(a, new ImrouteError(codes.unknown, error.message, { cause: error }));
  }
}

// ---- resume.js ----
// Each new session asks for the live messages to many that the client has missed.

/**
 * The ticket names a place in what the node has written, and the count says how far the client has read
 * from there. Only an answer replaces them, so a return that breaks before its answer is simply repeated.
 * The node cannot know of a gap that no ticket covers, so the client reports that one by itself.
 */
class Resume {
  #core;
  #ticket = "";
  #received = 0;
  #stored = 0;
  #due = false; // the present session has yet to ask; that of an id which is handed over never does
  #sessions = 0;
  #owesGap = false; // it is reported after the joins, because a reload must not precede them

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
  }

  /** @param {Frame} welcome */
  welcomed(welcome) {
    this.#due = welcome.resume === true;
    this.#sessions++;
  }

  /**
   * Asks once the new session has written its joins and its sync, and the former one is read to its end. Until then,
   * the former node keeps collecting, also for the persistent groups that only the sync joins.
   */
  ask() {
    if (!this.#due || this.#core.session()?.phase !== "current" || this.#core.delaysSync) return;
    this.#due = false;
    if (this.#ticket) this.#core.write({ type: "resume", ticket: this.#ticket, received: String(this.#received), count: this.#stored + 1 });
    else this.#core.write({ type: "resume" });
  }

  /** @param {boolean} isStored whether the message to many has a position */
  count(isStored) {
    if (isStored) this.#stored++;
    else this.#received++;
  }

  /** @param {Frame} f an answer, which the node may also send unasked */
  answered(f) {
    const hadTicket = this.#ticket !== "";
    const gap = f.gap === true || (!hadTicket && this.#sessions > 1);
    this.#ticket = text(f.ticket);
    this.#received = this.#stored = 0;
    if (hadTicket || gap) this.#report(gap);
  }

  oweGap() {
    this.#owesGap = true;
  }

  checkRejoined() {
    if (!this.#owesGap || !this.#core.session() || this.#core.groups.all.some((m) => m.asking)) return;
    this.#owesGap = false;
    this.#report(true);
  }

  /** @param {boolean} gap */
  #report(gap) {
    const core = this.#core;
    if (core.stopping()) return;
    const hasOnlyViews = core.inbox !== undefined && !core.events.has("message"); // they read everything again by themselves
    if (gap && !core.events.has("resume") && !hasOnlyViews) core.connector.logGap();
    core.emit("resume", gap);
  }
}

// ---- keys.js ----
// The keys of stored messages, and the instances under which such messages come back.

const AFTER_TENANT = 0xff; // as in mesh/wire.Sender

/**
 * The number that stands for a key in a send frame.
 * @param {string} key
 * @returns {string}
 */
function keyNumber(key) {
  return String(new DataView(sha256(encoder.encode(key)).buffer).getBigUint64(0) | 1n);
}

/**
 * Returns the instance of a message with a key, or "" before the first login, which names the tenant.
 * @param {Link} link
 * @param {string} key
 * @param {string} [id] of the sender
 * @returns {string}
 */
function instanceOfKey({ tenant, grantedId }, key, id = grantedId) {
  return grantedId && hashOf(keyNumber(key), [...encoder.encode(tenant), AFTER_TENANT, ...encoder.encode(id)]);
}

// ---- schedule.js ----
// The options of a send that schedule its message, or remove a scheduled one.

/** @type {(frame: import("./types.js").Frame) => boolean} */
const schedules = (frame) => "schedule" in frame || "unschedule" in frame;

/**
 * Returns the fields of the frame for these options, or null if there are none. The node checks their limits.
 * @param {import("../imroute.js").SendOptions} options
 */
function schedulingFields({ schedule, unschedule }) {
  if (schedule === undefined && unschedule === undefined) return null;
  if (schedule !== undefined && unschedule !== undefined) throw new ImrouteError(codes.bad_request, "give either schedule or unschedule");
  const key = unschedule ?? schedule?.key;
  if (typeof key !== "string" || key === "") throw new ImrouteError(codes.bad_request, "the key of a scheduled message: want a text that is not empty");
  if (!schedule) return { unschedule: key };
  const due = Math.ceil(schedule.due instanceof Date ? schedule.due.getTime() : schedule.due);
  if (!Number.isSafeInteger(due)) throw new ImrouteError(codes.bad_request, "schedule.due: want a valid Date, or milliseconds since 1970");
  if (due <= 0) throw new ImrouteError(codes.bad_request, "schedule.due is zero, or before 1970: set it, or give the present time to send at once");
  return { schedule: key, due: String(due) };
}

// ---- cbor.js ----
// The bytes of a frame: integers, texts, and the part of CBOR that frames use.

/**
 * How a map is read: the field of each key. If the value of a field has maps, schema is theirs.
 * @typedef {Map<unknown, {name: string, type: {read(value: unknown): unknown, schema?: Schema}}>} Schema
 */

const MAJOR = { number: 0, bytes: 2, text: 3, list: 4, map: 5, tag: 6, simple: 7 };
const FOLLOWS = 24; // from this argument on, the real one follows in 1, 2, 4 or 8 bytes
const CBOR_TRUE = 21;
const WORD = 2 ** 32;
const SHORT_TEXT = 16; // bytes that a loop converts faster than a call of the runtime
const POOL_BYTES = 16 << 10;

/** Writes frames one after the other into a buffer, because allocating one costs more than encoding a small frame. */
class Writer {
  #bytes = new Uint8Array();
  #start = 0; // of the present frame
  #at = 0;

  /** Discards a frame that was not finished, and leaves space for the length of the next. */
  begin() {
    this.#at = this.#start;
    this.integer(0, 4);
  }

  /** The bytes of the present frame so far. */
  get size() {
    return this.#at - this.#start;
  }

  /** Returns the frame with its length. Its bytes are never written again. */
  finish() {
    const end = this.#at;
    this.#at = this.#start;
    this.integer(end - this.#start - 4, 4);
    const frame = this.#bytes.subarray(this.#start, end);
    if (this.#bytes.length > POOL_BYTES) this.#bytes = new Uint8Array(); // so that a large frame can be freed
    this.#start = this.#at = Math.min(end, this.#bytes.length);
    return frame;
  }

  /** @param {number} size of what is written next */
  #reserve(size) {
    if (this.#at + size <= this.#bytes.length) return;
    const written = this.#bytes.subarray(this.#start, this.#at);
    this.#bytes = new Uint8Array(Math.max(POOL_BYTES, 2 * written.length + size));
    this.#bytes.set(written);
    this.#start = 0;
    this.#at = written.length;
  }

  /** @type {(n: number, size: number) => void} big-endian, in at most 4 bytes */
  integer(n, size) {
    this.#reserve(size);
    for (let shift = 8 * size - 8; shift >= 0; shift -= 8) this.#bytes[this.#at++] = n >>> shift;
  }

  /** @param {string} numeral of at most 64 bits, or "" for zero */
  long(numeral) {
    let high = 0;
    let low = 0;
    for (let i = 0; i < numeral.length; i++) {
      low = low * 10 + (numeral.charCodeAt(i) - 48);
      const carry = Math.floor(low / WORD);
      low -= carry * WORD;
      high = high * 10 + carry;
    }
    this.integer(high, 4);
    this.integer(low, 4);
  }

  /** @param {Uint8Array} bytes */
  bytes(bytes) {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  /** @type {(s: string, size?: number) => void} size is in bytes */
  text(s, size = byteLength(s)) {
    this.#reserve(size);
    if (size === s.length && size <= SHORT_TEXT) for (let i = 0; i < size; i++) this.#bytes[this.#at + i] = s.charCodeAt(i);
    else encoder.encodeInto(s, this.#bytes.subarray(this.#at));
    this.#at += size;
  }

  /** @type {(major: number, n: number) => void} begins a CBOR value; n has at most 32 bits */
  head(major, n) {
    if (n < FOLLOWS) return this.integer((major << 5) | n, 1);
    const doublings = n < 2 ** 8 ? 0 : n < 2 ** 16 ? 1 : 2;
    this.integer((major << 5) | (FOLLOWS + doublings), 1);
    this.integer(n, 1 << doublings);
  }

  /** @param {string} numeral of at most 64 bits */
  cborNumber(numeral) {
    if (Number(numeral) < WORD) return this.head(MAJOR.number, Number(numeral));
    this.integer(FOLLOWS + 3, 1);
    this.long(numeral);
  }

  /** @param {string} s */
  cborText(s) {
    const size = byteLength(s);
    this.head(MAJOR.text, size);
    this.text(s, size);
  }
}

/** Reads the bytes of one frame in order. Throws Malformed at their end. */
class Cursor {
  #bytes;
  #at;
  #end;

  /**
   * @param {Uint8Array} bytes
   * @param {number} at
   * @param {number} size
   */
  constructor(bytes, at, size) {
    this.#bytes = bytes;
    this.#at = at;
    this.#end = at + size;
  }

  get left() {
    return this.#end - this.#at;
  }

  /** @type {(size: number) => number} returns where those bytes begin */
  skip(size) {
    if (size > this.left) throw new Malformed("a binary frame ends inside its fields");
    return (this.#at += size) - size;
  }

  /** @param {number} size of bytes that may be kept for long, so they share only memory of at most twice that size */
  take(size) {
    const start = this.skip(size);
    return 2 * size < this.#bytes.buffer.byteLength ? this.#bytes.slice(start, this.#at) : this.#bytes.subarray(start, this.#at);
  }

  /** @param {number} size in bytes */
  text(size) {
    const start = this.skip(size);
    let ascii = "";
    if (size <= SHORT_TEXT) for (let i = start; i < this.#at && this.#bytes[i] < 0x80; i++) ascii += String.fromCharCode(this.#bytes[i]);
    return ascii.length === size ? ascii : decodeText(this.#bytes.subarray(start, this.#at));
  }

  /** @param {number} size at most 4 bytes */
  integer(size) {
    let n = 0;
    for (let i = this.skip(size); i < this.#at; i++) n = n * 256 + this.#bytes[i];
    return n;
  }

  /** Reads 8 bytes. The result is a numeral if a number might round it. */
  long() {
    const high = this.integer(4);
    const low = this.integer(4);
    if (high < 2 ** 21) return high * WORD + low;
    const rest = (high % 1e6) * WORD + low; // a long division by a million, in which every step is exact
    const millions = Math.floor(high / 1e6) * WORD + Math.floor(rest / 1e6);
    return millions + String(rest % 1e6).padStart(6, "0");
  }

  /**
   * Reads a value. Those of other types, which a later field may have, are null.
   * @param {Schema} [schema] of its maps, which become objects without the unknown keys
   * @param {Record<string, unknown>} [into] takes the fields of a map
   * @returns {unknown}
   */
  cbor(schema, into, depth = 0) {
    const first = this.integer(1);
    const major = first >> 5;
    const argument = first & 31;
    if (argument > FOLLOWS + 3 || major === MAJOR.tag || depth > 8) throw new Malformed("CBOR that no frame may have");
    const n = argument < FOLLOWS ? argument : argument === FOLLOWS + 3 ? this.long() : this.integer(1 << (argument - FOLLOWS));
    const size = Number(n);
    switch (major) {
      case MAJOR.number:
        return n;
      case MAJOR.text:
        return this.text(size);
      case MAJOR.simple:
        return argument === CBOR_TRUE;
      case MAJOR.list: {
        const items = [];
        while (items.length < size) items.push(this.cbor(schema, undefined, depth + 1));
        return items;
      }
      case MAJOR.map: {
        const fields = into ?? {};
        for (let i = 0; i < size; i++) {
          const key = this.cbor(undefined, undefined, depth + 1);
          const field = schema?.get(key);
          const value = this.cbor(field?.type.schema, undefined, depth + 1);
          if (field) fields[field.name] = field.type.read(value);
        }
        return fields;
      }
      case MAJOR.bytes:
        this.skip(size);
    }
    return null;
  }
}

// ---- layout.js ----
// The numbers of types and fields in the binary form. TestLayout writes this file from mesh/wire.

/** @type {Record<string, number>} */
const FRAME_TYPES = {
  login: 1, welcome: 2, waiting: 3, send: 4, deliver: 5, ack: 6, result: 7, ping: 8,
  pong: 9, kick: 10, goaway: 11, bye: 12, join: 13, leave: 14, watch: 15, unwatch: 16,
  presence: 17, sync: 18, head: 19, fetch: 20, entry: 21, mark: 22, recall: 23, members: 24,
  renew: 25, reset: 26, block: 27, unblock: 28, blocked: 29, list: 30, edit: 31, append: 32,
  react: 33, unreact: 34, reactions: 35, room: 36, roster: 37, prefer: 40, unread: 41, data: 42,
  stop: 43, restart: 44, credit: 46, declare: 47, start: 48, resume: 49, status: 51,
};

/** @type {Record<string, number>} */
const TEXT_KEYS = {
  ticket: 132, client: 1, to: 2, node: 11, token: 12, addrs: 14, text: 16, tenant: 19,
  groups: 21, ids: 26, missed_ids: 30, left: 45, traceparent: 46, addr: 48, description: 140, key: 73,
  data: 79, own_data: 88, stoppable_by: 103, claim: 104, schedule: 220, unschedule: 222,
};

/** @type {Record<string, number>} */
const NUMBER_KEYS = {
  lease_ms: 123, credit: 124, age_ms: 127, timeout_ms: 8, code: 9, idle_ms: 13, retry_ms: 15, max_payload: 17,
  version: 18, count: 22, missed: 29, clock: 31, limit: 41, token_ms: 47, revision: 55, handover: 110,
  wait_ms: 111, offset: 74,
};

/** @type {Record<string, number>} */
const NUMERAL_KEYS = {
  sent: 122, received: 133, id: 4, instance: 5, attempt: 6, epoch: 10, since: 28, seq: 34,
  at: 35, time: 36, refs_of: 38, before: 39, after: 40, read: 42, seen: 43, first: 44,
  revised: 71, edited: 72, order: 115, if_version: 116, room_at: 81, own_at: 89, last_seen: 92, author: 102,
  due: 221, digest: 230, former_key: 231,
};

/** @type {Record<string, number>} */
const FLAG_KEYS = {
  slots: 120, fenced: 121, rebalance: 125, full: 128, hides_sender: 180, public: 181, bundles: 126, resume: 130,
  gap: 131, receipts: 134, online: 27, if_free: 32, keep: 33, replayed: 60, from_now: 61, recount: 112,
  background: 65, foreground: 66, progress: 70, open: 75, end: 76, incomplete: 77, all_history: 80, muted: 87,
  set_muted: 90, set_own_data: 91, imported: 93, exclusive: 100, stopped: 101,
};

// ---- binary.js ----
// The binary form of frames. The other modules see the objects of the JSON form, whose payload may also be bytes.

/**
 * How a field is converted. check takes it from an object: it returns what write needs, which is falsy for a field
 * that is left out, or it throws Malformed.
 * @typedef {object} FieldType
 * @property {(value: unknown) => unknown} read
 * @property {(fields: Record<string, any>, name: string) => any} check
 * @property {(checked: any) => void} write
 * @property {Schema} [schema]
 *
 * @typedef {{key: number, name: string, type: FieldType}} Field
 */

const frameWriter = new Writer();

/** @type {(value: unknown, name: string) => string} */
function checkText(value, name) {
  if (typeof value !== "string") throw new Malformed(`${name}: want a string`);
  return value;
}

/** @type {<T>(list: T[], writeItem: (item: T) => void) => void} */
function writeList(list, writeItem) {
  frameWriter.head(MAJOR.list, list.length);
  for (const item of list) writeItem(item);
}

/** @type {(fields: Record<string, any>, name: string, size?: number) => number} size is in bytes */
function checkInteger(fields, name, size = 4) {
  const n = fields[name] ?? 0;
  if (n !== n >>> 0 || (size < 4 && n >>> (8 * size) > 0)) throw new Malformed(`${name}: want a whole number of at most ${8 * size} bits`);
  return n;
}

/** @type {FieldType} */
const NUMBER_FIELD = { read: Number, check: checkInteger, write: (n) => frameWriter.head(MAJOR.number, n) };
/** @type {FieldType} */
const NUMERAL_FIELD = { read: String, check: numeral, write: (digits) => frameWriter.cborNumber(digits) };
/** @type {FieldType} */
const FLAG_FIELD = { read: Boolean, check: (fields, name) => fields[name], write: () => frameWriter.head(MAJOR.number, 1) };

/** @type {FieldType} a text, or a list of texts */
const TEXT_FIELD = {
  read: (value) => value,
  check(fields, name) {
    const value = fields[name] ?? "";
    return Array.isArray(value) ? value.length > 0 && value.map((item) => checkText(item, name)) : checkText(value, name);
  },
  write: (value) => (Array.isArray(value) ? writeList(value, TEXT_FIELD.write) : frameWriter.cborText(value)),
};

/** @type {(names: string[]) => FieldType} */
const oneOf = (names) => ({
  ...NUMBER_FIELD,
  read: (n) => names[Number(n)] ?? String(n),
  check(fields, name) {
    const index = names.indexOf(fields[name] ?? names[0]);
    if (index < 0) throw new Malformed(`${name}: want ${names.join(", ")}`);
    return index;
  },
});

const KIND_FIELD = oneOf([...KINDS]);
const ACK_FIELD = oneOf([...ACKS]);

/** @type {(type: FieldType, keys: Record<string, number>) => Field[]} */
const fieldsOfType = (type, keys) => Object.entries(keys).map(([name, key]) => ({ key, name, type }));
/** @type {(fields: Field[]) => Schema} */
const byKey = (fields) => new Map(fields.map((field) => [field.key, field]));
/** @type {(fields: Field[]) => Map<string, Field>} */
const byName = (fields) => new Map(fields.map((field) => [field.name, field]));

/** @type {(known: Map<string, Field>, object: object) => Field[] | undefined} those that have a value, if any */
function presentFields(known, object) {
  let present;
  for (const name in object) {
    const field = known.get(name);
    if (field?.type.check(object, name)) (present ??= []).push(field);
  }
  return present;
}

/** @type {(object: object, present?: Field[]) => void} */
function writeMap(object, present = []) {
  frameWriter.head(MAJOR.map, present.length);
  for (const { key, name, type } of present.sort((a, b) => a.key - b.key)) {
    frameWriter.head(MAJOR.number, key);
    type.write(type.check(object, name));
  }
}

/** @type {(...groups: Field[][]) => FieldType} */
function listOf(...groups) {
  const known = byName(groups.flat());
  return {
    schema: byKey(groups.flat()),
    read: (list) => (Array.isArray(list) ? list : []),
    check(fields, name) {
      const list = fields[name] ?? [];
      if (!Array.isArray(list)) throw new Malformed(`${name}: want an array`);
      return list.length > 0 && list;
    },
    write: (/** @type {object[]} */ list) => writeList(list, (item) => writeMap(item, presentFields(known, item))),
  };
}

const REFS_FIELD = listOf(fieldsOfType(KIND_FIELD, { kind: 1 }), fieldsOfType(TEXT_FIELD, { to: 2 }), fieldsOfType(NUMERAL_FIELD, { seq: 3 }));
const REACTIONS_FIELD = listOf(fieldsOfType(TEXT_FIELD, { key: 1 }), fieldsOfType(NUMBER_FIELD, { count: 2 }), fieldsOfType(FLAG_FIELD, { own: 3 }));

const FRAME_FIELDS = [
  fieldsOfType(TEXT_FIELD, TEXT_KEYS),
  fieldsOfType(NUMBER_FIELD, NUMBER_KEYS),
  fieldsOfType(NUMERAL_FIELD, NUMERAL_KEYS),
  fieldsOfType(FLAG_FIELD, FLAG_KEYS),
  fieldsOfType(ACK_FIELD, { ack: 7 }),
  fieldsOfType(KIND_FIELD, { kind: 20 }),
  fieldsOfType(REFS_FIELD, { refs: 37 }),
  fieldsOfType(REACTIONS_FIELD, { reactions: 78 }),
].flat();

const IN_HEADER = ["id", "ack", "kind", "to", "keep", "instance", "epoch", "timeout_ms", "code"];
const FIELDS_BY_KEY = byKey(FRAME_FIELDS);
const FIELDS_BY_NAME = byName(FRAME_FIELDS);
const FIELDS_AFTER_HEADER = byName(FRAME_FIELDS.filter(({ name }) => !IN_HEADER.includes(name)));

const TYPE_NUMBERS = new Map(Object.entries(FRAME_TYPES));
const TYPE_NAMES = new Map(Object.entries(FRAME_TYPES).map(([name, type]) => [type, name]));
const WITH_HEADER = new Set(["send", "deliver", "ack", "result", "entry", "edit", "append", "react", "unreact", "data", "stop", "restart"]);

const FLAG = { instance: 1, epoch: 2, timeout: 4, code: 8, answer: 16 }; // which numbers follow the id of a fixed header
const MODE = { ack: 15, once: 16, request: 32, keep: 64, map: 128 }; // the bits of the byte after those flags
const PREFIX = { slot: 45, bundle: 50 }; // they stand before the type
const LENGTH_BYTES = 4;

/** @type {(f: Frame, present?: Field[]) => void} a node ends the connection if the fields are too long */
function writeFields(f, present) {
  const start = frameWriter.size;
  writeMap(f, present);
  const size = frameWriter.size - start;
  const most = f.type === "login" || f.type === "renew" ? MAX_HEADER + MAX_TOKEN : MAX_HEADER;
  if (size > most) throw new Malformed(`${f.type}: the fields take ${size} bytes: want at most ${most}`);
}

/** @param {Frame} f */
function writeHeader(f) {
  const out = frameWriter;
  const to = checkText(f.to ?? "", "to");
  const toSize = byteLength(to);
  if (toSize > 255) throw new Malformed("to: want at most 255 bytes");
  const from = checkText(f.from ?? "", "from"); // of a message that a holder returns
  const fromSize = from ? byteLength(from) : 0;
  if (fromSize > 255) throw new Malformed("from: want at most 255 bytes");
  const more = presentFields(FIELDS_AFTER_HEADER, f);
  const isAnswer = f.re || f.re_instance || f.fault;
  const flags = (f.instance ? FLAG.instance : 0) | (f.epoch ? FLAG.epoch : 0) | (f.timeout_ms ? FLAG.timeout : 0) | (f.code ? FLAG.code : 0);
  const mode = (f.once ? MODE.once : 0) | (f.request ? MODE.request : 0) | (f.keep ? MODE.keep : 0) | (more ? MODE.map : 0);
  out.integer(flags | (isAnswer ? FLAG.answer : 0), 1);
  out.integer(mode | ACK_FIELD.check(f, "ack"), 1);
  out.integer(KIND_FIELD.check(f, "kind"), 1);
  out.integer(toSize, 1);
  out.integer(fromSize, 1);
  out.integer(0, 1); // the size of tenant
  out.long(numeral(f, "id"));
  if (f.instance) out.long(numeral(f, "instance"));
  if (f.epoch) out.long(numeral(f, "epoch"));
  if (f.timeout_ms) out.integer(checkInteger(f, "timeout_ms"), 4);
  if (f.code) out.integer(checkInteger(f, "code", 2), 2);
  if (isAnswer) {
    out.long(numeral(f, "re"));
    out.long(numeral(f, "re_instance"));
    out.integer(checkInteger(f, "fault"), 4);
  }
  out.text(to, toSize);
  if (from) out.text(from, fromSize);
  if (more) writeFields(f, more);
}

/** @param {Frame} f an application's own frame may have base64, or any JSON value */
function writePayload({ payload, payload_b64: base64 }) {
  if (typeof payload === "string") frameWriter.text(payload);
  else if (payload instanceof Uint8Array) frameWriter.bytes(payload);
  else if (payload !== undefined && payload !== null) frameWriter.text(JSON.stringify(payload));
  else if (base64) frameWriter.bytes(fromBase64(base64));
}

/** @param {Frame} f */
function writeSlots({ slot, to_slots: slots }) {
  if (slots) {
    frameWriter.integer(PREFIX.bundle, 1);
    frameWriter.integer(slots.length, 2);
    for (const number of slots) frameWriter.integer(number, 4);
  } else if (slot) {
    frameWriter.integer(PREFIX.slot, 1);
    frameWriter.integer(slot, 4);
  }
}

/**
 * Encodes a frame of a client, with its length. Throws Malformed if the binary form cannot express the frame.
 * @param {Frame} f
 * @returns {Uint8Array<ArrayBuffer>} a part of a larger buffer
 */
function encodeFrame(f) {
  const type = TYPE_NUMBERS.get(f.type);
  if (!type) throw new Malformed(`type: the binary form has no ${JSON.stringify(f.type)}`);
  frameWriter.begin();
  writeSlots(f);
  frameWriter.integer(type, 1);
  if (WITH_HEADER.has(f.type)) {
    writeHeader(f);
    writePayload(f);
  } else {
    writeFields(f, presentFields(FIELDS_BY_NAME, f));
  }
  return frameWriter.finish();
}

/** @type {(body: Cursor, f: Frame) => void} */
function readMap(body, f) {
  if (body.cbor(FIELDS_BY_KEY, f) !== f) throw new Malformed("the fields of a binary frame are no map");
}

/** @type {(body: Cursor, f: Frame) => void} reads what follows the type in a frame with a fixed header */
function readHeader(body, f) {
  const flags = body.integer(1);
  const mode = body.integer(1);
  const kind = body.integer(1);
  const toSize = body.integer(1);
  const fromSize = body.integer(1);
  const tenantSize = body.integer(1);
  const id = body.long();
  if (id) f.id = String(id);
  if (mode & MODE.ack) f.ack = ACK_FIELD.read(mode & MODE.ack);
  if (mode & MODE.once) f.once = true;
  if (mode & MODE.request) f.request = true;
  if (mode & MODE.keep) f.keep = true;
  if (kind) f.kind = KIND_FIELD.read(kind);
  if (flags & FLAG.instance) f.instance = String(body.long());
  if (flags & FLAG.epoch) f.epoch = String(body.long());
  if (flags & FLAG.timeout) f.timeout_ms = body.integer(4);
  if (flags & FLAG.code) f.code = body.integer(2);
  if (flags & FLAG.answer) {
    const re = body.long();
    const instance = body.long();
    const fault = body.integer(4);
    if (re) f.re = String(re);
    if (instance) f.re_instance = String(instance);
    if (fault) f.fault = fault;
  }
  const isResult = f.type === "result";
  if (toSize) f.to = body.text(toSize);
  if (fromSize && isResult) f.node = body.text(fromSize);
  else if (fromSize) f.from = body.text(fromSize);
  body.skip(tenantSize);
  if (isResult ? body.left > 0 : mode & MODE.map) readMap(body, f);
  if (body.left > 0) f.payload = body.take(body.left);
}

/** @type {(body: Cursor) => Frame | undefined} nothing if its type is unknown */
function readFrame(body) {
  /** @type {Frame} */
  const f = { type: "" };
  const first = body.integer(1);
  if (first === PREFIX.slot) f.slot = body.integer(4);
  if (first === PREFIX.bundle) f.to_slots = Array.from({ length: body.integer(2) }, () => body.integer(4));
  const type = TYPE_NAMES.get(f.slot || f.to_slots ? body.integer(1) : first);
  if (!type) return undefined;
  f.type = type;
  if (WITH_HEADER.has(type)) readHeader(body, f);
  else readMap(body, f);
  return f;
}

/** Finds the frames of a node in binary messages, whose boundaries mean nothing. Large payloads share their memory. */
class FrameStream {
  /** @type {Uint8Array[]} */
  #chunks = [];
  #at = 0; // in the first chunk
  /** Bytes that have arrived, and have not been read. */
  waiting = 0;

  /** @param {Uint8Array} bytes */
  add(bytes) {
    if (bytes.length > 0) this.#chunks.push(bytes);
    this.waiting += bytes.length;
  }

  /** The size that the next frame announces, with its length, or 0 if that has not arrived. */
  get nextSize() {
    return this.waiting < LENGTH_BYTES ? 0 : LENGTH_BYTES + this.#peek(LENGTH_BYTES).integer(LENGTH_BYTES);
  }

  /** @param {number} size of the next bytes, which must have arrived */
  #peek(size) {
    if (this.#at + size > this.#chunks[0].length) this.#join(size);
    return new Cursor(this.#chunks[0], this.#at, size);
  }

  /** @param {number} size of the next bytes, which get a chunk of their own */
  #join(size) {
    const chunks = this.#chunks;
    const joined = new Uint8Array(size);
    chunks[0] = chunks[0].subarray(this.#at);
    let used = 0;
    for (let filled = 0; filled < size; ) {
      const part = chunks[used].subarray(0, size - filled);
      joined.set(part, filled);
      filled += part.length;
      if (part.length === chunks[used].length) used++;
      else chunks[used] = chunks[used].subarray(part.length);
    }
    chunks.splice(0, used, joined);
    this.#at = 0;
  }

  /**
   * Returns the next frame if all of it has arrived. It skips frames of unknown types.
   * @returns {Frame | undefined}
   */
  next() {
    for (let size = this.nextSize; size > 0; size = this.nextSize) {
      if (size > MAX_FRAME) throw new Malformed(`a frame of ${size} bytes`);
      if (size > this.waiting) break;
      const body = this.#peek(size);
      this.waiting -= size;
      this.#at += size;
      if (this.#at === this.#chunks[0].length) {
        this.#chunks.shift();
        this.#at = 0;
      }
      body.skip(LENGTH_BYTES);
      const f = readFrame(body);
      if (f) return f;
    }
    return undefined;
  }
}

// ---- forms.js ----
// The two forms in which a WebSocket carries frames, and the choice between them.

/**
 * Returns the subprotocols for a dial. JSON comes first for proxies that take the first offer.
 * @param {Function} WebSocket
 * @param {boolean} [binary]
 */
function offerOf(WebSocket, binary = suitsBinary(WebSocket)) {
  return binary ? [SUBPROTOCOL, BINARY_SUBPROTOCOL] : SUBPROTOCOL;
}

/**
 * A class that has its own `send` and no `binaryType` of its own may expect text. React Native passes bytes to its
 * native half as base64, and decodes text slowly.
 * @param {Function} WebSocket
 */
function suitsBinary(WebSocket) {
  if (globalThis.navigator?.product === "ReactNative") return false;
  let sender = WebSocket.prototype;
  while (sender && !Object.hasOwn(sender, "send")) sender = Object.getPrototypeOf(sender);
  return Object.hasOwn(sender ?? {}, "binaryType");
}

/** @type {(ws: WebSocket) => Form} the form that the handshake has chosen */
const formOf = (ws) => (ws.protocol === BINARY_SUBPROTOCOL ? new BinaryForm(ws) : new JsonForm(ws));

/**
 * Each WebSocket message costs a system call, and in a browser a call to another process. So only the first frame of a
 * burst leaves at once, and the others share messages, which leave in a microtask at the latest.
 * @implements {Form}
 */
class BinaryForm {
  #ws;
  #isInBurst = false;
  /** @type {Uint8Array<ArrayBuffer>[]} */
  #unsent = [];
  #unsentBytes = 0;
  #stream = new FrameStream();

  /** @param {WebSocket} ws */
  constructor(ws) {
    this.#ws = ws;
    ws.binaryType = "arraybuffer";
  }

  get hasRest() {
    return this.#stream.waiting > 0;
  }

  get isInsideLargeFrame() {
    return this.#stream.nextSize > Math.max(MAX_NODE_MESSAGE, this.#stream.waiting);
  }

  /** @param {Frame} f */
  check(f) {
    encodeFrame(f);
  }

  /** @param {Frame} f */
  send(f) {
    const frame = encodeFrame(f);
    if (this.#unsentBytes + frame.length > SHARED_MESSAGE) this.flush();
    this.#unsent.push(frame);
    this.#unsentBytes += frame.length;
    if (!this.#isInBurst || frame.length > SHARED_MESSAGE) this.flush();
    if (!this.#isInBurst) this.#beginBurst();
    return frame.length;
  }

  async #beginBurst() {
    this.#isInBurst = true;
    await undefined;
    this.#isInBurst = false;
    this.flush();
  }

  flush() {
    if (this.#unsent.length === 0) return;
    const message = joinFrames(this.#unsent, this.#unsentBytes);
    this.#unsent = [];
    this.#unsentBytes = 0;
    if (this.#ws.readyState === 1) this.#ws.send(message);
  }

  /** @param {ArrayBuffer | string} data */
  read(data) {
    if (typeof data === "string") throw new Malformed("a text message");
    this.#stream.add(new Uint8Array(data));
    return this.next();
  }

  next() {
    return this.#stream.next();
  }
}

/** @type {(frames: Uint8Array<ArrayBuffer>[], size: number) => Uint8Array<ArrayBuffer>} */
function joinFrames(frames, size) {
  if (frames.length === 1) return frames[0];
  const message = new Uint8Array(size);
  let at = 0;
  for (const frame of frames) {
    message.set(frame, at);
    at += frame.length;
  }
  return message;
}

/** @implements {Form} */
class JsonForm {
  #ws;
  #partsDue = 0; // WebSocket messages that are missing of a frame
  #parts = ""; // those that have come

  /** @param {WebSocket} ws */
  constructor(ws) {
    this.#ws = ws;
  }

  get isInsideLargeFrame() {
    return this.#partsDue > 0;
  }

  /** @param {Frame} f */
  send(f) {
    const message = JSON.stringify(forJson(f));
    this.#ws.send(message);
    return message.length;
  }

  /** @param {unknown} data */
  read(data) {
    if (typeof data !== "string") throw new Malformed("a binary message");
    let whole = data;
    if (this.#partsDue > 0) {
      this.#parts += data;
      if (this.#parts.length > MAX_FRAME) throw new Malformed("the parts of a frame do not end");
      if (--this.#partsDue > 0) return undefined;
      [whole, this.#parts] = [this.#parts, ""];
    }
    const f = JSON.parse(whole);
    if (f === null || typeof f !== "object" || typeof f.type !== "string") throw new Malformed("not a frame");
    if (f.type !== "pong" || !f.progress) return f;
    this.#partsDue = Math.floor(number(f.count));
    return undefined;
  }
}

/**
 * Returns a frame whose payload JSON can carry. A node reads at most twice the limit, so text with many escapes
 * travels as base64.
 * @param {Frame} f
 */
function forJson(f) {
  if (typeof f.payload === "string") {
    const payload = wellFormed(f.payload);
    const size = byteLength(payload);
    const escaped = size + JSON.stringify(payload).length - 2 - payload.length;
    if (escaped <= Math.ceil(size / 3) * 4) return { ...f, payload };
  } else if (!(f.payload instanceof Uint8Array)) {
    return f;
  }
  return Object.fromEntries(Object.entries(f).map(([name, v]) => (name === "payload" ? ["payload_b64", toBase64(payloadBytes(v))] : [name, v])));
}

// ---- session.js ----
// The state of one connection.

/** Why a session ended. told: by the node. final, here: decided by this client. */
const ending = (code, text, more) => ({ code, text, told: false, final: false, here: false, retry: 0, addrs: [], ...more });

/** Reading it continues with the frames that are left of earlier messages. */
const EMPTY_MESSAGE = new ArrayBuffer(0);

const DATED = 2 ** 31; // the field timeout_ms with this bit is a deadline on the node's clock

/** The field timeout_ms of a message. A deadline lets the node see how long the message was on its way. */
function deadline(s, now, left) {
  if (!Number.isFinite(s.clockAhead)) return left; // a slot has no pings to follow the clock
  return DATED + ((Math.ceil(now + s.clockAhead) + left) % DATED);
}

/**
 * How long to wait before tokenSource is asked, for a token with this time left. The waits shrink
 * towards its end, because many sources return their cached token until then.
 * @param {number} left
 * @returns {number}
 */
function renewIn(left) {
  if (left <= 0) return RENEW_OVERDUE;
  return Math.max(left - Math.min(left / 3, RENEW_AHEAD), RENEW_AT_LEAST);
}

class Session {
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
function unanswered(origin) {
  if (!origin) return "no node answered there";
  return `no node answered there, or it refuses pages of origin ${origin}: is that in its --allowed-origins?`;
}

/**
 * Adds the cause of a failed dial, as far as the runtime names it. The package ws does.
 * @param {string} silence
 * @param {string} addr
 * @param {Event & {error?: any, message?: string}} [event]
 */
function dialFailure(silence, addr, event) {
  const error = event?.error?.cause ?? event?.error;
  const said = error?.errors?.map((e) => e.message).join(", ") || error?.message || event?.message;
  const found = `${silence} (${addr}${said ? `: ${String(said).trim()}` : ""})`;
  const tls = addr.startsWith("wss:");
  if (error?.code === "EPROTO" || error?.code === "ECONNRESET") return `${found}; does that port want ${tls ? "ws" : "wss"}://?`;
  if (error?.code) return found;
  return `${found}; check the address, ${tls ? "the certificate, and that the port has TLS" : "and whether it needs wss://"}`;
}

function kicked(f) {
  const code = number(f.code);
  if (!code) throw new Malformed("kick without a code");
  return ending(code, text(f.text), { told: true, retry: number(f.retry_ms), addrs: texts(f.addrs) });
}

// ---- sender.js ----
// The messages of a client, from the call to the result.

class Sender {
  soonest = NEVER; // no message expires before

  #core;
  /** @type {Map<string, Pending>} by id, in the order of ids */
  #pending = new Map();
  #bytes = 0;
  /** @type {Set<Pending>} not written to the present session yet */
  #unsent = new Set();
  #late = new Recent(MAX_LATE); // ids that timed out here: a late result is ignored

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
  }

  get size() {
    return this.#pending.size;
  }
  get hasUnsent() {
    return this.#unsent.size > 0;
  }
  /** Whether a new Sender would do the same. */
  get idle() {
    return this.#pending.size === 0 && this.#late.size === 0;
  }

  /** @param {string} id */
  has(id) {
    return this.#pending.has(id);
  }

  /** @param {AbortSignal} signal of a message */
  neverWrote(signal) {
    return [...this.#unsent].some((p) => p.signal === signal && p.tries === 0);
  }

  /** @type {(to: string, payload: Payload, options: SendOptions, fields: object) => Promise<object>} fields are added to the frame */
  send(to, payload, options, fields) {
    return new Promise((resolve, reject) => {
      const data = encodeData(options.data);
      const scheduling = schedulingFields(options);
      const { kind = "client", key, keep = key !== undefined || data !== "" || scheduling !== null, ack = "owner", refs = [], timeout = this.#core.cfg.timeout, signal, traceparent = "" } = options;
      warnOfUnknownOptions("send", options);
      if (refs.length > 0 && !keep) throw new ImrouteError(codes.bad_request, "only stored messages can forward others: send with keep");
      if (scheduling && !keep) throw new ImrouteError(codes.bad_request, "a scheduled message is stored: leave out keep");
      if (keep) checkConversation({ kind, to });
      if (keep) warnOfLiveOptions(options);
      /** @type {Record<string, unknown>} */
      const more = { ...fields, ...scheduling, ...(keep && { keep: true, refs: checkRefs(refs) }), ...traceField(traceparent) };
      const once = options.once && !keep && (kind === "client" || kind === "user"); // other live messages never arrive twice
      if (once) more.once = true;
      if (data) {
        if (!keep || refs.length > 0) throw new ImrouteError(codes.bad_request, "data needs keep, and a message without refs");
        more.data = data;
      }
      if (key !== undefined) {
        if (!keep || typeof key !== "string" || !key) throw new ImrouteError(codes.bad_request, "key needs keep, and a text that is not empty");
        more.instance = keyNumber(key);
      }
      // Nodes take once only with the kind client, which reaches a user's devices too.
      this.post({ kind: once ? "client" : kind, to: once ? checkTo(kind, to) : to, ack: keep ? "owner" : ack, timeout, signal, payload: encodePayload(payload), more, resolve, reject });
    });
  }

  /**
   * Answers a message or a request. The outcome is not reported: the requester has a time-out.
   * @type {(to: {from: string, instance: string, id: string, traceparent?: string}, payload: Encoded, fault: number) => void}
   */
  reply({ from, instance, id, traceparent }, payload, fault) {
    /** @type {(payload: Encoded, fault: number) => void} */
    const post = (payload, fault) => this.post({ to: from, payload, more: { re: id, re_instance: instance, ...(fault && { fault }), ...traceField(traceparent) }, resolve() {}, reject() {} });
    try {
      post(payload, fault);
    } catch (err) {
      if (this.#core.stopping()) return;
      try { // perhaps the answer is too large: the requester learns that at once
        post(encodePayload(`the answer could not be sent: ${Object(err).message}`), fault || faults.internal);
      } catch {
        // There is no room for that either.
      }
    }
  }

  /**
   * Queues a message. Throws if the message can never be sent, or if the queue is full.
   * @param {Post} post
   */
  post({ kind = "client", to, ack = "owner", timeout = this.#core.cfg.timeout, signal, payload, more, numbered, onRepeat, resolve, reject }) {
    checkTo(kind, to);
    if (!ACKS.has(ack)) throw new ImrouteError(codes.bad_request, `ack ${JSON.stringify(ack)}: want none, owner or client`);
    checkTimeout(timeout, payload.size);
    checkSignal(signal);
    this.#core.checkAlive();
    const { size, value } = payload;
    if (size > this.#core.maxPayload()) throw new ImrouteError(codes.too_large, `payload of ${size} bytes: the cluster takes ${this.#core.maxPayload()} at most`);
    const cost = size + (more?.data?.length ?? 0) + byteLength(to) + COST;
    if ((this.#bytes > 0 && this.#bytes + cost > this.#core.cfg.queueBytes) || (ack !== "none" && this.#core.exchanges.inFlight >= this.#core.cfg.maxInFlight)) {
      throw new ImrouteError(codes.overloaded, "too much is waiting in this client: wait for results, or raise queueBytes or maxInFlight");
    }
    /** @type {Frame} */
    const frame = { type: "send", id: this.#core.exchanges.nextID(), to };
    if (kind !== "client") frame.kind = kind;
    if (ack !== "none") frame.ack = ack;
    if (more) Object.assign(frame, more);
    frame.payload = value;
    const now = this.#core.env.now();
    /** @type {Pending} */
    const p = { id: frame.id, frame, size, cost, ack, once: kind === "service" || frame.once === true, over: null, start: now, deadline: now + timeout, tries: 0, onRepeat, resolve, reject, signal, onAbort: null };
    if (signal && ack !== "none") {
      p.onAbort = () => this.#settle(p, p.tries ? codes.timeout : codes.unavailable, { text: "aborted", cause: signal.reason });
      signal.addEventListener("abort", p.onAbort, { once: true });
    }
    numbered?.(p.id);
    this.#pending.set(p.id, p);
    this.#bytes += cost;
    if (ack !== "none") {
      this.#core.exchanges.countInFlight(1);
    } else {
      resolve({ code: 0, reason: "none", id: p.id, node: "", count: 0, missed: 0, missedIds: [], seq: "", at: "", text: "", rtt: 0 });
    }
    this.soonest = Math.min(this.soonest, p.deadline);
    this.#unsent.add(p);
    this.flush();
    this.#core.sessions.schedule();
  }

  /** Writes messages to the session, unless the browser has buffered too many bytes. */
  flush() {
    const s = this.#core.session();
    if (!s?.open) return;
    for (const p of this.#unsent) {
      if (s.buffered >= HIGH_WATER) break;
      this.#unsent.delete(p);
      const now = this.#core.env.now();
      const left = p.deadline - now;
      if (left <= 0) continue; // its time-out follows
      // The node gives up a little sooner, so that its result arrives in time.
      this.#core.sessions.write(s, { ...p.frame, timeout_ms: deadline(s, now, Math.max(1, Math.ceil(left - Math.min(left / 8, 250)))) });
      if (s.ended) break; // the message waits for the next session
      if (++p.tries > 1) p.onRepeat?.();
      p.over = s;
      if (p.size >= LARGE_UPLOAD) s.large = p.id;
      if (p.ack === "none") this.#drop(p);
    }
  }

  /** Writes all pending messages to the new session, in order and with their old ids. */
  resendAll() {
    this.#unsent.clear();
    for (const p of [...this.#pending.values()]) {
      if (p.once && p.tries) continue; // never repeated: the session that took it reports the outcome
      if (p.size <= this.#core.maxPayload()) this.#unsent.add(p);
      else this.#refuse(p, codes.too_large, `the cluster takes ${this.#core.maxPayload()} bytes at most`);
    }
  }

  /**
   * Ends a message that the present node cannot take. An earlier node may have taken it.
   * @type {(p: Pending, code: number, why: string) => void}
   */
  #refuse(p, code, why) {
    if (p.tries) this.#settle(p, codes.unknown, { text: inDoubt(code, why) });
    else this.#settle(p, code, { text: why });
  }

  /** @param {AnySession} s */
  sessionEnded(s) {
    for (const p of [...this.#pending.values()]) {
      if (p.once && p.over === s) this.#settle(p, codes.unknown, { text: "the connection ended before it was known whether the recipient got the message" });
    }
  }

  /** @param {string} id of a message whose result no longer matters */
  forget(id) {
    const p = this.#pending.get(id);
    if (!p) return;
    if (p.tries) this.#late.set(id, true);
    this.#drop(p);
  }

  /** @param {Pending} p */
  #drop(p) {
    if (!this.#pending.delete(p.id)) return false;
    this.#unsent.delete(p);
    this.#bytes -= p.cost;
    if (p.ack !== "none") this.#core.exchanges.countInFlight(-1);
    if (p.onAbort) p.signal?.removeEventListener("abort", p.onAbort);
    return true;
  }

  /** @type {(p: Pending, code: number, fields: Partial<import("../imroute.js").Result> & {claim?: string, cause?: unknown}) => void} */
  #settle(p, code, { node = "", count = 0, missed = 0, missedIds = [], seq = "", at = "", text: said = "", claim, cause }) {
    if (!this.#drop(p)) return;
    if (p.ack !== "none" && p.tries && (code === codes.timeout || code === codes.unavailable)) this.#late.set(p.id, true);
    const result = { code, reason: codeName(code), id: p.id, node, count, missed, missedIds, seq, at, text: said, rtt: this.#core.env.now() - p.start };
    if (claim) Object.assign(result, { claim });
    if (p.frame.keep && !schedules(p.frame)) this.#core.stored.sent(p.frame, code);
    if (p.ack === "none") return void this.#core.emit("refused", result);
    if (SENT.has(code)) return p.resolve(result);
    const err = new ImrouteError(code, said, cause === undefined ? undefined : { cause });
    p.reject(Object.assign(err, { result }));
  }

  /** @param {number} now */
  expire(now) {
    if (now < this.soonest) return;
    this.soonest = NEVER;
    for (const p of [...this.#pending.values()]) {
      if (p.deadline > now) this.soonest = Math.min(this.soonest, p.deadline);
      else if (p.tries) this.#settle(p, codes.timeout, { text: "no answer within the time-out" });
      else this.#settle(p, codes.unavailable, { text: "no connection within the time-out" });
    }
  }

  /** @type {(s: AnySession, id: string, f: Frame) => void} */
  result(s, id, f) {
    const code = number(f.code);
    const p = this.#pending.get(id);
    // The message is repeated over the new session.
    if (s !== this.#core.session() && code !== codes.delivered && code !== codes.stored && !(p?.once && p.over === s)) return;
    const said = {
      node: text(f.node), count: number(f.count), missed: number(f.missed), missedIds: texts(f.missed_ids),
      seq: numeral(f, "seq"), at: numeral(f, "at"), text: text(f.text), claim: text(f.claim),
    };
    if (p && p.tries > 1 && hidesFirstAttempt(p.frame, code)) this.#settle(p, codes.unknown, { text: inDoubt(code, said.text) });
    else if (p) this.#settle(p, code, said);
    else if (this.#late.delete(id)) return;
    else if (!SENT.has(code)) this.#core.emit("refused", { code, reason: codeName(code), id, ...said, rtt: 0 });
  }

  /** @param {Error} error why the client has ended */
  end(error) {
    for (const p of [...this.#pending.values()]) this.#settle(p, p.tries ? codes.unknown : codes.unavailable, { text: error.message });
  }
}

// ---- services.js ----
// The services that a client offers, and the requests in their handlers.

class Services {
  #core;

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
    this.memberships = new Memberships(core, "service");
  }

  /**
   * @param {string} name
   * @param {Service["handler"]} handler
   */
  async serve(name, handler, { capacity = SERVICE_LOAD } = {}) {
    checkTo("service", name);
    if (typeof handler !== "function") throw new TypeError("serve: want a function that answers");
    if (!Number.isInteger(capacity) || capacity < 1 || capacity > MAX_SERVICE_LOAD) throw new ImrouteError(codes.bad_request, `capacity ${capacity}: want 1 to ${MAX_SERVICE_LOAD}`);
    this.#core.checkAlive();
    if (this.memberships.get(name)) throw new ImrouteError(codes.refused, `this client serves ${name} already`);
    const service = { name, handler, capacity, open: new Set() };
    await this.memberships.joined(this.memberships.want(name, service));
    return (/** @type {{timeout?: number}} */ options) => this.#unserve(service, options);
  }

  /**
   * Ends a service. Waits up to timeout for the requests in handlers, and then aborts their
   * signals.
   * @param {Service} v
   */
  async #unserve(v, { timeout = 3_000 } = {}) {
    const why = new ImrouteError(codes.left, "the service was ended");
    if (this.memberships.get(v.name)?.service === v) {
      this.memberships.unwant(v.name, why);
      if (this.#core.session() && !this.#core.stopping()) await new Promise((resolve) => this.#core.ask({ type: "leave", kind: "service", to: v.name }, resolve));
    }
    let timer;
    const late = new Promise((resolve) => (timer = this.#core.env.setTimeout(() => resolve(null), timeout)));
    await Promise.race([Promise.all([...v.open].map((r) => r.done)), late]);
    this.#core.env.clearTimeout(timer);
    for (const r of v.open) r.cancel.abort(why);
  }

  /** @param {Frame} f a request for a handler */
  given(f) {
    const cancel = new AbortController();
    const ids = { instance: u64(f, "instance").toString(), id: u64(f, "id").toString() };
    const q = /** @type {ServiceCall} */ (Object.freeze(new Content(f, { service: text(f.to), from: f.from, ...ids, traceparent: text(f.traceparent), signal: cancel.signal })));
    const v = this.memberships.get(q.service)?.service;
    if (!v) return this.#core.sender.reply(q, encodePayload(`this instance does not serve ${q.service} any more`), faults.gone);
    if (v.open.size >= v.capacity) return this.#core.sender.reply(q, encodePayload("this instance has as many requests as it takes"), faults.busy);
    const waits = Math.min(number(f.timeout_ms) || this.#core.cfg.timeout, 2 ** 31 - 1);
    const timer = this.#core.env.setTimeout(() => cancel.abort(new ImrouteError(codes.timeout, "the time-out of the requester is over")), waits);
    const r = { cancel, done: Promise.resolve() };
    v.open.add(r);
    r.done = this.#handled(v, q).then(() => {
      this.#core.env.clearTimeout(timer);
      v.open.delete(r);
    });
  }

  /** @type {(v: Service, q: ServiceCall) => Promise<void>} */
  async #handled(v, q) {
    try {
      const payload = encodePayload((await v.handler(q)) ?? "");
      this.#core.sender.reply(q, payload, 0);
    } catch (err) {
      if (!(err instanceof Fault)) complain(err);
      const fault = err instanceof Fault ? err : new Fault(faults.internal, String(Object(err).message ?? err));
      this.#core.sender.reply(q, encodePayload(fault.text), fault.code);
    }
  }

  /** @param {Error} error why the client has ended */
  end(error) {
    const { all } = this.memberships;
    this.memberships.end(error);
    for (const { service } of all) for (const r of service?.open ?? []) r.cancel.abort(error);
  }
}

// ---- tokens.js ----
// The token of a login, and its renewal during the session.

const BEARER_TOKEN = /^[\w.~+/=-]+$/; // the characters that RFC 6750 allows

/**
 * Gives a login its token, or ends it. Returns a promise only if tokenSource does.
 * @type {(core: Core, s: AnySession) => Promise<void> | void}
 */
function fetchToken(core, s) {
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
function lacksToken(core, s, code) {
  return Boolean(core.cfg.tokenSource) && !s.up && s.token.trim() === "" && (code === codes.bad_token || code === codes.forbidden);
}

/**
 * Whether a login was refused because tokenSource returned something else than a token, such as an error page.
 * The node is asked first, because in development mode it accepts any text.
 * @type {(core: Core, s: AnySession, code: number) => boolean}
 */
function isFailedFetch(core, s, code) {
  if (!core.cfg.tokenSource || s.up || (code !== codes.bad_token && code !== codes.protocol_error)) return false;
  return !mayBeToken(s.token);
}

/** @type {(answer: string) => boolean} */
const mayBeToken = (answer) => BEARER_TOKEN.test(answer.trim());

/** @type {(core: Core, token: unknown) => Promise<void>} */
async function renewToken(core, token) {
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
function tokenLasts(core, s, f) {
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
async function renewFromSource(core, s) {
  planRenewal(core, s); // the next try, should this one fail or hang
  try {
    const token = await core.connector.askTokenSource(s);
    const overdue = s.tokenEnds <= core.env.now();
    if (s === core.session() && (token !== s.token || overdue)) await renewToken(core, token);
  } catch {
    // If the token expires meanwhile, the next login reports the reason.
  }
}

// ---- sessions.js ----
// The succession of a client's sessions, its one timer, and its end.

const MIN_REVISION = 6; // of the protocol
const SHUTS_OUT = new Set([codes.kicked, codes.forbidden, codes.bad_token]);

/**
 * A session begins in the phase login, as `next`. Its welcome makes it `current`, and the former one
 * superseded. From then on the client writes only to the new session, but reads the former one to its end
 * first: the new one is arriving, and keeps its frames until then. So the parts of the client get the frames
 * of all sessions in the order of their epochs. Where and when to log in is up to the connector.
 */
class Sessions {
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

// ---- calls.js ----
// When the calls about stored conversations are sent, and their repeats in the next session.
//
// A node runs one query at a time, so queries form a queue. Changes are sent together, because the
// node takes a session's frames to the store in their order. A call waits for an earlier one only
// where it could otherwise overtake it:
//
// - A query waits for changes, so that its answer includes them. The views' queries that precede a
//   sync do not.
// - A change waits for a sync, whose backlog would otherwise follow the news of that change.
// - Some changes take further steps at the node before they reach the store. One of a membership or
//   a block is never under way together with another change of its conversation. A recall, a stop
//   or new data is never under way together with another change of its message.

/** The order in which waiting queries are sent. */
const PRIORITY = Object.freeze({ beforeSync: 0, normal: 1, background: 2 });

const ALONE_IN_CONVERSATION = new Set(["join", "leave", "block", "unblock"]);
const ALONE_AT_MESSAGE = new Set(["recall", "stop", "data"]);

/**
 * @typedef {{result: Frame, parts: Frame[]}} Answer The parts are the frames before the result.
 *
 * @typedef {object} Call
 * @property {Frame} frame
 * @property {number} order the same in each attempt, so that a change takes effect once
 * @property {number} priority
 * @property {number} size of the payload
 * @property {Frame[]} parts
 * @property {(answer: Answer) => void} resolve
 * @property {(error: unknown) => void} reject
 * @property {boolean} [underWay] the current session owes its result
 * @property {boolean} [repeated] a session ended after it had sent the frame
 * @property {boolean} [aborted]
 *
 * @typedef {object} CallOwner
 * @property {() => Frame} syncFrame with the position of that moment
 * @property {(call: Call, result: Frame) => void} answered must resolve or reject the call
 */

class Calls {
  #link;
  #maxCalls;
  #owner;
  /** @type {Call[]} without a result; only the first one can be under way */
  #queries = [];
  /** @type {Call[]} without a result, in their order */
  #changes = [];
  #order = 0; // of the last call

  /**
   * @param {Link} link
   * @param {number} maxCalls
   * @param {CallOwner} owner
   */
  constructor(link, maxCalls, owner) {
    this.#link = link;
    this.#maxCalls = maxCalls;
    this.#owner = owner;
  }

  get delaysSync() {
    return this.#queries[0]?.priority === PRIORITY.beforeSync;
  }

  /**
   * @param {Frame} frame
   * @param {{signal?: AbortSignal, priority?: number, size?: number}} [options]
   * @returns {Promise<Answer>}
   */
  add(frame, { signal, priority = PRIORITY.normal, size = 0 } = {}) {
    return new Promise((resolve, reject) => {
      checkSignal(signal);
      this.#link.checkAlive();
      if (this.#isFull()) throw new ImrouteError(codes.overloaded, "too many calls wait for a result: wait for some, or raise maxInFlight");
      const abort = () => this.#abort(call, signal?.reason);
      /** @type {Call} */
      const call = {
        frame,
        order: ++this.#order,
        priority,
        size,
        parts: [],
        resolve(answer) {
          signal?.removeEventListener("abort", abort);
          resolve(answer);
        },
        reject(error) {
          signal?.removeEventListener("abort", abort);
          reject(error);
        },
      };
      signal?.addEventListener("abort", abort);
      if (isQuery(call)) this.#enqueue(call);
      else this.#changes.push(call);
      this.sendWaiting();
    });
  }

  /** @param {Call} query */
  #enqueue(query) {
    const first = this.#queries[0]?.underWay ? 1 : 0;
    let place = this.#queries.length;
    while (place > first && this.#queries[place - 1].priority > query.priority) place--;
    this.#queries.splice(place, 0, query);
  }

  /** Queries in the background do not count, so that they never cause the refusal of another call. */
  #isFull() {
    const left = this.#maxCalls - this.#changes.length;
    return left <= 0 || (this.#queries.length >= left && this.#queries[left - 1].priority !== PRIORITY.background);
  }

  /**
   * Drops the calls that concerned only the former session.
   * @param {boolean} syncs whether the new one begins with a sync
   */
  restart(syncs) {
    const isOver = (/** @type {Call} */ c) => c.frame.type === "sync" || c.aborted || c.priority === PRIORITY.beforeSync;
    for (const call of [...this.#queries, ...this.#changes].filter(isOver)) {
      this.#remove(call);
      call.reject(new ImrouteError(codes.connection_lost));
    }
    if (syncs) this.#queries.unshift({ frame: { type: "sync" }, order: 0, priority: PRIORITY.normal, size: 0, parts: [], resolve() {}, reject() {} });
  }

  sendWaiting() {
    if (!this.#link.session()) return;
    this.#sendQuery();
    this.#sendChanges();
  }

  #sendQuery() {
    const call = this.#queries[0];
    if (!call || (!this.delaysSync && this.#changes[0]?.order < call.order)) return;
    this.#send(call);
  }

  #sendChanges() {
    const sync = this.#queries.find((c) => c.frame.type === "sync");
    let bytes = 0;
    for (const [i, call] of this.#changes.slice(0, CHANGES_AT_ONCE).entries()) {
      if ((sync && sync.order < call.order) || bytes >= HIGH_WATER) return;
      if (!call.underWay && !this.#changes.slice(0, i).some((earlier) => conflict(earlier.frame, call.frame))) this.#send(call);
      bytes += call.size;
    }
  }

  /** @param {Call} call */
  #send(call) {
    if (call.underWay || !this.#link.session()) return;
    const isSync = call.frame.type === "sync";
    const frame = isSync ? this.#owner.syncFrame() : call.frame;
    call.underWay = true;
    call.parts = [];
    this.#link.ask(isQuery(call) ? frame : { ...frame, order: String(call.order) }, (result) => {
      call.underWay = false;
      if (!result) return void (call.repeated = true); // the next session sends it again
      this.#remove(call);
      this.sendWaiting(); // first, because the news may make the application call again
      this.#owner.answered(call, result);
    });
    if (isSync) this.#link.syncWritten();
  }

  /**
   * @param {Call} call
   * @param {unknown} cause
   */
  #abort(call, cause) {
    call.aborted = true;
    call.reject(new ImrouteError(call.underWay || call.repeated ? codes.timeout : codes.unavailable, "aborted", { cause }));
    if (call.underWay) return;
    this.#remove(call);
    this.sendWaiting();
  }

  /** @param {Call} call */
  #remove(call) {
    const calls = isQuery(call) ? this.#queries : this.#changes;
    const place = calls.indexOf(call);
    if (place >= 0) calls.splice(place, 1);
  }

  /** @param {Frame} f a part of the answer to the query that is under way */
  part(f) {
    this.#queries[0]?.parts.push(f);
  }

  /** @param {ImrouteError} error why the client has ended */
  end(error) {
    for (const call of [...this.#queries.splice(0), ...this.#changes.splice(0)]) call.reject(error);
  }
}

/** @type {(a: Frame, b: Frame) => boolean} whether the node might carry out two changes in the wrong order */
function conflict(a, b) {
  const eitherIs = (/** @type {Set<string>} */ types) => types.has(a.type) || types.has(b.type);
  const sameConversation = a.to === b.to && keyOf(conversationOf(a)) === keyOf(conversationOf(b));
  return sameConversation && (eitherIs(ALONE_IN_CONVERSATION) || (a.seq === b.seq && eitherIs(ALONE_AT_MESSAGE)));
}

/** @param {Call} call */
function isQuery({ frame }) {
  return frame.type === "sync" || READS.has(frame.type);
}

// ---- news.js ----
// Reads the frames that describe stored conversations.

/** @type {Record<string, "read" | "recalled" | "left">} */
const CHANGE_KINDS = { mark: "read", recall: "recalled", leave: "left" };

/**
 * @param {Frame} f a head, mark, recall or leave frame
 * @returns {Change}
 */
function changeOf(f) {
  const of = { with: conversationOf(f), seq: numeral(f, "seq") };
  if (f.type === "head") {
    return { kind: "conversation", ...of, read: numeral(f, "read"), seen: numeral(f, "seen"), unread: number(f.count), first: numeral(f, "first") };
  }
  const change = { kind: CHANGE_KINDS[f.type], ...of, from: text(f.client), at: numeral(f, "at") };
  const deleted = f.type === "recall" && u64(f, "first") !== 0n;
  return deleted ? { ...change, all: true, erased: number(f.code) === codes.gone } : change;
}

/**
 * @param {Frame} head
 * @param {Message | null} last
 * @returns {Summary}
 */
function summaryOf(head, last) {
  const of = Object.freeze(conversationOf(head));
  const [seq, read, seen, at] = ["seq", "read", "seen", "at"].map((field) => numeral(head, field));
  const notes = { ...roomFields(roomOf(head)), ...preferenceFields(preferencesOf(head)) };
  return Object.freeze({ key: keyOf(of), with: of, last, unread: number(head.count), seq, read, seen, at, ...notes });
}

/**
 * @param {Frame} f a room frame, or the head of a list
 * @returns {Room}
 */
function roomOf(f) {
  const at = numeral(f, f.type === "head" ? "room_at" : "at");
  return Object.freeze({ group: text(f.to), data: jsonValueOf(text(f.data)), allHistory: f.all_history === true, at });
}

/**
 * @param {Frame} f a prefer frame, or the head of a list
 * @returns {Preferences}
 */
function preferencesOf(f) {
  const at = numeral(f, f.type === "head" ? "own_at" : "at");
  return Object.freeze({ with: conversationOf(f), muted: f.muted === true, ownData: text(f.own_data), at });
}

/** @type {(room: Room) => Pick<Summary, "data" | "allHistory" | "roomAt">} */
const roomFields = ({ data, allHistory, at }) => ({ data, allHistory, roomAt: at });

/** @type {(preferences: Preferences) => Pick<Summary, "muted" | "ownData" | "ownAt">} */
const preferenceFields = ({ muted, ownData, at }) => ({ muted, ownData, ownAt: at });

/**
 * @param {string} json
 * @returns {unknown} frozen, as all parts of a snapshot are; null if there is none
 */
function jsonValueOf(json) {
  return json ? JSON.parse(json, (_, value) => Object.freeze(value)) : null;
}

// ---- stored.js ----
// Calls and news about stored conversations, and the client's position among their changes.

const SYNC_REVISION = 3; // asks for all kinds of revisions, and for the data of messages
const NEW_DEVICE_LIMIT = 100; // messages of each conversation that a node gives a client without a position
const VOID_TEXT = "the position among the stored messages is void, because the store was wiped, restored or recovered: see sync.onReset";

/**
 * @typedef {{signal?: AbortSignal}} CallOptions
 * @typedef {{recalls: {with: Conversation, seq: string, all?: boolean}[], revisions: Revision[]}} Meanwhile
 */

class Stored {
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

// ---- watches.js ----
// Watches of who is online and who is in a group. They survive reconnects.

class Watches {
  #link; // see types.d.ts
  #watches = new Set();
  /**
   * By name. A node knows one watch of a group, which all calls share. members is null before the first
   * list, and next is a list that has not come whole.
   * @type {Map<string, {name: string, members: Set<string> | null, next: Set<string> | null}>}
   */
  #groups = new Map();
  #watchQueue = []; // [frame, answered]: frames that wait until earlier ones have results
  #watchAsks = 0; // frames without a result

  constructor(link) {
    this.#link = link;
  }

  async watch(ids, f, options) {
    const list = [...new Set(typeof ids === "string" ? [ids] : ids)];
    if (list.length === 0 || list.length > MAX_WATCHES) throw new ImrouteError(codes.bad_request, `watch: ${list.length} ids: want 1 to ${MAX_WATCHES}`);
    for (const id of list) checkTo("client", id);
    return this.#watch({ ids: new Set(list.sort()) }, f, options);
  }

  async watchFriends(f, options) {
    return this.#watch({ list: "friends" }, f, options);
  }

  async watchGroup(group, f, options) {
    checkTo("group", group);
    return this.#watch({ group, told: new Set() }, f, options);
  }

  async #watch(w, f, options) {
    if (typeof f !== "function") throw new TypeError("watch: want a function that gets the news");
    const signal = options?.signal;
    checkSignal(signal);
    this.#link.checkAlive();
    const abort = () => this.#unwatch(w, [...w.ids], new ImrouteError(codes.unavailable, "aborted", { cause: signal.reason }));
    const unhook = () => signal?.removeEventListener("abort", abort);
    w = { f, ids: new Set(), told: new Map(), begun: false, began: withResolvers(), unhook, ...w };
    signal?.addEventListener("abort", abort);
    this.#watches.add(w);
    if (w.group) this.#shareGroup(w);
    else if (this.#link.session()) this.#askWatch(w);
    await w.began.promise;
    return () => this.#unwatch(w, [...w.ids]);
  }

  /** Adds w to the watch of its group, or begins that. */
  #shareGroup(w) {
    let g = this.#groups.get(w.group);
    if (g) return void Promise.resolve().then(() => this.#tellMembers(w, g)); // as always, after the call has returned
    g = { name: w.group, members: null, next: null };
    this.#groups.set(g.name, g);
    if (this.#link.session()) this.#askGroup(g);
  }

  #watchesOf(group) {
    return [...this.#watches].filter((w) => w.group === group);
  }

  /** Ends the watch of ids in all calls of watch. */
  unwatch(ids) {
    const list = typeof ids === "string" ? [ids] : [...ids];
    for (const w of [...this.#watches]) {
      const of = list.filter((id) => w.ids.has(id));
      if (of.length > 0) this.#unwatch(w, of);
    }
  }

  /** Sends the frames of a watch. The watch has begun when every frame has a result. */
  #askWatch(w) {
    const frames = w.list ? [{ to: w.list }] : watchFrames(w.ids);
    let due = frames.length;
    for (const frame of frames) {
      this.#askSoon({ type: "watch", ...frame }, (f) => {
        if (!this.#watches.has(w)) return;
        const code = number(f.code);
        if (code !== codes.ok) return this.#unwatchable([w], new ImrouteError(code, text(f.text)));
        if (--due > 0 || w.begun) return;
        w.begun = true;
        w.began.resolve();
      });
    }
  }

  /** Sends the frame for a group. Its watches begin with the members, not with the result. */
  #askGroup(g) {
    this.#askSoon({ type: "watch", kind: "group", to: g.name }, (f) => {
      if (this.#groups.get(g.name) !== g || number(f.code) === codes.ok) return;
      this.#unwatchable(this.#watchesOf(g.name), new ImrouteError(number(f.code), text(f.text)));
    });
  }

  /**
   * Handles the refusal of one watch, or of all that share a group. Pending calls reject. For the
   * others there is one "unwatched" event.
   */
  #unwatchable(watches, error) {
    const w = watches.find((o) => o.begun);
    const ids = [...(w?.ids ?? [])];
    for (const o of watches) this.#unwatch(o, [...o.ids], error);
    if (w) this.#link.emit("unwatched", { ids, friends: Boolean(w.list), group: w.group ?? "", error });
  }

  /**
   * Queues a frame: a node accepts few of them without a result. answered gets the result, unless
   * the session ends first.
   */
  #askSoon(frame, answered) {
    this.#watchQueue.push([frame, answered]);
    this.#askNext();
  }

  #askNext() {
    const s = this.#link.session();
    while (s && this.#link.session() === s && this.#watchAsks < WATCH_ASKS && this.#watchQueue.length > 0) {
      const [frame, answered] = this.#watchQueue.shift();
      this.#watchAsks++;
      this.#link.ask(frame, (f) => {
        if (!f) return;
        this.#watchAsks--;
        answered(f);
        this.#askNext();
      });
    }
  }

  /** Repeats all watches on a new session. */
  welcomed() {
    this.#watchQueue = [];
    this.#watchAsks = 0;
    this.askAgain();
  }

  /**
   * Removes ids from w, which ends without ids. Tells the node which ids nobody watches any more.
   */
  #unwatch(w, ids, why = new ImrouteError(codes.left, "ended before it began")) {
    if (!this.#watches.has(w)) return;
    for (const id of ids) {
      w.ids.delete(id);
      w.told.delete(id);
    }
    if (w.ids.size === 0) {
      this.#watches.delete(w);
      w.unhook();
      w.began.reject(why);
    }
    if (w.group && this.#watchesOf(w.group).length > 0) return;
    this.#groups.delete(w.group);
    if (!this.#link.session() || this.#link.stopping()) return;
    const left = [...this.#watches];
    const tell = (frame) => this.#askSoon(frame, () => {});
    if (w.group) return tell({ type: "unwatch", kind: "group", to: w.group });
    const lists = left.some((o) => o.list);
    if (w.list && !lists) {
      tell({ type: "unwatch", to: w.list });
      // That ended the watches of friends by name as well.
      for (const frame of watchFrames(new Set(left.flatMap((o) => [...o.ids])))) tell({ type: "watch", ...frame });
    } else if (!lists) { // otherwise a friend may be among the ids; the others stay watched until the session ends
      for (const frame of watchFrames(ids.filter((id) => !left.some((o) => o.ids.has(id))))) tell({ type: "unwatch", ...frame });
    }
  }

  saw(f) {
    const since = Number(u64(f, "since"));
    const p = { client: text(f.client), online: f.online === true, node: text(f.node), epoch: u64(f, "epoch"), since };
    if (u64(f, "last_seen")) p.lastSeen = new Date(Number(u64(f, "last_seen")));
    for (const w of [...this.#watches]) {
      if (!this.#watches.has(w) || !(w.list ? text(f.to) !== "" : w.ids.has(p.client))) continue; // a listener may have ended w
      if (f.first && !w.told.get(p.client)?.online) w.told.delete(p.client); // a block has ended
      this.#tell(w, p);
    }
  }

  /** Reports a state that adds something to the last one. The epochs of an id only rise. */
  #tell(w, p) {
    const last = w.told.get(p.client);
    if (last && p.online) {
      if (p.epoch < last.epoch || (p.epoch === last.epoch && !last.online)) return; // from a node that lags behind
      if (last.online && p.epoch === last.epoch && p.node === last.node && (p.since === 0 || last.since !== 0)) return;
    } else if (last) {
      const same = !last.online && p.lastSeen?.getTime() === last.lastSeen?.getTime();
      if (same || (p.epoch !== 0n && p.epoch < last.epoch)) return;
      if (last.epoch > p.epoch) p = { ...p, epoch: last.epoch };
    }
    w.told.set(p.client, p);
    tell(w.f, Object.freeze({ ...p, epoch: p.epoch.toString(), since: p.since ? new Date(p.since) : null }));
  }

  /** Handles news about a group. A new list begins with seq 1, and counts once it is complete. */
  sawMembers(f) {
    const g = this.#groups.get(text(f.to));
    if (!g) return;
    const watches = this.#watchesOf(g.name);
    if (number(f.code)) return this.#unwatchable(watches, new ImrouteError(f.code, text(f.text))); // the node has ended the watch
    if (u64(f, "seq") === 1n) g.next = new Set();
    if (!g.next && !g.members) return; // from an earlier watch
    g.next ??= new Set(g.members);
    for (const user of texts(f.ids)) g.next.add(user);
    for (const user of texts(f.left)) g.next.delete(user);
    if (number(f.count)) return;
    [g.members, g.next] = [g.next, null];
    for (const w of watches) this.#tellMembers(w, g);
  }

  /** Reports how a group differs from what w was told last. */
  #tellMembers(w, { members }) {
    if (!members || !this.#watches.has(w)) return; // a listener may have ended w
    const { told } = w;
    const news = { joined: [...members].filter((user) => !told.has(user)), left: [...told].filter((user) => !members.has(user)) };
    w.told = members;
    if (!w.begun || news.joined.length + news.left.length > 0) tell(w.f, news);
    w.begun = true;
    w.began.resolve();
  }

  /** Asks for all watches again, over the same session. */
  askAgain() {
    for (const w of [...this.#watches]) if (!w.group) this.#askWatch(w);
    for (const g of [...this.#groups.values()]) this.#askGroup(g);
  }

  /** Ends all watches with the client. */
  end(error) {
    for (const w of this.#watches) {
      w.unhook();
      w.began.reject(error);
    }
    this.#watches.clear();
    this.#groups.clear();
  }
}

// ---- core.js ----
// What a client keeps across its logins.

const EVENTS = new Set(["message", "revision", "room", "preferences", "state", "left", "unwatched", "refused", "frame"]); // events that no frame type can replace
const MISPLACED = new Set(["login", "welcome", "waiting", "send", "ack", "ping", "bye", "join", "watch", "unwatch", "sync", "fetch", "list", "renew"]); // from a node, after the login

/**
 * Connects the parts of a client, and gives each frame to the part that handles it. A holder has one Core
 * for each of its ids, most of which are idle, so most parts are made at their first use.
 * @implements {Link}
 */
class Core {
  instance = randomID(); // of the logins; a secret
  publicInstance = "0"; // the one that recipients see
  tenant = "";
  grantedId = ""; // from the first welcome on; a token may change the id
  inBackground = false;
  isCourier = false; // even its first login is only for a free id, and nobody sees the messages that it gets
  wantsBacklog = false; // the application may listen for stored changes
  followsRevisions = false; // it has used the inbox, or listened for them
  events = new Events();
  /** @type {Sessions} */
  sessions = new Sessions(this);
  /** @type {Exchanges} */
  exchanges = new Exchanges(this);
  /** @type {Memberships} */
  groups = new Memberships(this, "group");
  /** @type {Sender | undefined} exists while messages are on their way */
  sending;
  /** @type {import("./inbox.js").InboxView | undefined} */
  inbox;
  /** @type {import("./saved.js").Saved | undefined} */
  saved;
  /** @type {Set<import("./stream.js").StreamWriter> | undefined} */
  streams;

  #maxPayload = MAX_PAYLOAD;
  /** @type {Receiver | undefined} */
  #receiver;
  /** @type {Requests | undefined} */
  #requests;
  /** @type {Services | undefined} */
  #services;
  /** @type {Watches | undefined} */
  #watches;
  /** @type {Stored | undefined} */
  #stored;

  /**
   * @param {Settings} cfg
   * @param {Environment & import("./types.js").HolderEnvironment} env
   * @param {(core: Core) => Connector} newConnector
   */
  constructor(cfg, env, newConnector) {
    this.cfg = cfg;
    this.env = env;
    this.user = userOf(cfg.client);
    /** @type {Connector} */
    this.connector = newConnector(this);
    /** @type {Resume | undefined} */
    this.resume = cfg.resume ? new Resume(this) : undefined;
    if (cfg.sync) this.#stored = new Stored(this, cfg.sync, cfg.maxInFlight);
    for (const name of cfg.groups ?? []) this.groups.want(checkTo("group", name));
    if (this.groups.size > MAX_GROUPS) throw new RangeError(`groups: a client may be in ${MAX_GROUPS} at most`);
  }

  /** @returns {Sender} */
  get sender() {
    return (this.sending ??= new Sender(this));
  }
  /** Whether the application gets the messages that arrive now. */
  get isHeard() {
    return this.connector.hasHandler || this.events.has("message");
  }

  /** @returns {Receiver} */
  get receiver() {
    return (this.#receiver ??= new Receiver(this));
  }
  /** @returns {Requests} */
  get requests() {
    return (this.#requests ??= new Requests(this));
  }
  /** @returns {Services} */
  get services() {
    return (this.#services ??= new Services(this));
  }
  /** @returns {Watches} */
  get watches() {
    return (this.#watches ??= new Watches(this));
  }
  /** @returns {Stored} */
  get stored() {
    return (this.#stored ??= new Stored(this, undefined, this.cfg.maxInFlight));
  }

  // ---- for the parts ----------------------------------------------------------------------------

  get id() {
    return this.cfg.client;
  }

  get connected() {
    return this.events.state.kind === "connected";
  }

  session() {
    return this.sessions.current;
  }

  maxPayload() {
    return this.#maxPayload;
  }

  stopping() {
    return this.sessions.error !== null;
  }

  checkAlive() {
    if (this.sessions.error) throw this.sessions.error;
  }

  /** @param {Frame} frame is dropped if there is no session */
  write(frame) {
    if (this.sessions.current) this.sessions.write(this.sessions.current, frame);
  }

  /** @type {(frame: Frame, answered: Answered) => void} */
  ask(frame, answered) {
    this.exchanges.ask(frame, answered);
  }

  /** @type {(frame: Frame, answered: Answered) => void} */
  askUrgently(frame, answered) {
    this.exchanges.askUrgently(frame, answered);
  }

  /** @type {(type: string, event: unknown) => readonly unknown[]} */
  emit(type, event) {
    this.connector.observe(type, event);
    return this.events.emit(type, event);
  }

  /** @param {State} state */
  report(state) {
    this.events.setState(Object.freeze(state));
    this.inbox?.stateChanged();
    this.emit("state", state);
  }

  followRevisions() {
    if (this.followsRevisions) return;
    this.followsRevisions = true;
    this.#stored?.syncAgain();
  }

  /** Whether the queries of views precede the session's sync, which has not been written yet. */
  get delaysSync() {
    return this.#stored?.delaysSync ?? false;
  }

  syncWritten() {
    this.resume?.ask();
  }

  flushReceipts() {
    this.#receiver?.receipts.flush();
  }

  /** @type {Link["message"]} */
  message(f) {
    return this.receiver.message(f);
  }

  /** Finds out which watches and conversations a new token allows. */
  permissionsChanged() {
    this.#watches?.askAgain();
    this.#stored?.readAgain();
  }

  // ---- for the sessions -------------------------------------------------------------------------

  /** @param {AnySession} s */
  loginOf(s) {
    /** @type {Frame} */
    const login = { type: "login", version: PROTOCOL_VERSION, client: this.id, instance: this.instance, attempt: String(s.attempt), progress: true, receipts: true };
    if (this.cfg.tenant) login.tenant = this.cfg.tenant;
    if (s.token) login.token = s.token;
    if (this.isCourier || (this.cfg.returnIfFree && this.sessions.isReturning)) login.if_free = true;
    s.groups = loginGroups(this.groups.names);
    if (s.groups.length) login.groups = s.groups;
    if (this.#stored?.syncs) login.keep = true;
    if (this.resume) login.resume = true;
    return login;
  }

  /** @type {(s: AnySession, welcome: Frame) => void} restores all that the former session had */
  welcomed(s, welcome) {
    this.#maxPayload = number(welcome.max_payload) || MAX_PAYLOAD;
    this.publicInstance = numeral(welcome, "instance") || "0";
    this.tenant = text(welcome.tenant);
    this.grantedId = text(welcome.client) || this.id;
    this.resume?.welcomed(welcome);
    if (this.inBackground) this.write({ type: "ping", background: true });
    this.exchanges.cancelAll();
    this.groups.restore(s.groups);
    s.groups = NOTHING;
    tokenLasts(this, s, welcome);
    const newer = this.cfg.tokenSource ? "" : this.cfg.token;
    if (newer && newer !== s.token) renewToken(this, newer).catch(() => {}); // renew came during the login
    this.#services?.memberships.restore(NOTHING);
    this.#watches?.welcomed();
    this.saved?.welcomed();
    // A session joins its persistent groups with its sync. During a move, their live messages must not pause.
    this.#stored?.welcomed({ mayDelaySync: !this.connected, firstStored: BigInt(numeral(welcome, "first")) });
    this.sending?.resendAll();
  }

  /** @type {(s: AnySession, f: Frame) => void} */
  handle(s, f) {
    const current = s === this.sessions.current;
    switch (f.type) {
      case "deliver":
        return this.receiver.deliver(s, f);
      case "result":
        return this.exchanges.result(s, f);
      case "resume":
        if (this.resume) return this.resume.answered(f);
        break;
      case "presence":
        if (current) this.#watches?.saw(f); // the next session reports all states again
        return;
      case "members":
        if (current) this.#watches?.sawMembers(f); // the next session begins with a new list
        return;
      case "leave":
        if (f.kind === "group") return this.stored.changed(f); // the user has left for good, perhaps long ago
        if (current) (f.kind === "service" ? this.#services?.memberships : this.groups)?.removed(f);
        return;
      case "head":
        if (!f.id) return this.stored.changed(f);
        if (current) this.stored.part(f); // of a list
        return;
      case "mark":
      case "recall":
        return this.stored.changed(f);
      case "edit":
      case "append":
      case "restart":
      case "data":
      case "react":
      case "unreact":
        return this.stored.revised(f);
      case "room":
        return this.stored.roomChanged(f);
      case "prefer":
        return this.stored.preferred(f);
      case "reset":
        return this.stored.reset(f);
      case "entry":
      case "blocked":
      case "reactions":
      case "roster":
        if (current) this.stored.part(f);
        return;
    }
    if (MISPLACED.has(f.type)) throw new Malformed(`${f.type} out of place`);
    if (!EVENTS.has(f.type)) this.emit(f.type, f);
    this.emit("frame", f);
  }

  /** @param {ImrouteError} error why the client has ended */
  end(error) {
    this.sending?.end(error);
    this.groups.end(error);
    this.#services?.end(error);
    this.#stored?.end(error);
    for (const writer of this.streams ?? []) writer.fail(error);
    this.saved?.end(error, this.sessions.isShutOut);
    this.#requests?.end(error);
    this.#watches?.end(error);
    this.connector.finish(error);
    const { state } = this.events;
    if (state.kind !== "closed" || state.retrying) this.sessions.reportClosed(error, false, 0);
  }
}

// ---- addresses.js ----
// The addresses of nodes, and the order in which logins try them.

/** @typedef {{scheme: string, host: string, path: string}} Address host includes the port, unless that is the default */

/** Returns the WebSocket URL of an address, or undefined. */
function parseAddress(said, scheme, path) {
  const bare = !said.includes("://");
  const a = splitAddress(bare ? `${scheme}://${said}` : said);
  if (!a) return undefined;
  if (a.path === "/") a.path = bare && path ? path : PATH;
  return `${a.scheme}://${a.host}${a.path}`;
}

/**
 * @param {string} url
 * @returns {Address | undefined} undefined unless url is a WebSocket URL without user, query and fragment
 */
function splitAddress(url) {
  if (!hasCompleteURL()) return splitPlainAddress(url);
  let u;
  try {
    u = new URL(url);
  } catch {
    return undefined;
  }
  if (!["ws:", "wss:"].includes(u.protocol) || u.username || u.password || u.search || u.hash || !u.host) return undefined;
  return { scheme: u.protocol.slice(0, -1), host: u.host, path: u.pathname };
}

/** React Native's URL knows only HTTP, and normalizes nothing. */
function hasCompleteURL() {
  try {
    return new URL("ws://A:80").host === "a";
  } catch {
    return false;
  }
}

const PLAIN_ADDRESS = /^(wss?):\/\/([\w.-]+|\[[\da-f:.]+\])(?::(\d{1,5}))?(\/[\w.~!$&'()*+,;=:@%/-]*)?$/i;
const DEFAULT_PORTS = { ws: 80, wss: 443 };

/**
 * splitAddress for URLs in ASCII that need no escapes.
 * @param {string} url
 * @returns {Address | undefined}
 */
function splitPlainAddress(url) {
  const parts = PLAIN_ADDRESS.exec(url.trim());
  if (!parts) return undefined;
  const scheme = parts[1].toLowerCase();
  const name = parts[2].toLowerCase();
  const port = Number(parts[3] ?? DEFAULT_PORTS[scheme]);
  if (port > 65535) return undefined;
  return { scheme, host: port === DEFAULT_PORTS[scheme] ? name : `${name}:${port}`, path: parts[4] ?? "/" };
}

const secure = (url) => url.startsWith("wss:");

class AddressBook {
  learned = []; // newest first
  /**
   * What is known about the address of the latest session. stated: its node has named its own
   * address. direct: this client dials nodes by their own addresses. shared: other nodes advertise
   * the same address.
   * @type {{addr: string, stated: boolean, direct: boolean, shared: boolean}}
   */
  way = { addr: "", stated: false, direct: false, shared: false };
  constructor(said, scheme, random) {
    this.random = random;
    this.configured = [];
    for (const s of said) {
      const a = parseAddress(String(s), scheme);
      if (!a) throw new TypeError(`addrs: ${JSON.stringify(s)}: want host:port, ws://host:port or wss://host:port`);
      if (!this.configured.includes(a)) this.configured.push(a);
    }
  }
  /**
   * Stores the addresses that the node at `from` named. After wss: no ws: follows, because the next
   * login carries a token.
   */
  learn(told, from) {
    const { scheme, path } = splitAddress(from);
    const out = [];
    for (const s of told.slice(0, MAX_LEARNED)) {
      const a = parseAddress(s, scheme, path);
      if (a && !(secure(from) && !secure(a)) && !out.includes(a)) out.push(a);
    }
    this.way.shared ||= from === this.way.addr && out.includes(from);
    this.way.direct ||= out.some((a) => a !== from && this.configured.includes(a));
    const fresh = out.filter((a) => !this.configured.includes(a));
    this.learned = [...fresh, ...this.learned.filter((a) => !fresh.includes(a))].slice(0, MAX_LEARNED);
    return out;
  }
  all() {
    return [...this.configured, ...this.learned];
  }
  /**
   * The addresses that are least likely to be outdated: that of the latest session, and the configured ones.
   * @returns {string[]}
   */
  known() {
    return this.way.addr ? [...new Set([this.way.addr, ...this.shuffle(this.configured)])] : this.configured;
  }
  /**
   * Notes a session at `from`, whose node advertises `own`. Forgets the other learned addresses, because the
   * welcome names up to eight nodes that are up.
   * @param {string} from
   * @param {string} own
   */
  welcomed(from, own) {
    const { scheme, path } = splitAddress(from);
    const advertised = parseAddress(own, scheme, path);
    const direct = (own !== "" && advertised === from) || !this.configured.includes(from);
    this.way = { addr: from, stated: own !== "", direct, shared: false };
    this.learned = this.learned.filter((a) => a === from);
  }
  /**
   * Whether the latest session probably went through a load balancer. A node that is known by
   * another name looks the same, and costs a few refused logins.
   * @returns {boolean}
   */
  get balanced() {
    const { addr, stated, direct, shared } = this.way;
    return shared || (addr !== "" && !direct && this.learned.length > 0 && (stated || this.configured.length === 1));
  }
  /**
   * A round of logins that prefers the configured addresses. Those that nodes advertise may be out
   * of reach, so each comes alone between several tries of the configured ones.
   * @param {string[]} told
   * @returns {string[]}
   */
  throughBalancer(told) {
    const outer = [...this.shuffle(this.configured).filter((a) => a !== this.way.addr), this.way.addr];
    const rounds = Math.max(1, Math.floor(BALANCER_TRIES / outer.length));
    const tries = Array(rounds).fill(outer).flat();
    const inner = [...new Set([...told, ...this.shuffle(this.learned)])].filter((a) => !outer.includes(a));
    return [...tries, ...inner.flatMap((a) => [a, ...tries])];
  }
  /** In random order. Otherwise all clients of a dead node would go to the same next node. */
  shuffle(all) {
    const draws = all.map((a) => [a, this.random()]);
    return draws.sort((x, y) => x[1] - y[1]).map(([a]) => a);
  }
  /**
   * The order of one round of logins after a session at `from` ended. `from` comes first
   * (retry-here) or last.
   */
  plan(from, cls, told) {
    if (this.balanced) return this.throughBalancer(told);
    let all = this.all();
    const i = all.indexOf(from);
    if (i >= 0) all = [...all.slice(i + 1), ...all.slice(0, i)];
    all = this.shuffle(all);
    const order = cls === "retry-here" ? [...all, ...told] : [...told, ...all];
    const rest = [...new Set(order)].filter((a) => a !== from);
    return cls === "retry-here" ? [from, ...rest] : [...rest, from];
  }
}

// ---- heartbeat.js ----
// What a client concludes from the frames of its node, and from their absence.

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
function heartbeatTimes(core, s) {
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
function noteProgress(s, now) {
  const backlog = s.buffered;
  if (backlog < s.backlog) { // the network still accepts bytes: the node is slow, not dead
    s.ahead = Math.max(s.ahead, backlog);
    if (s.asked !== NEVER) s.asked = now;
  }
  s.backlog = backlog;
}

/** @type {(core: Core, s: Session, now: number) => void} */
function notePing(core, s, now) {
  s.pinged = now;
  if (s.asked === NEVER) {
    s.asked = now;
    s.pongWithin = core.cfg.reconnect ? ANSWER_WITHIN + 2 * s.lag + core.env.random() * IDLE_SPREAD : s.idle / 3;
    s.ahead = Math.max(s.backlog, s.unheard); // bytes that left the browser may still be on their way
  }
}

/** @type {(s: Session, now: number) => void} notes any message of the node */
function hear(s, now) {
  s.heard = now;
  s.heardOn = Date.now();
  s.unheard = 0;
  if (s.asked !== NEVER) s.lag = Math.min(s.heard - s.asked, MAX_LAG);
  s.asked = s.doubt = s.answerBy = NEVER;
}

/** @type {(core: Core, s: Session, f: Frame) => void} */
function hearPong(core, s, f) {
  if (!s.up) return;
  hearClock(s, f, core.env.now());
  if (core.cfg.reconnect) s.busyUntil = s.heard + Math.min(number(f.retry_ms), s.idle / 3);
  s.coming = Math.min(number(f.count), 4 * core.maxPayload() + MAX_HEADER);
}

/**
 * Notes the node's clock. The fastest frame of the last minutes counts, as if it had taken no time.
 * @type {(s: Session, f: Frame, now: number) => void}
 */
function hearClock(s, f, now) {
  const ahead = number(f.clock) - now;
  if (!f.clock || (ahead <= s.clockAhead && now - s.clockHeard < CLOCK_AGE)) return;
  s.clockAhead = ahead;
  s.clockHeard = now;
}

// ---- login_times.js ----
// The default time-outs of a login are short, so that a client soon leaves a node that hangs. If all
// addresses are too slow, the line is the likely cause, and the time-outs double. They also do from the
// second login on that has connected in vain: dialling again only lengthens the nodes' queues.

const MAX_DOUBLINGS = 3;
const LONGEST_LOGIN = 60_000; // as long as a node waits by default

class LoginTimes {
  #dial;
  #login;
  #grows;
  #late = 0; // addresses in a row that were too slow, since the last doubling
  #unanswered = 0; // logins in a row that had connected
  #doublings = 0;

  /**
   * @param {{dialTimeout: number, loginTimeout: number}} cfg with its defaults
   * @param {{dialTimeout?: number, loginTimeout?: number}} given what the program has set, which stays as it is
   */
  constructor(cfg, given) {
    this.#dial = cfg.dialTimeout;
    this.#login = cfg.loginTimeout;
    this.#grows = { dial: !given.dialTimeout, login: !given.loginTimeout };
  }

  get dial() {
    return this.#grows.dial ? this.#dial * 2 ** this.#doublings : this.#dial;
  }

  get login() {
    return this.#grows.login ? Math.min(this.#login * 2 ** this.#doublings, LONGEST_LOGIN) : this.#login;
  }

  /**
   * Notes a login that has run out of time.
   * @param {number} addresses how many the client has
   * @param {boolean} connected whether its WebSocket had opened
   * @param {number} slow how many of the addresses were too slow
   */
  tooSlow(addresses, connected, slow) {
    if (connected) this.#unanswered++;
    this.#late += slow;
    if (this.#late >= addresses || (connected && this.#unanswered >= 2)) {
      this.#late = 0;
      this.#doublings = Math.min(this.#doublings + 1, MAX_DOUBLINGS);
    }
  }

  /** Notes that a node has answered a login in time. */
  answered() {
    this.#late = this.#unanswered = this.#doublings = 0;
  }
}

// ---- ticker.js ----
// A clock for hidden pages. Browsers slow down their timers, but not those of a worker.

const TICKER = "imroute-ticker";
const TICKER_SOURCE = "setInterval(() => postMessage(0), 1000);";

// This file serves as the worker where a Content-Security-Policy allows only the page's own files.
if (!globalThis.document && globalThis.self?.name === TICKER) setInterval(() => postMessage(0), 1000);

/**
 * Returns the URL of this module if it is a file of its own at the page's origin. In a bundle, that
 * URL is the whole application, which must not start again. The URL comes from a stack trace, because
 * Hermes refuses a file that asks for its own in the standard way.
 * @returns {string | undefined}
 */
function ownFile() {
  try {
    const [, url] = /(https?:\/\/\S+?):\d+:\d+\)?$/m.exec(new Error().stack ?? "") ?? [];
    const { origin, pathname, href } = new URL(url);
    return origin === location.origin && /\/imroute\.m?js$/.test(pathname) ? href : undefined;
  } catch {
    return undefined; // the trace names no file
  }
}

/**
 * Calls onTick once per second. If no worker may run, the timers of the page must do.
 * @param {() => void} onTick
 * @returns {() => void} stops it
 */
function startTicker(onTick) {
  const blob = URL.createObjectURL(new Blob([TICKER_SOURCE], { type: "text/javascript" }));
  const file = ownFile();
  // Only the path of a node is certain to be no bundle.
  const urls = file?.endsWith("/v1/imroute.js") ? [file, blob] : [blob, file];
  /** @type {Worker | undefined} */
  let worker;
  const tryNext = () => {
    const url = urls.shift();
    if (!url) return;
    try {
      worker = new Worker(url, { type: "module", name: TICKER });
      worker.onmessage = onTick;
      worker.onerror = (e) => {
        e.preventDefault();
        tryNext();
      };
    } catch {
      tryNext();
    }
  };
  tryNext();
  return () => {
    urls.length = 0;
    worker?.terminate();
    URL.revokeObjectURL(blob);
  };
}

// ---- page.js ----
// The events of a browser's page.

/**
 * Checks all timers at once: the timers of hidden pages are slow, and a network may have come
 * back. Says bye when the page goes away.
 * @param {import("./core.js").Core} core
 * @returns {() => void} stops that
 */
function followPage(core) {
  if (typeof globalThis.addEventListener !== "function" || !globalThis.document) return () => {};
  const { sessions } = core;
  let stopTicker = () => {};
  const tick = () => sessions.actIfDue();
  const visibility = () => {
    stopTicker();
    stopTicker = () => {};
    if (document.visibilityState === "hidden" && core.cfg.background) stopTicker = startTicker(tick);
    tick();
  };
  const online = () => {
    if (sessions.dueAt !== NEVER && !sessions.error) {
      sessions.dueAt = core.env.now();
      sessions.act();
    }
  };
  const shown = () => {
    if (document.visibilityState !== "visible") return;
    core.write({ type: "ping" });
    core.connector.checkNow?.();
  };
  const hooks = new AbortController();
  // The client does not end, because the application would take that for a logout. A cached page may return, and resume.
  const leave = (/** @type {PageTransitionEvent} */ { persisted }) => {
    const go = () => (persisted ? core.saved?.suspend() : sessions.sayBye());
    if (document.visibilityState === "hidden") go();
    else document.addEventListener("visibilitychange", go, { once: true, signal: hooks.signal });
  };
  // The application's listeners for pagehide may send a last message, so the client goes after them: with the page's change
  // to hidden if that follows, or else from a listener that this change has moved to the end.
  const leaveLast = () => {
    globalThis.removeEventListener("pagehide", leave);
    globalThis.addEventListener("pagehide", leave, { signal: hooks.signal });
  };
  leaveLast();
  document.addEventListener("visibilitychange", leaveLast, { signal: hooks.signal });
  const restore = (/** @type {PageTransitionEvent} */ { persisted }) => {
    core.saved?.resume();
    if (persisted) sessions.logInAnew();
  };
  globalThis.addEventListener("pageshow", restore, { capture: true, signal: hooks.signal });
  document.addEventListener("visibilitychange", visibility, { signal: hooks.signal });
  document.addEventListener("visibilitychange", shown, { signal: hooks.signal });
  globalThis.addEventListener("online", online, { signal: hooks.signal });
  visibility();
  return () => {
    stopTicker();
    hooks.abort();
  };
}

// ---- race.js ----
// Opens one WebSocket, at whichever of several addresses answers first.
//
// The next address is dialled when the previous one fails, or stays silent for STAGGER. A browser does not show whether
// a silent address is dead or busy with the handshake. So a silent dial is never repeated, and only MAX_DIALS run at once.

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

class Race {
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
function closeSocket(ws) {
  ws.onopen = ws.onmessage = ws.onclose = null;
  try {
    ws.close(ABANDONED);
  } catch {
    // The connection never opened.
  }
}

// ---- dialer.js ----
// The connector of a client with WebSockets of its own: where and when it logs in.

const UNHEARD = "the node was silent for too long";

/** @implements {Connector} */
class Dialer {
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

// ---- ranges.js ----
// Consecutive messages of a conversation, and the queries that find or extend them.

const THREAD_PAGE = 30;
const MAX_THREAD = 1000; // messages; beyond that, each new one drops the oldest
const FULL_PAGE_BYTES = 512 << 10; // a page this large may have been cut short by the node
const MAX_KEPT_BYTES = 128 << 10; // of a closed or saved thread

/**
 * @typedef {object} Range
 * @property {readonly Message[]} messages
 * @property {boolean} more there may be earlier messages
 * @property {boolean} [moreNewer] it does not follow the end of the conversation
 *
 * @typedef {(page: Page) => Promise<Message[]>} FetchPage
 */

/** @type {Range} */
const EMPTY = { messages: Object.freeze([]), more: false };

/** @type {(m: Message) => number} */
const contentSize = (m) => m.bytes.length + (JSON.stringify(m.data)?.length ?? 0);

/** @type {(range: Range) => string} */
const lastSeqOf = ({ messages }) => messages.at(-1)?.seq ?? "";

/** @type {(range: Range) => Range} what a closed or saved thread keeps */
function lastPageOf({ messages, more, moreNewer }) {
  const page = messages.slice(-THREAD_PAGE);
  let bytes = page.reduce((sum, m) => sum + contentSize(m), 0);
  while (bytes > MAX_KEPT_BYTES) bytes -= contentSize(/** @type {Message} */ (page.shift()));
  return { messages: page, more: more || page.length < messages.length, moreNewer: moreNewer && page.length > 0 };
}

/** @type {(range: Range, page: Message[]) => Range} */
function appended({ messages, more }, page) {
  const dropped = messages.length >= MAX_THREAD ? page.length : 0;
  return { messages: [...messages.slice(dropped), ...page], more: more || dropped > 0 };
}

/** @type {(fetch: FetchPage, range: Range, limit?: number, before?: string) => Promise<Range>} */
async function withOlder(fetch, range, limit = THREAD_PAGE, before = range.messages[0]?.seq) {
  const page = await fetch({ before, limit });
  return { ...range, messages: [...page, ...range.messages], more: isFull(page, limit) && page[0].seq !== "1" };
}

/** @type {(fetch: FetchPage, range: Range, limit?: number, after?: string) => Promise<Range>} */
async function withNewer(fetch, range, limit = THREAD_PAGE, after = lastSeqOf(range)) {
  const page = await fetch({ after, limit });
  return { ...appended(range, page), moreNewer: isFull(page, limit) };
}

/**
 * Reads the latest messages, back to the first of former. After a long gap, show gets former with the missed
 * messages as soon as those are complete.
 * @type {(fetch: FetchPage, former: Range, show: (range: Range) => void) => Promise<Range>}
 */
async function readLatest(fetch, former, show) {
  const latest = await withOlder(fetch, EMPTY, Math.min(Math.max(former.messages.length, THREAD_PAGE), MAX_THREAD));
  const firstMissed = String(BigInt(lastSeqOf(former)) + 1n);
  const missed = await readBackTo(fetch, latest, firstMissed);
  if (missed.more && missed.messages[0].seq === firstMissed) show(appended(former, [...missed.messages]));
  return readBackTo(fetch, missed, former.messages[0].seq);
}

/**
 * Like readLatest, but show gets the last page at once, and a gap before that page is not read.
 * @type {(fetch: FetchPage, former: Range, show: (range: Range) => void) => Promise<Range>}
 */
async function readNewestFirst(fetch, former, show) {
  const latest = await withOlder(fetch, EMPTY);
  const range = joined(former, latest);
  if (range === latest) return latest;
  show(range);
  return readBackTo(fetch, latest, range.messages[0].seq);
}

/** @type {(former: Range, latest: Range) => Range} puts the earlier messages before the last page, unless some are missing */
function joined(former, latest) {
  const first = latest.messages[0]?.seq;
  const earlier = latest.more ? former.messages.filter((m) => isAfter(first, m.seq)) : [];
  if (earlier.length === 0 || !isNext(first, earlier[earlier.length - 1].seq)) return latest;
  const messages = [...earlier, ...latest.messages].slice(-Math.max(MAX_THREAD, former.messages.length));
  return { messages, more: former.more || messages[0] !== earlier[0] };
}

/** @type {(fetch: FetchPage, range: Range, seq: string) => Promise<Range>} */
async function readBackTo(fetch, range, seq) {
  while (range.more && range.messages.length < MAX_THREAD && isAfter(range.messages[0].seq, seq)) {
    const missing = Number(BigInt(range.messages[0].seq) - BigInt(seq));
    range = await withOlder(fetch, range, Math.min(missing, MAX_THREAD - range.messages.length));
  }
  return range;
}

/** @type {(fetch: FetchPage, seq: string) => Promise<Range>} */
async function readAround(fetch, seq) {
  const upTo = await withOlder(fetch, EMPTY, THREAD_PAGE, String(BigInt(seq) + 1n));
  return withNewer(fetch, upTo, THREAD_PAGE, lastSeqOf(upTo) || "0");
}

/** @type {(fetch: FetchPage, range: Range) => Promise<Range>} reads a range again that is neither empty nor at the end */
async function readSame(fetch, former) {
  const first = former.messages[0].seq;
  const limit = Math.min(former.messages.length, MAX_THREAD);
  let range = await withNewer(fetch, { ...EMPTY, more: first !== "1" }, limit, String(BigInt(first) - 1n));
  while (range.moreNewer && isAfter(lastSeqOf(former), lastSeqOf(range))) range = await withNewer(fetch, range);
  return range.messages.length > 0 ? range : withOlder(fetch, EMPTY);
}

/**
 * Whether a page may have left messages out.
 * @param {Message[]} page
 * @param {number} limit
 * @returns {boolean}
 */
function isFull(page, limit) {
  return page.length >= limit || page.reduce((bytes, m) => bytes + m.bytes.length, 0) >= FULL_PAGE_BYTES;
}

// ---- reader.js ----
// Keeps a view of the store current: one read at a time, and again after failures.

/**
 * A view has two sources. News changes it at once where the outcome is certain, and otherwise asks for
 * a read. A read may return an older state than the news that came meanwhile, so that news is
 * applied a second time. Applying news that a state already includes must do no harm.
 *
 * @typedef {object} View
 * @property {(signal: AbortSignal) => Promise<() => void>} read reads what is due, and returns a function that installs it
 * @property {(news: News) => void} apply
 * @property {() => void} publish
 */

class Reader {
  /** @type {Failure | null} why the last read failed */
  error = null;
  current = false; // the last read has brought an answer, and no restart has followed
  #view;
  #client;
  #env;
  /** @type {{promise: Promise<Failure | null>, resolve(error: Failure | null | Promise<Failure | null>): void} | null} */
  #wanted = null;
  #running = false;
  /** @type {AbortController | undefined} of the last read */
  #cancel;
  /** @type {News[] | null} */
  #meanwhile = null;
  #pause = RETRY_MIN;
  /** @type {unknown} */
  #timer = null;

  /**
   * @param {View} view
   * @param {Client} client
   * @param {Environment} env
   */
  constructor(view, client, env) {
    this.#view = view;
    this.#client = client;
    this.#env = env;
  }

  /** @param {News} news */
  hear(news) {
    this.#meanwhile?.push(news);
    this.#view.apply(news);
    this.#view.publish();
  }

  /**
   * Asks for a read that begins after this call.
   * @returns {Promise<Failure | null>} its outcome
   */
  want() {
    const wanted = (this.#wanted ??= withResolvers());
    if (!this.#running) this.#run();
    return wanted.promise;
  }

  /** Like want, but discards the read in progress. Its callers get the outcome of the new one. */
  restart() {
    this.current = false;
    this.#cancel?.abort();
    return this.want();
  }

  /** @param {() => void} install shows what the read in progress has brought so far */
  installPart(install) {
    if (this.#cancel?.signal.aborted) return;
    install();
    for (const news of this.#meanwhile ?? []) this.#view.apply(news);
    this.#view.publish();
  }

  /** Cancels the next attempt after a failure. */
  rest() {
    if (this.#timer !== null) this.#env.clearTimeout(this.#timer);
    this.#timer = null;
  }

  async #run() {
    this.#running = true;
    await null; // news that comes together shares a read
    while (this.#wanted) {
      const { resolve } = this.#wanted;
      this.#wanted = null;
      const { signal } = (this.#cancel = new AbortController());
      await this.#readOnce(signal);
      this.#view.publish();
      resolve(signal.aborted ? this.want() : this.error);
    }
    this.#running = false;
  }

  /** @param {AbortSignal} signal */
  async #readOnce(signal) {
    this.rest();
    /** @type {News[]} */
    const meanwhile = [];
    this.#meanwhile = meanwhile;
    try {
      const install = await this.#view.read(signal);
      if (signal.aborted) return;
      install();
      this.current = true;
      for (const news of meanwhile) this.#view.apply(news);
      this.error = null;
      this.#pause = RETRY_MIN;
    } catch (err) {
      if (!signal.aborted) this.#failed(err);
    } finally {
      this.#meanwhile = null;
    }
  }

  /** @param {unknown} err */
  #failed(err) {
    if (!(err instanceof ImrouteError)) return complain(err);
    this.current = err.reason === "forbidden";
    if (err.message !== this.error?.message) this.error = /** @type {Failure} */ (err);
    if (err.class === "final" || this.#client.error) return; // news or the next login may ask again
    this.#timer = this.#env.setTimeout(() => this.want(), this.#pause * (0.5 + this.#env.random() / 2));
    this.#pause = Math.min(2 * this.#pause, RETRY_MAX);
  }
}

// ---- marks.js ----
// The read mark of one thread, from the call until the cluster has it.

class ReadMark {
  pending = ""; // the highest seq without a final result
  #client;
  #with;
  #core;
  /** @type {{seq: string, done: Promise<void>} | null} */
  #sending = null;

  /**
   * @param {Client} client
   * @param {Conversation} of
   * @param {Core} core
   */
  constructor(client, of, core) {
    this.#client = client;
    this.#with = of;
    this.#core = core;
    const read = () => this.#send().then(() => () => {});
    this.retries = new Reader({ read, apply() {}, publish() {} }, client, core.env);
  }

  /**
   * @param {string} seq
   * @returns {Promise<void>} the outcome of the first attempt
   */
  set(seq) {
    if (this.#sending?.seq === seq) return this.#sending.done;
    if (isAfter(seq, this.pending)) this.#setPending(seq);
    const done = this.#send().finally(() => {
      if (this.#sending?.done !== done) return;
      this.#sending = null;
      if (this.pending) this.retries.want();
    });
    this.#sending = { seq, done };
    return done;
  }

  /** @param {string} seq */
  #setPending(seq) {
    this.pending = seq;
    this.#core.saved?.outboxChanged();
  }

  async #send() {
    if (this.#core.saved?.unconfirmed) await this.#core.saved.unconfirmed.promise;
    const seq = this.pending;
    if (!seq) return;
    const settled = () => seq === this.pending && this.#setPending("");
    try {
      await this.#client.markRead(this.#with, seq);
      settled();
    } catch (err) {
      if (Object(err).class === "final" && !this.#client.error) settled();
      throw err;
    }
  }
}

// ---- outbox.js ----
// The user's own messages of one thread, from the moment they are written until the thread has them.
//
// Each has a key, so it can be repeated after any error. The store keeps no order among messages with
// keys, so only one is on its way at a time.

const MAX_OUTBOX = 8 << 20; // the weight of one thread's messages
const MAX_OUTBOXES = 64 << 20;
const ENTRY_WEIGHT = 256; // besides the lengths of payload and data
const ATTEMPT_TIMEOUT = 30_000; // besides the time for the upload
const NO_CONNECTION = /** @type {Failure} */ (new ImrouteError(codes.offline, "this client has no connection"));

/**
 * @typedef {object} Entry
 * @property {Outgoing} shown
 * @property {Payload} payload
 * @property {EnqueueOptions} options
 * @property {number} weight
 * @property {string} [sender] the id of the closed tab that has written it
 * @property {boolean} doubtful an attempt may have stored it
 * @property {string} seq once it is stored
 * @property {string} instance of its message, once that is known
 * @property {Failure} [refusal] why it has failed, unless that is the end of the client
 * @property {boolean} [restored] from the storage
 *
 * @typedef {object} Owner the thread
 * @property {() => Promise<boolean>} catchUp reads new messages; false if that will be tried again
 * @property {() => void} publish
 */

class Outbox {
  #client;
  #with;
  #thread;
  #env;
  #core;
  /** @type {Map<string, Entry>} by key, in the order of sending */
  #entries = new Map();
  /** @type {{entry: Entry, cancel: AbortController} | null} */
  #sending = null;
  #awaitsResult = false;

  /**
   * @param {Client} client
   * @param {Conversation} of
   * @param {Owner} thread
   * @param {Core} core
   */
  constructor(client, of, thread, core) {
    this.#client = client;
    this.#with = of;
    this.#thread = thread;
    this.#env = core.env;
    this.#core = core;
  }

  /**
   * @param {Payload} payload
   * @param {EnqueueOptions} [options]
   * @returns {string} the key
   */
  enqueue(payload, options = {}) {
    warnOfUnknownOptions("enqueue", options);
    const { key = randomID(), refs, traceparent } = options;
    if (typeof key !== "string" || !key) throw new ImrouteError(codes.bad_request, "key: want a text that is not empty");
    const content = new Content({ payload: payloadBytes(payload) });
    const json = encodeData(options.data);
    const data = decodeData(json); // a checked copy
    if (this.#entries.has(key)) return key;
    const weight = ENTRY_WEIGHT + (typeof payload === "string" ? payload.length : payload.byteLength) + (json?.length ?? 0);
    this.#checkCapacity(weight);
    const { text, bytes } = content; // a copy, because the caller may reuse its buffer
    this.#entries.set(key, {
      shown: Object.freeze({ key, with: this.#with, text, bytes, time: new Date(), status: "pending", error: null, waiting: null }),
      payload: typeof payload === "string" ? text : bytes,
      options: { key, refs, traceparent, data },
      weight,
      doubtful: false,
      seq: "",
      instance: "",
    });
    this.#changed();
    return key;
  }

  /** @param {string} key */
  retry(key) {
    const entry = this.#entries.get(key);
    if (entry?.shown.status !== "failed") return;
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    entry.refusal = undefined;
    entry.shown = Object.freeze({ ...entry.shown, status: "pending", error: null });
    this.#changed();
  }

  /** @param {string} key */
  discard(key) {
    if (this.#sending?.entry.shown.key === key) this.#sending.cancel.abort();
    if (this.#entries.delete(key)) this.#changed();
  }

  /**
   * @param {string} key
   * @returns {boolean} whether the message will certainly not be stored
   */
  cancel(key) {
    const entry = this.#entries.get(key);
    if (!entry) return false;
    const attempt = this.#sending?.entry === entry && this.#awaitsResult ? this.#sending.cancel.signal : null;
    const underWay = attempt && (entry.sender || !this.#core.sending?.neverWrote(attempt));
    this.discard(key);
    return !underWay && !entry.doubtful && !entry.seq && !this.#core.saved?.isHandedOver;
  }

  get weight() {
    let sum = 0;
    for (const entry of this.#entries.values()) sum += entry.weight;
    return sum;
  }

  /** @returns {Outgoing[]} */
  unstored() {
    return [...this.#entries.values()].filter((entry) => !entry.seq).map((entry) => entry.shown);
  }

  /** @returns {Unsent[]} */
  unsent(entries = [...this.#entries.values()]) {
    return entries.filter((entry) => !entry.seq).map(({ shown, options, refusal, sender }) => {
      const content = { ...payloadFields(shown), size: shown.bytes.length, data: encodeData(options.data) };
      return { with: this.#with, ...options, ...content, time: shown.time.getTime(), code: refusal?.code, text: refusal?.text, sender };
    });
  }

  /** @param {Unsent[]} items of one record. They go before the messages of this run, and among those of other records by their time */
  restore(items) {
    const present = [...this.#entries.values()].reverse();
    const entries = [];
    for (const entry of items.filter(({ key }) => !this.#entries.has(key)).map(restoredEntry)) {
      while (present.at(-1)?.restored && present[present.length - 1].shown.time <= entry.shown.time) entries.push(...present.splice(-1));
      entries.push(entry);
    }
    this.#entries = new Map([...entries, ...present.reverse()].map((entry) => [entry.shown.key, entry]));
    this.#changed();
  }

  /** @param {string} sender */
  dropOf(sender) {
    for (const [key, entry] of this.#entries) if (entry.sender === sender) this.discard(key);
  }

  /** Removes and returns what restore has added. */
  dropRestored() {
    const items = this.unsent([...this.#entries.values()].filter((entry) => entry.restored));
    for (const { key } of items) this.discard(key);
    return items;
  }

  /** Ends the pause before the next attempt, which fails because the client has ended. */
  end() {
    this.#sending?.cancel.abort();
  }

  /**
   * Returns what the thread shows after its messages, and forgets the entries that are among those.
   * @param {readonly Message[]} messages
   * @returns {Outgoing[]}
   */
  after(messages) {
    const last = messages.at(-1)?.seq ?? "";
    const instances = new Set(this.#entries.size > 0 ? messages.map((m) => m.instance) : []);
    for (const [key, entry] of this.#entries) {
      entry.instance ||= instanceOfKey(this.#core, key, entry.sender);
      if (!instances.has(entry.instance) && (!entry.seq || isAfter(entry.seq, last))) continue;
      this.#entries.delete(key);
      this.#core.saved?.outboxChanged();
    }
    this.#explainWaiting();
    return [...this.#entries.values()].map((entry) => entry.shown);
  }

  #explainWaiting() {
    const obstacle = this.#core.connected ? (this.#sending?.entry.shown.error ?? null) : NO_CONNECTION;
    for (const entry of this.#entries.values()) {
      const waiting = isDue(entry) ? obstacle : null;
      if (waiting !== entry.shown.waiting) entry.shown = Object.freeze({ ...entry.shown, waiting });
    }
  }

  /** @param {number} weight of a new message */
  #checkCapacity(weight) {
    const isFull = this.#entries.size > 0 && this.weight + weight > MAX_OUTBOX;
    if (isFull || (this.#core.inbox?.outboxWeight ?? 0) + weight > MAX_OUTBOXES) {
      throw new ImrouteError(codes.overloaded, "the outbox is full: wait until messages are sent, or discard some");
    }
  }

  #changed() {
    this.#core.saved?.outboxChanged();
    this.#sendNext();
    this.#thread.publish();
  }

  async #sendNext() {
    if (this.#core.saved?.unconfirmed) await this.#core.saved.unconfirmed.promise;
    const entry = !this.#sending && [...this.#entries.values()].find(isDue);
    if (!entry) return;
    const cancel = new AbortController();
    this.#sending = { entry, cancel };
    await this.#sendUntilSettled(entry, cancel.signal);
    this.#sending = null;
    if (entry.seq || entry.refusal) this.#core.saved?.outboxChanged();
    this.#sendNext();
    this.#thread.publish();
    if (!entry.seq || !(await this.#thread.catchUp())) return;
    // The thread is closed, or the message was deleted at once.
    if (this.#entries.get(entry.shown.key) === entry) this.discard(entry.shown.key);
  }

  /**
   * Repeats a message until it is stored, refused for good, or discarded.
   * @param {Entry} entry
   * @param {AbortSignal} signal
   */
  async #sendUntilSettled(entry, signal) {
    const timeout = ATTEMPT_TIMEOUT + entry.shown.bytes.length / SLOWEST_WAY;
    for (let pause = RETRY_MIN; ; pause = Math.min(2 * pause, RETRY_MAX)) {
      const nextAttempt = this.#env.now() + pause * (0.5 + this.#env.random() / 2);
      try {
        this.#awaitsResult = true;
        const { seq } = await this.#attempt(entry, timeout, signal);
        entry.seq = seq;
        if (!seq) return void this.discard(entry.shown.key); // a server's job is in no conversation
        if (entry.shown.error) entry.shown = Object.freeze({ ...entry.shown, error: null });
        return;
      } catch (err) {
        this.#attemptFailed(entry, /** @type {Failure} */ (err));
      } finally {
        this.#awaitsResult = false;
      }
      if (entry.shown.status === "failed" || signal.aborted) return;
      this.#thread.publish();
      await this.#waitUntil(nextAttempt, signal);
    }
  }

  /** @type {(entry: Entry, timeout: number, signal: AbortSignal) => Promise<{seq: string}>} */
  #attempt(entry, timeout, signal) {
    const { kind, to } = this.#with;
    const options = { ...entry.options, kind, timeout, signal };
    const { saved } = this.#core;
    return saved && entry.sender ? saved.couriers.send(entry.sender, to, entry.payload, options) : this.#client.send(to, entry.payload, options);
  }

  /**
   * @param {Entry} entry
   * @param {Failure} cause
   */
  #attemptFailed(entry, cause) {
    if (entry.sender && cause.code === codes.bad_token) Object.assign(entry, { sender: undefined, instance: "" }); // only this client can retry it
    if (entry.doubtful && cause.code === codes.gone) return this.discard(entry.shown.key); // it was stored, and has been deleted
    const ended = this.#client.error;
    const final = ended !== null || !(cause instanceof ImrouteError) || cause.class === "final";
    entry.doubtful ||= cause.code === codes.timeout || cause.code === codes.unknown || (Boolean(entry.sender) && cause.code === codes.unavailable);
    let error = ended ?? cause;
    if (final && entry.doubtful) {
      error = /** @type {Failure} */ (new ImrouteError(codes.unknown, inDoubt(error.code, error.text), { cause: error }));
    }
    if (final && !ended) entry.refusal = error;
    if (!final && error.message === entry.shown.error?.message) return;
    entry.shown = Object.freeze({ ...entry.shown, status: final ? "failed" : "pending", error });
  }

  /**
   * @param {number} time
   * @param {AbortSignal} signal ends the wait
   * @returns {Promise<void>}
   */
  #waitUntil(time, signal) {
    return new Promise((resolve) => {
      if (signal.aborted) return resolve();
      const end = () => {
        this.#env.clearTimeout(timer);
        signal.removeEventListener("abort", end);
        resolve();
      };
      const timer = this.#env.setTimeout(end, Math.max(0, time - this.#env.now()));
      signal.addEventListener("abort", end);
    });
  }
}

/** @type {(entry: Entry) => boolean} */
const isDue = (entry) => entry.shown.status === "pending" && !entry.seq;

/** @type {(item: Unsent) => Entry} */
function restoredEntry(item) {
  const { key, refs, traceparent, sender } = item;
  const content = new Content(item);
  const refusal = number(item.code) ? /** @type {Failure} */ (new ImrouteError(item.code, text(item.text))) : undefined;
  const status = refusal ? "failed" : "pending";
  const time = new Date(number(item.time));
  const payload = item.payload_b64 ? content.bytes : content.text;
  return {
    shown: Object.freeze({ key, with: item.with, text: content.text, bytes: content.bytes, time, status, error: refusal ?? null, waiting: null }),
    payload,
    weight: ENTRY_WEIGHT + payload.length + text(item.data).length,
    sender,
    options: { key, refs, traceparent, data: decodeData(item.data) },
    doubtful: !refusal || refusal.code === codes.unknown,
    seq: "",
    instance: "",
    refusal,
    restored: true,
  };
}

// ---- thread.js ----
// The messages of one conversation, without gaps, kept current while somebody subscribes.
//
// A closed thread keeps its last page. It applies news, so that no recalled text stays, but reads only if it
// may have missed some: after a login, when all other calls have had their turn. Programs may take a thread's
// first messages for current ones, so without saveViews that page appears only if a read is not done soon.

/**
 * @typedef {object} ListEntry the conversation in the inbox
 * @property {() => Summary | undefined} summary
 * @property {() => Promise<Error | null>} refresh
 * @property {() => void} used the thread was opened or closed
 * @property {(unsent: Outgoing[]) => void} showUnsent
 */

const AT_END = "end";
const SHOW_COPY_AFTER = 1_000; // while connected
/** @type {ThreadSnapshot} */
const UNLOADED = {
  ...EMPTY, moreNewer: false, outbox: Object.freeze([]), unread: 0, seen: "", data: null, muted: false, ownData: "",
  loading: true, stale: true, error: null,
};

class ThreadView {
  open = false; // there are subscribers
  usedAt = 0; // when a tab last opened or closed it
  #client;
  #core;
  #with;
  #list;
  #outbox;
  #mark;
  /** @type {Snapshots<ThreadSnapshot>} */
  #snapshots = new Snapshots(UNLOADED, (any) => this.#setOpen(any));
  #range = EMPTY;
  #loaded = false;
  /** @type {unknown} not null while an open thread hides its copy */
  #copyTimer = null;

  // What the next read is for.
  #target = AT_END; // or a seq: the messages there replace the range. Empty once they have
  #stale = true;
  #wantsNewer = false;
  #wantsOlder = false;

  /**
   * @param {Client} client
   * @param {Conversation} of
   * @param {ListEntry} list
   * @param {Core} core
   */
  constructor(client, of, list, core) {
    this.#client = client;
    this.#core = core;
    this.#with = Object.freeze(of);
    this.#list = list;
    const publish = () => this.publish();
    this.reader = new Reader({ read: (signal) => this.#read(signal), apply: (news) => this.#apply(news), publish }, client, core.env);
    this.#outbox = new Outbox(client, of, { catchUp: () => this.#catchUp(), publish }, core);
    this.#mark = new ReadMark(client, of, core);
    /** @type {Thread} */
    this.api = Object.freeze({
      with: this.#with,
      subscribe: this.#snapshots.subscribe,
      getSnapshot: this.#snapshots.getSnapshot,
      getServerSnapshot: this.#snapshots.getServerSnapshot,
      loadMore: () => this.#loadMore(),
      loadNewer: () => this.#loadNewer(),
      openAt: async (/** @type {string} */ seq) => this.#moveTo(seq === "" || seq === "0" ? "1" : checkNumber("seq", seq)),
      openAtEnd: () => this.#moveTo(AT_END),
      markRead: () => this.#markRead(),
      send: this.#send.bind(this),
      enqueue: this.#outbox.enqueue.bind(this.#outbox),
      retry: this.#outbox.retry.bind(this.#outbox),
      discard: this.#outbox.discard.bind(this.#outbox),
      cancel: this.#outbox.cancel.bind(this.#outbox),
      recall: (/** @type {string} */ seq) => client.recall(of, seq),
      edit: client.edit.bind(client, of),
      react: client.react.bind(client, of),
      unreact: client.unreact.bind(client, of),
      stream: client.stream.bind(client, of),
      stop: client.stop.bind(client, of),
      setData: client.setData.bind(client, of),
      setMuted: client.setMuted.bind(client, of),
      setOwnData: client.setOwnData.bind(client, of),
    });
  }

  /** Stops the timers, because the client has ended. */
  end() {
    this.reader.rest();
    this.#mark.retries.rest();
    this.#outbox.end();
    this.#stopHiding();
  }

  get range() {
    return this.#range;
  }

  /** @param {Range} copy is shown until it has been read again. EMPTY drops a copy */
  setCopy(copy) {
    if (this.#loaded || (this.open && this.reader.current)) return;
    this.#range = copy;
    if (!this.open) this.readAgain();
    this.publish();
  }

  clear() {
    this.#range = EMPTY;
    this.publish();
  }

  get outboxWeight() {
    return this.#outbox.weight;
  }

  /** @param {string} sender */
  dropUnsentOf(sender) {
    this.#outbox.dropOf(sender);
  }

  /** @returns {Unsent[]} */
  unsent(messages = this.#outbox.unsent()) {
    return this.#mark.pending ? [...messages, { with: this.#with, read: this.#mark.pending }] : messages;
  }

  /** @param {Unsent[]} items */
  restoreUnsent(items) {
    for (const { read } of items) if (read) this.#mark.set(read).catch(() => {}); // it is repeated
    this.#outbox.restore(items.filter((item) => !item.read));
  }

  /** Forgets what belongs to the storage's last owner, and returns the unsent part. */
  dropRestored() {
    const items = this.unsent(this.#outbox.dropRestored());
    this.#mark.pending = "";
    this.setCopy(EMPTY);
    return items;
  }

  readAgain() {
    this.#stale = true;
    return this.reader.restart();
  }

  /** Shows the latest messages before a backlog comes. A whole read follows the backlog. */
  async preview() {
    const target = this.#target;
    if (target ? target !== AT_END : this.#range.moreNewer) return;
    const shown = this.#range;
    const fetch = this.#fetcher(PRIORITY.beforeSync);
    const readsMissed = !target && lastSeqOf(shown) && !this.#core.cfg.newestFirst;
    const range = readsMissed ? await withNewer(fetch, shown, MAX_THREAD) : joined(target ? EMPTY : shown, await withOlder(fetch, EMPTY));
    if (!this.open || target !== this.#target || (!target && shown !== this.#range)) return;
    this.#install({ ...range, moreNewer: false });
    this.publish();
  }

  /** @param {boolean} open */
  #setOpen(open) {
    if (open === this.open) return;
    this.open = open;
    this.#stopHiding();
    if (open && !this.#core.saved?.savesViews && this.#range.messages.length > 0) this.#hideCopy();
    this.#loaded = this.#wantsOlder = false;
    this.reader.error = null;
    if (open || this.#range.moreNewer || !this.reader.current) this.#stale = true;
    if (!open) this.#target = AT_END;
    this.reader.restart();
    this.#list.used();
    if (open && !this.#list.summary()) this.#list.refresh();
    this.publish();
  }

  /** Even offline, the copy waits for a timer, so that no listener gets it before subscribe has returned. */
  #hideCopy() {
    this.#copyTimer = this.#core.env.setTimeout(() => {
      this.#copyTimer = null;
      this.publish();
    }, this.#core.connected ? SHOW_COPY_AFTER : 0);
  }

  #stopHiding() {
    if (this.#copyTimer !== null) this.#core.env.clearTimeout(this.#copyTimer);
    this.#copyTimer = null;
  }

  #shown() {
    return this.#core.saved?.savesViews || (this.open && this.#copyTimer === null) ? this.#range : EMPTY;
  }

  async #loadMore() {
    if (!this.open) throw new TypeError("loadMore: subscribe to the thread first");
    this.#wantsOlder = true;
    const error = await this.reader.want();
    if (error) throw error;
  }

  async #loadNewer() {
    if (!this.open) throw new TypeError("loadNewer: subscribe to the thread first");
    this.#wantsNewer = true;
    const error = await this.reader.want();
    if (error) throw error;
  }

  /** @param {string} target */
  async #moveTo(target) {
    this.#target = target;
    if (!this.open) return;
    const read = this.readAgain();
    this.publish();
    const error = await read;
    if (error) throw error;
  }

  /**
   * @param {Payload} payload
   * @param {SendOptions} [options]
   */
  async #send(payload, options) {
    const result = await this.#client.send(this.#with.to, payload, { ...options, kind: this.#with.kind, keep: true });
    if (this.open) await this.reader.want(); // the message is stored even if this read fails
    return result;
  }

  /** @returns {Promise<boolean>} false if the read has failed, and will be repeated */
  async #catchUp() {
    const error = this.open ? await this.reader.want() : null;
    return !error || error.class === "final";
  }

  async #markRead() {
    const known = this.open ? "" : this.#unreadUpTo();
    if (known && this.#core.saved) this.#mark.set(known).catch(() => {}); // the app may end before the refresh does
    const error = this.open ? null : await this.#list.refresh();
    if (error) throw error;
    const seq = this.#unreadUpTo();
    if (seq) await this.#mark.set(seq);
  }

  /** @returns {string} the number to mark as read; "" if that would change no count */
  #unreadUpTo() {
    if (this.open && this.#target && this.#target !== AT_END) return ""; // the user is about to see other messages
    const summary = this.#list.summary();
    const read = summary?.read ?? "";
    // A mark would cancel the push at the end of an open message, which the user may not stay for.
    // Only the last messages are spared, because an open one must not keep later ones unread.
    const messages = this.open ? [...this.#shown().messages] : [];
    while (messages.at(-1)?.open && !messages.at(-1)?.mine) messages.pop();
    const seq = (this.open ? messages.at(-1) : summary)?.seq ?? "";
    const unread = summary?.unread || messages.some((m) => !m.mine && isAfter(m.seq, read));
    return unread && isAfter(seq, read) ? seq : "";
  }

  #reload() {
    this.#stale = true;
    this.reader.want();
  }

  #readNewer() {
    if (!this.open || this.#range.moreNewer) return;
    this.#wantsNewer = true;
    this.reader.want();
  }

  /** Reads again if the thread seemed to have reached its beginning. */
  #lookForEarlier() {
    const { messages, more } = this.#range;
    if (!more && messages[0]?.seq !== "1") this.#reload();
  }

  /** @param {News} news */
  #apply(news) {
    if (news.kind === "message") this.#applyMessage(news.message);
    else if (news.kind === "revision") this.#applyRevision(news.revision);
    else if (news.kind === "recalled") this.#applyRecall(news);
    else if (news.kind === "sent" || news.kind === "conversation") this.#readNewer();
    else if (news.kind === "room") this.#lookForEarlier();
    else if (news.kind === "renamed" && this.#range.messages.some((m) => m.recalled)) this.#reload();
    if (news.kind === "left") this.#range = EMPTY;
    if (news.kind === "left" || news.kind === "stale") this.#reload();
  }

  /** @param {Message} m */
  #applyMessage(m) {
    const last = lastSeqOf(this.#range);
    if (this.#range.moreNewer || !isAfter(m.seq, last)) return;
    if (!last || !isNext(m.seq, last)) return this.#readNewer();
    this.#range = appended(this.#range, [m]);
  }

  /** @param {Revision} revision */
  #applyRevision(revision) {
    this.#range = { ...this.#range, messages: this.#range.messages.map((m) => m.apply(revision)) };
  }

  /** @param {{seq: string, all?: boolean}} recall */
  #applyRecall({ seq, all }) {
    const { messages, more, moreNewer } = this.#range;
    if (!all) {
      this.#range = { messages: messages.map((m) => (m.seq === seq ? recalledCopy(m) : m)), more, moreNewer };
      return;
    }
    const rest = messages.filter((m) => isAfter(m.seq, seq));
    this.#range = { messages: rest, more: more && rest.length === messages.length, moreNewer };
    if (moreNewer && rest.length === 0) this.#reload();
  }

  /** @type {(priority: number, signal?: AbortSignal) => FetchPage} */
  #fetcher(priority, signal) {
    return (page) => this.#core.stored.history(this.#with, { ...page, signal }, priority);
  }

  /** @type {(signal: AbortSignal) => Promise<() => void>} */
  async #read(signal) {
    const [stale, newer, older] = [this.#stale, this.#wantsNewer, this.#wantsOlder];
    this.#stale = this.#wantsNewer = this.#wantsOlder = false;
    if (!this.open && (!stale || this.#range.messages.length === 0)) return () => {};
    const fetch = this.#fetcher(this.open ? PRIORITY.normal : PRIORITY.background, signal);
    try {
      let range = await this.#readRange(fetch, stale, newer);
      if (older && range.more) range = await withOlder(fetch, range);
      return () => this.#install(range);
    } catch (err) {
      this.#stale = true;
      this.#wantsNewer ||= newer && signal.aborted && !this.#target;
      this.#wantsOlder ||= older && signal.aborted && this.open;
      if (/** @type {{reason?: string}} */ (err).reason === "forbidden") this.#range = EMPTY;
      throw err;
    }
  }

  /** @type {(fetch: FetchPage, stale: boolean, newer: boolean) => Promise<Range>} */
  async #readRange(fetch, stale, newer) {
    let range = this.#range;
    if (!this.open || this.#target === AT_END) return withOlder(fetch, EMPTY);
    if (this.#target) return readAround(fetch, this.#target);
    if (!stale && !newer) return range;
    if (range.messages.length === 0) return withOlder(fetch, EMPTY);
    if (range.moreNewer) {
      if (stale) range = await readSame(fetch, range);
      return newer && range.moreNewer ? withNewer(fetch, range) : range;
    }
    const extended = stale ? null : await withNewer(fetch, range);
    if (extended && !extended.moreNewer) return extended;
    const read = this.#core.cfg.newestFirst ? readNewestFirst : readLatest;
    return read(fetch, range, (part) => this.reader.installPart(() => this.#install(part)));
  }

  /** @param {Range} range */
  #install(range) {
    const known = new Map(this.#range.messages.map((m) => [m.seq, m]));
    const keep = (/** @type {Message} */ m) => (sameMessage(known.get(m.seq), m) && known.get(m.seq)) || m;
    this.#range = { ...range, messages: range.messages.map(keep) };
    this.#loaded = this.open;
    this.#stopHiding();
    if (this.open) this.#target = "";
  }

  publish() {
    if (!this.open) this.#range = lastPageOf(this.#range);
    this.#core.saved?.viewsChanged();
    const summary = this.open ? this.#list.summary() : undefined;
    const error = this.open ? this.reader.error : null;
    const former = this.#snapshots.getSnapshot();
    const shown = this.#shown();
    this.#snapshots.set({
      messages: stableList(former.messages, shown.messages),
      outbox: stableList(former.outbox, this.#outbox.after(shown.messages)),
      more: shown.more,
      moreNewer: shown.moreNewer ?? false,
      unread: summary?.unread ?? 0,
      seen: summary?.seen ?? "",
      data: summary?.data ?? null,
      muted: summary?.muted ?? false,
      ownData: summary?.ownData ?? "",
      loading: !this.#loaded && !error,
      stale: !(this.open && this.reader.current && this.#core.connected),
      error,
    });
    this.#list.showUnsent(this.#outbox.unstored());
  }
}

// ---- total.js ----
// The user's total unread count, for an inbox that has not loaded all conversations. Nodes push no
// total, so it is read again after all news that may change it.

const TOTAL_PAUSE = 250; // between two reads, because each one visits all of the user's conversations

class UnreadTotal {
  /** @type {number | null} null until a node has said it */
  count = null;
  #client;
  #env;
  #lastRead = -Infinity;

  /**
   * @param {Client} client
   * @param {() => void} publish
   * @param {Environment} env
   */
  constructor(client, publish, env) {
    this.#client = client;
    this.#env = env;
    this.reader = new Reader({ read: () => this.#read(), apply() {}, publish }, client, env);
  }

  /** @returns {Promise<() => void>} */
  async #read() {
    const pause = this.#lastRead + TOTAL_PAUSE - this.#env.now();
    if (pause > 0) await new Promise((resolve) => this.#env.setTimeout(() => resolve(null), pause));
    this.#lastRead = this.#env.now();
    const count = await this.#client.unread();
    return () => (this.count = count);
  }
}

// ---- inbox.js ----
// The list of a user's conversations, kept current. Unread counts come from the cluster. Only a
// message that directly follows the last known one is counted here, so none counts twice.

const LIST_PAGE = 50;
const MAX_UNREAD = 1000; // the cluster counts no further
const KEPT_THREADS = 10; // closed ones that keep their last page
const MAX_SINGLE_READS = 8; // if more conversations are in doubt, the whole list is read

class InboxView {
  #client;
  #stored;
  #core;
  #reader;
  #total;
  /** @type {Snapshots<InboxSnapshot>} */
  #snapshots = new Snapshots({ conversations: Object.freeze([]), unread: 0, loading: true, stale: true, more: false, error: null });
  /** @type {Snapshots<readonly Outgoing[]>} apart from the list, whose listeners may enqueue */
  #unsentSnapshots = new Snapshots(Object.freeze([]));
  /** @type {Map<string, Summary>} by key; also those of threads beyond the loaded pages */
  #summaries = new Map();
  /** @type {Map<string, ThreadView>} */
  #threads = new Map();
  /** @type {Set<ThreadView>} those that are open or may have a copy, the last used at the end */
  #recent = new Set();
  #lastUse = 0;
  /** @type {Map<string, Outgoing[]>} by the key of each conversation that has any */
  #unsent = new Map();
  #connected = false;
  #loaded = false;
  #next = ""; // where the next page begins

  // What the next read is for.
  #stale = true;
  #wantsMore = false;
  /** @type {Map<string, Conversation>} */
  #doubts = new Map();

  /**
   * @param {Client} client
   * @param {Core} core
   */
  constructor(client, core) {
    this.#client = client;
    this.#stored = core.stored;
    this.#core = core;
    this.#connected = core.connected;
    const publish = () => this.#publish();
    this.#reader = new Reader({ read: (signal) => this.#read(signal), apply: (news) => this.#apply(news), publish }, client, core.env);
    this.#total = new UnreadTotal(client, publish, core.env);
    this.#stored.follow((news) => this.#hear(news), () => this.#preview());
    client.done.then(() => {
      this.#reader.rest();
      this.#total.reader.rest();
      for (const thread of this.#threads.values()) thread.end();
    });
    this.#reader.want();
  }

  /** @type {Inbox} */
  api = Object.freeze({
    subscribe: this.#snapshots.subscribe,
    getSnapshot: this.#snapshots.getSnapshot,
    getServerSnapshot: this.#snapshots.getServerSnapshot,
    unsent: Object.freeze({
      subscribe: this.#unsentSnapshots.subscribe,
      getSnapshot: this.#unsentSnapshots.getSnapshot,
      getServerSnapshot: this.#unsentSnapshots.getServerSnapshot,
    }),
    loadMore: () => this.#loadMore(),
    thread: (/** @type {import("../imroute.js").ConversationName} */ conversation) => this.#thread(checkConversation(conversation)).api,
  });

  async #loadMore() {
    this.#wantsMore = true;
    const error = await this.#reader.want();
    if (error) throw error;
  }

  /** @param {Conversation} of */
  #thread(of) {
    const key = keyOf(of);
    let thread = this.#threads.get(key);
    if (!thread) {
      /** @type {import("./thread.js").ListEntry} */
      const list = {
        summary: () => this.#summaries.get(key),
        refresh: () => this.#doubt(of),
        used: () => this.#noteUse(this.#thread(of), Math.max(Date.now(), this.#lastUse + 1)),
        showUnsent: (unsent) => this.#showUnsent(key, unsent),
      };
      thread = new ThreadView(this.#client, of, list, this.#core);
      this.#threads.set(key, thread);
    }
    return thread;
  }

  /** @type {(key: string, unsent: Outgoing[]) => void} */
  #showUnsent(key, unsent) {
    if (unsent.length > 0) this.#unsent.set(key, unsent);
    else if (!this.#unsent.delete(key)) return;
    this.#unsentSnapshots.set([...this.#unsent.values()].flat());
  }

  get outboxWeight() {
    return [...this.#unsent.keys()].reduce((sum, key) => sum + (this.#threads.get(key)?.outboxWeight ?? 0), 0);
  }

  /** @type {(thread: ThreadView, time: number) => void} */
  #noteUse(thread, time) {
    thread.usedAt = Math.max(thread.usedAt, time);
    this.#lastUse = Math.max(this.#lastUse, time);
    this.#recent.delete(thread);
    if (thread.open || thread.range.messages.length > 0) this.#recent = new Set([...this.#recent, thread].sort((a, b) => a.usedAt - b.usedAt));
    for (const old of [...this.#recent].filter((t) => !t.open).slice(0, -KEPT_THREADS)) {
      this.#recent.delete(old);
      old.setCopy(EMPTY);
    }
  }

  get #openThreads() {
    return [...this.#recent].filter((t) => t.open);
  }

  stateChanged() {
    if (this.#connected === this.#core.connected) return;
    this.#connected = this.#core.connected;
    this.#publish();
    for (const thread of this.#threads.values()) if (!thread.open) thread.publish();
  }

  /** @returns {Views} what is worth saving */
  views() {
    const { conversations, unread } = this.#snapshots.getSnapshot();
    const threads = [...this.#recent].filter((t) => t.range.messages.length > 0).sort((a, b) => Number(a.open) - Number(b.open));
    return {
      conversations: conversations.slice(0, LIST_PAGE),
      next: conversations.length > LIST_PAGE ? conversations[LIST_PAGE - 1].at : this.#next,
      unread,
      threads: threads.slice(-KEPT_THREADS).map((t) => ({ with: t.api.with, range: lastPageOf(t.range), used: t.open ? this.#lastUse : t.usedAt })),
    };
  }

  /** @param {Views} views */
  restoreViews({ conversations, next, unread, threads }) {
    if (!this.#loaded) {
      this.#summaries = new Map(conversations.map((c) => [c.key, c]));
      this.#next = next;
      this.#total.count = next ? unread : null;
    }
    for (const t of threads) {
      this.#thread(t.with).setCopy(t.range);
      this.#noteUse(this.#thread(t.with), t.used);
    }
    this.#publish();
  }

  /** @param {ThreadCopy[]} copies that another tab has saved. A closed thread has a reason to lack one that is older than its last use */
  restoreThreads(copies) {
    for (const { with: of, range, used } of copies) {
      const thread = this.#thread(of);
      if (!thread.open && used <= thread.usedAt) continue;
      if (thread.range.messages.length === 0) thread.setCopy(range);
      this.#noteUse(thread, used);
    }
  }

  /** Shows no conversation and no message any more. The client has ended. */
  clear() {
    this.#summaries.clear();
    this.#next = "";
    for (const thread of this.#recent) thread.clear();
    this.#publish();
  }

  unsent() {
    return [...this.#threads.values()].flatMap((t) => t.unsent());
  }

  /** @param {Unsent[]} items */
  restoreUnsent(items) {
    for (const thread of new Set(items.map((item) => this.#thread(item.with)))) {
      thread.restoreUnsent(items.filter((item) => this.#thread(item.with) === thread));
    }
  }

  /** @param {string} sender a tab whose outbox another tab looks after from now on */
  dropUnsentOf(sender) {
    for (const thread of this.#threads.values()) thread.dropUnsentOf(sender);
  }

  /** Forgets what belongs to the storage's last owner, and returns the unsent part. */
  dropRestored() {
    this.restoreViews({ conversations: [], next: "", unread: 0, threads: [] });
    return [...this.#threads.values()].flatMap((t) => t.dropRestored());
  }

  /** Reads what the user looks at, before a backlog comes. Failures are left to the read after the backlog. */
  #preview() {
    for (const read of [this.#previewList(), ...this.#openThreads.map((t) => t.preview())]) read.catch(() => {});
  }

  async #previewList() {
    const { conversations, next } = await this.#stored.list({ limit: LIST_PAGE }, PRIORITY.beforeSync);
    const replaced = [...this.#summaries.values()].filter((c) => !isAfter(next, c.at)).map((c) => c.key);
    this.#install({ conversations, next: this.#loaded && isAfter(next, this.#next) ? this.#next : next }, replaced);
    this.#publish();
  }

  #readAgain() {
    this.#stale = true;
    this.#reader.restart();
    for (const thread of this.#recent) thread.readAgain();
    this.#publish();
  }

  /** @param {News} news */
  #hear(news) {
    if (!news.with) return this.#readAgain();
    this.#reader.hear(news);
    if (this.#next && this.#changesTotal(news)) this.#total.reader.want();
    this.#threads.get(keyOf(news.with))?.reader.hear(news);
  }

  /** @param {News} news */
  #changesTotal(news) {
    if (news.kind === "message") return isUnread(news.message) && !this.#summaries.get(keyOf(news.with))?.muted;
    if (news.kind === "read") return userOf(news.from) === this.#client.user;
    return !["revision", "room", "sent", "recount", "renamed"].includes(news.kind);
  }

  /** @param {Conversation} of is to be read again */
  #doubt(of) {
    this.#doubts.set(keyOf(of), of);
    return this.#reader.want();
  }

  /** @param {News} news */
  #apply(news) {
    if (!news.with) return;
    const key = keyOf(news.with);
    const summary = this.#summaries.get(key);
    if (news.kind === "renamed" && !summary?.last?.recalled) return;
    if (news.kind === "left" || (news.kind === "recalled" && news.erased)) this.#summaries.delete(key);
    else if (news.kind === "revision") this.#applyRevision(summary, news.revision);
    else if (news.kind === "room") this.#applyRoom(summary, news.room);
    else if (news.kind === "preferences") this.#applyPreferences(summary, news.preferences);
    else if (news.kind === "recount") this.#applyRecount(summary, news);
    else if (news.kind === "message" && summary) this.#applyMessage(summary, news.message);
    else if (news.kind !== "read" && news.kind !== "recalled") this.#doubt(news.with);
    else if (summary && news.kind === "read") this.#applyMark(summary, news);
    else if (summary) this.#applyRecall(summary, news);
  }

  /**
   * @param {Summary} summary
   * @param {Message} m
   */
  #applyMessage(summary, m) {
    if (!isAfter(m.seq, summary.seq)) return;
    if (!isNext(m.seq, summary.seq)) return void this.#doubt(summary.with);
    const counts = isUnread(m) && isAfter(m.seq, summary.read);
    this.#update(summary, { last: m, seq: m.seq, at: m.at, unread: Math.min(summary.unread + Number(counts), MAX_UNREAD) });
  }

  /**
   * @param {Summary | undefined} summary
   * @param {Revision} revision
   */
  #applyRevision(summary, revision) {
    if (!summary?.last) return;
    const last = summary.last.apply(revision);
    if (last !== summary.last) this.#update(summary, { last });
  }

  /**
   * @param {Summary | undefined} summary
   * @param {Room} room
   */
  #applyRoom(summary, room) {
    if (!summary || !isAfter(room.at, summary.roomAt)) return;
    this.#update(summary, roomFields(room));
    if (summary.seq && !summary.last) this.#doubt(summary.with); // the history may have been open for a moment
  }

  /**
   * @param {Summary | undefined} summary
   * @param {Preferences} preferences
   */
  #applyPreferences(summary, preferences) {
    if (summary && isAfter(preferences.at, summary.ownAt)) this.#update(summary, preferenceFields(preferences));
  }

  /**
   * @param {Summary} summary
   * @param {{from: string, seq: string}} mark
   */
  #applyMark(summary, { from, seq }) {
    if (userOf(from) !== this.#client.user) {
      if (isAfter(seq, summary.seen)) this.#update(summary, { seen: seq });
    } else if (isAfter(seq, summary.read)) {
      const partly = isAfter(summary.seq, seq);
      this.#update(summary, { read: seq, unread: partly ? summary.unread : 0 });
      if (partly) this.#doubt(summary.with);
    }
  }

  /**
   * @param {Summary} summary
   * @param {{seq: string, all?: boolean}} recall
   */
  #applyRecall(summary, { seq, all }) {
    const { last } = summary;
    if (last && all && !isAfter(last.seq, seq)) this.#update(summary, { last: null });
    else if (last?.seq === seq) this.#update(summary, { last: recalledCopy(last) });
    // The cluster's count may or may not have included the message.
    if (all || (isAfter(seq, summary.read) && !this.#stored.recounts)) this.#doubt(summary.with);
  }

  /**
   * @param {Summary | undefined} summary
   * @param {{seq: string, read: string, unread: number}} head
   */
  #applyRecount(summary, { seq, read, unread }) {
    if (!summary) return;
    if (seq !== summary.seq || read !== summary.read) this.#doubt(summary.with);
    else if (unread !== summary.unread) this.#update(summary, { unread });
  }

  /**
   * @param {Summary} summary
   * @param {Partial<Summary>} changes
   */
  #update(summary, changes) {
    this.#summaries.set(summary.key, Object.freeze({ ...summary, ...changes }));
  }

  /** @type {(signal: AbortSignal) => Promise<() => void>} */
  async #read(signal) {
    const whole = this.#stale || this.#doubts.size > MAX_SINGLE_READS;
    const more = this.#wantsMore;
    const open = this.#openThreads.map((t) => t.api.with);
    const doubts = whole ? open : [...this.#doubts.values()];
    this.#stale = this.#wantsMore = false;
    this.#doubts.clear();
    try {
      const list = whole ? await this.#readLoadedPages(signal) : { conversations: [], next: this.#next };
      if (more && list.next) await this.#readPage(list, signal);
      for (const only of doubts) {
        if (list.conversations.some((c) => c.key === keyOf(only))) continue;
        list.conversations.push(...(await this.#client.conversations({ only, signal })).conversations);
      }
      return () => {
        this.#install(list, whole ? [...this.#summaries.keys()] : doubts.map(keyOf));
        if (whole && list.next) this.#total.reader.want();
      };
    } catch (err) {
      this.#stale = true;
      this.#wantsMore ||= more && signal.aborted;
      throw err;
    }
  }

  /** @param {AbortSignal} signal */
  async #readLoadedPages(signal) {
    const list = await this.#client.conversations({ limit: LIST_PAGE, signal });
    while (this.#loaded && isAfter(list.next, this.#next)) await this.#readPage(list, signal);
    return list;
  }

  /** @type {(list: {conversations: Summary[], next: string}, signal: AbortSignal) => Promise<void>} adds the next page */
  async #readPage(list, signal) {
    const page = await this.#client.conversations({ before: list.next, limit: LIST_PAGE, signal });
    list.conversations.push(...page.conversations);
    list.next = page.next;
  }

  /**
   * @param {{conversations: Summary[], next: string}} list
   * @param {string[]} replaced keys that go unless the list has them
   */
  #install({ conversations, next }, replaced) {
    const fresh = conversations.map((c) => keepUnchanged(this.#summaries.get(c.key), c));
    for (const key of replaced) this.#summaries.delete(key);
    for (const c of fresh) this.#summaries.set(c.key, c);
    this.#next = next;
    this.#loaded = true;
  }

  #publish() {
    const listed = [...this.#summaries.values()].filter((c) => !isAfter(this.#next, c.at));
    listed.sort((a, b) => Number(isAfter(b.at, a.at)) - Number(isAfter(a.at, b.at)));
    const { error } = this.#reader;
    const sum = listed.reduce((n, c) => n + (c.muted ? 0 : c.unread), 0);
    this.#snapshots.set({
      conversations: stableList(this.#snapshots.getSnapshot().conversations, listed),
      unread: this.#next ? (this.#total.count ?? sum) : sum,
      loading: !this.#loaded && !error,
      stale: !(this.#reader.current && this.#core.connected),
      more: this.#next !== "",
      error,
    });
    for (const thread of this.#openThreads) thread.publish();
    this.#core.saved?.viewsChanged();
  }
}

/**
 * Returns former if fresh says the same, so that its row is not rendered again.
 * @param {Summary | undefined} former
 * @param {Summary} fresh
 * @returns {Summary}
 */
function keepUnchanged(former, fresh) {
  if (!former) return fresh;
  const merged = { ...fresh, with: former.with, last: sameMessage(former.last, fresh.last) ? former.last : fresh.last };
  if (JSON.stringify(former.data) === JSON.stringify(fresh.data)) merged.data = former.data;
  return sameMembers(former, merged) ? former : Object.freeze(merged);
}

// ---- records.js ----
// The format of the records in a storage. Messages and rows have the fields of their frames.

const RECORD_VERSION = 1;
const MAX_SAVED_LIST_BYTES = 256 << 10; // of the last messages

/**
 * @typedef {{with: Conversation, range: Range, used: number}} ThreadCopy used: when it was last opened or closed
 * @typedef {{conversations: Summary[], next: string, unread: number, threads: ThreadCopy[]}} Views
 * @typedef {{with: Conversation, owner?: string, read?: string, sender?: string, [field: string]: any}} Unsent a read mark, or else a
 *   message. Its sender is the id of a closed tab, and is not saved
 */

/** @type {(owner: string, fields: object) => string} leaves out empty fields, as frames do */
function encodeRecord(owner, fields) {
  return JSON.stringify({ version: RECORD_VERSION, owner, ...fields }, (_, value) => (value === "" || value === false ? undefined : value));
}

/** @param {Views} views */
function viewFields({ conversations, next, unread, threads }) {
  let bytesLeft = MAX_SAVED_LIST_BYTES;
  const rows = conversations.map((c) => {
    const size = c.last ? contentSize(c.last) : 0;
    if (!c.last || size > bytesLeft) return { head: headOf(c) };
    bytesLeft -= size;
    return { head: headOf(c), last: entryOf(c.last) };
  });
  return { rows, next, unread, threads: threads.map(threadFields) };
}

/** @param {ThreadCopy} copy */
function threadFields({ with: of, range, used }) {
  return { with: of, used, more: range.more, more_newer: range.moreNewer, entries: range.messages.map(entryOf) };
}

/** @param {Summary} c */
function headOf(c) {
  const { seq, read, seen, at, muted } = c;
  const room = { data: c.data === null ? "" : JSON.stringify(c.data), all_history: c.allHistory, room_at: c.roomAt };
  return { ...c.with, seq, read, seen, at, count: c.unread, ...room, muted, own_data: c.ownData, own_at: c.ownAt };
}

/**
 * Throws if the record is damaged.
 * @param {{rows: {head: Frame, last?: Frame}[], threads: {entries: Frame[], [field: string]: unknown}[], unread: unknown}} record
 * @param {(f: Frame) => Message} newMessage
 * @returns {Views}
 */
function decodeViews(record, newMessage) {
  /** @param {Frame[]} entries */
  const decode = (entries) => {
    const messages = entries.map(newMessage);
    if (!messages.every((m, i) => m.user && m.at && isAfter(m.seq, messages[i - 1]?.seq ?? ""))) throw new Malformed("not a page of messages");
    return messages;
  };
  return {
    conversations: record.rows.map(({ head, last }) => summaryOf({ ...head, ...checkConversation(head), type: "head" }, last ? decode([last])[0] : null)),
    next: numeral(record, "next"),
    unread: number(record.unread),
    threads: record.threads.map((t) => ({
      with: checkConversation(t.with),
      range: { messages: decode(t.entries), more: t.more === true, moreNewer: t.more_newer === true },
      used: number(t.used),
    })),
  };
}

/** @type {(item: Unsent) => Unsent} throws if the item is damaged */
function checkUnsent(item) {
  const checked = { ...item, with: checkConversation(item.with), owner: text(item.owner) };
  if (item.read) return { ...checked, read: checkNumber("read", item.read) };
  if (!text(item.key) || new Content(item).bytes.length !== item.size) throw new Malformed("not a message");
  return checked;
}

// ---- directory.js ----
// The record that lists a user's client ids in a storage, which need not be able to list its keys.
//
// Every client makes sure that the record exists, and only eraseSaved removes it. So a client that no longer finds it
// knows that the storage was erased or cleared. The random generation tells it from a later record, and from that of
// another storage.

class Directory {
  generation = ""; // as last read; empty without a record
  /** @type {"none" | "removed" | "replaced"} */
  #change = "none";
  #proposed = ""; // the generation of a new record, until one has been read
  #storage;
  #outboxPrefix;
  #user;
  /** @type {string[]} as last read */
  #ids = [];

  /**
   * @param {RecordStorage} storage
   * @param {string} tenant as configured
   * @param {string} user
   */
  constructor(storage, tenant, user) {
    this.#storage = storage;
    this.#outboxPrefix = `imroute.outbox.${tenant}:`;
    this.#user = user;
    this.key = `imroute.devices.${tenant}:${user}`;
    this.viewsKey = `imroute.views.${tenant}:${user}`;
  }

  /** @param {string} id */
  outboxKey(id) {
    return this.#outboxPrefix + id;
  }

  /** @param {unknown} id */
  #isOfUser(id) {
    return typeof id === "string" && (id === this.#user || id.startsWith(`${this.#user}/`));
  }

  /**
   * Returns what has happened to the record since the last call. It is replaced if a client has made a new one after
   * an erasure, but also if two clients have made the first one at the same time.
   */
  async takeChange() {
    await this.#refresh();
    const change = this.#change;
    this.#change = "none";
    return change;
  }

  /** Takes the next record that it finds for the first one. */
  forget() {
    this.generation = "";
    this.#change = "none";
  }

  /** @param {string} generation */
  #found(generation) {
    if (this.generation && generation !== this.generation && this.#change !== "removed") this.#change = generation ? "replaced" : "removed";
    if (generation) this.#proposed = "";
    this.generation = generation;
  }

  async #refresh() {
    const text = await this.#storage.readText(this.key);
    this.#ids = [];
    if (text === null) return this.#found("");
    try {
      const { generation, ids } = JSON.parse(text);
      this.#ids = ids.filter((/** @type {unknown} */ id) => this.#isOfUser(id));
      this.#found(String(generation));
    } catch {
      // The record is damaged. Each client adds its id again.
    }
  }

  /** @param {string} id */
  has(id) {
    return this.#ids.includes(id);
  }

  /** Returns the ids that may have an outbox. Only the keys show those of SDKs up to 0.7.0. */
  async all() {
    await this.#refresh();
    const keys = await this.#storage.keys().catch(() => []); // the record has the ids of all current SDKs
    const found = keys.filter((key) => key.startsWith(this.#outboxPrefix)).map((key) => key.slice(this.#outboxPrefix.length));
    return [...new Set([...this.#ids, ...found.filter((id) => this.#isOfUser(id))])];
  }

  /**
   * Writes the record even if it has the id, because a storage may let unchanged records expire. A new record counts
   * once it has been read back: a storage that drops or delays it must not seem erased.
   * @param {string} id
   */
  async add(id) {
    await this.#refresh();
    await this.#write([...new Set([...this.#ids, id])], this.generation || (this.#proposed ||= randomID()));
    await this.#refresh();
  }

  /** @param {string} id */
  async remove(id) {
    await this.#refresh();
    if (this.has(id)) await this.#write(this.#ids.filter((other) => other !== id), this.generation);
  }

  /** @param {string[]} kept ids whose outboxes have the messages of another tenant */
  async erase(kept) {
    if (kept.length === 0) return void (await this.#storage.write(this.key, null));
    this.generation = randomID();
    await this.#write(kept, this.generation);
  }

  /** @type {(ids: string[], generation: string) => Promise<void>} */
  async #write(ids, generation) {
    await this.#storage.write(this.key, encodeRecord("", { generation, ids }));
    this.#ids = ids;
  }
}

// ---- couriers.js ----
// Sends the messages of a closed tab under that tab's id, because a key prevents a second copy only there.
//
// A courier is a second login with the token of the client's session, so it has the same account. It logs in
// only if the id is free, and so never ends a tab that has come back.

const COURIER_IDLE = 1_000;

/** @type {(core: Core) => Dialer} held ids have no tabs */
const dialerOf = (core) => /** @type {Dialer} */ (core.connector);

class Couriers {
  #core;
  /** @type {Map<string, {core: Core, sending: number, timer?: unknown}>} by id */
  #couriers = new Map();

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
  }

  /**
   * Stores a message. A failure that only says that the id is in use is `unavailable`.
   * @param {string} id
   * @param {string} to
   * @param {Payload} payload
   * @param {SendOptions & {signal: AbortSignal}} options
   * @returns {Promise<Result>}
   */
  async send(id, to, payload, options) {
    while (!this.#core.session()) await this.#nextState(options.signal);
    const courier = this.#couriers.get(id) ?? this.#start(id);
    if (courier.timer !== undefined) this.#core.env.clearTimeout(courier.timer);
    courier.sending++;
    try {
      const result = /** @type {Result} */ (await courier.core.sender.send(to, payload, options, {}));
      this.#core.stored.sent({ type: "send", kind: options.kind, to }, codes.stored);
      return result;
    } catch (err) {
      const ended = courier.core.sessions.error;
      if (!ended) throw err;
      if (ended.code === codes.bad_token || ended.code === codes.forbidden) throw new ImrouteError(codes.bad_token, `as ${id}: ${ended.message}`);
      throw new ImrouteError(codes.unavailable, `as ${id}: ${ended.message}`);
    } finally {
      const isIdle = --courier.sending === 0 && !courier.core.stopping();
      if (isIdle) courier.timer = this.#core.env.setTimeout(() => courier.core.sessions.abandon(), COURIER_IDLE);
    }
  }

  /** @param {string} id */
  dismiss(id) {
    this.#couriers.get(id)?.core.sessions.abandon();
  }

  /** @type {(signal: AbortSignal) => Promise<void>} */
  #nextState(signal) {
    this.#core.checkAlive();
    if (signal.aborted) throw new ImrouteError(codes.unavailable, "aborted");
    return new Promise((resolve) => {
      const end = () => {
        stopListening();
        signal.removeEventListener("abort", end);
        resolve();
      };
      const stopListening = this.#core.events.on("state", end);
      signal.addEventListener("abort", end);
    });
  }

  /** @param {string} id */
  #start(id) {
    const { cfg, env } = this.#core;
    const { tenant, binary, background, dialTimeout, loginTimeout } = cfg;
    const { addr, token } = Object(this.#core.session());
    const addrs = [...new Set([addr, ...dialerOf(this.#core).addrs])];
    /** @type {Config} */
    const config = { client: id, addrs, tenant, token, binary, background, dialTimeout, loginTimeout, reconnect: false, manualAck: true };
    const core = new Core(settingsOf(config), env, (made) => new Dialer(made, config));
    core.isCourier = true;
    core.inBackground = true; // so that it holds back no push notification
    /** @type {{core: Core, sending: number, timer?: unknown}} */
    const courier = { core, sending: 0 };
    this.#couriers.set(id, courier);
    dialerOf(core).done.then(() => {
      if (courier.timer !== undefined) env.clearTimeout(courier.timer);
      this.#couriers.delete(id);
    });
    dialerOf(core).connect();
    return courier;
  }
}

// ---- storage.js ----
// The application's storage, as JSON records. Each call has a deadline, and fails with an ImrouteError.

const STORAGE_TIMEOUT = 10_000;

/** @type {(what: string, cause: unknown) => ImrouteError} */
const storageError = (what, cause) => new ImrouteError(codes.internal, `storage: ${what}: ${Object(cause).message ?? cause}`, { cause });

class RecordStorage {
  #storage;
  #env;

  /**
   * @param {ClientStorage} storage
   * @param {Environment} env
   */
  constructor(storage, env) {
    this.#storage = storage;
    this.#env = env;
  }

  /** @type {(key: string) => Promise<string | null>} */
  async readText(key) {
    return (await this.#call(key, () => this.#storage.getItem(key))) ?? null;
  }

  /** @type {(key: string, value: string | null) => Promise<unknown>} null removes the record */
  write(key, value) {
    return this.#call(key, () => (value === null ? this.#storage.removeItem(key) : this.#storage.setItem(key, value)));
  }

  /** @returns {Promise<readonly string[]>} none, unless the storage can list them as localStorage or AsyncStorage do */
  keys() {
    const storage = Object(this.#storage);
    return this.#call("its keys", async () => {
      if (typeof storage.getAllKeys === "function") return Array.from(await storage.getAllKeys(), String);
      if (typeof storage.key !== "function" || typeof storage.length !== "number") return [];
      return Array.from({ length: storage.length }, (_, i) => String(storage.key(i)));
    });
  }

  /** @type {<T>(what: string, call: () => T | Promise<T>) => Promise<T>} */
  async #call(what, call) {
    const late = withResolvers();
    const timer = this.#env.setTimeout(() => late.reject(new Error("no answer in time")), STORAGE_TIMEOUT);
    try {
      return await Promise.race([call(), late.promise]);
    } catch (err) {
      throw storageError(what, err);
    } finally {
      this.#env.clearTimeout(timer);
    }
  }
}

/**
 * Throws a SyntaxError if the record is damaged, and an ImrouteError if it is of a later version.
 * @param {string | null} text
 */
function parseRecord(text) {
  const record = JSON.parse(text ?? "null");
  if (record?.version > RECORD_VERSION) throw new ImrouteError(codes.internal, `version ${record.version} needs a newer SDK`);
  return record;
}

// ---- outbox_record.js ----
// The record with the unsent messages and read marks of one client id.
//
// A client replaces only the items that it has taken or written. So those of other owners stay, and so do those
// of a second client with the same id.

/** @type {(item: Unsent) => string} stays the same when a login gives the item an owner */
const contentName = (item) => JSON.stringify([keyOf(Object(item.with)), item.read ?? "", item.key ?? ""]);

/** @type {(item: Unsent) => string} */
const itemName = (item) => text(item.owner) + contentName(item);

class OutboxRecord {
  // As last read or written.
  owner = ""; // of the last login
  isOfTab = false;
  /** @type {string | null} */
  #text = null;
  /** @type {Unsent[]} the items that this client has not taken */
  #others = [];
  /** @type {Set<string>} the content names of all items */
  #contents = new Set();

  #storage;
  #key;
  /** @type {Map<string, string>} content names by item name */
  #taken = new Map();

  /**
   * @param {RecordStorage} storage
   * @param {string} key
   */
  constructor(storage, key) {
    this.#storage = storage;
    this.#key = key;
  }

  get exists() {
    return this.#text !== null;
  }

  /** Throws if a later attempt may be able to read the record. What is damaged is reported, and left out. */
  async read() {
    const stored = await this.#storage.readText(this.#key);
    if (stored === this.#text) return;
    try {
      const record = parseRecord(stored);
      this.owner = text(record?.owner);
      this.isOfTab = record?.tab === true;
      const items = [...(record?.unsent ?? [])].flatMap((item) => this.#check(item));
      this.#contents = new Set(items.map(contentName));
      this.#others = items.filter((item) => !this.#taken.has(itemName(item)));
    } catch (err) {
      if (err instanceof ImrouteError) throw storageError(`cannot read ${this.#key}`, err);
      complain(storageError(`${this.#key} is damaged`, err));
      this.#others = [];
    }
    this.#text = stored;
  }

  /** @param {Unsent} item */
  #check(item) {
    try {
      return [checkUnsent(item)];
    } catch (err) {
      complain(storageError(`an item of ${this.#key} is damaged`, err));
      return [];
    }
  }

  /** @param {string} owner gets its items, and those from before any login */
  take(owner) {
    const isOwn = (/** @type {Unsent} */ item) => item.owner === owner || !item.owner;
    const own = this.#others.filter(isOwn);
    this.#others = this.#others.filter((item) => !isOwn(item));
    for (const item of own) this.#taken.set(itemName(item), contentName(item));
    return own;
  }

  /** @param {Unsent[]} items stay in the record, although this client no longer has them */
  giveBack(items) {
    for (const item of items) this.#taken.delete(itemName(item));
    this.#others.push(...items);
  }

  /**
   * Replaces this client's items. Call read first. An empty record stays only to name the owner of a fixed id.
   * @param {{owner: string, tab: boolean}} header
   * @param {Unsent[]} items
   */
  async write({ owner, tab }, items) {
    const former = [...this.#taken.keys()];
    const present = new Set(items.map(itemName));
    for (const item of items) this.#taken.set(itemName(item), contentName(item));
    this.#others = this.#others.filter((item) => !present.has(itemName(item)));
    const unsent = [...this.#others, ...items];
    const record = unsent.length > 0 || (owner && !tab) ? encodeRecord(owner, { tab, unsent }) : null;
    if (record !== this.#text) await this.#storage.write(this.#key, record);
    this.#text = record;
    this.#contents = new Set(unsent.map(contentName));
    for (const identity of former) if (!present.has(identity)) this.#taken.delete(identity);
  }

  /** Returns the content names of the items that this client has taken or written. */
  get taken() {
    return [...this.#taken.values()];
  }

  /** Returns those of `taken` that have left the storage since the last read or write. */
  async findRemoved() {
    const former = this.#contents;
    await this.read();
    return this.taken.filter((name) => former.has(name) && !this.#contents.has(name));
  }

  /** Removes the items that this client has taken or written. */
  async withdraw() {
    if (this.#taken.size === 0) return;
    await this.read();
    await this.write({ owner: this.exists ? this.owner : "", tab: this.isOfTab }, []);
  }

  /** @param {string} owner loses all its items. If it is unknown, the record's owner does */
  async erase(owner) {
    try {
      await this.read();
    } catch {
      await this.#storage.write(this.#key, null); // it may have the owner's texts
      return;
    }
    this.take(owner || this.owner);
    await this.write({ owner: "", tab: this.isOfTab }, []);
  }
}

// ---- locks.js ----
// Locks among the tabs of an origin, which end with their tab.

const CLAIM_ANSWER_WITHIN = 300;
const CLAIM_AGAIN_AFTER = 5_000;
const RANK = Object.freeze({ asking: -1, taken: 1 }); // that of tryTake is random, and between these

/**
 * @typedef {object} LockListener
 * @property {(name: string) => void} freed a lock that tryTake did not get may be free now
 * @property {(name: string) => void} lost another tab has taken the lock
 *
 * @typedef {object} Locks
 * @property {(name: string) => void} take from whoever has the lock
 * @property {(name: string) => Promise<boolean>} tryTake
 * @property {(name: string) => void} release
 * @property {() => void} close releases all
 */

/** @type {(channel: TabChannel, env: Environment, listener: LockListener) => Locks} */
function openLocks(channel, env, listener) {
  const manager = globalThis.navigator?.locks;
  return manager ? new WebLocks(manager, listener) : new ChannelLocks(channel, env, listener);
}

/** @implements {Locks} */
class WebLocks {
  #manager;
  #listener;
  /** @type {Map<string, () => void>} each function releases its lock */
  #held = new Map();
  #closed = new AbortController();

  /**
   * @param {LockManager} manager
   * @param {LockListener} listener
   */
  constructor(manager, listener) {
    this.#manager = manager;
    this.#listener = listener;
  }

  /** @param {string} name */
  take(name) {
    this.#hold(name, { steal: true });
  }

  /** @param {string} name */
  async tryTake(name) {
    if (await this.#hold(name, { ifAvailable: true })) return true;
    // A tab waits by asking for a share. One that the browser has frozen never gives its share back.
    const isOnlyShared = await this.#manager.request(name, { mode: "shared", ifAvailable: true }, Boolean).catch(() => null);
    if (isOnlyShared) return this.#hold(name, { steal: true });
    if (isOnlyShared === null) return false; // the browser denies locks along with the storage
    const freed = () => this.#listener.freed(name);
    this.#manager.request(name, { mode: "shared", signal: this.#closed.signal }, () => {}).then(freed, freed);
    return false;
  }

  /** @type {(name: string, options: LockOptions) => Promise<boolean>} */
  #hold(name, options) {
    const [granted, released] = [withResolvers(), withResolvers()];
    const request = this.#manager.request(name, options, (lock) => {
      if (!lock || this.#closed.signal.aborted) return granted.resolve(false);
      this.#held.set(name, released.resolve);
      granted.resolve(true);
      return released.promise;
    });
    request.catch(() => {
      granted.resolve(false);
      if (this.#held.get(name) !== released.resolve) return;
      this.release(name);
      this.#listener.lost(name);
    });
    return granted.promise;
  }

  /** @param {string} name */
  release(name) {
    this.#held.get(name)?.();
    this.#held.delete(name);
  }

  close() {
    this.#closed.abort();
    for (const name of [...this.#held.keys()]) this.release(name);
  }
}

/**
 * For runtimes without Web Locks, such as a page without TLS. A lock counts as free if nobody answers a claim
 * in time. If two tabs turn out to hold it, the higher rank keeps it. A tab that crashes announces nothing, and
 * the last notice of one that closes may be lost, so a tab that waits for a lock keeps asking.
 * @implements {Locks}
 */
class ChannelLocks {
  #channel;
  #env;
  #listener;
  /** @type {Map<string, number>} the rank of each */
  #held = new Map();
  /** @type {Map<string, (isFree: boolean) => void>} each function ends a tryTake */
  #asking = new Map();
  /** @type {Map<string, unknown>} the timer of each */
  #awaited = new Map();
  #closed = new AbortController();

  /**
   * @param {TabChannel} channel
   * @param {Environment} env
   * @param {LockListener} listener
   */
  constructor(channel, env, listener) {
    this.#channel = channel;
    this.#env = env;
    this.#listener = listener;
    const { signal } = this.#closed;
    channel.listen((notice) => (notice.type === "claim" || notice.type === "free") && this.#hear(notice), signal);
    if (!globalThis.document) return;
    globalThis.addEventListener?.("pagehide", () => this.#held.forEach((_, name) => channel.post({ type: "free", name })), { signal });
    globalThis.addEventListener?.("pageshow", () => this.#held.forEach((rank, name) => this.#claim(name, rank)), { signal });
  }

  /** @param {LockNotice} notice */
  #hear(notice) {
    const { name } = notice;
    if (notice.type === "free") return this.#endWait(name);
    if (notice.rank !== RANK.asking) this.#asking.get(name)?.(false);
    const rank = this.#held.get(name);
    if (rank === undefined || rank === notice.rank) return;
    if (rank > notice.rank) return this.#claim(name, rank);
    this.#held.delete(name);
    this.#listener.lost(name);
  }

  /** @param {string} name */
  #endWait(name) {
    if (!this.#awaited.has(name)) return;
    this.#env.clearTimeout(this.#awaited.get(name));
    this.#awaited.delete(name);
    this.#listener.freed(name);
  }

  /** @type {(name: string, rank: number) => void} */
  #claim(name, rank) {
    if (rank !== RANK.asking) this.#held.set(name, rank);
    this.#channel.post({ type: "claim", name, rank });
  }

  /** @param {string} name */
  take(name) {
    this.#claim(name, RANK.taken);
  }

  /** @type {Locks["tryTake"]} */
  tryTake(name) {
    if (!this.#channel.isShared) return Promise.resolve(true);
    return new Promise((resolve) => {
      const end = (/** @type {boolean} */ isFree) => {
        this.#env.clearTimeout(timer);
        this.#asking.delete(name);
        if (isFree) this.#claim(name, Math.random());
        else this.#awaited.set(name, this.#env.setTimeout(() => this.#endWait(name), CLAIM_AGAIN_AFTER));
        resolve(isFree);
      };
      const timer = this.#env.setTimeout(() => end(true), CLAIM_ANSWER_WITHIN);
      this.#asking.set(name, end);
      this.#claim(name, RANK.asking);
    });
  }

  /** @param {string} name */
  release(name) {
    if (this.#held.delete(name)) this.#channel.post({ type: "free", name });
  }

  close() {
    this.#closed.abort();
    for (const end of [...this.#asking.values()]) end(false);
    for (const timer of this.#awaited.values()) this.#env.clearTimeout(timer);
    this.#awaited.clear();
    for (const name of [...this.#held.keys()]) this.release(name);
  }
}

// ---- tabs.js ----
// Decides which tab looks after the outbox of a closed one.
//
// Each tab holds the lock of its own outbox, and waits for the locks of the others. The tab that gets one adopts
// that outbox until it is empty. A reloaded tab has its former name, and takes its lock back.

const ADOPT_AFTER = 1_000; // the tab may be reloading, and its last write takes a moment to reach other processes

/**
 * @typedef {object} Adopter
 * @property {(id: string) => Promise<void>} adopt
 * @property {(id: string) => void} giveUp
 */

class Tabs {
  #env;
  #directory;
  #adopter;
  #locks;
  /** @type {Map<string, {id: string, isHeld: boolean}>} the other tabs, by the names of their locks */
  #others = new Map();
  /** @type {Set<unknown>} */
  #timers = new Set();
  #isClosed = false;

  /**
   * @param {string} id of this tab
   * @param {{directory: Directory, channel: TabChannel, env: Environment}} shared
   * @param {Adopter} adopter
   */
  constructor(id, { directory, channel, env }, adopter) {
    this.id = id;
    this.#env = env;
    this.#directory = directory;
    this.#adopter = adopter;
    this.#locks = openLocks(channel, env, { freed: (name) => this.#freed(name), lost: (name) => this.#lost(name) });
    this.#locks.take(directory.outboxKey(id));
  }

  /** @param {string} id is adopted now if its tab is closed, or else when it closes */
  async watch(id) {
    const name = this.#directory.outboxKey(id);
    if (id === this.id || this.#others.has(name) || this.#isClosed) return;
    this.#others.set(name, { id, isHeld: false });
    await this.#tryToAdopt(name);
  }

  /** @param {string} id */
  holds(id) {
    return Boolean(this.#others.get(this.#directory.outboxKey(id))?.isHeld);
  }

  /** @param {string} id has nothing more to send */
  release(id) {
    const name = this.#directory.outboxKey(id);
    this.#others.delete(name);
    this.#locks.release(name);
  }

  /** @param {() => void} act is called when the storage has what another tab has just written, unless this one closes first */
  afterWrites(act) {
    if (this.#isClosed) return;
    const timer = this.#env.setTimeout(() => {
      this.#timers.delete(timer);
      act();
    }, ADOPT_AFTER);
    this.#timers.add(timer);
  }

  close() {
    this.#isClosed = true;
    for (const timer of this.#timers) this.#env.clearTimeout(timer);
    for (const { id, isHeld } of this.#others.values()) if (isHeld) this.#adopter.giveUp(id);
    this.#others.clear();
    this.#locks.close();
  }

  /** @param {string} name */
  async #tryToAdopt(name) {
    const other = (await this.#locks.tryTake(name)) && this.#others.get(name);
    if (!other) return;
    other.isHeld = true;
    await this.#adopter.adopt(other.id);
  }

  /** @param {string} name */
  #freed(name) {
    if (this.#others.has(name)) this.afterWrites(() => this.#tryToAdopt(name));
  }

  /** @param {string} name */
  #lost(name) {
    if (name === this.#directory.outboxKey(this.id) && !this.#isClosed) return this.#locks.take(name);
    const other = this.#others.get(name);
    if (!other) return;
    other.isHeld = false;
    this.#adopter.giveUp(other.id);
    this.#freed(name); // to wait for the lock again
  }
}

// ---- saved_outbox.js ----
// Keeps a client's outbox in the storage. A tab also keeps those that it has adopted, each in its own record.

class SavedOutbox {
  isEnabled = true;
  #core;
  #inbox;
  #saved;
  #own;
  /** @type {Tabs | undefined} */
  #tabs;
  /** @type {Map<string, OutboxRecord>} by the ids of closed tabs */
  #adopted = new Map();
  /** @type {Set<string>} the content names of the items that another party has removed from the storage. They stay in memory only */
  #erased = new Set();

  /**
   * @param {Core} core
   * @param {InboxView} inbox
   * @param {Saved} saved
   * @param {boolean} isTab
   */
  constructor(core, inbox, saved, isTab) {
    const { storage, directory, channel } = saved;
    this.#core = core;
    this.#inbox = inbox;
    this.#saved = saved;
    this.#own = new OutboxRecord(storage, directory.outboxKey(core.id));
    this.couriers = new Couriers(core);
    if (!isTab) return;
    this.joinTabs();
    channel.listen((notice) => notice.type === "unsent" && this.#tabs?.afterWrites(() => this.#watchIfShared(notice).catch(complain)));
  }

  get isTab() {
    return this.#tabs !== undefined;
  }

  /** @returns {Promise<string>} the owner of the last login with this id */
  async load() {
    try {
      await this.#own.read();
      await this.#register();
    } catch (err) {
      this.isEnabled = false; // a later start may be able to read it
      complain(err);
    }
    return this.#own.owner;
  }

  /** Takes what a second client with this id has written meanwhile. */
  async reload() {
    if (!this.isEnabled) return;
    await this.#saved.checkErased();
    await this.#own.read();
    this.restore();
  }

  /** Gives the threads the items of the present owner. */
  restore() {
    const { owner } = this.#saved;
    this.#inbox.restoreUnsent(this.#own.take(owner));
    for (const [sender, record] of this.#adopted) {
      this.#inbox.restoreUnsent(record.take(owner).map((item) => (item.read ? item : { ...item, sender }))); // any id may send a mark
    }
  }

  /** @param {string} owner is not the one that has logged in, so its items stay in their records */
  dropRestored(owner) {
    const items = this.#inbox.dropRestored().filter((item) => !this.#erased.has(contentName(item)));
    this.#own.giveBack(itemsOf(items, "", owner));
    for (const [id, record] of this.#adopted) record.giveBack(itemsOf(items, id, owner));
  }

  async save() {
    const { directory, channel } = this.#saved;
    if (this.#saved.isHandedOver) await this.acceptRemovals(); // another tab may have sent or cancelled them
    const existed = await this.#saveRecord(this.#own, "");
    if (this.#own.exists && !directory.has(this.#core.id)) await this.#register();
    if (this.isTab && this.#own.exists && !existed) channel.post({ type: "unsent", id: this.#core.id, generation: directory.generation });
    for (const [id, record] of this.#adopted) {
      await this.#saveRecord(record, id);
      if (!record.exists) await this.#release(id, record);
    }
    if (this.#adopted.size > 0) this.restore(); // the last write of a tab may have arrived after the adoption
  }

  /** @type {(record: OutboxRecord, sender: string) => Promise<boolean>} returns whether the record existed */
  async #saveRecord(record, sender) {
    await record.read();
    const { exists } = record;
    const { owner } = this.#saved;
    if (!sender || this.#adopted.has(sender)) await record.write({ owner, tab: this.isTab }, itemsOf(this.#itemsToSave(), sender, owner));
    return exists;
  }

  #itemsToSave() {
    const items = this.#inbox.unsent();
    if (this.#erased.size === 0) return items;
    this.#erased = new Set(items.map(contentName).filter((name) => this.#erased.has(name))); // the app may use a key again
    return items.filter((item) => !this.#erased.has(contentName(item)));
  }

  /** Removes the items that this client has written or adopted so far, and never saves them again. */
  async withdraw() {
    const records = [this.#own, ...this.#adopted.values()];
    for (const name of records.flatMap((record) => record.taken)) this.#erased.add(name);
    for (const record of records) await record.withdraw();
  }

  /** Never saves the items again that have left the storage. */
  async acceptRemovals() {
    for (const record of [this.#own, ...this.#adopted.values()]) {
      for (const name of await record.findRemoved()) this.#erased.add(name);
    }
  }

  /** @returns {Promise<string[]>} the ids whose records stay, with the items of other owners */
  async erase() {
    const { storage, directory, owner } = this.#saved;
    await this.#own.erase(owner);
    const kept = this.#own.exists ? [this.#core.id] : [];
    for (const id of (await directory.all()).filter((other) => other !== this.#core.id)) {
      const record = new OutboxRecord(storage, directory.outboxKey(id));
      await record.erase(owner);
      if (record.exists) kept.push(id);
    }
    return kept;
  }

  /** Leaves all outboxes to the other tabs. */
  close() {
    this.#tabs?.close();
  }

  // ---- other tabs -------------------------------------------------------------------------------

  /** Takes the lock of this tab's outbox, at the start or after close. */
  joinTabs() {
    const { directory, channel } = this.#saved;
    this.#tabs = new Tabs(this.#core.id, { directory, channel, env: this.#core.env }, {
      adopt: (id) => this.#saved.inTurn(() => this.#adopt(id)).catch(complain),
      giveUp: (id) => this.#giveUp(id),
    });
  }

  /** Resolves when the outboxes of the tabs that are closed already have been adopted. */
  async watchOthers() {
    if (!this.#tabs || !this.isEnabled) return;
    const ids = await this.#saved.inTurn(() => this.#saved.directory.all());
    await Promise.all(ids.map((id) => this.#tabs?.watch(id)));
  }

  /** @param {{id: string, generation: string}} tab may use another storage */
  async #watchIfShared({ id, generation }) {
    const { directory } = this.#saved;
    await this.#saved.inTurn(() => this.#saved.checkErased());
    if (this.isEnabled && generation === directory.generation) await this.#tabs?.watch(id);
  }

  /** @param {string} id */
  async #adopt(id) {
    const record = new OutboxRecord(this.#saved.storage, this.#saved.directory.outboxKey(id));
    try {
      await record.read();
    } catch (err) {
      this.#tabs?.release(id); // the id stays in the directory, for a later tab
      throw err;
    }
    if (!this.#tabs?.holds(id)) return;
    if (!record.isOfTab || !this.isEnabled) return this.#release(id, record);
    this.#adopted.set(id, record);
    this.#saved.owner ||= record.owner;
    this.restore();
    this.#saved.outboxChanged();
  }

  /** @type {(id: string, record: OutboxRecord) => Promise<void>} */
  async #release(id, record) {
    this.#adopted.delete(id);
    this.#tabs?.release(id);
    if (!record.exists) await this.#saved.directory.remove(id).catch(complain);
  }

  /** @param {string} id */
  #giveUp(id) {
    this.#adopted.delete(id);
    this.#inbox.dropUnsentOf(id);
    this.couriers.dismiss(id);
  }

  /**
   * Each write of the outbox repeats this if it has failed, or if another tab has overwritten the id. A lock would
   * prevent the latter, but a tab can be closed while its first message waits for one.
   */
  #register() {
    return this.#saved.directory.add(this.#core.id).catch(complain);
  }
}

/** @type {(items: Unsent[], sender: string, owner: string) => Unsent[]} as the record of that sender has them */
function itemsOf(items, sender, owner) {
  return items.filter((item) => (item.sender ?? "") === sender).map((item) => ({ ...item, sender: undefined, owner }));
}

// ---- saved_views.js ----
// Keeps the list and the recent threads in one record, which all tabs of a user share.
//
// A client first takes over the threads that another tab has saved, and keeps them current from then on. So its
// write loses none, and a recall reaches them after that tab has closed.
//
// Tabs get the same news, so they often save at the same moment, and neither has read the other's write. A lock would
// not help, because a write to localStorage reaches other processes later than the lock does. So each tab also posts
// its record to the others, and those that were saving too write again with the threads of both.

/** @type {(views: Views) => string} */
const threadNames = ({ threads }) => JSON.stringify(threads.map((t) => keyOf(t.with)).sort());

class SavedViews {
  #core;
  #inbox;
  #storage;
  #key;
  /** @type {string | null} */
  #written = null;
  #writtenThreads = "";
  #existed = false; // when this client last read or wrote the record

  /**
   * @param {Core} core
   * @param {InboxView} inbox
   * @param {RecordStorage} storage
   * @param {string} key
   */
  constructor(core, inbox, storage, key) {
    this.#core = core;
    this.#inbox = inbox;
    this.#storage = storage;
    this.#key = key;
  }

  /** @returns {Promise<Views & {owner: string} | null>} null unless the record is new to this client. A damaged one is dropped */
  async read() {
    try {
      const stored = await this.#storage.readText(this.#key);
      this.#existed = stored !== null;
      if (stored === this.#written) return null;
      this.#written = null;
      return this.#decode(stored);
    } catch {
      await this.drop();
      return null;
    }
  }

  /** @param {string | null} stored */
  #decode(stored) {
    const record = parseRecord(stored);
    return record && { ...decodeViews(record, (f) => this.#core.message(f)), owner: text(record.owner) };
  }

  /**
   * @param {() => string} owner
   * @returns {Promise<string | null>} the record, if it was written
   */
  async save(owner) {
    const other = await this.read();
    if (other?.owner === owner()) this.#inbox.restoreThreads(other.threads);
    const views = this.#inbox.views();
    const record = encodeRecord(owner(), viewFields(views));
    if (record === this.#written) return null;
    this.#written = record;
    this.#writtenThreads = threadNames(views);
    this.#existed = true;
    await this.#storage.write(this.#key, record).catch(() => this.drop()); // the former record may have recalled texts
    return this.#written;
  }

  /**
   * Takes over the threads of a record that another tab has written at about the same time as this one.
   * @param {string} record
   * @param {string} owner
   * @returns {boolean} whether one of the two writes has threads that the other lacks
   */
  merge(record, owner) {
    const other = this.#decode(record);
    if (other?.owner !== owner || threadNames(other) === this.#writtenThreads) return false;
    this.#inbox.restoreThreads(other.threads);
    return true;
  }

  /** @param {() => string} owner writes even if the storage still shows this client's last record */
  saveAgain(owner) {
    this.#written = null;
    return this.save(owner);
  }

  /** Whether another party has removed the record. */
  async isRemoved() {
    return this.#existed && (await this.#storage.readText(this.#key)) === null;
  }

  /** Removes the record if this client has written it last. */
  async withdraw() {
    if (this.#written !== null && (await this.#storage.readText(this.#key)) === this.#written) await this.erase();
  }

  erase() {
    this.#existed = false;
    this.#written = null;
    return this.#storage.write(this.#key, null);
  }

  drop() {
    return this.erase().catch(complain);
  }
}

// ---- tab_channel.js ----
// Messages to the user's clients in other tabs. A runtime without BroadcastChannel has no other tabs.

/**
 * @typedef {{type: "unsent", id: string, generation: string}} UnsentNotice the outbox of a tab is no longer empty
 * @typedef {{type: "erased", owner: string, generation: string}} ErasedNotice
 * @typedef {{type: "views", record: string, changedAt: number, generation: string}} ViewsNotice a tab has saved its views
 * @typedef {{type: "claim", name: string, rank: number} | {type: "free", name: string}} LockNotice
 * @typedef {UnsentNotice | ErasedNotice | ViewsNotice | LockNotice} TabNotice
 */

class TabChannel {
  #name;
  /** @type {BroadcastChannel | null} */
  #channel = null;
  /** @type {Set<(notice: TabNotice) => void>} */
  #listeners = new Set();

  /** @param {string} name */
  constructor(name) {
    this.#name = name;
    this.open();
    this.isShared = this.#channel !== null;
  }

  /** After close, it gives the former listeners the notices from now on. */
  open() {
    this.#channel = openChannel(this.#name);
    this.#channel?.addEventListener("message", (e) => this.#listeners.forEach((listener) => listener(Object(e.data))));
    Object(this.#channel).unref?.(); // Node.js may exit
  }

  /** @type {(listener: (notice: TabNotice) => void, until?: AbortSignal) => void} */
  listen(listener, until) {
    this.#listeners.add(listener);
    until?.addEventListener("abort", () => this.#listeners.delete(listener));
  }

  /** @param {TabNotice} notice is also sent after close */
  post(notice) {
    const channel = this.#channel ?? openChannel(this.#name);
    channel?.postMessage(notice);
    if (channel !== this.#channel) channel?.close();
  }

  close() {
    this.#channel?.close();
    this.#channel = null;
  }
}

/** @param {string} name */
function openChannel(name) {
  try {
    return new BroadcastChannel(name);
  } catch {
    return null; // there is none, or the browser denies it along with the storage
  }
}

// ---- saved.js ----
// What a client keeps in the application's storage, for whom, and until when. It uses the storage in turns.
//
// The keys name the account as the application has configured it, which is known without a network. But the
// token decides who logs in. So all that is saved also names its owner, the tenant and user of a welcome. A
// client starts with what the last owner had, and sends nothing of it until a welcome has confirmed that
// owner. Another owner's views are dropped, and its unsent messages stay in the record.
//
// If another client erases the storage, or the app clears it, this client writes nothing back. So it saves no more
// views, which have the erased texts, but it does save the messages that are enqueued afterwards.

const SAVE_VIEWS_AFTER = 1_000;
const WRITES_OVERLAP_WITHIN = 1_000; // a write takes a moment to reach other processes

/** @type {Map<string, Promise<unknown>>} by the directory's key. A client that starts meanwhile belongs to the next login */
const erasures = new Map();

class Saved {
  /** @type {ReturnType<typeof withResolvers> | null} resolves when the outbox may send */
  unconfirmed = withResolvers();
  owner = ""; // TENANT:USER; empty if nobody has ever logged in
  #core;
  #inbox;
  #outbox;
  #views;
  #savesViews;
  #areViewsErased = false; // by another party. They stay in memory
  /** @type {Promise<void>} */
  #loaded;
  /** @type {Promise<void>} */
  #adopted;
  /** @type {Promise<unknown>} the end of all uses of the storage so far */
  #queue;
  #outboxQueued = false;
  #isSuspended = false;
  /** @type {unknown} */
  #timer = null;
  #viewsChangedAt = 0; // by the wall clock, which all tabs share
  #viewsSavedAt = -Infinity;

  /**
   * @param {Core} core
   * @param {InboxView} inbox
   * @param {Config & {storage: ClientStorage}} config
   */
  constructor(core, inbox, { storage, saveViews, autoDevice, tenant }) {
    this.#core = core;
    this.#inbox = inbox;
    this.storage = new RecordStorage(storage, core.env);
    this.directory = new Directory(this.storage, tenant ?? "", core.user);
    this.channel = new TabChannel(this.directory.key);
    this.channel.listen((notice) => notice.type === "erased" && this.inTurn(() => this.#erasedElsewhere(notice)).catch(complain));
    this.channel.listen((notice) => notice.type === "views" && this.inTurn(() => this.#savedElsewhere(notice)).catch(complain));
    this.#outbox = new SavedOutbox(core, inbox, this, Boolean(autoDevice));
    this.#views = new SavedViews(core, inbox, this.storage, this.directory.viewsKey);
    this.#savesViews = Boolean(saveViews);
    this.#queue = this.#loaded = this.#load();
    this.#adopted = this.#loaded.then(() => this.#outbox.watchOthers()).catch(complain);
  }

  get savesViews() {
    return this.#savesViews;
  }

  get #writesViews() {
    return this.#savesViews && !this.#areViewsErased;
  }

  get couriers() {
    return this.#outbox.couriers;
  }

  /** Whether another tab may be sending what this client shows as unsent. */
  get isHandedOver() {
    return this.#outbox.isTab && this.#outbox.isEnabled && this.#core.stopping();
  }

  async #load() {
    await erasures.get(this.directory.key);
    this.owner = await this.#outbox.load();
    this.#outbox.restore();
    if (!this.#savesViews) return void (await this.#views.drop()); // no recall would reach them
    const views = await this.#views.read();
    if (!views) return;
    if (this.#outbox.isTab || !this.#outbox.isEnabled) this.owner ||= views.owner;
    if (views.owner === this.owner) this.#inbox.restoreViews(views);
  }

  async welcomed() {
    await this.#loaded;
    const former = this.owner;
    this.owner = `${this.#core.tenant}:${userOf(this.#core.grantedId)}`;
    if (this.owner !== former) {
      if (former) this.#outbox.dropRestored(former);
      this.#outbox.restore();
      this.outboxChanged();
    }
    if (this.#outbox.isTab) await this.#adopted; // older messages go first
    else this.inTurn(() => this.#outbox.reload()).catch(complain);
    this.#release();
  }

  #release() {
    this.unconfirmed?.resolve();
    this.unconfirmed = null;
  }

  /**
   * Lets what waits for a login fail, because the client has ended.
   * @param {ImrouteError} why
   * @param {boolean} isShutOut the user may be deleted, and no recall would reach the views
   */
  end(why, isShutOut) {
    if (why.code === codes.replaced || why.code === codes.already_online) this.#outbox.isEnabled = false; // the record is another client's now
    if (isShutOut && this.#savesViews) {
      this.#savesViews = false;
      this.#loaded.then(() => this.#inbox.clear());
      this.inTurn(() => this.#views.drop());
    }
    this.#release();
    this.flush().then(() => {
      this.#outbox.close();
      this.channel.close();
    });
  }

  /**
   * Lets the page stay in the browser's back/forward cache, which evicts it if another page asks for its lock or
   * posts to its channel. A tab with unsent items is left to be evicted: another tab takes them over, and may cancel
   * one that this page would send on its return.
   */
  suspend() {
    if (this.#outbox.isTab && this.#inbox.unsent().length > 0) return;
    this.#isSuspended = true;
    this.#outbox.close();
    this.channel.close();
  }

  /** The page has returned from the cache. The directory has what the missed notices said. */
  resume() {
    if (!this.#isSuspended || this.#core.stopping()) return;
    this.#isSuspended = false;
    this.channel.open();
    if (this.#outbox.isTab) this.#outbox.joinTabs();
    this.#adopted = this.inTurn(() => this.checkErased()).then(() => this.#outbox.watchOthers()).catch(complain);
  }

  outboxChanged() {
    if (this.#outboxQueued) return;
    this.#outboxQueued = true;
    this.inTurn(async () => {
      this.#outboxQueued = false;
      if (!this.#outbox.isEnabled) return;
      await this.checkErased();
      await this.#outbox.save().catch(() => this.#views.drop().then(() => this.#outbox.save())); // the storage may be full
    }).catch(complain);
  }

  /** Without a connection there is no news, and another tab may have saved later views or erased these. */
  viewsChanged() {
    if (!this.#writesViews || !this.#core.connected || this.#core.stopping()) return;
    this.#viewsChangedAt = Date.now();
    this.#timer ??= this.#core.env.setTimeout(() => this.flush(), SAVE_VIEWS_AFTER);
  }

  /** Saves the views now, if they have changed. Resolves after all writes so far. */
  flush() {
    if (this.#timer === null) return this.#queue;
    this.#core.env.clearTimeout(this.#timer);
    return this.inTurn(async () => {
      this.#timer = null;
      if (this.#writesViews) await this.checkErased();
      const record = this.#writesViews && this.owner && (await this.#views.save(() => this.owner));
      if (!record) return;
      this.#viewsSavedAt = this.#core.env.now();
      this.channel.post({ type: "views", record, changedAt: this.#viewsChangedAt, generation: this.directory.generation });
    }).catch(complain);
  }

  /**
   * Restores the threads that overlapping writes have lost. That write is not posted, so that tabs with more open
   * threads than the record takes do not answer each other forever.
   * @param {ViewsNotice} notice
   */
  async #savedElsewhere({ record, changedAt, generation }) {
    const hasJustSaved = this.#core.env.now() - this.#viewsSavedAt < WRITES_OVERLAP_WITHIN;
    if (!this.#writesViews || this.#core.stopping() || (!hasJustSaved && this.#timer === null)) return;
    await this.checkErased();
    if (!this.#writesViews || generation !== this.directory.generation) return;
    const differs = this.#views.merge(record, this.owner);
    const mayLackRecall = !this.#core.connected && this.#viewsChangedAt < changedAt; // then the other tab writes again
    if (differs && hasJustSaved && !mayLackRecall) await this.#views.saveAgain(() => this.owner);
  }

  erase() {
    const { directory } = this;
    const done = this.inTurn(async () => {
      this.#outbox.isEnabled = this.#savesViews = false;
      await this.#views.erase();
      const kept = await this.#outbox.erase();
      const { generation } = directory;
      await directory.erase(kept);
      this.channel.post({ type: "erased", owner: this.owner, generation });
    });
    /** @type {Promise<unknown>} */
    const ended = this.#queue.then(() => erasures.get(directory.key) === ended && erasures.delete(directory.key));
    erasures.set(directory.key, ended);
    return done;
  }

  /** Finds out whether another client has called eraseSaved, or the app has cleared the storage. Call it in a turn. */
  async checkErased() {
    const change = await this.directory.takeChange();
    if (change === "removed") await this.#withdraw();
    if (change !== "replaced") return;
    if (await this.#views.isRemoved()) this.#areViewsErased = true;
    await this.#outbox.acceptRemovals();
  }

  /** @param {ErasedNotice} notice */
  async #erasedElsewhere({ owner, generation }) {
    if (generation !== this.directory.generation) return; // it is about another storage
    this.directory.forget();
    if (!owner || !this.owner || owner === this.owner) await this.#withdraw();
    else this.outboxChanged(); // the user of that name in another tenant has logged out
  }

  /** Removes what this client has written while another one was erasing. */
  async #withdraw() {
    this.#areViewsErased = true;
    await this.#outbox.withdraw();
    await this.#views.withdraw();
  }

  /** @type {<T>(use: () => Promise<T>) => Promise<T>} */
  inTurn(use) {
    const done = this.#queue.then(use);
    this.#queue = done.catch(() => {}); // the caller gets the error
    return done;
  }
}

// ---- stream.js ----
// Writes a stored message that grows. Whenever a piece has its result, all that was written meanwhile
// goes out as the next one.

const STREAM_ALIVE = 1_000; // between two signs of life, whose results tell of a stop
const PIECE_RETRY_MIN = 50;
const PIECE_RETRY_MAX = 1_000;

/** Results after which a piece is sent again. The cluster ignores bytes that it has already. */
const PASSING = new Set([codes.timeout, codes.unavailable, codes.unknown, codes.overloaded, codes.rate_limited]);

/**
 * Returns the fields that make a send frame open a stream.
 * @param {StreamOptions} options
 */
function openingOf({ exclusive, stoppableBy }) {
  if (stoppableBy !== undefined && stoppableBy !== "*" && (typeof stoppableBy !== "string" || badName(stoppableBy))) {
    throw new ImrouteError(codes.bad_request, 'stoppableBy: want a user, or "*" for all readers');
  }
  return { open: true, author: randomID(), exclusive: exclusive ? true : undefined, stoppable_by: stoppableBy };
}

/**
 * @typedef {object} Opened
 * @property {Conversation} of
 * @property {string} seq
 * @property {Stream["claim"]} claim
 * @property {string} [author] if the stream is exclusive
 * @property {Stream["setData"]} setData
 */

class StreamWriter {
  #link;
  #env;
  #message;
  #stored = 0; // bytes that the cluster has confirmed
  #size = 0; // bytes that were written
  /** @type {Uint8Array[]} written since the last piece was made */
  #pending = [];
  #half = ""; // a surrogate whose other half may come with the next write
  /** @type {{end: true, incomplete?: true} | null} the fields of the last piece */
  #ending = null;
  #failure = new AbortController();
  /** @type {Error | null} */
  #error = null;
  #idle = false; // #run waits for something to send
  #wake = () => {}; // ends the present wait of #run

  /**
   * @param {Link} link
   * @param {Environment} env
   * @param {Opened} opened
   * @param {AbortSignal} [signal]
   */
  constructor(link, env, { of, seq, author, claim, setData }, signal) {
    this.#link = link;
    this.#env = env;
    this.#message = { ...of, seq, author };
    const won = claim === "won";
    if (author && !won) this.fail(new ImrouteError(codes.not_author, `this client is not the author of the streamed message: the claim is ${claim}`));
    const abort = () => this.fail(new ImrouteError(codes.timeout, "aborted", { cause: signal?.reason }));
    if (signal?.aborted) abort();
    signal?.addEventListener("abort", abort);
    /** Resolves when the message is whole, or the stream has failed. */
    this.done = this.#run().then(() => signal?.removeEventListener("abort", abort));
    /** @type {Stream} */
    this.api = Object.freeze({
      with: Object.freeze(of),
      seq,
      claim,
      won,
      signal: this.#failure.signal,
      write: this.#write.bind(this),
      end: () => this.#end({ end: true }),
      fail: () => this.#end({ end: true, incomplete: true }),
      setData,
    });
  }

  /** @param {Error} error */
  fail(error) {
    this.#error ??= error;
    this.#failure.abort(this.#error);
    this.#wake();
  }

  /** @param {Payload} payload */
  #write(payload) {
    if (this.#error) throw this.#error;
    if (this.#ending) throw new ImrouteError(codes.bad_request, "the streamed message has ended");
    if (typeof payload === "string") {
      const joined = this.#half + payload;
      const whole = joined.replace(/[\ud800-\udbff]$/, "");
      this.#add(payloadBytes(whole));
      this.#half = joined.slice(whole.length);
    } else {
      const bytes = payloadBytes(payload).slice(); // the caller may reuse its buffer
      this.#addHalf();
      this.#add(bytes);
    }
  }

  /** Gives up waiting for the other half of a surrogate pair. */
  #addHalf() {
    const half = this.#half;
    this.#half = "";
    this.#add(payloadBytes(half));
  }

  /** @param {Uint8Array} bytes */
  #add(bytes) {
    const most = this.#link.maxPayload();
    if (this.#size + bytes.length > most) throw new ImrouteError(codes.too_large, `a streamed message has at most ${most} bytes`);
    if (bytes.length === 0) return;
    this.#size += bytes.length;
    this.#pending.push(bytes);
    if (this.#idle) this.#wake();
  }

  /** @param {{end: true, incomplete?: true}} ending */
  async #end(ending) {
    this.#addHalf();
    this.#ending ??= ending;
    if (this.#idle) this.#wake();
    await this.done;
    if (this.#error) throw this.#error;
  }

  async #run() {
    while (!this.#error) {
      if (this.#hasNoNews()) {
        this.#idle = true;
        await this.#sleep(STREAM_ALIVE);
        this.#idle = false;
      }
      const [piece, end] = [this.#takePending(), this.#ending];
      await this.#deliver({ type: "append", ...this.#message, offset: this.#stored, payload: piece, ...end });
      this.#stored += piece.length;
      if (end) return;
    }
  }

  #hasNoNews() {
    return this.#pending.length === 0 && !this.#ending && !this.#error;
  }

  #takePending() {
    const piece = new Uint8Array(this.#size - this.#stored);
    let at = 0;
    for (const bytes of this.#pending.splice(0)) {
      piece.set(bytes, at);
      at += bytes.length;
    }
    return piece;
  }

  /**
   * Repeats a piece until it is stored, or the stream has failed.
   * @param {Frame} frame
   */
  async #deliver(frame) {
    for (let pause = PIECE_RETRY_MIN; !this.#error; pause = Math.min(2 * pause, PIECE_RETRY_MAX)) {
      const result = await this.#attempt(frame);
      const code = result ? number(result.code) : codes.unknown;
      if (code === codes.ok || this.#error) return;
      if (!PASSING.has(code)) return this.fail(new ImrouteError(code, text(result?.text)));
      await this.#sleep(pause * (0.5 + this.#env.random() / 2));
    }
  }

  /**
   * @param {Frame} frame
   * @returns {Promise<Frame | null>} the result, if one came
   */
  #attempt(frame) {
    return new Promise((resolve) => {
      this.#wake = () => resolve(null);
      if (this.#link.session()) this.#link.askUrgently(frame, resolve);
      else resolve(null);
    });
  }

  /**
   * @param {number} ms
   * @returns {Promise<void>}
   */
  #sleep(ms) {
    return new Promise((resolve) => {
      const timer = this.#env.setTimeout(resolve, ms);
      this.#wake = () => {
        this.#env.clearTimeout(timer);
        resolve();
      };
    });
  }
}

// ---- client.js ----
// The client as applications see it. Each call goes to the part that has its job.

const STORED_EVENTS = new Set(["message", "revision", "room", "preferences"]);

let environmentOfHeldIDs;

/** imroute.d.ts says what the public methods promise. */
class Client {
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

// ---- index.js ----
// The imroute client for browsers, React Native and Node.js: one module without dependencies.
// imroute.d.ts has its types and its documentation. It behaves like the Go SDK in node/client.

export { Client };
export { codeClass, codeName, codes };
export { Fault, ImrouteError, faults };
export { sha256 };
export { PATH, PROTOCOL_VERSION, SUBPROTOCOL };
export { Message };
