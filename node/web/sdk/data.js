// @ts-check
// The JSON beside the payload of a stored message. Frames have it as text.

import { codes } from "./codes.js";
import { ImrouteError } from "./errors.js";
import { encoder } from "./utf8.js";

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
export function encodeData(value) {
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
export function decodeData(json) {
  try {
    return typeof json === "string" && json ? JSON.parse(json) : undefined;
  } catch {
    return undefined;
  }
}
