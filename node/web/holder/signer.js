// @ts-check
// Signs login tokens with a key that the nodes know from --client-keys.

/** @import { FileSignerOptions, Log, SignerOptions } from "./index.js" */
/** @import { SigningKey } from "./keys.js" */
import { Buffer } from "node:buffer";
import { constants, createHmac, sign } from "node:crypto";
import { readKeys, readText } from "./keys.js";

const LIFETIME = 900_000;
const READ_EVERY = 1_000;
const NODES_KNOW_AFTER = 120_000; // Kubernetes can take over a minute to update a mounted secret

/** @typedef {(payload: object) => string} Sign */

/**
 * @param {Partial<SignerOptions & FileSignerOptions>} options
 * @returns {(id: string, call?: {slots?: boolean}) => string}
 */
export function signer({ key, keyFile, kid, lifetime = LIFETIME, claims, log = console }) {
  if (typeof key !== "string" && !keyFile) throw new TypeError("key: want a string, with a secret in base64 or a private key in PEM; or give keyFile");
  if (!(Number.isFinite(lifetime) && lifetime >= 1000)) throw new RangeError(`lifetime is ${lifetime}: want at least 1000 ms`);
  const signToken = keyFile && !key ? followFile(keyFile, kid, log) : signWith(readKeys(key ?? "", kid)[0]);
  return (id, call) => {
    const own = typeof claims === "function" ? claims(id) : claims;
    return signToken({ sub: id.split("/")[0], exp: Math.ceil((Date.now() + lifetime) / 1000), slots: call?.slots, ...own });
  };
}

/** @param {object} part */
const encode = (part) => Buffer.from(JSON.stringify(part)).toString("base64url");

/** @type {(key: SigningKey) => Sign} */
function signWith({ key, alg, kid }) {
  const header = encode({ alg, kid });
  const hash = `sha${alg.slice(2)}`;
  const padding = alg.startsWith("PS") ? { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST } : {};
  return (payload) => {
    const text = `${header}.${encode(payload)}`;
    if (key.type === "secret") return `${text}.${createHmac(hash, key).update(text).digest("base64url")}`;
    const signature = sign(alg === "EdDSA" ? null : hash, Buffer.from(text), { key, dsaEncoding: "ieee-p1363", ...padding });
    return `${text}.${signature.toString("base64url")}`;
  };
}

/**
 * Follows a file through a rotation. The nodes may learn of a new key later than this process, and forget an
 * old one sooner. So while the file has both, the former key signs for a while, and then the new one.
 * @type {(file: string | URL, kid: string | undefined, log: Pick<Log, "warn">) => Sign}
 */
function followFile(file, kid, log) {
  let content = readText(file);
  let keys = readKeys(content, kid);
  let [present] = keys;
  let signToken = signWith(present);
  let readAt = performance.now();
  let changedAt = 0;
  let problem = "";
  const reload = () => {
    try {
      const next = readText(file);
      if (next !== content) [keys, content, changedAt] = [readKeys(next, kid), next, readAt];
      problem = "";
    } catch (err) {
      if (problem !== String(err)) log.warn(`imroute: the former key still signs, because ${file} cannot be used: ${err}`);
      problem = String(err);
    }
    const kept = readAt - changedAt < NODES_KNOW_AFTER ? keys.find((k) => k.key.equals(present.key)) : undefined;
    present = kept ?? keys[0];
    signToken = signWith(present);
  };
  return (payload) => {
    if (performance.now() - readAt >= READ_EVERY) {
      readAt = performance.now();
      reload();
    }
    return signToken(payload);
  };
}
