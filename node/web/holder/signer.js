// @ts-check
// Signs login tokens with a key that the nodes know from --client-keys.

/** @import { KeyObject } from "node:crypto" */
/** @import { SignerOptions } from "./index.js" */
import { Buffer } from "node:buffer";
import { createHmac, createPrivateKey, sign } from "node:crypto";

const LIFETIME = 900_000;
const MIN_SECRET = 32; // bytes
const BASE64 = /^[\w+/-]+={0,2}$/;

/** @type {Record<string, [alg: string, hash: string | null]>} by the type or the curve of a private key */
const ALGORITHMS = {
  ed25519: ["EdDSA", null],
  rsa: ["RS256", "sha256"],
  prime256v1: ["ES256", "sha256"],
  secp384r1: ["ES384", "sha384"],
  secp521r1: ["ES512", "sha512"],
};

/** @typedef {{alg: string, sign: (text: string) => Buffer}} Method */

/**
 * @param {SignerOptions} options
 * @returns {(id: string) => string}
 */
export function signer({ key, kid, lifetime = LIFETIME, claims }) {
  if (typeof key !== "string") throw new TypeError("key: want a string, with a secret in base64 or a private key in PEM");
  if (!(Number.isFinite(lifetime) && lifetime >= 1000)) throw new RangeError(`lifetime is ${lifetime}: want at least 1000 ms`);
  const method = key.includes("-----BEGIN") ? byPrivateKey(createPrivateKey(key)) : bySecret(key.replace(/\s/g, ""));
  const header = encode({ alg: method.alg, kid });
  return (id) => {
    const own = typeof claims === "function" ? claims(id) : claims;
    const text = `${header}.${encode({ sub: id.split("/")[0], exp: Math.ceil((Date.now() + lifetime) / 1000), ...own })}`;
    return `${text}.${method.sign(text).toString("base64url")}`;
  };
}

/** @param {object} part */
const encode = (part) => Buffer.from(JSON.stringify(part)).toString("base64url");

/**
 * @param {string} base64
 * @returns {Method}
 */
function bySecret(base64) {
  const secret = Buffer.from(base64, "base64");
  if (!BASE64.test(base64) || secret.length < MIN_SECRET) {
    throw new TypeError(`key: want a secret of at least ${MIN_SECRET} bytes in base64, or a private key in PEM`);
  }
  return { alg: "HS256", sign: (text) => createHmac("sha256", secret).update(text).digest() };
}

/**
 * @param {KeyObject} key
 * @returns {Method}
 */
function byPrivateKey(key) {
  const type = key.asymmetricKeyDetails?.namedCurve ?? key.asymmetricKeyType ?? "";
  if (!ALGORITHMS[type]) throw new TypeError(`key: nodes accept no tokens that a key of type ${type} has signed`);
  const [alg, hash] = ALGORITHMS[type];
  return { alg, sign: (text) => sign(hash, Buffer.from(text), { key, dsaEncoding: "ieee-p1363" }) };
}
