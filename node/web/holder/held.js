// @ts-check
// A held id as the application sees it. index.d.ts documents it.

/** @import { Config, ImrouteError } from "../imroute.js" */
/** @import { Holding } from "./holding.js" */
import { Client } from "../imroute.js";
import { Logins } from "./logins.js";

/** Client has these as getters, which its types show as fields. */
const Base = /** @type {new (config: Config, connector: Function) => Pick<Client, "id" | "pending" | "state"> & {request(...args: any[]): Promise<unknown>}} */ (Client);

export class Held extends Base {
  #holding;

  /**
   * @param {Config} config
   * @param {Holding} holding
   */
  constructor(config, holding) {
    super(config, (/** @type {import("../sdk/core.js").Core} */ core) => (holding.logins = new Logins(core, holding)));
    this.#holding = holding;
  }

  get ready() {
    return this.#holding.ready;
  }

  get epoch() {
    return this.#holding.epoch;
  }

  get signal() {
    return this.#holding.signal;
  }

  get done() {
    return this.#holding.done;
  }

  /** @returns {ImrouteError | null} */
  get error() {
    return this.#holding.error;
  }

  get unfinished() {
    return this.#holding.unfinished;
  }

  /** @param {any[]} args */
  request(...args) {
    return this.#holding.awaitAnswer(super.request(...args));
  }

  release() {
    this.#holding.release();
  }

  close() {
    this.release();
    return this.done;
  }
}
