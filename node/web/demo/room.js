// @ts-check
// Who is in the open conversation, and where. The cluster tells both: see watchGroup and watch in
// imroute.d.ts.
//
// Those who have the group "room:NAME" open also send each other signals, which nobody stores. They
// are JSON objects {"room": NAME, "type": …}:
//
//   say                to the group: text that is not stored
//   typing             to the group, every two seconds at most
//   join, move, leave  to the group, with node and addr, for those who use "imctl chat"
//
// In a direct conversation there is only typing. It goes to the other user, and its NAME is "@".

/** @import { Client, Conversation, Members, Message, Presence } from "imroute" */
/**
 * @typedef {object} Person
 * @property {string} name
 * @property {boolean} arriving
 * @property {boolean} online
 * @property {string} node
 * @property {number} since
 * @property {number} typingUntil
 * @property {number} [missingSince] when the cluster reported that the person is no longer in the group
 * @property {number} [signedOff] when the signal "leave" arrived
 */
import { asShown } from "/console/names.js";
import { addrOf, here } from "./connection.js";
import { $, drawFace, show, write } from "./dom.js";

const TYPING_EVERY = 2_000;
const TYPING_SHOWN = 4_000;
const MAX_MOVE = 15_000; // how long a member whose node has failed may take to log in elsewhere
const MAX_SIGN_OFF = 2_000; // between the signal "leave" and the end of its sender's session
const MAX_PEOPLE = 500; // who are shown
const MAX_TEXT = 100_000; // characters; enough for a long answer of a language model

/** @type {(m: Message) => {type: string, text?: unknown} | null} */
export function signalOf(m) {
  if (m.seq) return null; // what a user has typed is stored, whatever it looks like
  try {
    const signal = JSON.parse(m.text);
    return typeof signal.room === "string" && typeof signal.type === "string" ? signal : null;
  } catch {
    return null;
  }
}

/** @param {Message} m */
export function textOf(m, most = MAX_TEXT) {
  if (m.recalled) return "(recalled)";
  const signal = signalOf(m);
  const text = signal?.type === "say" && typeof signal.text === "string" ? signal.text : m.text;
  return text.length > most ? `${text.slice(0, most)}…` : text;
}

