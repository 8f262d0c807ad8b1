// @ts-check
// The text that a user has typed into a conversation and not sent. It lasts as long as the tab, also over a reload.

export class Drafts {
  /** @type {Map<string, string>} by conversation */
  #texts = new Map();
  #name;

  /** @param {string} user the chats on the page of "imctl dev" share one storage */
  constructor(user) {
    this.#name = `imroute.drafts ${user}`;
    try {
      this.#texts = new Map(JSON.parse(sessionStorage.getItem(this.#name) ?? "[]"));
    } catch {
      // The browser denies the storage.
    }
  }

  /** @param {string} conversation */
  get(conversation) {
    return this.#texts.get(conversation) ?? "";
  }

  /** @type {(conversation: string, text: string) => void} */
  set(conversation, text) {
    if (text) this.#texts.set(conversation, text);
    else this.#texts.delete(conversation);
    this.#save();
  }

  clear() {
    this.#texts.clear();
    this.#save();
  }

  #save() {
    try {
      sessionStorage.setItem(this.#name, JSON.stringify([...this.#texts]));
    } catch {
      // The storage is denied or full, so the drafts last only as long as the page.
    }
  }
}
