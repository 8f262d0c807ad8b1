// @ts-check
// The lease of a fenced connection.

const MARGIN = 300; // ms by which the holder stops before the node's count ends

/**
 * A lease counts from the sending of its ping, and the node counts from the receipt, so the holder
 * always stops first. It runs on two clocks, and ends as soon as one of them says so: the monotonic
 * clock of Node.js stands still while the machine sleeps, and the wall clock can be set back.
 */
export class Lease {
  #end = 0; // on the monotonic clock; 0: none was granted yet
  #wallEnd = 0;
  /** @type {Map<number, number>} the wall clock at each ping that has no pong yet */
  #requests = new Map();
  /** @type {NodeJS.Timeout | undefined} */
  #timer;
  #onExpiry;

  /** @param {() => void} onExpiry */
  constructor(onExpiry) {
    this.#onExpiry = onExpiry;
  }

  get granted() {
    return this.#end > 0;
  }

  get expired() {
    return this.granted && (performance.now() >= this.#end || Date.now() >= this.#wallEnd);
  }

  /** Returns the field sent for a ping that leaves now. */
  request() {
    const sent = sentNow();
    this.#requests.set(sent, Date.now());
    return String(sent);
  }

  /**
   * Takes the fields of a pong, which may be absent.
   * @param {number} sent
   * @param {number} length
   */
  renew(sent, length) {
    const wall = this.#requests.get(sent);
    for (const earlier of this.#requests.keys()) if (earlier <= sent) this.#requests.delete(earlier);
    const end = sent + length - MARGIN;
    if (wall === undefined || !(end > Math.max(this.#end, performance.now()))) return;
    this.#end = end;
    this.#wallEnd = wall + length - MARGIN;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(this.#onExpiry, end - performance.now());
  }

  end() {
    clearTimeout(this.#timer);
  }
}

/**
 * The holder's clock, for the field sent.
 * @returns {number}
 */
export function sentNow() {
  return Math.max(1, Math.floor(performance.now()));
}
