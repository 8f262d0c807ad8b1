// Reads and writes the fields of frames.

import { codes } from "./codes.js";
import { ImrouteError } from "./errors.js";
import { LOGIN_GROUPS, LOGIN_GROUP_BYTES, WATCH_BYTES, WATCH_IDS } from "./limits.js";
import { MAX_SPREAD, byteLength, encoder } from "./utf8.js";

export class Malformed extends Error {}

const DIGITS = /^\d{1,20}$/;
export const MAX_U64 = (1n << 64n) - 1n;
const NUMERAL = /^[1-9]\d*$/;
const MAX_NUMERAL = String(MAX_U64);

/** A 64-bit number: text, or an integer that JSON keeps exactly. Absent: 0. */
export function u64(frame, field) {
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
export function numeral(frame, field) {
  const v = frame[field];
  if (v === undefined) return "";
  if (typeof v === "string" && NUMERAL.test(v) && !isAfter(v, MAX_NUMERAL)) return v; // as nodes write it; a BigInt is slow
  return (u64(frame, field) || "").toString();
}

export const text = (v) => (typeof v === "string" ? v : "");
export const number = (v) => (Number.isFinite(v) && v > 0 ? v : 0);
export const texts = (v) => (Array.isArray(v) ? v.filter((s) => typeof s === "string") : []);

export function toBase64(bytes) {
  let s = "";
  for (let i = 0; i < bytes.length; i += MAX_SPREAD) s += String.fromCharCode(...bytes.subarray(i, i + MAX_SPREAD));
  return btoa(s);
}

export function fromBase64(s) {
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
export function encodePayload(payload) {
  if (typeof payload === "string") return { size: byteLength(payload), value: payload };
  const value = payloadBytes(payload).slice(); // the caller may reuse its buffer
  return { size: value.length, value };
}

/**
 * @param {import("../imroute.js").Payload} payload
 * @returns {Uint8Array} which may share the memory of payload
 */
export function payloadBytes(payload) {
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
export const conversationOf = (f) => ({ kind: text(f.kind) || "client", to: text(f.to) });

/** @type {(conversation: {kind: string, to: string}) => string} */
export const keyOf = ({ kind, to }) => `${kind} ${to}`;

/** @type {(client: string) => string} */
export const userOf = (client) => (client.includes("/") ? client.slice(0, client.indexOf("/")) : client);

/**
 * Compares two numerals without converting them: they have no leading zeros.
 * @type {(a: string, b: string) => boolean}
 */
export const isAfter = (a, b) => (a.length === b.length ? a > b : a.length > b.length);

/** @type {(a: string, b: string) => boolean} */
export const isNext = (a, b) => BigInt(a) === BigInt(b) + 1n;

/** Splits ids over frames that a node accepts. */
export function watchFrames(ids) {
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

export function loginGroups(names) {
  let bytes = 0;
  const i = names.findIndex((n, i) => (bytes += byteLength(n) + 3) > LOGIN_GROUP_BYTES || i === LOGIN_GROUPS);
  return i < 0 ? names : names.slice(0, i);
}
