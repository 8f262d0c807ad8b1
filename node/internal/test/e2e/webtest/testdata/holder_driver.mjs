// @ts-check
// The part of driver.mjs for the profile holder.

/** @import { Message } from "../../../../../web/imroute.js" */
/** @import { Handlers, Held } from "../../../../../web/holder/index.js" */
import { Holder, signer } from "../../../../../web/holder/index.js";

/** @typedef {Record<string, any>} Command */

export class HolderDriver {
  #holder;
  #report;
  #describe;
  /** @type {Map<string, Held>} */
  #ids = new Map();
  /** @type {Map<string, () => void>} lets the waiting handler of an id return */
  #resume = new Map();
  #fenced;

  /**
   * @param {Command} c a connect
   * @param {(event: string, fields?: object) => void} report
   * @param {(m: Message) => object} describe
   */
  constructor(c, report, describe) {
    const tokenSource = signer({ key: c.secret, claims: c.claims });
    const log = { warn() {}, error() {} }; // scenarios fail handlers on purpose
    this.#holder = new Holder({ addrs: c.urls, name: c.client, tokenSource, fenced: c.fenced, timeout: 60_000, log });
    this.#report = report;
    this.#describe = describe;
    this.#fenced = c.fenced;
  }

  /** @param {string} id */
  held(id) {
    const held = this.#ids.get(id);
    if (!held) throw new Error(`${id} was never held`);
    return held;
  }

  /** @type {Record<string, (c: Command) => unknown>} */
  commands = {
    connect: () => this.#holder.connect(),
    close: () => this.#holder.close(),
    hold: async (c) => {
      const held = this.#holder.hold(c.as, { ...this.#handlers(c.as), ifFree: c.ifFree, public: c.public, sync: c.sync ? {} : undefined, holdTimeout: 60_000 });
      await held.ready;
      this.#follow(held);
    },
    release: (c) => this.held(c.as).close(),
    resume: (c) => this.#resume.get(c.as)?.(),
    declare: (c) => this.#holder.declare(c.to, { public: c.public, open: (held) => this.#open(held) }),
  };

  /** @param {Held} held */
  #open(held) {
    this.#report("opened", { as: held.id });
    if (held.id.endsWith("-broken")) throw new Error("broken");
    this.#follow(held);
    return this.#handlers(held.id);
  }

  /** @param {Held} held */
  #follow(held) {
    this.#ids.set(held.id, held);
    held.on("resume", (gap) => this.#report("resume", { as: held.id, gap }));
    held.signal.addEventListener("abort", () => this.#report("lost", { as: held.id, reason: held.error?.reason }));
  }

  /**
   * @param {string} as
   * @returns {Handlers}
   */
  #handlers(as) {
    /** @param {Message} m */
    const onMessage = async (m) => {
      this.#report("message", { as, ...this.#describe(m) });
      if (m.text === "ask") m.reply("re: ask");
      if (m.text === "wait") await new Promise((resolve) => this.#resume.set(as, () => resolve(undefined)));
      if (m.text === "throw") throw new Error("as asked");
    };
    return this.#fenced ? { onMessage, onFinish: () => this.#report("finish", { as }), finishTimeout: 60_000 } : { onMessage };
  }
}
