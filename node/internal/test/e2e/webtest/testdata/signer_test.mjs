// @ts-check
// The files from which a signer takes its key. TestHolderAtNode shows that nodes accept the tokens.

import assert from "node:assert/strict";
import { constants, generateKeyPairSync, verify } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { signer } from "../../../../../web/holder/index.js";
import { startHolder } from "./fake_node.mjs";

const folder = mkdtempSync(join(tmpdir(), "imroute-"));
process.on("exit", () => rmSync(folder, { recursive: true }));
const keyFile = join(folder, "keys");
const claims = { exp: 1 };

/** @type {(kid: string) => string} */
const secret = (kid) => Buffer.alloc(32, kid).toString("base64");
/** @type {(...kids: string[]) => string} */
const list = (...kids) => JSON.stringify(kids.map((kid) => ({ kid, alg: "HS256", key: secret(kid) })), null, 1);
/** @type {(token: string, index: number) => Record<string, unknown>} */
const part = (token, index) => JSON.parse(Buffer.from(token.split(".")[index], "base64url").toString());

const ed = generateKeyPairSync("ed25519");
const pem = String(ed.privateKey.export({ format: "pem", type: "pkcs8" }));
const jwk = ed.privateKey.export({ format: "jwk" });
const raw = Buffer.concat([jwk.d, jwk.x].map((text) => Buffer.from(text ?? "", "base64url")));

/** Each form, and its key in the plainest one. */
const FORMS = [
  [secret("a"), secret("a")],
  [list("b", "a"), secret("a")],
  [JSON.stringify({ keys: [{ kty: "oct", k: secret("a") }] }), secret("a")],
  [pem, pem],
  [JSON.stringify(jwk), pem],
  [JSON.stringify([{ alg: "EdDSA", key: jwk.x }, { alg: "EdDSA", key: raw.toString("base64") }]), pem],
];

test("each form signs alike, however an editor has saved it", () => {
  for (const [form, plain] of FORMS) {
    const want = signer({ key: plain, kid: "a", claims })("ann");
    for (const text of [form, `\ufeff${form}\n`.replaceAll("\n", "\r\n")]) {
      assert.equal(signer({ key: text, kid: "a", claims })("ann"), want);
      const wide = [Buffer.from(text, "utf16le"), Buffer.from(text, "utf16le").swap16()];
      for (const bytes of [Buffer.from(text), ...(text === form ? [] : wide)]) {
        writeFileSync(keyFile, bytes);
        assert.equal(signer({ keyFile, kid: "a", claims })("ann"), want);
      }
    }
  }
});

test("a file that is no valid text is refused with its name and the encoding", () => {
  const wide = (/** @type {string} */ text) => Buffer.from(text, "utf16le");
  /** @type {[Buffer, string][]} */
  const files = [
    [Buffer.from(list("größe"), "latin1"), "is not valid UTF-8"],
    [wide(`\ufeff${secret("a")}\ud800`), "is not valid UTF-16LE"],
    [wide(`\ufeff${secret("a")}`).swap16().subarray(0, -1), "is not valid UTF-16BE"],
    [wide(secret("a")), "has NUL characters, as UTF-16"],
    [wide(secret("a")).swap16(), "has NUL characters, as UTF-16"],
  ];
  for (const [bytes, why] of files) {
    writeFileSync(keyFile, bytes);
    assert.throws(() => signer({ keyFile }), (err) => String(err).includes(`${keyFile} ${why}`));
  }
  assert.throws(() => signer({ key: wide(`\ufeff${secret("a")}`).toString() }), /has NUL characters, as UTF-16/);
});

test("a key signs with the algorithm that it states", () => {
  const { privateKey, publicKey } = generateKeyPairSync("rsa", { modulusLength: 1024 });
  const [header, payload, signature] = signer({ key: JSON.stringify({ ...privateKey.export({ format: "jwk" }), alg: "PS384" }) })("ann").split(".");
  const pss = { key: publicKey, padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: 48 };
  assert.ok(verify("sha384", Buffer.from(`${header}.${payload}`), pss, Buffer.from(signature, "base64url")));
});

test("an error names what cannot sign", () => {
  const publicKeys = [ed.publicKey.export({ format: "pem", type: "spki" }), JSON.stringify({ ...jwk, d: undefined }), `[{"alg":"EdDSA","key":"${jwk.x}"}]`];
  for (const key of publicKeys) assert.throws(() => signer({ key: String(key) }), /public key/);
  assert.throws(() => signer({ key: list("a"), kid: "b" }), /none has the kid b/);
  assert.throws(() => signer({ key: list("a").replace("HS256", "RS256") }), /kid a: .* cannot sign with RS256/);
  assert.throws(() => signer({ key: "[]" }), /no keys/);
  assert.throws(() => signer({ keyFile: join(folder, "absent") }), /ENOENT.*absent/);
});

test("a damaged file signs, or gives an error that shows no key", () => {
  for (const [form, plain] of FORMS) {
    for (let at = 0; at < form.length; at++) {
      try {
        signer({ key: form.slice(0, at) + ["", '"', "null", "]", "\0"][at % 5] + form.slice(at + 1) })("ann");
      } catch (err) {
        assert.match(String(err), /^TypeError: key: /);
        assert.ok(!String(err).includes(plain.slice(30, 38)));
      }
    }
  }
});

test("a signer follows a rotation", async (t) => {
  const { clock } = await startHolder(t);
  const warn = t.mock.fn();
  writeFileSync(keyFile, list("old"));
  const sign = signer({ keyFile, log: { warn } });
  /** @type {[content: string, wait: number, kid: string][]} */
  const steps = [
    [list("new", "old"), 1_000, "old"],
    [list("new", "old"), 120_000, "new"],
    ["[{", 1_000, "new"],
    ["[{", 1_000, "new"],
    [list("third"), 1_000, "third"],
  ];
  for (const [content, wait, kid] of steps) {
    writeFileSync(keyFile, content);
    clock.monotonic += wait;
    assert.equal(part(sign("ann"), 0).kid, kid);
  }
  assert.equal(warn.mock.callCount(), 1);
});

test("only the connection's token allows slots, even if a user has its name", async (t) => {
  const tokenSource = t.mock.fn(signer({ key: secret("a") }));
  const { holder, line } = await startHolder(t, { name: "server", tokenSource });
  holder.hold("server");
  await line.welcome();
  assert.deepEqual(tokenSource.mock.calls.map((call) => part(call.result ?? "", 1).slots), [true, undefined]);
});
