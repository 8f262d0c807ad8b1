// @ts-check
// The list of conversations, and which one is open. The SDK's inbox has all that is stored. The page
// adds only live messages and its own notes, each to the conversation that it belongs to.

/** @import { Client, Conversation, Message, Thread } from "imroute" */
/** @import { Row } from "./dom.js" */
/** @typedef {{with: Conversation, last: Message | null, unread: number, time: Date}} Entry */
import { asShown } from "/console/names.js";
import { $, drawFace, report, show, write } from "./dom.js";
import { Drafts } from "./drafts.js";
import { liveLine } from "./line.js";
import { showLog } from "./log.js";
import { Room, signalOf, textOf } from "./room.js";

const MAX_UNSTORED = 1000; // lines of all conversations
const MAX_LATEST = 200; // characters of the last message in the list

/** @type {(c: Conversation) => string} */
export const titleOf = ({ kind, to }) => asShown(kind === "group" ? to.replace(/^room:(?=.)/, "") : to);

/** @type {(c: Conversation) => string} */
const keyOf = ({ kind, to }) => `${kind} ${to}`;

export class Conversations {
  /** @type {{key: string, thread: Thread, room: Room, unsubscribe: () => void} | null} */
  current = null;
  /** @type {(Row & Entry & {time: Date})[]} */
  #unstored = [];
  #added = 0;
  drafts;
  #client;
  #choose;

  /**
   * @param {Client} client
   * @param {(c: Conversation | null) => void} choose asks the page to open a conversation, or none
   */
  constructor(client, choose) {
    this.#client = client;
    this.#choose = choose;
    this.drafts = new Drafts(client.user);
    client.inbox.subscribe(() => this.#showList());
    client.on("message", (m) => this.#hear(m));
    client.on("resume", (gap) => gap && this.note("You may have missed messages that are not stored", "moved"));
  }

  /** @param {Conversation | null} c */
  open(c) {
    this.saveDraft();
    this.current?.unsubscribe();
    this.current?.room.leave();
    this.current = null;
    $("#log").replaceChildren();
    if (c) {
      const thread = this.#client.inbox.thread(c);
      $("#text").value = this.drafts.get(keyOf(c));
      const room = new Room(this.#client, c, (text, kind) => this.note(text, kind));
      this.current = { key: keyOf(c), thread, room, unsubscribe: thread.subscribe(() => this.show()) };
    }
    this.show();
  }

  saveDraft() {
    if (this.current) this.drafts.set(this.current.key, $("#text").value);
  }

  /** @param {Conversation} group one that the user is no longer in */
  forget(group) {
    this.#unstored = this.#unstored.filter((line) => keyOf(line.with) !== keyOf(group));
    this.#client.leave(group.to).catch(() => {}); // Room has joined it too
    this.#showList();
  }

  /** The messages of all conversations that are pending or have failed. */
  get unsent() {
    return this.#client.inbox.unsent?.getSnapshot() ?? [];
  }

  /** @param {string} text is added to the open conversation */
  note(text, kind = "") {
    if (this.current) this.#add(this.current.thread.with, null, (e) => write(Object.assign(e, { className: `note ${kind}` }), text));
  }

  /** @param {Message} m */
  #hear(m) {
    /** @type {Conversation} */
    const c = m.group ? { kind: "group", to: m.group } : { kind: "client", to: m.user };
    const type = signalOf(m)?.type ?? "say";
    const room = this.current?.key === keyOf(c) ? this.current.room : null;
    if (!m.mine) room?.hear(m.user, type);
    if (!m.seq && type === "say") this.#add(c, m, liveLine(m, new Date(), room?.nodeOf(m.user, new Date()) ?? ""));
  }

  /** @type {(c: Conversation, m: Message | null, draw: Row["draw"]) => void} */
  #add(c, m, draw) {
    const row = { key: `unstored ${this.#added++}`, template: m ? "message" : "note", draw };
    this.#unstored.push({ ...row, with: c, last: m, unread: m && !m.mine ? 1 : 0, time: new Date() });
    if (this.#unstored.length > MAX_UNSTORED) this.#unstored.shift();
    this.show();
  }

  show() {
    if (!this.current) return this.#showList();
    const { key, thread, room } = this.current;
    const { error } = thread.getSnapshot();
    if (error?.reason === "forbidden" && thread.with.kind === "group") {
      this.#choose(null);
      this.forget(thread.with);
      return report(`You are no longer in ${titleOf(thread.with)}`)(error);
    }
    const unstored = this.#unstored.filter((line) => keyOf(line.with) === key);
    showLog(this.#client, thread, unstored, (user, time) => room.nodeOf(user, time));
    if (!document.hidden) {
      for (const line of unstored) line.unread = 0;
      thread.markRead().catch(() => {}); // the next change retries it
    }
    this.#showList();
  }

  #showList() {
    const { conversations, more } = this.#client.inbox.getSnapshot();
    /** @type {Map<string, Entry>} */
    const entries = new Map();
    let time = new Date(0); // it keeps the order of the inbox, which also has rooms without a message
    for (const c of conversations.toReversed()) {
      if (c.last?.time && c.last.time > time) time = c.last.time;
      entries.set(c.key, { ...c, time });
    }
    for (const line of this.#unstored.filter(({ last }) => last)) {
      const known = entries.get(keyOf(line.with));
      const later = known && known.time > line.time ? known : line;
      entries.set(keyOf(line.with), { ...later, unread: (known?.unread ?? 0) + line.unread });
    }
    const sorted = [...entries].reverse().sort(([, a], [, b]) => Number(b.time) - Number(a.time));
    show($("#conversations"), sorted.map(([key, entry]) => ({ key, template: "conversation", draw: this.#row(entry) })));
    write($("#back .unread"), String(sorted.reduce((sum, [key, c]) => sum + (key === this.current?.key ? 0 : c.unread), 0) || ""));
    $("#more").hidden = !more;
  }

  /** @type {(entry: Entry) => Row["draw"]} */
  #row = ({ with: c, last, unread }) => (button, isNew) => {
    if (isNew) button.addEventListener("click", () => this.#choose(c));
    button.classList.toggle("open", keyOf(c) === this.current?.key);
    drawFace(button, c.kind === "group" ? `#${titleOf(c)}` : c.to);
    write($("b", button), titleOf(c));
    write($(".latest", button), last ? textOf(last, MAX_LATEST) : "No messages yet");
    write($(".unread", button), String(unread || ""));
  };
}
