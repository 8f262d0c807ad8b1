// @ts-check
// The bytes of a frame: integers, texts, and the part of CBOR that frames use.

import { Malformed } from "./frames.js";
import { byteLength, decodeText, encoder } from "./utf8.js";

/**
 * How a map is read: the field of each key. If the value of a field has maps, schema is theirs.
 * @typedef {Map<unknown, {name: string, type: {read(value: unknown): unknown, schema?: Schema}}>} Schema
 */

export const MAJOR = { number: 0, bytes: 2, text: 3, list: 4, map: 5, tag: 6, simple: 7 };
const FOLLOWS = 24; // from this argument on, the real one follows in 1, 2, 4 or 8 bytes
const CBOR_TRUE = 21;
const WORD = 2 ** 32;
const SHORT_TEXT = 16; // bytes that a loop converts faster than a call of the runtime
const POOL_BYTES = 16 << 10;

/** Writes frames one after the other into a buffer, because allocating one costs more than encoding a small frame. */
export class Writer {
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
export class Cursor {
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
