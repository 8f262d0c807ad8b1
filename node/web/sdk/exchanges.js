// @ts-check
// The ids of a client's frames, and the results of those that are no messages.

/** @import { Core } from "./core.js" */
/** @import { Answered, AnySession, Frame } from "./types.js" */
import { checkFrame, checkTimeout } from "./checks.js";
import { codeName, codes } from "./codes.js";
import { ImrouteError } from "./errors.js";
import { Malformed, number, numeral } from "./frames.js";
import { NEVER } from "./limits.js";

export class Exchanges {
  inFlight = 0; // results for which the heartbeat soon notices a silent node
  askingSince = NEVER;

  #core;
  #counter = 0;
  /** @type {Map<string, Answered> | undefined} by id, over the current session */
  #asked;

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
  }

  nextID() {
    return String(++this.#counter);
  }

  /** @param {1 | -1} change */
  countInFlight(change) {
    if (this.inFlight === 0) this.askingSince = this.#core.env.now();
    this.inFlight += change;
  }

  /** @type {(frame: Frame, answered: Answered) => void} */
  ask(frame, answered) {
    const id = this.nextID();
    (this.#asked ??= new Map()).set(id, answered);
    this.#core.write({ ...frame, id });
  }

  /** @type {(frame: Frame, answered: Answered) => void} */
  askUrgently(frame, answered) {
    this.countInFlight(1);
    this.ask(frame, (f) => {
      this.countInFlight(-1);
      answered(f);
    });
    this.#core.sessions.schedule();
  }

  /** @type {(frame: Frame, timeout: number) => Promise<Frame>} sends a frame that the application has made */
  exchange(frame, timeout) {
    return new Promise((resolve, reject) => {
      checkFrame(frame);
      checkTimeout(timeout);
      this.#core.checkAlive();
      const s = this.#core.session();
      if (!s) throw new ImrouteError(codes.connection_lost, "no session at the moment");
      try {
        s.form?.check?.({ ...frame, id: String(this.#counter + 1) });
      } catch (err) {
        throw new ImrouteError(codes.bad_request, Object(err).message);
      }
      s.exchanged = true;
      const late = () => reject(new ImrouteError(codes.timeout, "no answer within the time-out"));
      const t = this.#core.env.setTimeout(late, Math.min(timeout, 2 ** 31 - 1));
      this.ask(frame, (f) => {
        this.#core.env.clearTimeout(t);
        if (!f) reject(new ImrouteError(codes.connection_lost, "the session ended before the answer"));
        else resolve({ ...f, reason: codeName(f.code) });
      });
    });
  }

  /** @type {(s: AnySession, f: Frame) => void} */
  result(s, f) {
    const id = numeral(f, "id");
    if (!id || !number(f.code)) throw new Malformed("result without id or code");
    const answered = this.#asked?.get(id);
    if (!answered || s !== this.#core.session()) return this.#core.sender.result(s, id, f);
    this.#asked?.delete(id);
    if (this.#asked?.size === 0) this.#asked = undefined;
    answered(f);
  }

  cancelAll() {
    for (const answered of this.#asked?.values() ?? []) answered(null);
    this.#asked = undefined;
  }
}
