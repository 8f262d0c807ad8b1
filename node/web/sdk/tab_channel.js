// @ts-check
// Messages to the user's clients in other tabs. A runtime without BroadcastChannel has no other tabs.

/**
 * @typedef {{type: "unsent", id: string, generation: string}} UnsentNotice the outbox of a tab is no longer empty
 * @typedef {{type: "erased", owner: string, generation: string}} ErasedNotice
 * @typedef {{type: "views", record: string, changedAt: number, generation: string}} ViewsNotice a tab has saved its views
 * @typedef {{type: "claim", name: string, rank: number} | {type: "free", name: string}} LockNotice
 * @typedef {UnsentNotice | ErasedNotice | ViewsNotice | LockNotice} TabNotice
 */

export class TabChannel {
  #name;
  /** @type {BroadcastChannel | null} */
  #channel = null;
  /** @type {Set<(notice: TabNotice) => void>} */
  #listeners = new Set();

  /** @param {string} name */
  constructor(name) {
    this.#name = name;
    this.open();
    this.isShared = this.#channel !== null;
  }

  /** After close, it gives the former listeners the notices from now on. */
  open() {
    this.#channel = openChannel(this.#name);
    this.#channel?.addEventListener("message", (e) => this.#listeners.forEach((listener) => listener(Object(e.data))));
    Object(this.#channel).unref?.(); // Node.js may exit
  }

  /** @type {(listener: (notice: TabNotice) => void, until?: AbortSignal) => void} */
  listen(listener, until) {
    this.#listeners.add(listener);
    until?.addEventListener("abort", () => this.#listeners.delete(listener));
  }

  /** @param {TabNotice} notice is also sent after close */
  post(notice) {
    const channel = this.#channel ?? openChannel(this.#name);
    channel?.postMessage(notice);
    if (channel !== this.#channel) channel?.close();
  }

  close() {
    this.#channel?.close();
    this.#channel = null;
  }
}

/** @param {string} name */
function openChannel(name) {
  try {
    return new BroadcastChannel(name);
  } catch {
    return null; // there is none, or the browser denies it along with the storage
  }
}
