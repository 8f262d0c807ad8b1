// @ts-check
// The keys of stored messages, and the instances under which such messages come back.

/** @import { Link } from "./types.js" */
import { hashOf, sha256 } from "./ids.js";
import { encoder } from "./utf8.js";

const AFTER_TENANT = 0xff; // as in mesh/wire.Sender

/**
 * The number that stands for a key in a send frame.
 * @param {string} key
 * @returns {string}
 */
export function keyNumber(key) {
  return String(new DataView(sha256(encoder.encode(key)).buffer).getBigUint64(0) | 1n);
}

/**
 * Returns the instance of a message with a key, or "" before the first login, which names the tenant.
 * @param {Link} link
 * @param {string} key
 * @param {string} [id] of the sender
 * @returns {string}
 */
export function instanceOfKey({ tenant, grantedId }, key, id = grantedId) {
  return grantedId && hashOf(keyNumber(key), [...encoder.encode(tenant), AFTER_TENANT, ...encoder.encode(id)]);
}
