// @ts-check
// Each new session asks for the live messages to many that the client has missed.

/** @import { Core } from "./core.js" */
/** @import { Frame } from "./types.js" */
import { text } from "./frames.js";

/**
 * The ticket names a place in what the node has written, and the count says how far the client has read
 * from there. Only an answer replaces them, so a return that breaks before its answer is simply repeated.
 * The node cannot know of a gap that no ticket covers, so the client reports that one by itself.
 */
export class Resume {
  #core;
  #ticket = "";
  #received = 0;
  #stored = 0;
  #due = false; // the present session has yet to ask; that of an id which is handed over never does
  #sessions = 0;
  #owesGap = false; // it is reported after the joins, because a reload must not precede them

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
  }

  /** @param {Frame} welcome */
  welcomed(welcome) {
    this.#due = welcome.resume === true;
    this.#sessions++;
  }

  /**
   * Asks once the new session has written its joins and its sync, and the former one is read to its end. Until then,
   * the former node keeps collecting, also for the persistent groups that only the sync joins.
   */
  ask() {
    if (!this.#due || this.#core.session()?.phase !== "current" || this.#core.delaysSync) return;
    this.#due = false;
    if (this.#ticket) this.#core.write({ type: "resume", ticket: this.#ticket, received: String(this.#received), count: this.#stored + 1 });
    else this.#core.write({ type: "resume" });
  }

  /** @param {boolean} isStored whether the message to many has a position */
  count(isStored) {
    if (isStored) this.#stored++;
    else this.#received++;
  }

  /** @param {Frame} f an answer, which the node may also send unasked */
  answered(f) {
    const hadTicket = this.#ticket !== "";
    const gap = f.gap === true || (!hadTicket && this.#sessions > 1);
    this.#ticket = text(f.ticket);
    this.#received = this.#stored = 0;
    if (hadTicket || gap) this.#report(gap);
  }

  oweGap() {
    this.#owesGap = true;
  }

  checkRejoined() {
    if (!this.#owesGap || !this.#core.session() || this.#core.groups.all.some((m) => m.asking)) return;
    this.#owesGap = false;
    this.#report(true);
  }

  /** @param {boolean} gap */
  #report(gap) {
    const core = this.#core;
    if (core.stopping()) return;
    const hasOnlyViews = core.inbox !== undefined && !core.events.has("message"); // they read everything again by themselves
    if (gap && !core.events.has("resume") && !hasOnlyViews) core.connector.logGap();
    core.emit("resume", gap);
  }
}
