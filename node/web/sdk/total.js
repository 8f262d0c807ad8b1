// @ts-check
// The user's total unread count, for an inbox that has not loaded all conversations. Nodes push no
// total, so it is read again after all news that may change it.

/** @import { Client, Environment } from "../imroute.js" */
import { Reader } from "./reader.js";

const TOTAL_PAUSE = 250; // between two reads, because each one visits all of the user's conversations

export class UnreadTotal {
  /** @type {number | null} null until a node has said it */
  count = null;
  #client;
  #env;
  #lastRead = -Infinity;

  /**
   * @param {Client} client
   * @param {() => void} publish
   * @param {Environment} env
   */
  constructor(client, publish, env) {
    this.#client = client;
    this.#env = env;
    this.reader = new Reader({ read: () => this.#read(), apply() {}, publish }, client, env);
  }

  /** @returns {Promise<() => void>} */
  async #read() {
    const pause = this.#lastRead + TOTAL_PAUSE - this.#env.now();
    if (pause > 0) await new Promise((resolve) => this.#env.setTimeout(() => resolve(null), pause));
    this.#lastRead = this.#env.now();
    const count = await this.#client.unread();
    return () => (this.count = count);
  }
}
