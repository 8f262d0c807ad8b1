// @ts-check
// The binary form of frames. The other modules see the objects of the JSON form, whose payload may also be bytes.

/** @import { Schema } from "./cbor.js" */
/** @import { Frame } from "./types.js" */
import { Cursor, MAJOR, Writer } from "./cbor.js";
import { Malformed, fromBase64, numeral } from "./frames.js";
import { FLAG_KEYS, FRAME_TYPES, NUMBER_KEYS, NUMERAL_KEYS, TEXT_KEYS } from "./layout.js";
import { ACKS, KINDS, MAX_FRAME, MAX_HEADER, MAX_TOKEN } from "./limits.js";
import { byteLength } from "./utf8.js";

/**
 * How a field is converted. check takes it from an object: it returns what write needs, which is falsy for a field
 * that is left out, or it throws Malformed.
 * @typedef {object} FieldType
 * @property {(value: unknown) => unknown} read
 * @property {(fields: Record<string, any>, name: string) => any} check
 * @property {(checked: any) => void} write
 * @property {Schema} [schema]
 *
 * @typedef {{key: number, name: string, type: FieldType}} Field
 */

const frameWriter = new Writer();

/** @type {(value: unknown, name: string) => string} */
function checkText(value, name) {
  if (typeof value !== "string") throw new Malformed(`${name}: want a string`);
  return value;
}

/** @type {<T>(list: T[], writeItem: (item: T) => void) => void} */
function writeList(list, writeItem) {
  frameWriter.head(MAJOR.list, list.length);
  for (const item of list) writeItem(item);
}

/** @type {(fields: Record<string, any>, name: string, size?: number) => number} size is in bytes */
function checkInteger(fields, name, size = 4) {
  const n = fields[name] ?? 0;
  if (n !== n >>> 0 || (size < 4 && n >>> (8 * size) > 0)) throw new Malformed(`${name}: want a whole number of at most ${8 * size} bits`);
  return n;
}

/** @type {FieldType} */
const NUMBER_FIELD = { read: Number, check: checkInteger, write: (n) => frameWriter.head(MAJOR.number, n) };
/** @type {FieldType} */
const NUMERAL_FIELD = { read: String, check: numeral, write: (digits) => frameWriter.cborNumber(digits) };
/** @type {FieldType} */
const FLAG_FIELD = { read: Boolean, check: (fields, name) => fields[name], write: () => frameWriter.head(MAJOR.number, 1) };

/** @type {FieldType} a text, or a list of texts */
const TEXT_FIELD = {
  read: (value) => value,
  check(fields, name) {
    const value = fields[name] ?? "";
    return Array.isArray(value) ? value.length > 0 && value.map((item) => checkText(item, name)) : checkText(value, name);
  },
  write: (value) => (Array.isArray(value) ? writeList(value, TEXT_FIELD.write) : frameWriter.cborText(value)),
};

/** @type {(names: string[]) => FieldType} */
const oneOf = (names) => ({
  ...NUMBER_FIELD,
  read: (n) => names[Number(n)] ?? String(n),
  check(fields, name) {
    const index = names.indexOf(fields[name] ?? names[0]);
    if (index < 0) throw new Malformed(`${name}: want ${names.join(", ")}`);
    return index;
  },
});

const KIND_FIELD = oneOf([...KINDS]);
const ACK_FIELD = oneOf([...ACKS]);

/** @type {(type: FieldType, keys: Record<string, number>) => Field[]} */
const fieldsOfType = (type, keys) => Object.entries(keys).map(([name, key]) => ({ key, name, type }));
/** @type {(fields: Field[]) => Schema} */
const byKey = (fields) => new Map(fields.map((field) => [field.key, field]));
/** @type {(fields: Field[]) => Map<string, Field>} */
const byName = (fields) => new Map(fields.map((field) => [field.name, field]));

/** @type {(known: Map<string, Field>, object: object) => Field[] | undefined} those that have a value, if any */
function presentFields(known, object) {
  let present;
  for (const name in object) {
    const field = known.get(name);
    if (field?.type.check(object, name)) (present ??= []).push(field);
  }
  return present;
}

