// @ts-check
// How a Client comes to use a holder's sockets.

/** @import { Environment } from "../imroute.js" */
/** @import { Socket } from "./types.js" */

/**
 * @param {(url: string, protocol: string) => Socket} dial takes the place of `new WebSocket`
 * @param {number} pingEvery the time between the client's pings, in place of its own schedule
 * @returns {Partial<Environment> & {pingEvery: number}}
 */
export function environmentOf(dial, pingEvery) {
  /** @type {any} a constructor may return another object */
  const WebSocket = function (/** @type {string} */ url, /** @type {string} */ protocol) {
    return dial(url, protocol);
  };
  return { WebSocket, pingEvery };
}
