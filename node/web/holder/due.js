// @ts-check
// Lets a running handler finish before its id asks for a move, which would give it only finishTimeout.

/** @import { Mailbox } from "./mailbox.js" */

/**
 * An id that is due to move. It waits for the handler that is running now. Later ones do not count, or a busy id would
 * never move, unless they follow a slow one. No further stored message begins meanwhile.
 */
export class Due {
  /** A handler has taken longer than finishTimeout since the id became due. */
  hadSlow = false;
  /** When the holder closes, on the monotonic clock, or 0. */
  closesAt = 0;

  #mailbox;
  #awaitsHandler = true;

  /** @param {Mailbox} mailbox */
  constructor(mailbox) {
    this.#mailbox = mailbox;
  }

  get waits() {
    const { running, next } = this.#mailbox;
    return this.#awaitsHandler && (running || (next !== undefined && !next.round));
  }

  /** @param {number} finishTimeout */
  handlerEnded(finishTimeout) {
    this.#awaitsHandler = performance.now() - this.#mailbox.began > finishTimeout;
    this.hadSlow ||= this.#awaitsHandler;
  }
}
