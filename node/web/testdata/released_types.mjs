// @ts-check
// Values that a program for 0.6.0 may build, such as placeholders. "make lint-js" checks that they still compile.

/** @import { InboxSnapshot, Outgoing, ThreadSnapshot } from "../imroute.js" */

/** @type {InboxSnapshot} */
export const inbox = { conversations: [], unread: 0, loading: true, more: false, error: null };

/** @type {ThreadSnapshot} */
export const thread = { messages: [], outbox: [], unread: 0, seen: "", data: null, muted: false, ownData: "", loading: true, more: false, error: null };

/** @type {Outgoing} */
export const outgoing = { key: "k", text: "", bytes: new Uint8Array(), time: new Date(), status: "pending", error: null };
