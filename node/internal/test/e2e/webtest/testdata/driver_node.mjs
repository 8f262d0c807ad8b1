// @ts-check
// What driver.mjs needs from Node.js.

import { createInterface } from "node:readline";

export { setImmediate as settle } from "node:timers/promises";
export { HolderDriver } from "./holder_driver.mjs";

export const args = process.argv;

/** @param {string} line */
export const writeLine = (line) => process.stdout.write(`${line}\n`);

/** @param {(line: string) => void} take */
export async function readLines(take) {
  for await (const line of createInterface({ input: process.stdin })) take(line);
  process.exit();
}
