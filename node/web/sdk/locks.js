// @ts-check
// Locks among the tabs of an origin, which end with their tab.

/** @import { Environment } from "../imroute.js" */
/** @import { LockNotice, TabChannel } from "./tab_channel.js" */
import { withResolvers } from "./environment.js";

const CLAIM_ANSWER_WITHIN = 300;
const CLAIM_AGAIN_AFTER = 5_000;
const RANK = Object.freeze({ asking: -1, taken: 1 }); // that of tryTake is random, and between these

/**
 * @typedef {object} LockListener
 * @property {(name: string) => void} freed a lock that tryTake did not get may be free now
 * @property {(name: string) => void} lost another tab has taken the lock
 *
 * @typedef {object} Locks
 * @property {(name: string) => void} take from whoever has the lock
 * @property {(name: string) => Promise<boolean>} tryTake
 * @property {(name: string) => void} release
 * @property {() => void} close releases all
 */

/** @type {(channel: TabChannel, env: Environment, listener: LockListener) => Locks} */
export function openLocks(channel, env, listener) {
  const manager = globalThis.navigator?.locks;
  return manager ? new WebLocks(manager, listener) : new ChannelLocks(channel, env, listener);
}

/** @implements {Locks} */
class WebLocks {
  #manager;
  #listener;
  /** @type {Map<string, () => void>} each function releases its lock */
  #held = new Map();
  #closed = new AbortController();

  /**
   * @param {LockManager} manager
   * @param {LockListener} listener
   */
  constructor(manager, listener) {
    this.#manager = manager;
    this.#listener = listener;
  }

  /** @param {string} name */
  take(name) {
    this.#hold(name, { steal: true });
  }

  /** @param {string} name */
  async tryTake(name) {
    if (await this.#hold(name, { ifAvailable: true })) return true;
    // A tab waits by asking for a share. One that the browser has frozen never gives its share back.
    const isOnlyShared = await this.#manager.request(name, { mode: "shared", ifAvailable: true }, Boolean).catch(() => null);
    if (isOnlyShared) return this.#hold(name, { steal: true });
    if (isOnlyShared === null) return false; // the browser denies locks along with the storage
    const freed = () => this.#listener.freed(name);
    this.#manager.request(name, { mode: "shared", signal: this.#closed.signal }, () => {}).then(freed, freed);
    return false;
  }

  /** @type {(name: string, options: LockOptions) => Promise<boolean>} */
  #hold(name, options) {
    const [granted, released] = [withResolvers(), withResolvers()];
    const request = this.#manager.request(name, options, (lock) => {
      if (!lock || this.#closed.signal.aborted) return granted.resolve(false);
      this.#held.set(name, released.resolve);
      granted.resolve(true);
      return released.promise;
    });
    request.catch(() => {
      granted.resolve(false);
      if (this.#held.get(name) !== released.resolve) return;
      this.release(name);
      this.#listener.lost(name);
    });
    return granted.promise;
  }

  /** @param {string} name */
  release(name) {
    this.#held.get(name)?.();
    this.#held.delete(name);
  }

  close() {
    this.#closed.abort();
    for (const name of [...this.#held.keys()]) this.release(name);
  }
}

/**
 * For runtimes without Web Locks, such as a page without TLS. A lock counts as free if nobody answers a claim
 * in time. If two tabs turn out to hold it, the higher rank keeps it. A tab that crashes announces nothing, and
 * the last notice of one that closes may be lost, so a tab that waits for a lock keeps asking.
 * @implements {Locks}
 */
class ChannelLocks {
  #channel;
  #env;
  #listener;
  /** @type {Map<string, number>} the rank of each */
  #held = new Map();
  /** @type {Map<string, (isFree: boolean) => void>} each function ends a tryTake */
  #asking = new Map();
  /** @type {Map<string, unknown>} the timer of each */
  #awaited = new Map();
  #closed = new AbortController();

  /**
   * @param {TabChannel} channel
   * @param {Environment} env
   * @param {LockListener} listener
   */
  constructor(channel, env, listener) {
    this.#channel = channel;
    this.#env = env;
    this.#listener = listener;
    const { signal } = this.#closed;
    channel.listen((notice) => (notice.type === "claim" || notice.type === "free") && this.#hear(notice), signal);
    if (!globalThis.document) return;
    globalThis.addEventListener?.("pagehide", () => this.#held.forEach((_, name) => channel.post({ type: "free", name })), { signal });
    globalThis.addEventListener?.("pageshow", () => this.#held.forEach((rank, name) => this.#claim(name, rank)), { signal });
  }

  /** @param {LockNotice} notice */
  #hear(notice) {
    const { name } = notice;
    if (notice.type === "free") return this.#endWait(name);
    if (notice.rank !== RANK.asking) this.#asking.get(name)?.(false);
    const rank = this.#held.get(name);
    if (rank === undefined || rank === notice.rank) return;
    if (rank > notice.rank) return this.#claim(name, rank);
    this.#held.delete(name);
    this.#listener.lost(name);
  }

  /** @param {string} name */
  #endWait(name) {
    if (!this.#awaited.has(name)) return;
    this.#env.clearTimeout(this.#awaited.get(name));
    this.#awaited.delete(name);
    this.#listener.freed(name);
  }

  /** @type {(name: string, rank: number) => void} */
  #claim(name, rank) {
    if (rank !== RANK.asking) this.#held.set(name, rank);
    this.#channel.post({ type: "claim", name, rank });
  }

  /** @param {string} name */
  take(name) {
    this.#claim(name, RANK.taken);
  }

  /** @type {Locks["tryTake"]} */
  tryTake(name) {
    if (!this.#channel.isShared) return Promise.resolve(true);
    return new Promise((resolve) => {
      const end = (/** @type {boolean} */ isFree) => {
        this.#env.clearTimeout(timer);
        this.#asking.delete(name);
        if (isFree) this.#claim(name, Math.random());
        else this.#awaited.set(name, this.#env.setTimeout(() => this.#endWait(name), CLAIM_AGAIN_AFTER));
        resolve(isFree);
      };
      const timer = this.#env.setTimeout(() => end(true), CLAIM_ANSWER_WITHIN);
      this.#asking.set(name, end);
      this.#claim(name, RANK.asking);
    });
  }

  /** @param {string} name */
  release(name) {
    if (this.#held.delete(name)) this.#channel.post({ type: "free", name });
  }

  close() {
    this.#closed.abort();
    for (const end of [...this.#asking.values()]) end(false);
    for (const timer of this.#awaited.values()) this.#env.clearTimeout(timer);
    this.#awaited.clear();
    for (const name of [...this.#held.keys()]) this.release(name);
  }
}
