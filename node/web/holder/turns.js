// @ts-check
// Lets the handlers of a fenced holder take turns with the event loop, which renews the lease.

import { setImmediate } from "node:timers";

const TURN = 20; // ms after which no further handler begins

/**
 * One read from the socket can bring thousands of calls. If all began at once, no ping would leave and no pong
 * would be read until the last had ended. So the application's code begins only while the present turn of the
 * event loop is short, and otherwise waits for a later one, in order. A handler that returns a promise may do
 * its work in microtasks, so those run before the next handler begins.
 */
export class Turns {
  /** @type {number | undefined} */
  #began;
  #inMicrotasks = false;
  /** @type {Set<{run(): void}>} */
  #waiting = new Set();

  /**
   * Reports whether a handler may begin now. Otherwise, work is run when one may.
   * @param {{run(): void}} work
   */
  admit(work) {
    if (this.#hasTime()) return true;
    this.#waiting.add(work);
    return false;
  }

  /** @returns {Promise<void>} resolves when a handler may begin */
  next() {
    return new Promise((resolve) => {
      const run = () => {
        this.awaitMicrotasks();
        resolve();
      };
      if (this.admit({ run })) run();
    });
  }

  awaitMicrotasks() {
    if (this.#inMicrotasks) return;
    this.#inMicrotasks = true;
    const resume = () => {
      this.#inMicrotasks = false;
      this.#runWaiting();
    };
    queueMicrotask(() => process.nextTick(resume)); // such a tick follows the last microtask
  }

  #hasTime() {
    if (this.#began === undefined) {
      this.#began = performance.now();
      setImmediate(() => {
        this.#began = undefined;
        this.#runWaiting();
      });
    }
    return !this.#inMicrotasks && performance.now() - this.#began < TURN;
  }

  #runWaiting() {
    for (const work of this.#waiting) {
      if (!this.#hasTime()) return;
      this.#waiting.delete(work);
      work.run();
    }
  }
}