export class Room {
  typedAt = 0;
  /** @type {Map<string, Person>} */
  #people = new Map();
  #listed = false; // the members were reported once
  #watches = new AbortController();
  #timer = setInterval(() => {
    this.#removeThoseWhoLeft();
    this.#showTyping();
  }, 500);
  #client;
  #with;
  #note;

  /**
   * @param {Client} client
   * @param {Conversation} c
   * @param {(text: string, kind?: string) => void} note
   */
  constructor(client, c, note) {
    this.#client = client;
    this.#with = c;
    this.#note = note;
    this.#add(client.user);
    this.announce("join");
    if (c.kind === "client") this.#update({ joined: [c.to], left: [] });
    else this.#watch().catch((err) => this.#watches.signal.aborted || note(`The members are not shown: ${err.message}`, "bad"));
  }

  async #watch() {
    await this.#client.join(this.#with.to); // the next login names the group, so a client that moves never leaves it
    await this.#client.watchGroup(this.#with.to, (members) => this.#update(members), { signal: this.#watches.signal });
  }

  /** @param {Members} members */
  #update({ joined, left }) {
    for (const name of joined) if (!this.#people.has(name)) this.#add(name);
    for (const p of this.#named(joined)) p.missingSince = undefined;
    for (const p of this.#named(left)) p.missingSince = Date.now();
    this.#listed = true;
    this.#removeThoseWhoLeft();
    this.#show();
  }

  /** @param {string[]} names */
  #named(names) {
    return names.flatMap((name) => this.#people.get(name) ?? []);
  }

  /**
   * The members of a node that fails are missing from the group until they have logged in elsewhere. So a missing member
   * has left only after a signal that says so, or after the time for a move.
   */
  #removeThoseWhoLeft() {
    const hasLeft = (/** @type {Person} */ { missingSince, signedOff = 0 }) =>
      missingSince !== undefined && (missingSince - signedOff < MAX_SIGN_OFF || Date.now() - missingSince > MAX_MOVE);
    const names = [...this.#people.values()].filter(hasLeft).map((p) => p.name);
    if (names.length === 0) return;
    for (const name of names) this.#people.delete(name);
    this.#client.unwatch(names);
    for (const name of names) this.#note(`${asShown(name)} left`);
    this.#show();
  }

  /** @param {string} name */
  #add(name) {
    const me = name === this.#client.user;
    const p = { name, arriving: this.#listed, online: me, node: "", since: Date.now(), typingUntil: 0 };
    this.#people.set(name, p);
    if (me || this.#people.size > MAX_PEOPLE) return;
    this.#client.watch(name, (now) => this.#locate(p, now), { signal: this.#watches.signal }).catch(() => {}); // only the node is missing then
  }

  /** @type {(p: Person, now: Presence) => void} */
  #locate(p, { online, node }) {
    if (online && p.arriving) this.#note(`${asShown(p.name)} came in (${node}, ${addrOf(node)})`);
    else if (online && p.node && p.node !== node) this.#note(`${asShown(p.name)} moved from ${p.node} to ${node}`, "moved");
    p.online = online;
    if (online) Object.assign(p, { node, arriving: false });
    this.#show();
  }

  /** @type {(name: string, time: Date) => string} "" for a time before the person was seen here */
  nodeOf(name, time) {
    const p = this.#people.get(name);
    return p && p.since <= Number(time) ? p.node : "";
  }

  /** @param {string} type */
  #signal(type, more = {}) {
    const { kind, to } = this.#with;
    const direct = kind === "client";
    if (direct ? type !== "typing" : !to.startsWith("room:")) return;
    const signal = JSON.stringify({ room: direct ? "@" : to.slice("room:".length), type, ...more });
    this.#client.send(to, signal, { kind: direct ? "user" : "group", ack: "none", timeout: 2_000 }).catch(() => {});
  }

  /** @type {(type: "join" | "move", before?: string) => void} */
  announce(type, before) {
    this.#signal(type, { ...here, before });
    this.#show();
  }

  typing() {
    if (Date.now() - this.typedAt < TYPING_EVERY || this.#client.state.kind !== "connected") return;
    this.typedAt = Date.now();
    this.#signal("typing");
  }

  /** Notes a signal or a message of another user. @type {(name: string, type: string) => void} */
  hear(name, type) {
    const p = this.#people.get(name);
    if (!p) return;
    p.typingUntil = type === "typing" ? Date.now() + TYPING_SHOWN : 0;
    if (type === "leave") p.signedOff = Date.now();
    this.#showTyping();
  }

  leave() {
    clearInterval(this.#timer);
    this.#signal("leave");
    this.#watches.abort();
    write($("#typing"), "");
  }

  #show() {
    const me = this.#client.user;
    const all = [...this.#people.values()].sort((a, b) => Number(b.name === me) - Number(a.name === me) || a.name.localeCompare(b.name));
    write($("#count"), this.#with.kind === "group" ? `${all.length} here` : "private");
    show($("#people"), all.slice(0, MAX_PEOPLE).map((p) => ({
      key: p.name,
      template: "person",
      draw(li) {
        const { node } = p.name === me ? here : p;
        li.title = `${p.name}${node ? ` at ${node}, ${addrOf(node)}` : ""} · ${p.online ? "online" : "offline"}`;
        li.dataset.online = String(p.online);
        drawFace(li, p.name);
        write($(".who", li), asShown(p.name) + (p.name === me ? " (you)" : ""));
        write($(".tag", li), node);
      },
    })));
  }

  #showTyping() {
    const names = [...this.#people.values()].filter((p) => p.typingUntil > Date.now()).map((p) => asShown(p.name));
    const who = names.length > 3 ? "Several people" : names.join(", ");
    write($("#typing"), who && `${who} ${names.length === 1 ? "is" : "are"} typing…`);
  }
}
