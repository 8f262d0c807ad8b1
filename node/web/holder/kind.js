// @ts-check
// Ids that start on demand.

/** @import { KindOptions, KindStats } from "./index.js" */
/** @import { Holding } from "./holding.js" */
import { checkTime } from "./check.js";
import { Work } from "./work.js";

const IDLE = 300_000;
const LIMIT = 10_000;
const NO_ATTEMPT_LIMIT = 2 ** 31 - 1;
const OPEN_TIMEOUT = 29_000; // the node waits for 30 s

export class Kind {
  prefix;
  /** The frame that declares the kind. */
  declaration;

  #open;
  #idle;
  #maxAttempts; // 0: the kind has no sync
  #freeTurns; // further calls of open that may run
  /** @type {(() => void)[]} ids that wait for their turn to open */
  #waiting = [];
  /** @type {Set<Holding>} */
  #ids = new Set();
  #counts = { starts: 0, failedStarts: 0, failures: 0, handled: 0, handlerTime: 0 };

  /**
   * @param {string} pattern
   * @param {KindOptions} options
   */
  constructor(pattern, { open, idle = IDLE, limit = LIMIT, maxOpening = limit, rebalance = false, sync = false, public: isPublic = false }) {
    if (typeof pattern !== "string" || !/^[^*/]+\*$/.test(pattern)) throw new TypeError('pattern: want the beginning of an id and a star, as in "room-*"');
    if (typeof open !== "function") throw new TypeError("open: want a function that returns the handlers of an id");
    if (typeof isPublic !== "boolean") throw new TypeError("public: want true or false");
    if (idle !== Infinity) checkTime("idle", idle, 2 ** 31 - 1);
    for (const [name, n] of Object.entries({ limit, maxOpening })) {
      if (!Number.isInteger(n) || n < 1 || n > 100_000) throw new RangeError(`${name} is ${n}: want 1 to 100000`);
    }
    const { maxAttempts = NO_ATTEMPT_LIMIT } = typeof sync === "object" ? sync : {};
    if (!Number.isInteger(maxAttempts) || maxAttempts < 1 || maxAttempts > NO_ATTEMPT_LIMIT) throw new RangeError(`maxAttempts is ${maxAttempts}: want 1 or more`);
    this.#maxAttempts = sync ? maxAttempts : 0;
    this.prefix = pattern.slice(0, -1);
    this.declaration = { type: "declare", to: pattern, limit, rebalance, ...(sync && { keep: true }), ...(isPublic && { public: true }) };
    this.#open = open;
    this.#idle = idle;
    this.#freeTurns = maxOpening;
  }

  get full() {
    return this.#ids.size >= this.declaration.limit;
  }

  /** @returns {KindStats} */
  get stats() {
    const waiting = [...this.#ids].reduce((sum, holding) => sum + holding.waiting, 0);
    return { ids: this.#ids.size, waiting, ...this.#counts };
  }

  /**
   * Opens an id once it is held, and releases it when it is idle.
   * @param {Holding} holding
   */
  async start(holding) {
    if (this.#maxAttempts) holding.work = new Work(holding.logins.core, this.#maxAttempts);
    try {
      await holding.ready;
    } catch {
      return; // another instance was faster, or will be asked
    }
    holding.counts = this.#counts;
    this.#ids.add(holding);
    holding.done.then(() => this.#ids.delete(holding));
    const late = setTimeout(() => holding.failed(new Error(`open took longer than ${OPEN_TIMEOUT / 1000} s`)), OPEN_TIMEOUT).unref();
    await this.#takeTurn();
    await holding.context.turns?.next();
    try {
      if (holding.owns()) await this.#load(holding);
    } catch (err) {
      holding.failed(err);
    }
    clearTimeout(late);
    this.#passTurn();
    if (this.#idle !== Infinity) this.#releaseWhenIdle(holding);
  }

  /** @param {Holding} holding */
  async #load(holding) {
    const held = /** @type {import("./index.js").Held} */ (/** @type {unknown} */ (holding.held));
    const lost = new Promise((resolve) => holding.signal.addEventListener("abort", resolve));
    const handlers = await Promise.race([this.#open(held), lost]); // an open that hangs must not keep its turn
    if (holding.error) return;
    if (typeof handlers !== "object" || handlers === null) throw new TypeError("open: want it to return the handlers of the id");
    holding.opened(handlers);
    this.#counts.starts++;
  }

  async #takeTurn() {
    if (this.#freeTurns > 0) this.#freeTurns--;
    else await new Promise((resolve) => this.#waiting.push(() => resolve(undefined)));
  }

  #passTurn() {
    const next = this.#waiting.shift();
    if (next) next();
    else this.#freeTurns++;
  }

  /** @param {Holding} holding */
  #releaseWhenIdle(holding) {
    /** @type {NodeJS.Timeout | undefined} */
    let timer;
    const check = () => {
      const left = holding.idle ? holding.lastActive + this.#idle - performance.now() : this.#idle;
      if (left > 0) timer = setTimeout(check, left);
      else holding.release();
    };
    check();
    holding.done.then(() => clearTimeout(timer));
  }
}
