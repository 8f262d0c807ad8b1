// @ts-check
// The binary form of frames. The other modules see the objects of the JSON form, with a RawPayload in payload_b64.

/** @import { CborMap, CborValue } from "./cbor.js" */
/** @import { Frame } from "./types.js" */
import { Cursor, putCbor, putInteger } from "./cbor.js";
import { codes } from "./codes.js";
import { ImrouteError } from "./errors.js";
import { Malformed, RawPayload, fromBase64, text, u64 } from "./frames.js";
import { FLAG_KEYS, FRAME_TYPES, NUMBER_KEYS, NUMERAL_KEYS, TEXT_KEYS } from "./layout.js";
import { ACKS, KINDS, MAX_FRAME } from "./limits.js";
import { encoder } from "./utf8.js";

/**
 * How the value of a field is converted. write returns undefined for a value that is left out.
 * @typedef {{read(value: CborValue): unknown, write(value: any, name: string): CborValue | undefined}} Form
 * @typedef {{byKey: Map<CborValue, [name: string, form: Form]>, byName: Map<string, [key: number, form: Form]>}} Schema
 */

/** @type {Form["write"]} */
const writeNumber = (value, name) => u64({ [name]: value }, name) || undefined;

/** @type {(names: string[]) => Form} */
const oneOf = (names) => ({
  read: (n) => names[Number(n)] ?? String(n),
  write(value, name) {
    if (!names.includes(value)) throw new Malformed(`${name}: want ${names.join(", ")}`);
    return names.indexOf(value) || undefined;
  },
});

/** @type {Record<string, Form>} */
const FORMS = {
  number: { read: Number, write: writeNumber },
  numeral: { read: String, write: writeNumber },
  flag: { read: Boolean, write: (value) => (value ? 1 : undefined) },
  text: { read: (value) => value, write: (value) => (value.length > 0 ? value : undefined) }, // or a list of texts
  kind: oneOf([...KINDS]),
  ack: oneOf([...ACKS]),
};

/** @type {(...groups: [form: Form, keys: Record<string, number>][]) => Schema} */
function schemaOf(...groups) {
  /** @type {Schema} */
  const schema = { byKey: new Map(), byName: new Map() };
  for (const [form, keys] of groups) {
    for (const [name, key] of Object.entries(keys)) {
      schema.byKey.set(key, [name, form]);
      schema.byName.set(name, [key, form]);
    }
  }
  return schema;
}

/** @type {(schema: Schema, map: CborValue, into: Record<string, unknown>) => Record<string, unknown>} */
function readFields(schema, map, into) {
  if (!(map instanceof Map)) throw new Malformed("the fields of a binary frame are no map");
  for (const [key, value] of map) {
    const field = schema.byKey.get(key);
    if (field) into[field[0]] = field[1].read(value);
  }
  return into;
}

/** @type {(schema: Schema, fields: object) => CborMap} */
function writeFields(schema, fields) {
  /** @type {[number, CborValue][]} */
  const pairs = [];
  for (const [name, value] of Object.entries(fields)) {
    const field = schema.byName.get(name);
    const written = value === undefined || value === null ? undefined : field?.[1].write(value, name);
    if (field && written !== undefined) pairs.push([field[0], written]);
  }
  return new Map(pairs.sort(([a], [b]) => a - b));
}

/** @type {(schema: Schema) => Form} */
const listOf = (schema) => ({
  read: (list) => (Array.isArray(list) ? list.map((map) => readFields(schema, map, {})) : []),
  write: (/** @type {object[]} */ list) => (list.length > 0 ? list.map((fields) => writeFields(schema, fields)) : undefined),
});

const FRAME_SCHEMA = schemaOf(
  [FORMS.text, TEXT_KEYS],
  [FORMS.number, NUMBER_KEYS],
  [FORMS.numeral, NUMERAL_KEYS],
  [FORMS.flag, FLAG_KEYS],
  [FORMS.ack, { ack: 7 }],
  [FORMS.kind, { kind: 20 }],
  [listOf(schemaOf([FORMS.kind, { kind: 1 }], [FORMS.text, { to: 2 }], [FORMS.numeral, { seq: 3 }])), { refs: 37 }],
  [listOf(schemaOf([FORMS.text, { key: 1 }], [FORMS.number, { count: 2 }], [FORMS.flag, { own: 3 }])), { reactions: 78 }],
);

const TYPE_NAMES = new Map(Object.entries(FRAME_TYPES).map(([name, type]) => [type, name]));
const WITH_HEADER = new Set(["send", "deliver", "ack", "result", "entry", "edit", "append", "react", "unreact", "data", "stop", "restart"]);

/** @type {[flag: number, name: string, size: number][]} the numbers that may follow the id of a fixed header */
const HEADER_NUMBERS = [[1, "instance", 8], [2, "epoch", 8], [4, "timeout_ms", 4], [8, "code", 2], [16, "re", 8], [16, "re_instance", 8], [16, "fault", 4]];
/** @type {[bit: number, name: string][]} in the byte of the ack mode */
const HEADER_FLAGS = [[16, "once"], [32, "request"], [64, "keep"]];
const MAP_FOLLOWS = 128;
const IN_HEADER = new Set(["id", "ack", "kind", "to", "keep", "instance", "epoch", "timeout_ms", "code"]);
const LENGTH_BYTES = 4;

/** @type {(f: Frame) => Uint8Array} */
function bytesOfPayload({ payload, payload_b64: raw }) {
  if (raw) return raw instanceof RawPayload ? raw.bytes : fromBase64(raw);
  if (payload === undefined || payload === null) return new Uint8Array(); // Hermes would encode the word "undefined"
  return encoder.encode(typeof payload === "string" ? payload : JSON.stringify(payload));
}

