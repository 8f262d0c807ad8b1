// @ts-check
// Checks the options that several parts of a holder take.

/**
 * @param {string} name
 * @param {number} ms
 * @param {number} most
 */
export function checkTime(name, ms, most) {
  if (typeof ms !== "number" || !(ms >= 1 && ms <= most)) throw new RangeError(`${name} is ${ms}: want 1 to ${most} ms`);
}
