// Instances and message ids: how they are made, and remembered against repeats.

import { SERVICE } from "./limits.js";
import { encoder } from "./utf8.js";

/** The first n primes: SHA-256 takes its constants from their roots. */
function primes(n) {
  const out = [];
  for (let k = 2; out.length < n; k++) if (out.every((p) => k % p !== 0)) out.push(k);
  return out;
}
const fraction = (x) => ((x - Math.floor(x)) * 2 ** 32) | 0;
let rounds; // constants of SHA-256, made when needed

/** SHA-256. crypto.subtle is asynchronous, and exists in secure contexts only. */
export function sha256(bytes) {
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
export function serviceInstance(secret, service) {
  return hashOf(secret, [SERVICE, ...encoder.encode(service)]);
}

/**
 * The instance that the cluster derives from a number of 64 bits and further bytes.
 * @param {string} number
 * @param {number[]} bytes
 * @returns {string}
 */
export function hashOf(number, bytes) {
  const b = new Uint8Array(8 + bytes.length);
  new DataView(b.buffer).setBigUint64(0, BigInt(number));
  b.set(bytes, 8);
  return (new DataView(sha256(b).buffer).getBigUint64(0) || 1n).toString();
}

/** Whether from is the client `to`, or a device of the user `to`. */
export const standsFor = (from, to) => from === to || (!to.includes("/") && from.startsWith(`${to}/`));

const SEEN_IDS = 1024; // remembered for each sender
const SEEN_SENDERS = 1024;

/**
 * A Map that forgets the entry that was set first when there are too many. A forgotten message id
 * counts as new: losing a message is worse than repeating it.
 */
export class Recent extends Map {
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
export class SeenMessages {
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
export function randomID() {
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
