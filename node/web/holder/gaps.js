// @ts-check
// Logs the gaps that the application does not handle.

/** @import { Log } from "./index.js" */

const GATHER_FOR = 1_000;

/** A node's crash is a gap for each id, so the ids of one second share a line. */
export class Gaps {
  #log;
  #count = 0;

  /** @param {Log} log */
  constructor(log) {
    this.#log = log;
  }

  /** @param {string} id */
  add(id) {
    if (this.#count++ === 0) setTimeout(() => this.#report(id), GATHER_FOR);
  }

  /** @param {string} first */
  #report(first) {
    const ids = this.#count > 1 ? `${first} and ${this.#count - 1} more` : first;
    this.#count = 0;
    this.#log.warn(`imroute: ${ids}: messages may be missing; listen for the event "resume" to reload the state`);
  }
}
