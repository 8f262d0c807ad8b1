// @ts-check
// The application's listeners, and the state of the connection as it sees it.

/** @import { ClientStore, State } from "../imroute.js" */
import { tell } from "./errors.js";
import { Snapshots, sameMembers } from "./snapshots.js";

/** @type {State} */
const NOT_STARTED = Object.freeze({ kind: "closed", code: 0, reason: "none", text: "", retrying: false, afterMs: 0 });
const notStarted = () => NOT_STARTED;
/** @type {readonly never[]} */
export const NOTHING = Object.freeze([]);

export class Events {
  state = NOT_STARTED;
  /** @type {readonly {type: string, f: Function}[]} replaced by each change, which a listener may make */
  #listeners = NOTHING;
  /** @type {Snapshots<State> | undefined} */
  #snapshots;

  /**
   * Each held id has a store, and few have subscribers. Bound functions take less memory than closures.
   * @returns {ClientStore<State>}
   */
  newStore() {
    return Object.freeze({ subscribe: this.#subscribe.bind(this), getSnapshot: this.#getState.bind(this), getServerSnapshot: notStarted });
  }

  #getState() {
    return this.state;
  }

  /** @param {() => void} listener */
  #subscribe(listener) {
    return (this.#snapshots ??= new Snapshots(this.state)).subscribe(listener);
  }

  /** @param {State} state */
  setState(state) {
    if (!sameMembers(this.state, state)) this.state = state;
    this.#snapshots?.set(state);
  }

  /** @type {(type: string, f: Function) => () => boolean} returns the function that removes f */
  on(type, f) {
    if (typeof f !== "function") throw new TypeError("on: want a function that gets the events");
    const find = () => this.#listeners.find((l) => l.type === type && l.f === f);
    if (!find()) this.#listeners = this.#listeners.concat({ type, f });
    return () => {
      const found = find();
      this.#listeners = this.#listeners.filter((l) => l !== found);
      return found !== undefined;
    };
  }

  /** @param {string} type */
  has(type) {
    return this.#listeners.some((l) => l.type === type);
  }

  /** @type {(type: string, event: unknown) => readonly unknown[]} returns what the listeners return */
  emit(type, event) {
    if (this.#listeners.length === 0) return NOTHING;
    return this.#listeners.filter((l) => l.type === type).map((l) => tell(l.f, event));
  }
}