/** @type {(object: object, present?: Field[]) => void} */
function writeMap(object, present = []) {
  frameWriter.head(MAJOR.map, present.length);
  for (const { key, name, type } of present.sort((a, b) => a.key - b.key)) {
    frameWriter.head(MAJOR.number, key);
    type.write(type.check(object, name));
  }
}

/** @type {(...groups: Field[][]) => FieldType} */
function listOf(...groups) {
  const known = byName(groups.flat());
  return {
    schema: byKey(groups.flat()),
    read: (list) => (Array.isArray(list) ? list : []),
    check(fields, name) {
      const list = fields[name] ?? [];
      if (!Array.isArray(list)) throw new Malformed(`${name}: want an array`);
      return list.length > 0 && list;
    },
    write: (/** @type {object[]} */ list) => writeList(list, (item) => writeMap(item, presentFields(known, item))),
  };
}

const REFS_FIELD = listOf(fieldsOfType(KIND_FIELD, { kind: 1 }), fieldsOfType(TEXT_FIELD, { to: 2 }), fieldsOfType(NUMERAL_FIELD, { seq: 3 }));
const REACTIONS_FIELD = listOf(fieldsOfType(TEXT_FIELD, { key: 1 }), fieldsOfType(NUMBER_FIELD, { count: 2 }), fieldsOfType(FLAG_FIELD, { own: 3 }));

const FRAME_FIELDS = [
  fieldsOfType(TEXT_FIELD, TEXT_KEYS),
  fieldsOfType(NUMBER_FIELD, NUMBER_KEYS),
  fieldsOfType(NUMERAL_FIELD, NUMERAL_KEYS),
  fieldsOfType(FLAG_FIELD, FLAG_KEYS),
  fieldsOfType(ACK_FIELD, { ack: 7 }),
  fieldsOfType(KIND_FIELD, { kind: 20 }),
  fieldsOfType(REFS_FIELD, { refs: 37 }),
  fieldsOfType(REACTIONS_FIELD, { reactions: 78 }),
].flat();

const IN_HEADER = ["id", "ack", "kind", "to", "keep", "instance", "epoch", "timeout_ms", "code"];
const FIELDS_BY_KEY = byKey(FRAME_FIELDS);
const FIELDS_BY_NAME = byName(FRAME_FIELDS);
const FIELDS_AFTER_HEADER = byName(FRAME_FIELDS.filter(({ name }) => !IN_HEADER.includes(name)));

const TYPE_NUMBERS = new Map(Object.entries(FRAME_TYPES));
const TYPE_NAMES = new Map(Object.entries(FRAME_TYPES).map(([name, type]) => [type, name]));
const WITH_HEADER = new Set(["send", "deliver", "ack", "result", "entry", "edit", "append", "react", "unreact", "data", "stop", "restart"]);

const FLAG = { instance: 1, epoch: 2, timeout: 4, code: 8, answer: 16 }; // which numbers follow the id of a fixed header
const MODE = { ack: 15, once: 16, request: 32, keep: 64, map: 128 }; // the bits of the byte after those flags
const PREFIX = { slot: 45, bundle: 50 }; // they stand before the type
const LENGTH_BYTES = 4;

/** @type {(f: Frame, present?: Field[]) => void} a node ends the connection if the fields are too long */
function writeFields(f, present) {
  const start = frameWriter.size;
  writeMap(f, present);
  const size = frameWriter.size - start;
  const most = f.type === "login" || f.type === "renew" ? MAX_HEADER + MAX_TOKEN : MAX_HEADER;
  if (size > most) throw new Malformed(`${f.type}: the fields take ${size} bytes: want at most ${most}`);
}

