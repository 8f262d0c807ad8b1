// @ts-check
// What driver.mjs needs from a browser. Its lines pass through a WebSocket to the server of its page,
// which is node/internal/test/kit/scenario/browserdriver.

const socket = new WebSocket("/lines");
await new Promise((resolve) => socket.addEventListener("open", resolve));

export const HolderDriver = null;

/** @type {string[]} */
export const args = [];

export const settle = () => new Promise((resolve) => setTimeout(resolve));

/** @param {string} line */
export const writeLine = (line) => socket.send(line);

/** @param {(line: string) => void} take */
export const readLines = (take) => socket.addEventListener("message", (event) => take(event.data));
