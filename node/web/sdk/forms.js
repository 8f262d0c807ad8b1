// @ts-check
// The two forms in which a WebSocket carries frames, and the choice between them.

/** @import { Form, Frame } from "./types.js" */
import { FrameStream, encodeFrame } from "./binary.js";
import { Malformed, number, payloadBytes, toBase64 } from "./frames.js";
import { BINARY_SUBPROTOCOL, MAX_FRAME, MAX_NODE_MESSAGE, SHARED_MESSAGE, SUBPROTOCOL } from "./limits.js";
import { byteLength, wellFormed } from "./utf8.js";

/**
 * Returns the subprotocols for a dial. JSON comes first for proxies that take the first offer.
 * @param {Function} WebSocket
 * @param {boolean} [binary]
 */
export function offerOf(WebSocket, binary = suitsBinary(WebSocket)) {
  return binary ? [SUBPROTOCOL, BINARY_SUBPROTOCOL] : SUBPROTOCOL;
}

/**
 * A class that has its own `send` and no `binaryType` of its own may expect text. React Native passes bytes to its
 * native half as base64, and decodes text slowly.
 * @param {Function} WebSocket
 */
function suitsBinary(WebSocket) {
  if (globalThis.navigator?.product === "ReactNative") return false;
  let sender = WebSocket.prototype;
  while (sender && !Object.hasOwn(sender, "send")) sender = Object.getPrototypeOf(sender);
  return Object.hasOwn(sender ?? {}, "binaryType");
}

/** @type {(ws: WebSocket) => Form} the form that the handshake has chosen */
export const formOf = (ws) => (ws.protocol === BINARY_SUBPROTOCOL ? new BinaryForm(ws) : new JsonForm(ws));

/**
 * Each WebSocket message costs a system call, and in a browser a call to another process. So only the first frame of a
 * burst leaves at once, and the others share messages, which leave in a microtask at the latest.
 * @implements {Form}
 */
class BinaryForm {
  #ws;
  #isInBurst = false;
  /** @type {Uint8Array<ArrayBuffer>[]} */
  #unsent = [];
  #unsentBytes = 0;
  #stream = new FrameStream();

  /** @param {WebSocket} ws */
  constructor(ws) {
    this.#ws = ws;
    ws.binaryType = "arraybuffer";
  }

  get hasRest() {
    return this.#stream.waiting > 0;
  }

  get isInsideLargeFrame() {
    return this.#stream.nextSize > Math.max(MAX_NODE_MESSAGE, this.#stream.waiting);
  }

  /** @param {Frame} f */
  check(f) {
    encodeFrame(f);
  }

  /** @param {Frame} f */
  send(f) {
    const frame = encodeFrame(f);
    if (this.#unsentBytes + frame.length > SHARED_MESSAGE) this.flush();
    this.#unsent.push(frame);
    this.#unsentBytes += frame.length;
    if (!this.#isInBurst || frame.length > SHARED_MESSAGE) this.flush();
    if (!this.#isInBurst) this.#beginBurst();
    return frame.length;
  }

  async #beginBurst() {
    this.#isInBurst = true;
    await undefined;
    this.#isInBurst = false;
    this.flush();
  }

  flush() {
    if (this.#unsent.length === 0) return;
    const message = joinFrames(this.#unsent, this.#unsentBytes);
    this.#unsent = [];
    this.#unsentBytes = 0;
    if (this.#ws.readyState === 1) this.#ws.send(message);
  }

  /** @param {ArrayBuffer | string} data */
  read(data) {
    if (typeof data === "string") throw new Malformed("a text message");
    this.#stream.add(new Uint8Array(data));
    return this.next();
  }

  next() {
    return this.#stream.next();
  }
}

/** @type {(frames: Uint8Array<ArrayBuffer>[], size: number) => Uint8Array<ArrayBuffer>} */
function joinFrames(frames, size) {
  if (frames.length === 1) return frames[0];
  const message = new Uint8Array(size);
  let at = 0;
  for (const frame of frames) {
    message.set(frame, at);
    at += frame.length;
  }
  return message;
}

/** @implements {Form} */
class JsonForm {
  #ws;
  #partsDue = 0; // WebSocket messages that are missing of a frame
  #parts = ""; // those that have come

  /** @param {WebSocket} ws */
  constructor(ws) {
    this.#ws = ws;
  }

  get isInsideLargeFrame() {
    return this.#partsDue > 0;
  }

  /** @param {Frame} f */
  send(f) {
    const message = JSON.stringify(forJson(f));
    this.#ws.send(message);
    return message.length;
  }

  /** @param {unknown} data */
  read(data) {
    if (typeof data !== "string") throw new Malformed("a binary message");
    let whole = data;
    if (this.#partsDue > 0) {
      this.#parts += data;
      if (this.#parts.length > MAX_FRAME) throw new Malformed("the parts of a frame do not end");
      if (--this.#partsDue > 0) return undefined;
      [whole, this.#parts] = [this.#parts, ""];
    }
    const f = JSON.parse(whole);
    if (f === null || typeof f !== "object" || typeof f.type !== "string") throw new Malformed("not a frame");
    if (f.type !== "pong" || !f.progress) return f;
    this.#partsDue = Math.floor(number(f.count));
    return undefined;
  }
}

/**
 * Returns a frame whose payload JSON can carry. A node reads at most twice the limit, so text with many escapes
 * travels as base64.
 * @param {Frame} f
 */
function forJson(f) {
  if (typeof f.payload === "string") {
    const payload = wellFormed(f.payload);
    const size = byteLength(payload);
    const escaped = size + JSON.stringify(payload).length - 2 - payload.length;
    if (escaped <= Math.ceil(size / 3) * 4) return { ...f, payload };
  } else if (!(f.payload instanceof Uint8Array)) {
    return f;
  }
  return Object.fromEntries(Object.entries(f).map(([name, v]) => (name === "payload" ? ["payload_b64", toBase64(payloadBytes(v))] : [name, v])));
}