/** @type {(out: number[], f: Frame) => void} appends what follows the type in a frame with a fixed header */
function putHeader(out, f) {
  const to = encoder.encode(text(f.to));
  if (to.length > 255) throw new Malformed("to: want at most 255 bytes");
  const more = writeFields(FRAME_SCHEMA, Object.fromEntries(Object.entries(f).filter(([name]) => !IN_HEADER.has(name))));
  let flags = 0;
  for (const [flag, name] of HEADER_NUMBERS) if (f[name]) flags |= flag;
  let mode = Number(FORMS.ack.write(f.ack ?? "none", "ack") ?? 0) | (more.size > 0 ? MAP_FOLLOWS : 0);
  for (const [bit, name] of HEADER_FLAGS) if (f[name]) mode |= bit;
  out.push(flags, mode, Number(FORMS.kind.write(f.kind ?? "client", "kind") ?? 0), to.length, 0, 0);
  putInteger(out, u64(f, "id"), 8);
  for (const [flag, name, size] of HEADER_NUMBERS) if (flags & flag) putInteger(out, u64(f, name), size);
  out.push(...to);
  if (more.size > 0) putCbor(out, more);
}

/**
 * Encodes a frame of a client, with its length. Throws Malformed if the binary form cannot express the frame.
 * @param {Frame} f
 * @returns {Uint8Array}
 */
export function encodeFrame(f) {
  if (!Object.hasOwn(FRAME_TYPES, f.type)) throw new Malformed(`type: the binary form has no ${JSON.stringify(f.type)}`);
  const head = [FRAME_TYPES[f.type]];
  const fixed = WITH_HEADER.has(f.type);
  if (fixed) putHeader(head, f);
  else putCbor(head, writeFields(FRAME_SCHEMA, f));
  const payload = fixed ? bytesOfPayload(f) : [];
  /** @type {number[]} */
  const length = [];
  putInteger(length, head.length + payload.length, LENGTH_BYTES);
  const bytes = new Uint8Array(LENGTH_BYTES + head.length + payload.length);
  bytes.set(length);
  bytes.set(head, LENGTH_BYTES);
  bytes.set(payload, LENGTH_BYTES + head.length);
  return bytes;
}

/**
 * Throws if the binary form cannot express a frame that the application has made.
 * @param {Frame} f
 */
export function checkBinary(f) {
  try {
    encodeFrame(f);
  } catch (err) {
    throw new ImrouteError(codes.bad_request, /** @type {Error} */ (err).message);
  }
}

/** @type {(body: Cursor, f: Frame) => void} reads what follows the type in a frame with a fixed header */
function readHeader(body, f) {
  const [flags, mode, kind, to, from, tenant] = body.take(6);
  const id = body.long();
  if (id) f.id = String(id);
  if (mode % 16) f.ack = FORMS.ack.read(mode % 16);
  if (kind) f.kind = FORMS.kind.read(kind);
  for (const [bit, name] of HEADER_FLAGS) if (mode & bit) f[name] = true;
  for (const [flag, name, size] of HEADER_NUMBERS) {
    const n = flags & flag && (size === 8 ? body.long() : body.integer(size));
    if (n) f[name] = size === 8 ? String(n) : n;
  }
  const isResult = f.type === "result";
  if (to) f.to = body.text(to);
  if (from) f[isResult ? "node" : "from"] = body.text(from);
  body.take(tenant);
  if (isResult ? body.left > 0 : mode & MAP_FOLLOWS) readFields(FRAME_SCHEMA, body.cbor(), f);
  if (body.left > 0) f.payload_b64 = new RawPayload(body.take(body.left));
}

/** Finds the frames of a node in binary messages, whose boundaries mean nothing. */
export class FrameStream {
  /** @type {Uint8Array[]} */
  #chunks = [];
  /** Bytes that have arrived, and have not been read. */
  waiting = 0;

  /** @param {Uint8Array} bytes */
  add(bytes) {
    this.#chunks.push(bytes);
    this.waiting += bytes.length;
  }

  /**
   * Returns the first bytes, which must have arrived. It joins the chunks only if the first one is too short.
   * @param {number} size
   */
  #peek(size) {
    if (this.#chunks[0].length < size) {
      const joined = new Uint8Array(this.waiting);
      let at = 0;
      for (const chunk of this.#chunks) {
        joined.set(chunk, at);
        at += chunk.length;
      }
      this.#chunks = [joined];
    }
    return this.#chunks[0].subarray(0, size);
  }

  /**
   * Removes the first bytes, and returns them.
   * @param {number} size at least 1, and at most waiting
   */
  take(size) {
    const bytes = this.#peek(size);
    this.waiting -= size;
    if (size < this.#chunks[0].length) this.#chunks[0] = this.#chunks[0].subarray(size);
    else this.#chunks.shift();
    return bytes;
  }

  /**
   * Returns the next frame if all of it has arrived. It skips frames of unknown types.
   * @returns {Frame | undefined}
   */
  next() {
    while (this.waiting >= LENGTH_BYTES) {
      const size = LENGTH_BYTES + new Cursor(this.#peek(LENGTH_BYTES)).integer(LENGTH_BYTES);
      if (size > MAX_FRAME) throw new Malformed(`a frame of ${size} bytes`);
      if (size > this.waiting) break;
      const body = new Cursor(this.take(size));
      body.take(LENGTH_BYTES);
      const type = TYPE_NAMES.get(body.integer(1));
      if (!type) continue;
      const f = { type };
      if (WITH_HEADER.has(type)) readHeader(body, f);
      else readFields(FRAME_SCHEMA, body.cbor(), f);
      return f;
    }
    return undefined;
  }
}