/** @param {Frame} f */
function writeHeader(f) {
  const out = frameWriter;
  const to = checkText(f.to ?? "", "to");
  const toSize = byteLength(to);
  if (toSize > 255) throw new Malformed("to: want at most 255 bytes");
  const from = checkText(f.from ?? "", "from"); // of a message that a holder returns
  const fromSize = from ? byteLength(from) : 0;
  if (fromSize > 255) throw new Malformed("from: want at most 255 bytes");
  const more = presentFields(FIELDS_AFTER_HEADER, f);
  const isAnswer = f.re || f.re_instance || f.fault;
  const flags = (f.instance ? FLAG.instance : 0) | (f.epoch ? FLAG.epoch : 0) | (f.timeout_ms ? FLAG.timeout : 0) | (f.code ? FLAG.code : 0);
  const mode = (f.once ? MODE.once : 0) | (f.request ? MODE.request : 0) | (f.keep ? MODE.keep : 0) | (more ? MODE.map : 0);
  out.integer(flags | (isAnswer ? FLAG.answer : 0), 1);
  out.integer(mode | ACK_FIELD.check(f, "ack"), 1);
  out.integer(KIND_FIELD.check(f, "kind"), 1);
  out.integer(toSize, 1);
  out.integer(fromSize, 1);
  out.integer(0, 1); // the size of tenant
  out.long(numeral(f, "id"));
  if (f.instance) out.long(numeral(f, "instance"));
  if (f.epoch) out.long(numeral(f, "epoch"));
  if (f.timeout_ms) out.integer(checkInteger(f, "timeout_ms"), 4);
  if (f.code) out.integer(checkInteger(f, "code", 2), 2);
  if (isAnswer) {
    out.long(numeral(f, "re"));
    out.long(numeral(f, "re_instance"));
    out.integer(checkInteger(f, "fault"), 4);
  }
  out.text(to, toSize);
  if (from) out.text(from, fromSize);
  if (more) writeFields(f, more);
}

/** @param {Frame} f an application's own frame may have base64, or any JSON value */
function writePayload({ payload, payload_b64: base64 }) {
  if (typeof payload === "string") frameWriter.text(payload);
  else if (payload instanceof Uint8Array) frameWriter.bytes(payload);
  else if (payload !== undefined && payload !== null) frameWriter.text(JSON.stringify(payload));
  else if (base64) frameWriter.bytes(fromBase64(base64));
}

/** @param {Frame} f */
function writeSlots({ slot, to_slots: slots }) {
  if (slots) {
    frameWriter.integer(PREFIX.bundle, 1);
    frameWriter.integer(slots.length, 2);
    for (const number of slots) frameWriter.integer(number, 4);
  } else if (slot) {
    frameWriter.integer(PREFIX.slot, 1);
    frameWriter.integer(slot, 4);
  }
}

/**
 * Encodes a frame of a client, with its length. Throws Malformed if the binary form cannot express the frame.
 * @param {Frame} f
 * @returns {Uint8Array<ArrayBuffer>} a part of a larger buffer
 */
export function encodeFrame(f) {
  const type = TYPE_NUMBERS.get(f.type);
  if (!type) throw new Malformed(`type: the binary form has no ${JSON.stringify(f.type)}`);
  frameWriter.begin();
  writeSlots(f);
  frameWriter.integer(type, 1);
  if (WITH_HEADER.has(f.type)) {
    writeHeader(f);
    writePayload(f);
  } else {
    writeFields(f, presentFields(FIELDS_BY_NAME, f));
  }
  return frameWriter.finish();
}

/** @type {(body: Cursor, f: Frame) => void} */
function readMap(body, f) {
  if (body.cbor(FIELDS_BY_KEY, f) !== f) throw new Malformed("the fields of a binary frame are no map");
}

