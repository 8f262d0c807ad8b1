// @ts-check
// The errors with which a handler says what is to become of its job. index.d.ts documents them.

const MAX_PAUSE = 30 * 24 * 60 * 60 * 1000;
const MAX_CAUSES = 16; // a chain of causes may be a cycle

export class PermanentError extends Error {
  name = "PermanentError";
}

export class RetryAfterError extends Error {
  name = "RetryAfterError";

  /**
   * @param {number} pause
   * @param {string} [message]
   * @param {ErrorOptions} [options]
   */
  constructor(pause, message, options) {
    if (typeof pause !== "number" || Number.isNaN(pause)) throw new TypeError(`pause is ${pause}: want milliseconds`);
    super(message, options);
    this.pause = Math.min(Math.max(Math.ceil(pause), 1), MAX_PAUSE);
  }
}

/**
 * Returns the fields of the step end for such an error, also if it is the cause of another one.
 * @param {unknown} err
 * @returns {{claim: string} | {retry_ms: number} | undefined}
 */
export function decisionOf(err) {
  for (let depth = 0; err instanceof Error && depth < MAX_CAUSES; depth++, err = err.cause) {
    if (err instanceof PermanentError) return { claim: "failed" };
    if (err instanceof RetryAfterError) return { retry_ms: err.pause };
  }
  return undefined;
}
