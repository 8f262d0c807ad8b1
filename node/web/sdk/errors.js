// The errors of this SDK, and how exceptions of the application are shown.

import { codeClass, codeName, codes } from "./codes.js";

export class ImrouteError extends Error {
  constructor(code, text = "", options) {
    super(text ? `${codeName(code)}: ${text}` : codeName(code), options);
    this.name = "ImrouteError";
    this.code = code;
    this.reason = codeName(code);
    this.class = codeClass(code);
    this.text = text;
    this.result = undefined;
  }
}

/**
 * The answer to a request whose handler failed. Requester and handler agree on the meaning of code,
 * never 0.
 */
export class Fault extends Error {
  constructor(code, text = "", options) {
    if (!Number.isInteger(code) || code < 1 || code >= 2 ** 32) throw new RangeError(`fault ${code}: want a whole number from 1 to 4294967295`);
    super(text ? `fault ${code}: ${text}` : `fault ${code}`, options);
    this.name = "Fault";
    this.code = code;
    this.text = text;
  }
}

/** Codes of faults that this client answers with. */
export const faults = Object.freeze({ internal: 1, busy: 2, gone: 3 });

/**
 * Returns the error for an answer with a fault. Two faults answer in place of a handler.
 * @param {number} fault
 * @param {string} text
 * @param {boolean} repeated more than one session has taken the request, so an earlier holder may have handled it
 * @returns {Error}
 */
export function errorOfFault(fault, text, repeated) {
  if (fault === 90) return new ImrouteError(repeated ? codes.unknown : codes.unavailable, text);
  if (fault === 91) return new ImrouteError(codes.unknown, text);
  return new Fault(fault, text);
}

export const FAILED = Symbol("a listener threw");

/** Shows an exception of the application, which does not end the client. */
export function complain(err) {
  if (typeof globalThis.reportError === "function") globalThis.reportError(err);
  else console.error(err);
}

export const isPromise = (r) => typeof r?.then === "function";

/** Calls a function of the application, and shows what it throws. */
export function tell(f, news) {
  try {
    const r = f(news);
    if (isPromise(r)) r.then(undefined, complain);
    return r;
  } catch (err) {
    complain(err);
    return FAILED;
  }
}
