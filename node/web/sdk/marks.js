// @ts-check
// The read mark of one thread, from the call until the cluster has it.

/** @import { Client, Conversation } from "../imroute.js" */
/** @import { Core } from "./core.js" */
import { isAfter } from "./frames.js";
import { Reader } from "./reader.js";

export class ReadMark {
  pending = ""; // the highest seq without a final result
  #client;
  #with;
  #core;
  /** @type {{seq: string, done: Promise<void>} | null} */
  #sending = null;

  /**
   * @param {Client} client
   * @param {Conversation} of
   * @param {Core} core
   */
  constructor(client, of, core) {
    this.#client = client;
    this.#with = of;
    this.#core = core;
    const read = () => this.#send().then(() => () => {});
    this.retries = new Reader({ read, apply() {}, publish() {} }, client, core.env);
  }

  /**
   * @param {string} seq
   * @returns {Promise<void>} the outcome of the first attempt
   */
  set(seq) {
    if (this.#sending?.seq === seq) return this.#sending.done;
    if (isAfter(seq, this.pending)) this.#setPending(seq);
    const done = this.#send().finally(() => {
      if (this.#sending?.done !== done) return;
      this.#sending = null;
      if (this.pending) this.retries.want();
    });
    this.#sending = { seq, done };
    return done;
  }

  /** @param {string} seq */
  #setPending(seq) {
    this.pending = seq;
    this.#core.saved?.outboxChanged();
  }

  async #send() {
    if (this.#core.saved?.unconfirmed) await this.#core.saved.unconfirmed.promise;
    const seq = this.pending;
    if (!seq) return;
    const settled = () => seq === this.pending && this.#setPending("");
    try {
      await this.#client.markRead(this.#with, seq);
      settled();
    } catch (err) {
      if (Object(err).class === "final" && !this.#client.error) settled();
      throw err;
    }
  }
}
