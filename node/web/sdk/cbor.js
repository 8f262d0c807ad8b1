// @ts-check
// The part of CBOR that frames use: numbers, texts, lists and maps with numbers as keys.

import { Malformed } from "./frames.js";
import { decodeText, encoder } from "./utf8.js";

/** @typedef {number | bigint | boolean | string | null | CborList | CborMap} CborValue */
/** @typedef {CborValue[]} CborList */
/** @typedef {Map<CborValue, CborValue>} CborMap */

const MAJOR = { number: 0, bytes: 2, text: 3, list: 4, map: 5, tag: 6, simple: 7 };
const FOLLOWS = 24; // from this argument on, the real one follows in 1, 2, 4 or 8 bytes
const CBOR_TRUE = 21;

/**
 * Appends a big-endian integer.
 * @param {number[]} out
 * @param {number | bigint} n
 * @param {number} size in bytes
 */
export function putInteger(out, n, size) {
  if (size === 8) {
    putInteger(out, BigInt(n) >> 32n, 4);
    putInteger(out, BigInt(n) & 0xffffffffn, 4);
    return;
  }
  const bits = Number(n);
  for (let shift = 8 * size - 8; shift >= 0; shift -= 8) out.push((bits >>> shift) & 0xff);
}

/** @type {(out: number[], major: number, n: number | bigint) => void} */
function putHead(out, major, n) {
  if (n < FOLLOWS) return void out.push((major << 5) | Number(n));
  const doublings = [2 ** 8, 2 ** 16, 2 ** 32, Infinity].findIndex((limit) => n < limit);
  out.push((major << 5) | (FOLLOWS + doublings));
  putInteger(out, n, 1 << doublings);
}

/** @type {(out: number[], value: CborValue) => void} */
export function putCbor(out, value) {
  if (typeof value === "string") {
    const bytes = encoder.encode(value);
    putHead(out, MAJOR.text, bytes.length);
    for (const byte of bytes) out.push(byte);
  } else if (Array.isArray(value)) {
    putHead(out, MAJOR.list, value.length);
    for (const item of value) putCbor(out, item);
  } else if (value instanceof Map) {
    putHead(out, MAJOR.map, value.size);
    for (const pair of value) for (const item of pair) putCbor(out, item);
  } else if (typeof value === "number" || typeof value === "bigint") {
    putHead(out, MAJOR.number, value);
  } else {
    putHead(out, MAJOR.simple, value ? CBOR_TRUE : CBOR_TRUE - 1);
  }
}

/** Reads the bytes of one frame in order. Throws Malformed at their end. */
export class Cursor {
  #bytes;
  #at = 0;

  /** @param {Uint8Array} bytes */
  constructor(bytes) {
    this.#bytes = bytes;
  }

  get left() {
    return this.#bytes.length - this.#at;
  }

  /** @param {number} size */
  #pass(size) {
    if (size > this.left) throw new Malformed("a binary frame ends inside its fields");
    return (this.#at += size) - size;
  }

  /** @param {number} size */
  take(size) {
    return this.#bytes.subarray(this.#pass(size), this.#at);
  }

  /** @param {number} size in bytes */
  text(size) {
    return size ? decodeText(this.take(size)) : "";
  }

  /** @param {number} size at most 4 bytes */
  integer(size) {
    let n = 0;
    for (let i = this.#pass(size); i < this.#at; i++) n = n * 256 + this.#bytes[i];
    return n;
  }

  /** Reads 8 bytes. The result is a bigint only if a number would round it. */
  long() {
    const [high, low] = [this.integer(4), this.integer(4)];
    return high < 2 ** 21 ? high * 2 ** 32 + low : (BigInt(high) << 32n) | BigInt(low);
  }

  /**
   * Reads a value. Those of other types, which a later field may have, are null.
   * @returns {CborValue}
   */
  cbor(depth = 0) {
    const first = this.integer(1);
    const [major, argument] = [first >> 5, first & 31];
    if (argument > FOLLOWS + 3 || major === MAJOR.tag || depth > 8) throw new Malformed("CBOR that no frame may have");
    const n = argument < FOLLOWS ? argument : argument === FOLLOWS + 3 ? this.long() : this.integer(1 << (argument - FOLLOWS));
    if (major === MAJOR.number) return n;
    if (major === MAJOR.text) return this.text(Number(n));
    if (major === MAJOR.simple) return argument === CBOR_TRUE;
    if (major === MAJOR.bytes) this.take(Number(n));
    if (major !== MAJOR.list && major !== MAJOR.map) return null;
    /** @type {[CborValue, CborValue][]} */
    const pairs = [];
    for (let i = 0; i < n; i++) pairs.push([major === MAJOR.map ? this.cbor(depth + 1) : i, this.cbor(depth + 1)]);
    return major === MAJOR.map ? new Map(pairs) : pairs.map(([, item]) => item);
  }
}
