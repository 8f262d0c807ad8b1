// @ts-check
// Keeps a view of the store current: one read at a time, and again after failures.

/** @import { Client, Environment, ImrouteError as Failure } from "../imroute.js" */
/** @import { News } from "./types.js" */
import { withResolvers } from "./environment.js";
import { ImrouteError, complain } from "./errors.js";
import { RETRY_MAX, RETRY_MIN } from "./limits.js";

/**
 * A view has two sources. News changes it at once where the outcome is certain, and otherwise asks for
 * a read. A read may return an older state than the news that came meanwhile, so that news is
 * applied a second time. Applying news that a state already includes must do no harm.
 *
 * @typedef {object} View
 * @property {(signal: AbortSignal) => Promise<() => void>} read reads what is due, and returns a function that installs it
 * @property {(news: News) => void} apply
 * @property {() => void} publish
 */

export class Reader {
  /** @type {Failure | null} why the last read failed */
  error = null;
  current = false; // the last read has brought an answer, and no restart has followed
  #view;
  #client;
  #env;
  /** @type {{promise: Promise<Failure | null>, resolve(error: Failure | null | Promise<Failure | null>): void} | null} */
  #wanted = null;
  #running = false;
  /** @type {AbortController | undefined} of the last read */
  #cancel;
  /** @type {News[] | null} */
  #meanwhile = null;
  #pause = RETRY_MIN;
  /** @type {unknown} */
  #timer = null;

  /**
   * @param {View} view
   * @param {Client} client
   * @param {Environment} env
   */
  constructor(view, client, env) {
    this.#view = view;
    this.#client = client;
    this.#env = env;
  }

  /** @param {News} news */
  hear(news) {
    this.#meanwhile?.push(news);
    this.#view.apply(news);
    this.#view.publish();
  }

  /**
   * Asks for a read that begins after this call.
   * @returns {Promise<Failure | null>} its outcome
   */
  want() {
    const wanted = (this.#wanted ??= withResolvers());
    if (!this.#running) this.#run();
    return wanted.promise;
  }

  /** Like want, but discards the read in progress. Its callers get the outcome of the new one. */
  restart() {
    this.current = false;
    this.#cancel?.abort();
    return this.want();
  }

  /** @param {() => void} install shows what the read in progress has brought so far */
  installPart(install) {
    if (this.#cancel?.signal.aborted) return;
    install();
    for (const news of this.#meanwhile ?? []) this.#view.apply(news);
    this.#view.publish();
  }

  /** Cancels the next attempt after a failure. */
  rest() {
    if (this.#timer !== null) this.#env.clearTimeout(this.#timer);
    this.#timer = null;
  }

  async #run() {
    this.#running = true;
    await null; // news that comes together shares a read
    while (this.#wanted) {
      const { resolve } = this.#wanted;
      this.#wanted = null;
      const { signal } = (this.#cancel = new AbortController());
      await this.#readOnce(signal);
      this.#view.publish();
      resolve(signal.aborted ? this.want() : this.error);
    }
    this.#running = false;
  }

  /** @param {AbortSignal} signal */
  async #readOnce(signal) {
    this.rest();
    /** @type {News[]} */
    const meanwhile = [];
    this.#meanwhile = meanwhile;
    try {
      const install = await this.#view.read(signal);
      if (signal.aborted) return;
      install();
      this.current = true;
      for (const news of meanwhile) this.#view.apply(news);
      this.error = null;
      this.#pause = RETRY_MIN;
    } catch (err) {
      if (!signal.aborted) this.#failed(err);
    } finally {
      this.#meanwhile = null;
    }
  }

  /** @param {unknown} err */
  #failed(err) {
    if (!(err instanceof ImrouteError)) return complain(err);
    this.current = err.reason === "forbidden";
    if (err.message !== this.error?.message) this.error = /** @type {Failure} */ (err);
    if (err.class === "final" || this.#client.error) return; // news or the next login may ask again
    this.#timer = this.#env.setTimeout(() => this.want(), this.#pause * (0.5 + this.#env.random() / 2));
    this.#pause = Math.min(2 * this.#pause, RETRY_MAX);
  }
}
