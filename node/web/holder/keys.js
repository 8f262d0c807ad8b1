// @ts-check
// Finds the key that signs, in any form that nodes read from --client-keys. Errors never show a key.

/** @import { KeyObject } from "node:crypto" */
import { Buffer } from "node:buffer";
import { createPrivateKey, createPublicKey, createSecretKey } from "node:crypto";
import { readFileSync } from "node:fs";

const MIN_SECRET = 32; // bytes
const BASE64 = /^[\w+/-]+={0,2}$/;
const ED25519_PKCS8 = Buffer.from("302e020100300506032b657004220420", "hex"); // precedes the seed
const PUBLIC = "it is a public key, and signing needs the private one";
const HAS_NUL = "has NUL characters, as UTF-16 has when it is read as UTF-8: save it as UTF-8";

/** @type {Record<string, string>} by byte order mark */
const ENCODINGS = { fffe: "UTF-16LE", feff: "UTF-16BE" };

/** @type {Record<string, string[]>} by the type or the curve of a key; the first is the default */
const ALGORITHMS = {
  secret: ["HS256", "HS384", "HS512"],
  ed25519: ["EdDSA"],
  rsa: ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512"],
  prime256v1: ["ES256"],
  secp384r1: ["ES384"],
  secp521r1: ["ES512"],
};

/**
 * @typedef {{key: KeyObject, alg: string, kid?: string}} SigningKey
 * @typedef {{kid?: string, alg?: string, key?: string, kty?: string, use?: string, k?: string, d?: string}} Entry of a list or a set
 */

/**
 * Returns the text of a file: UTF-16 if it has that byte order mark, and otherwise UTF-8.
 * @type {(file: string | URL) => string}
 */
export function readText(file) {
  const bytes = readFileSync(file);
  const encoding = ENCODINGS[bytes.toString("hex", 0, 2)] ?? "UTF-8";
  const decoder = new TextDecoder(encoding, { fatal: true });
  let text;
  try {
    text = decoder.decode(bytes);
  } catch (cause) {
    throw new TypeError(`${file} is not valid ${encoding}: save it as UTF-8`, { cause });
  }
  if (text.includes("\0")) throw new TypeError(`${file} ${HAS_NUL}`);
  return text;
}

/**
 * Returns the keys that can sign, with that kid if one is given. Throws if there are none.
 * @type {(text: string, kid?: string) => SigningKey[]}
 */
export function readKeys(text, kid) {
  if (text.includes("\0")) throw new TypeError(`key: it ${HAS_NUL}`);
  const entries = entriesOf(text.replace(/\r\n?/g, "\n").replace(/^\ufeff+/gm, "").trim());
  const named = entries.filter((e) => e.kid === kid);
  const keys = [];
  const problems = [];
  for (const entry of kid ? [...named, ...entries.filter((e) => !e.kid && named.length === 0)] : entries) {
    try {
      const key = keyOf(entry);
      keys.push({ key, alg: algorithmOf(key, entry.alg), kid: kid ?? entry.kid });
    } catch (err) {
      problems.push(`${entry.kid ? `kid ${entry.kid}: ` : ""}${Object(err).message}`);
    }
  }
  if (keys.length > 0) return keys;
  throw new TypeError(`key: ${problems.join("; ") || (kid ? `none has the kid ${kid}` : "the file has no keys")}`);
}

/** @type {(text: string) => Entry[]} */
function entriesOf(text) {
  if (!/^[[{]/.test(text)) return [{ key: text }];
  let json;
  try {
    json = JSON.parse(text);
  } catch {
    throw new TypeError("key: it begins like JSON, but is not valid JSON"); // the parser's error would quote it
  }
  return [Array.isArray(json) ? json : (json.keys ?? json)].flat().map(Object);
}

/** @type {(entry: Entry) => KeyObject} */
function keyOf(entry) {
  if (entry.use === "enc") throw new Error("it is not for signatures");
  if (entry.kty && entry.kty !== "oct") {
    if (!entry.d) throw new Error(PUBLIC);
    return createPrivateKey({ key: entry, format: "jwk" });
  }
  const text = String(entry.k ?? entry.key ?? "");
  if (text.includes("-----BEGIN")) {
    if (!text.includes("PRIVATE KEY-----")) throw new Error(PUBLIC);
    if (/BEGIN (ENCRYPTED|OPENSSH)|,ENCRYPTED/.test(text)) throw new Error("want a private key in PKCS #8 without a passphrase");
    return createPrivateKey(text);
  }
  const bytes = Buffer.from(text, "base64");
  if (!BASE64.test(text.replace(/\s/g, "")) || bytes.length < MIN_SECRET) {
    throw new Error(`want a secret of at least ${MIN_SECRET} bytes in base64, a private key in PEM, or a file for --client-keys`);
  }
  if (entry.alg !== "EdDSA") return createSecretKey(bytes);
  // Nodes take 32 bytes for a public key, and 64 for the seed followed by the public key.
  if (bytes.length === 32) throw new Error(PUBLIC);
  const key = createPrivateKey({ key: Buffer.concat([ED25519_PKCS8, bytes.subarray(0, 32)]), format: "der", type: "pkcs8" });
  if (createPublicKey(key).export({ format: "jwk" }).x !== bytes.toString("base64url", 32)) throw new Error("it is no private Ed25519 key of 64 bytes");
  return key;
}

/** @type {(key: KeyObject, stated?: string) => string} */
function algorithmOf(key, stated) {
  const type = key.asymmetricKeyDetails?.namedCurve ?? key.asymmetricKeyType ?? key.type;
  if (!ALGORITHMS[type]) throw new Error(`nodes accept no tokens that a key of type ${type} has signed`);
  const alg = stated === "Ed25519" ? "EdDSA" : stated || ALGORITHMS[type][0];
  if (!ALGORITHMS[type].includes(alg)) throw new Error(`a key of type ${type} cannot sign with ${alg}`);
  return alg;
}