/** @type {(body: Cursor, f: Frame) => void} reads what follows the type in a frame with a fixed header */
function readHeader(body, f) {
  const flags = body.integer(1);
  const mode = body.integer(1);
  const kind = body.integer(1);
  const toSize = body.integer(1);
  const fromSize = body.integer(1);
  const tenantSize = body.integer(1);
  const id = body.long();
  if (id) f.id = String(id);
  if (mode & MODE.ack) f.ack = ACK_FIELD.read(mode & MODE.ack);
  if (mode & MODE.once) f.once = true;
  if (mode & MODE.request) f.request = true;
  if (mode & MODE.keep) f.keep = true;
  if (kind) f.kind = KIND_FIELD.read(kind);
  if (flags & FLAG.instance) f.instance = String(body.long());
  if (flags & FLAG.epoch) f.epoch = String(body.long());
  if (flags & FLAG.timeout) f.timeout_ms = body.integer(4);
  if (flags & FLAG.code) f.code = body.integer(2);
  if (flags & FLAG.answer) {
    const re = body.long();
    const instance = body.long();
    const fault = body.integer(4);
    if (re) f.re = String(re);
    if (instance) f.re_instance = String(instance);
    if (fault) f.fault = fault;
  }
  const isResult = f.type === "result";
  if (toSize) f.to = body.text(toSize);
  if (fromSize && isResult) f.node = body.text(fromSize);
  else if (fromSize) f.from = body.text(fromSize);
  body.skip(tenantSize);
  if (isResult ? body.left > 0 : mode & MODE.map) readMap(body, f);
  if (body.left > 0) f.payload = body.take(body.left);
}

/** @type {(body: Cursor) => Frame | undefined} nothing if its type is unknown */
function readFrame(body) {
  /** @type {Frame} */
  const f = { type: "" };
  const first = body.integer(1);
  if (first === PREFIX.slot) f.slot = body.integer(4);
  if (first === PREFIX.bundle) f.to_slots = Array.from({ length: body.integer(2) }, () => body.integer(4));
  const type = TYPE_NAMES.get(f.slot || f.to_slots ? body.integer(1) : first);
  if (!type) return undefined;
  f.type = type;
  if (WITH_HEADER.has(type)) readHeader(body, f);
  else readMap(body, f);
  return f;
}

/** Finds the frames of a node in binary messages, whose boundaries mean nothing. Large payloads share their memory. */
export class FrameStream {
  /** @type {Uint8Array[]} */
  #chunks = [];
  #at = 0; // in the first chunk
  /** Bytes that have arrived, and have not been read. */
  waiting = 0;

  /** @param {Uint8Array} bytes */
  add(bytes) {
    if (bytes.length > 0) this.#chunks.push(bytes);
    this.waiting += bytes.length;
  }

  /** The size that the next frame announces, with its length, or 0 if that has not arrived. */
  get nextSize() {
    return this.waiting < LENGTH_BYTES ? 0 : LENGTH_BYTES + this.#peek(LENGTH_BYTES).integer(LENGTH_BYTES);
  }

  /** @param {number} size of the next bytes, which must have arrived */
  #peek(size) {
    if (this.#at + size > this.#chunks[0].length) this.#join(size);
    return new Cursor(this.#chunks[0], this.#at, size);
  }

  /** @param {number} size of the next bytes, which get a chunk of their own */
  #join(size) {
    const chunks = this.#chunks;
    const joined = new Uint8Array(size);
    chunks[0] = chunks[0].subarray(this.#at);
    let used = 0;
    for (let filled = 0; filled < size; ) {
      const part = chunks[used].subarray(0, size - filled);
      joined.set(part, filled);
      filled += part.length;
      if (part.length === chunks[used].length) used++;
      else chunks[used] = chunks[used].subarray(part.length);
    }
    chunks.splice(0, used, joined);
    this.#at = 0;
  }

  /**
   * Returns the next frame if all of it has arrived. It skips frames of unknown types.
   * @returns {Frame | undefined}
   */
  next() {
    for (let size = this.nextSize; size > 0; size = this.nextSize) {
      if (size > MAX_FRAME) throw new Malformed(`a frame of ${size} bytes`);
      if (size > this.waiting) break;
      const body = this.#peek(size);
      this.waiting -= size;
      this.#at += size;
      if (this.#at === this.#chunks[0].length) {
        this.#chunks.shift();
        this.#at = 0;
      }
      body.skip(LENGTH_BYTES);
      const f = readFrame(body);
      if (f) return f;
    }
    return undefined;
  }
}
