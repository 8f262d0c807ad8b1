// @ts-check
// Shows the list of conversations and the open one. The SDK keeps both current: see Inbox in
// imroute.d.ts. The page itself stores and counts nothing.

/** @import { Conversation, Inbox, Message, Summary, Thread } from "imroute" */
import { $, add, clear, element, face, message, note, place, stored } from "./log.js";

/** @type {(c: Conversation) => string} */
export const titleOf = ({ kind, to }) => (kind === "group" ? to.replace(/^room:/, "") : to);

/**
 * The text of a message. "imctl chat" sends it within a signal: see room.js.
 * @param {Message} m
 */
function textOf(m) {
  if (m.recalled) return "(recalled)";
  try {
    const f = JSON.parse(m.text);
    if (f.type === "say" && typeof f.room === "string") return String(f.text ?? "");
  } catch {
    // It is plain text.
  }
  return m.text;
}

/**
 * @param {Inbox} inbox
 * @param {Conversation | undefined} open
 * @param {(c: Conversation) => void} choose
 */
export function showList(inbox, open, choose) {
  const { conversations, more } = inbox.getSnapshot();
  /** @param {Summary} c */
  const row = (c) => {
    const name = titleOf(c.with);
    const b = element("button", c.with.kind === open?.kind && c.with.to === open.to ? "open" : "");
    b.dataset.key = c.key;
    b.onclick = () => choose(c.with);
    b.append(face(c.with.kind === "group" ? `#${name}` : name), element("b", "", name), element("span", "latest", c.last ? textOf(c.last) : ""));
    if (c.unread) b.append(element("span", "unread", c.unread));
    const li = element("li");
    li.append(b);
    return li;
  };
  $("conversations").replaceChildren(...conversations.map(row));
  $("more").hidden = !more;
}

/** The open conversation. */
export class Talk {
  /** @type {Map<Message, HTMLElement>} */
  #lines = new Map();
  #tagOf;
  #left;
  /** @type {Error | null} */
  #noted = null;
  #loaded = false;

  /**
   * @param {Thread} thread
   * @param {(user: string) => string} tagOf names the node of a user who writes now
   * @param {() => void} left runs when the user is no longer in this group
   */
  constructor(thread, tagOf, left) {
    this.thread = thread;
    this.#tagOf = tagOf;
    this.#left = left;
    clear();
    this.close = thread.subscribe(() => this.show());
  }

  show() {
    const { messages, seen, more, loading, error } = this.thread.getSnapshot();
    if (error?.reason === "forbidden") return this.#left();
    if (error && error !== this.#noted) note(`Messages cannot be read: ${error.message}`, "bad");
    this.#noted = error;
    const log = $("log");
    const below = log.scrollHeight - log.scrollTop;
    const earlier = messages.length > 0 && this.#lines.size > 0 && BigInt(messages[0].seq) < BigInt(stored()[0].dataset.seq);
    const live = this.#loaded && !earlier;
    this.#loaded = !loading;
    const lines = new Map(messages.map((m) => [m, this.#lines.get(m) ?? this.#put(m, live && !m.replayed)]));
    for (const [m, line] of this.#lines) if (!lines.has(m)) line.remove();
    this.#lines = lines;
    for (const [m, line] of lines) {
      line.querySelector(".fate")?.replaceChildren(BigInt(m.seq) <= BigInt(seen) ? "✓✓ seen" : "✓ stored");
    }
    $("older").hidden = !more;
    if (earlier) log.scrollTop = log.scrollHeight - below; // the other lines stay where they are on the screen
    if (document.visibilityState === "visible") this.thread.markRead().catch(() => {}); // the next change repeats it
  }

  /**
   * @param {Message} m
   * @param {boolean} live
   */
  #put(m, live) {
    const line = message({ from: m.user, text: textOf(m), time: m.time ?? undefined, tag: live ? this.#tagOf(m.user) : "", mine: m.mine });
    line.classList.toggle("recalled", m.recalled);
    const recall = () => this.thread.recall(m.seq).catch((err) => note(`The message was not recalled: ${err.message}`, "bad"));
    line.querySelector(".recall")?.addEventListener("click", recall);
    place(line, m.seq);
    return line;
  }

  older() {
    if ($("older").hidden) return;
    $("older").hidden = true;
    this.thread.loadMore().catch(() => {}); // show reports it
  }

  /**
   * @param {string} from
   * @param {string} text
   */
  async say(from, text) {
    const line = message({ from, text, mine: true });
    add(line);
    $("log").scrollTop = $("log").scrollHeight;
    try {
      await this.thread.send(text, { timeout: 15_000 });
      line.remove();
    } catch (err) {
      const { reason } = /** @type {import("imroute").ImrouteError} */ (err);
      const fate = ["timeout", "unknown"].includes(reason) ? "perhaps stored" : "not stored";
      line.querySelector(".fate").replaceWith(element("div", "fate bad", `${fate}: ${reason}`));
    }
  }
}
