// @ts-check
// The default time-outs of a login are short, so that a client soon leaves a node that hangs. If all
// addresses are too slow, the line is the likely cause, and the time-outs double.

const MAX_DOUBLINGS = 3;
const LONGEST_LOGIN = 60_000; // as long as a node waits by default

export class LoginTimes {
  #dial;
  #login;
  #grows;
  #late = 0; // logins in a row that were too slow, since the last doubling
  #doublings = 0;

  /**
   * @param {{dialTimeout: number, loginTimeout: number}} cfg with its defaults
   * @param {{dialTimeout?: number, loginTimeout?: number}} given what the program has set, which stays as it is
   */
  constructor(cfg, given) {
    this.#dial = cfg.dialTimeout;
    this.#login = cfg.loginTimeout;
    this.#grows = { dial: !given.dialTimeout, login: !given.loginTimeout };
  }

  get dial() {
    return this.#grows.dial ? this.#dial * 2 ** this.#doublings : this.#dial;
  }

  get login() {
    return this.#grows.login ? Math.min(this.#login * 2 ** this.#doublings, LONGEST_LOGIN) : this.#login;
  }

  /**
   * Notes a login that has run out of time.
   * @param {number} addresses how many the client has
   */
  tooSlow(addresses) {
    if (++this.#late >= addresses) {
      this.#late = 0;
      this.#doublings = Math.min(this.#doublings + 1, MAX_DOUBLINGS);
    }
  }

  /** Notes that a node has answered a login in time. */
  answered() {
    this.#late = this.#doublings = 0;
  }
}
