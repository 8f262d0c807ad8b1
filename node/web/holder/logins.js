// @ts-check
// When a held id logs in. The holder decides where.

/** @import { Core } from "../sdk/core.js" */
/** @import { Connector, Ending } from "../sdk/types.js" */
/** @import { Holding } from "./holding.js" */
/** @import { TokenSource } from "./index.js" */
import { codes } from "../imroute.js";
import { SeenByID } from "./seen.js";
import { Slot } from "./slot.js";

/**
 * The client of a held id has this in place of addresses, WebSockets and a heartbeat. It repeats messages,
 * joins its groups again and syncs as any client does.
 * @implements {Connector}
 */
export class Logins {
  #core;
  #holding;
  /** @type {SeenByID | undefined} */
  #seen;
  #hadToken = false;
  #hadBadToken = false;
  #awaitsCapacity = false;

  /**
   * @param {Core} core
   * @param {Holding} holding
   */
  constructor(core, holding) {
    this.#core = core;
    this.#holding = holding;
  }

  get seen() {
    return (this.#seen ??= new SeenByID(this.#holding.context.seen));
  }

  get sessions() {
    return this.#core.sessions;
  }

  get core() {
    return this.#core;
  }

  connect() {
    return this.#holding.ready;
  }

  /**
   * The first token is fetched in the async context of hold(), retries included, because tokenSource may read
   * an AsyncLocalStorage. Logins that a node causes come in bursts, so the queue paces their tokens.
   */
  login() {
    this.#awaitsCapacity = false;
    const slot = new Slot(this.#core, this.#holding);
    this.#holding.context.uplinks.enqueue(slot);
    this.sessions.begin(slot);
    if (!this.#hadToken && !this.sessions.welcomed && !this.#holding.startedBy) slot.askForToken();
  }

  /** Logs in elsewhere while the present slot works. */
  relocate() {
    if (this.sessions.error || this.sessions.loggingIn) return;
    this.sessions.leaving = codes.draining;
    this.sessions.failures = 0;
    this.login();
  }

  /** The holder has a further connection, so the pause that a full node has asked for is over. */
  capacityAdded() {
    if (this.#awaitsCapacity && !this.sessions.error) this.login();
  }

  /** @param {Slot} slot */
  askTokenSource(slot) {
    const source = /** @type {TokenSource} */ (/** @type {unknown} */ (this.#core.cfg.tokenSource));
    return source(this.#core.id, {
      get signal() {
        return slot.signal; // it costs more than a login, and most sources never ask
      },
    });
  }

  /** @param {Slot} slot */
  welcomed(slot) {
    this.#hadBadToken = false;
    this.#holding.welcomed(slot);
  }

  /** @param {Slot} slot */
  readHeld(slot) {
    slot.run();
  }

  /** @param {Slot} slot */
  close(slot) {
    slot.close();
  }

  /** @type {(slot: Slot, e: Ending, wasCurrent: boolean) => void} */
  ended(slot, e, wasCurrent) {
    const { sessions } = this;
    if (sessions.classify(slot, e, !this.#hadBadToken) === "final" || (this.#holding.fenced && slot.up)) {
      sessions.stop(e);
      return sessions.reportClosed(e, false, 0);
    }
    if (wasCurrent && sessions.loggingIn) return sessions.continueLogin(slot, e);
    this.#hadToken ||= slot.wasAdmitted;
    this.#hadBadToken ||= e.told && e.code === codes.bad_token;
    this.#awaitsCapacity = slot.foundFull;
    const after = slot.foundFull && this.#holding.context.uplinks.hasCapacity ? 0 : sessions.pause(e.retry);
    sessions.dueAt = performance.now() + after;
    if (!sessions.current) sessions.reportClosed(e, true, after);
  }

  get hasHandler() {
    return this.#holding.hasHandler;
  }

  /** @type {Connector["observe"]} */
  observe(type, event) {
    if (type === "message") this.#holding.received(/** @type {import("../imroute.js").Message} */ (event));
    else if (type === "state") this.#holding.stateChanged(/** @type {import("../imroute.js").State} */ (event));
  }

  logGap() {
    this.#holding.context.gaps.add(this.#core.id);
  }

  finish() {
    this.#seen?.end();
    queueMicrotask(() => this.#holding.clientEnded());
  }
}
