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
export const codes = Object.freeze(Object.fromEntries(table.map(([code, name]) => [name, code])));

export const SENT = new Set([codes.delivered, codes.accepted, codes.stored]);

/** Types of frames that change nothing. */
export const READS = new Set(["fetch", "list", "blocked", "reactions", "roster", "unread"]);

export function codeName(code) {
  return byCode.get(code)?.name ?? `code_${code}`;
}

/** What to do about a code. An unknown code, of a newer node, is retry-elsewhere. */
export function codeClass(code) {
  return byCode.get(code)?.class ?? "retry-elsewhere";
}

/**
 * Whether the result of a repeated frame is a refusal that says nothing about the first attempt. A
 * caller who believed it and sent the message anew could double it.
 * @param {{type: string, keep?: boolean}} frame
 * @param {number} code
 * @returns {boolean}
 */
export function hidesFirstAttempt(frame, code) {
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
export function inDoubt(code, why) {
  return `the first attempt got no answer and may have taken effect; the retry was refused (${codeName(code)}${why && `: ${why}`})`;
}
