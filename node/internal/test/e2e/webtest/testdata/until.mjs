// @ts-check
// Waiting for a condition, for the scripts that use real nodes.

import { setTimeout as pause } from "node:timers/promises";

export const PATIENCE = 90_000;

/**
 * Repeats f until it throws no more.
 * @template T
 * @param {() => T} f
 * @returns {Promise<Awaited<T>>}
 */
export async function until(f) {
  for (const end = Date.now() + PATIENCE; ; await pause(10)) {
    try {
      return await f();
    } catch (err) {
      if (Date.now() > end) throw err;
    }
  }
}
