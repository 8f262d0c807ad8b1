// What the client needs from its runtime.

import { probeByHTTP } from "./probes.js";

export const browser = () => ({
  WebSocket: globalThis.WebSocket,
  now: () => performance.now(),
  setTimeout: (f, ms) => globalThis.setTimeout(f, ms),
  clearTimeout: (t) => globalThis.clearTimeout(t),
  random: Math.random,
  origin: globalThis.location?.origin,
  probe: /\bGecko\/\d/.test(globalThis.navigator?.userAgent ?? "") ? probeByHTTP : undefined,
});

/** @returns {{promise: Promise<any>, resolve(value?: any): void, reject(error: unknown): void}} */
export function withResolvers() {
  const r = {};
  r.promise = new Promise((resolve, reject) => Object.assign(r, { resolve, reject }));
  return r;
}

export const NO_WEBSOCKET = "this runtime has no WebSocket: pass a class as environment: { WebSocket }";
