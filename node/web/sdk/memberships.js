// @ts-check
// The groups, or the services, that each new session joins again.

/** @import { Core } from "./core.js" */
/** @import { Frame, Membership } from "./types.js" */
import { checkTo } from "./checks.js";
import { codeClass, codes } from "./codes.js";
import { withResolvers } from "./environment.js";
import { ImrouteError } from "./errors.js";
import { NOTHING } from "./events.js";
import { number, text } from "./frames.js";
import { MAX_AFTER, MAX_GROUPS, RETRY_MIN } from "./limits.js";

export class Memberships {
  #core;
  #kind;
  /** @type {Map<string, Membership> | undefined} the wanted ones by name */
  #all;

  /**
   * @param {Core} core
   * @param {"group" | "service"} kind
   */
  constructor(core, kind) {
    this.#core = core;
    this.#kind = kind;
  }

  get size() {
    return this.#all?.size ?? 0;
  }
  get names() {
    return [...(this.#all?.keys() ?? NOTHING)];
  }
  get all() {
    return [...(this.#all?.values() ?? NOTHING)];
  }

  /** @param {string} name */
  get(name) {
    return this.#all?.get(name);
  }

  /**
   * @param {string} group
   * @param {AbortSignal} [signal] ends only the wait
   */
  async join(group, signal) {
    checkTo("group", group);
    this.#core.checkAlive();
    if (!this.get(group) && this.size >= MAX_GROUPS) throw new ImrouteError(codes.refused, `a client may be in ${MAX_GROUPS} groups at most`);
    const m = this.want(group);
    if (m.member) return;
    const done = withResolvers();
    const abort = () => done.reject(new ImrouteError(codes.timeout, "aborted", { cause: signal?.reason }));
    if (signal?.aborted) abort();
    signal?.addEventListener("abort", abort);
    this.joined(m).then(done.resolve, done.reject);
    await done.promise.finally(() => signal?.removeEventListener("abort", abort));
  }

  /** @param {string} group */
  async leave(group) {
    checkTo("group", group);
    this.#core.checkAlive();
    this.unwant(group, new ImrouteError(codes.left, "left again before it was joined"));
    if (!this.#core.session()) return; // a client without a session is in no group
    const answer = withResolvers();
    this.#core.ask({ type: "leave", to: group }, answer.resolve);
    const f = await answer.promise;
    if (f && number(f.code) !== codes.left) throw new ImrouteError(number(f.code), text(f.text));
  }

  /** @type {(name: string, service?: Membership["service"]) => Membership} */
  want(name, service) {
    const m = this.get(name) ?? { name, service, member: false, asking: false, waiter: undefined, retry: undefined };
    (this.#all ??= new Map()).set(name, m);
    return m;
  }

  /** @type {(name: string, why: Error) => void} */
  unwant(name, why) {
    const m = this.get(name);
    if (!m) return;
    this.#all?.delete(name);
    this.#reset(m);
    m.waiter?.reject(why);
  }

  /** @type {(m: Membership) => Promise<void>} resolves when the cluster knows of a membership */
  joined(m) {
    const { promise } = (m.waiter ??= withResolvers());
    if (this.#core.session() && !m.asking && !m.retry) this.#askJoin(m, false, 0);
    return promise;
  }

  /** @param {readonly string[]} named by the login of the new session, and so joined already */
  restore(named) {
    for (const name of named) if (!this.get(name)) this.#core.ask({ type: "leave", to: name }, () => {}); // the application has left it
    for (const m of this.all) {
      this.#reset(m);
      if (named.includes(m.name)) this.#confirm(m);
      else this.#askJoin(m, true, 0);
    }
  }

  suspend() {
    for (const m of this.all) this.#reset(m);
  }

  /** @param {Frame} f a leave from the node */
  removed(f) {
    const m = this.get(text(f.to));
    if (m && !m.asking) this.#left(m, f);
  }

  /** @param {Error} error why the client has ended */
  end(error) {
    for (const name of this.names) this.unwant(name, error);
  }

  /** @param {Membership} m */
  #reset(m) {
    m.member = m.asking = false;
    if (m.retry) this.#core.env.clearTimeout(m.retry);
    m.retry = undefined;
  }

  /** @param {Membership} m */
  #confirm(m) {
    m.member = true;
    m.waiter?.resolve();
    m.waiter = undefined;
  }

  /** @type {(m: Membership, restoring: boolean, failures: number) => void} */
  #askJoin(m, restoring, failures) {
    const { resume, env, sessions } = this.#core;
    m.asking = true;
    m.retry = undefined;
    const frame = m.service ? { type: "join", kind: "service", to: m.name, count: m.service.capacity } : { type: "join", to: m.name };
    this.#core.ask(frame, (f) => {
      if (!f) return; // the next session joins again
      if (!m.asking) return resume?.checkRejoined(); // the application has left
      m.asking = false;
      const code = number(f.code);
      if (code === codes.joined) {
        this.#confirm(m);
        if (restoring && failures > 0 && !m.service) resume?.oweGap(); // the replay has left this group out
      } else if (resume && (code === codes.unavailable || (restoring && codeClass(code) !== "final"))) {
        const pause = Math.max(RETRY_MIN + sessions.backoff(failures), Math.min(number(f.retry_ms), MAX_AFTER));
        m.retry = env.setTimeout(() => this.#askJoin(m, restoring, failures + 1), pause);
      } else if (code !== codes.unavailable) {
        this.#left(m, f);
      }
      resume?.checkRejoined();
    });
  }

  /**
   * Handles the end of a membership, or its refusal: a pending call rejects. Without one there is a
   * "left" event.
   * @type {(m: Membership, f: Frame) => void}
   */
  #left(m, f) {
    const error = new ImrouteError(number(f.code), text(f.text));
    this.unwant(m.name, error);
    if (!m.waiter) this.#core.emit("left", { group: "", service: "", [this.#kind]: m.name, error });
  }
}
