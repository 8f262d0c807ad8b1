// @ts-check
// Writes a stored message that grows. Whenever a piece has its result, all that was written meanwhile
// goes out as the next one.

/** @import { Conversation, Environment, Payload, Stream, StreamOptions } from "../imroute.js" */
/** @import { Frame, Link } from "./types.js" */
import { badName } from "./checks.js";
import { codes } from "./codes.js";
import { ImrouteError } from "./errors.js";
import { number, payloadBytes, text } from "./frames.js";
import { randomID } from "./ids.js";

const STREAM_ALIVE = 1_000; // between two signs of life, whose results tell of a stop
const PIECE_RETRY_MIN = 50;
const PIECE_RETRY_MAX = 1_000;

/** Results after which a piece is sent again. The cluster ignores bytes that it has already. */
const PASSING = new Set([codes.timeout, codes.unavailable, codes.unknown, codes.overloaded, codes.rate_limited]);

/**
 * Returns the fields that make a send frame open a stream.
 * @param {StreamOptions} options
 */
export function openingOf({ exclusive, stoppableBy }) {
  if (stoppableBy !== undefined && stoppableBy !== "*" && (typeof stoppableBy !== "string" || badName(stoppableBy))) {
    throw new ImrouteError(codes.bad_request, 'stoppableBy: want a user, or "*" for all readers');
  }
  return { open: true, author: randomID(), exclusive: exclusive ? true : undefined, stoppable_by: stoppableBy };
}

/**
 * @typedef {object} Opened
 * @property {Conversation} of
 * @property {string} seq
 * @property {Stream["claim"]} claim
 * @property {string} [author] if the stream is exclusive
 * @property {Stream["setData"]} setData
 */

export class StreamWriter {
  #link;
  #env;
  #message;
  #stored = 0; // bytes that the cluster has confirmed
  #size = 0; // bytes that were written
  /** @type {Uint8Array[]} written since the last piece was made */
  #pending = [];
  #half = ""; // a surrogate whose other half may come with the next write
  /** @type {{end: true, incomplete?: true} | null} the fields of the last piece */
  #ending = null;
  #failure = new AbortController();
  /** @type {Error | null} */
  #error = null;
  #idle = false; // #run waits for something to send
  #wake = () => {}; // ends the present wait of #run

  /**
   * @param {Link} link
   * @param {Environment} env
   * @param {Opened} opened
   * @param {AbortSignal} [signal]
   */
  constructor(link, env, { of, seq, author, claim, setData }, signal) {
    this.#link = link;
    this.#env = env;
    this.#message = { ...of, seq, author };
    const won = claim === "won";
    if (author && !won) this.fail(new ImrouteError(codes.not_author, `this client is not the author of the streamed message: the claim is ${claim}`));
    const abort = () => this.fail(new ImrouteError(codes.timeout, "aborted", { cause: signal?.reason }));
    if (signal?.aborted) abort();
    signal?.addEventListener("abort", abort);
    /** Resolves when the message is whole, or the stream has failed. */
    this.done = this.#run().then(() => signal?.removeEventListener("abort", abort));
    /** @type {Stream} */
    this.api = Object.freeze({
      with: Object.freeze(of),
      seq,
      claim,
      won,
      signal: this.#failure.signal,
      write: this.#write.bind(this),
      end: () => this.#end({ end: true }),
      fail: () => this.#end({ end: true, incomplete: true }),
      setData,
    });
  }

  /** @param {Error} error */
  fail(error) {
    this.#error ??= error;
    this.#failure.abort(this.#error);
    this.#wake();
  }

  /** @param {Payload} payload */
  #write(payload) {
    if (this.#error) throw this.#error;
    if (this.#ending) throw new ImrouteError(codes.bad_request, "the streamed message has ended");
    if (typeof payload === "string") {
      const joined = this.#half + payload;
      const whole = joined.replace(/[\ud800-\udbff]$/, "");
      this.#add(payloadBytes(whole));
      this.#half = joined.slice(whole.length);
    } else {
      const bytes = payloadBytes(payload).slice(); // the caller may reuse its buffer
      this.#addHalf();
      this.#add(bytes);
    }
  }

  /** Gives up waiting for the other half of a surrogate pair. */
  #addHalf() {
    const half = this.#half;
    this.#half = "";
    this.#add(payloadBytes(half));
  }

  /** @param {Uint8Array} bytes */
  #add(bytes) {
    const most = this.#link.maxPayload();
    if (this.#size + bytes.length > most) throw new ImrouteError(codes.too_large, `a streamed message has at most ${most} bytes`);
    if (bytes.length === 0) return;
    this.#size += bytes.length;
    this.#pending.push(bytes);
    if (this.#idle) this.#wake();
  }

  /** @param {{end: true, incomplete?: true}} ending */
  async #end(ending) {
    this.#addHalf();
    this.#ending ??= ending;
    if (this.#idle) this.#wake();
    await this.done;
    if (this.#error) throw this.#error;
  }

  async #run() {
    while (!this.#error) {
      if (this.#hasNoNews()) {
        this.#idle = true;
        await this.#sleep(STREAM_ALIVE);
        this.#idle = false;
      }
      const [piece, end] = [this.#takePending(), this.#ending];
      await this.#deliver({ type: "append", ...this.#message, offset: this.#stored, payload: piece, ...end });
      this.#stored += piece.length;
      if (end) return;
    }
  }

  #hasNoNews() {
    return this.#pending.length === 0 && !this.#ending && !this.#error;
  }

  #takePending() {
    const piece = new Uint8Array(this.#size - this.#stored);
    let at = 0;
    for (const bytes of this.#pending.splice(0)) {
      piece.set(bytes, at);
      at += bytes.length;
    }
    return piece;
  }

  /**
   * Repeats a piece until it is stored, or the stream has failed.
   * @param {Frame} frame
   */
  async #deliver(frame) {
    for (let pause = PIECE_RETRY_MIN; !this.#error; pause = Math.min(2 * pause, PIECE_RETRY_MAX)) {
      const result = await this.#attempt(frame);
      const code = result ? number(result.code) : codes.unknown;
      if (code === codes.ok || this.#error) return;
      if (!PASSING.has(code)) return this.fail(new ImrouteError(code, text(result?.text)));
      await this.#sleep(pause * (0.5 + this.#env.random() / 2));
    }
  }

  /**
   * @param {Frame} frame
   * @returns {Promise<Frame | null>} the result, if one came
   */
  #attempt(frame) {
    return new Promise((resolve) => {
      this.#wake = () => resolve(null);
      if (this.#link.session()) this.#link.askUrgently(frame, resolve);
      else resolve(null);
    });
  }

  /**
   * @param {number} ms
   * @returns {Promise<void>}
   */
  #sleep(ms) {
    return new Promise((resolve) => {
      const timer = this.#env.setTimeout(resolve, ms);
      this.#wake = () => {
        this.#env.clearTimeout(timer);
        resolve();
      };
    });
  }
}
