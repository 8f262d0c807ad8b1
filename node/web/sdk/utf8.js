// @ts-check
// UTF-8, also where there is no TextDecoder, as in React Native.

export const encoder = new TextEncoder();
const nativeDecoder = globalThis.TextDecoder && new TextDecoder("utf-8", { ignoreBOM: true });

const REPLACEMENT = 0xfffd;
export const MAX_SPREAD = 4096; // arguments of one call; the stack of Hermes is small

/**
 * Counts the bytes of a text without encoding it. Half a surrogate pair takes three, as U+FFFD.
 * @param {string} s
 * @returns {number}
 */
export function byteLength(s) {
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
export const wellFormed = (s) => s.replace(/[\ud800-\udbff][\udc00-\udfff]|[\ud800-\udfff]/g, (c) => (c.length === 2 ? c : "\ufffd"));

/**
 * Decodes as TextDecoder does, and keeps a byte order mark.
 * @param {Uint8Array} bytes
 * @returns {string}
 */
export function decodeText(bytes) {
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
export function wholeCharacters(bytes) {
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
export function compareTexts(a, b) {
  const [x, y] = [encoder.encode(a), encoder.encode(b)];
  const at = x.findIndex((byte, i) => byte !== y[i]);
  return at < 0 ? x.length - y.length : x[at] - (y[at] ?? -1);
}
