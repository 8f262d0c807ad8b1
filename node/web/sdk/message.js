// Received messages, their revisions, requests and answers.

import { codes } from "./codes.js";
import { decodeData } from "./data.js";
import { Fault } from "./errors.js";
import { conversationOf, encodePayload, fromBase64, isAfter, number, numeral, text, toBase64, u64, userOf } from "./frames.js";
import { Growing } from "./growing.js";
import { reactionsOf, withReaction } from "./reactions.js";
import { decodeText, encoder } from "./utf8.js";

/** A received payload, as text or bytes; with fields, a request or an answer. */
export class Content {
  #text;
  #bytes;
  #shared; // {bytes, text} of the frame, which many ids of a holder may have; the application gets a copy of the bytes
  constructor(f, fields) {
    if (fields) Object.assign(this, fields);
    if (ArrayBuffer.isView(f.payload)) this.#shared = f.shared ?? { bytes: f.payload, text: undefined };
    else if (typeof f.payload_b64 === "string") this.#bytes = fromBase64(f.payload_b64);
    else this.#text = text(f.payload);
  }
  get text() {
    return (this.#text ??= this.#shared ? (this.#shared.text ??= decodeText(this.#shared.bytes)) : decodeText(this.#bytes));
  }
  get bytes() {
    if (this.#shared) [this.#bytes, this.#shared] = [new Uint8Array(this.#shared.bytes), undefined];
    return this.#bytes ?? encoder.encode(this.#text);
  }
}

/**
 * @param {import("./types.js").Frame} f the frame of a revision
 * @param {string} me this user
 * @returns {import("../imroute.js").Revision}
 */
export function revisionOf(f, me) {
  const user = userOf(text(f.from));
  const fields = {
    kind: f.end === true ? "end" : f.type,
    with: conversationOf(f),
    seq: numeral(f, "seq"),
    from: text(f.from),
    user,
    mine: user === me,
    at: numeral(f, "at"),
    time: new Date(Number(u64(f, "time"))),
    offset: number(f.offset),
    incomplete: f.incomplete === true,
    stopped: f.stopped === true,
    data: decodeData(f.type === "data" ? new Content(f).text : f.data),
    key: text(f.key),
    count: number(f.count),
  };
  return Object.freeze(new Content(f, fields));
}

/** A received message. */
export class Message extends Content {
  #ack;
  #reply;
  #refused = false;
  #body; // {text, bytes} in place of the frame's payload; a Growing while the message is open
  constructor(ack, reply, f, me, body, data = decodeData(f.data)) {
    super(f);
    this.from = f.from;
    this.user = userOf(text(f.from));
    this.mine = this.user === me;
    this.replayed = f.replayed === true;
    this.imported = f.imported === true;
    this.kind = text(f.kind) || "client";
    this.to = text(f.to);
    this.group = this.kind === "group" ? this.to : "";
    this.instance = numeral(f, "instance") || "0";
    this.id = numeral(f, "id") || "0";
    this.epoch = numeral(f, "epoch") || "0";
    this.wantsAck = f.ack === "client";
    this.seq = numeral(f, "seq");
    this.at = numeral(f, "at");
    this.time = this.at ? new Date(Number(u64(f, "time"))) : null;
    this.recalled = number(f.code) === codes.gone;
    const state = this.recalled ? {} : f;
    this.revised = numeral(state, "revised");
    this.edited = u64(state, "edited") ? new Date(Number(u64(state, "edited"))) : null;
    this.open = state.open === true;
    this.incomplete = state.incomplete === true;
    this.stopped = state.stopped === true;
    this.data = this.recalled ? undefined : data;
    this.reactions = reactionsOf(state.reactions);
    this.#body = body ?? (this.open ? new Growing().with(new Content(f).bytes) : null);
    this.traceparent = text(f.traceparent);
    this.refs = Array.isArray(f.refs) ? f.refs.filter(Boolean).map((r) => ({ ...conversationOf(r), seq: numeral(r, "seq") })) : [];
    this.#ack = ack;
    this.#reply = reply;
    Object.freeze(this);
  }
  get text() {
    return this.#body ? this.#body.text : super.text;
  }
  get bytes() {
    return this.#body ? this.#body.bytes : super.bytes;
  }
  get version() {
    return this.revised || this.at;
  }
  /** Returns this message as it is after a revision from its conversation. */
  apply(revision) {
    if (revision.seq !== this.seq || this.recalled || !isAfter(revision.at, this.revised)) return this;
    const revised = (fields, body, { data } = this) => {
      const f = { ...stateOf(this), ...fields, revised: revision.at };
      return new Message(this.#ack, this.#reply, f, this.mine ? this.user : "", body, data);
    };
    switch (revision.kind) {
      case "edit":
        return revised({ edited: revision.time.getTime(), open: false }, revision);
      case "end":
        return revised({ open: false, incomplete: revision.incomplete, stopped: revision.stopped }, revision, revision);
      case "restart":
        return revised({ open: true, incomplete: false }, new Growing().with(revision.bytes), revision);
      case "data":
        return revised({}, this.#body ?? this, revision);
      case "append": {
        const known = this.open ? this.bytes.length - revision.offset : -1;
        return known < 0 ? this : revised({}, this.#body.with(revision.bytes.subarray(known))); // after a gap, the end brings the text
      }
      case "react":
      case "unreact":
        return revised({ reactions: withReaction(this.reactions, revision) }, this.#body ?? this);
    }
    return this;
  }
  ack() {
    if (this.wantsAck && !this.#refused) this.#ack(this);
  }
  /** Answers a message that was sent with request. */
  reply(payload) {
    this.#reply(this, encodePayload(payload), 0);
  }
  /** Answers such a message with a failure, or refuses another one. */
  replyFault(code, text = "") {
    const fault = new Fault(code, text);
    this.#refused = true; // the node takes the fault in place of the ack
    this.#reply(this, encodePayload(fault.text), fault.code);
  }
}

/**
 * Returns the fields of a frame that say which stored message m is.
 * @param {import("../imroute.js").Message} m
 */
function identityOf({ from, kind, to, instance, id, epoch, seq, at, replayed, imported, time }) {
  return { from, kind, to, instance, id, epoch, seq, at, replayed, imported, time: time?.getTime() };
}

/**
 * Returns the frame of a stored message, without its payload.
 * @param {import("../imroute.js").Message} m
 */
function stateOf(m) {
  const { traceparent, refs, open, incomplete, stopped, reactions } = m;
  return { ...identityOf(m), traceparent, refs, open, incomplete, stopped, reactions, edited: m.edited?.getTime() };
}

/**
 * Returns the field of a frame for a payload, which is text if that loses nothing.
 * @param {{text: string, bytes: Uint8Array, open?: boolean}} content
 */
export function payloadFields(content) {
  return content.open || content.text.includes("\ufffd") ? { payload_b64: toBase64(content.bytes) } : { payload: content.text };
}

/**
 * Returns the fields of the entry frame for a stored message.
 * @param {import("../imroute.js").Message} m
 */
export function entryOf(m) {
  if (m.recalled) return { ...identityOf(m), code: codes.gone };
  return { ...stateOf(m), ...payloadFields(m), revised: m.revised, data: JSON.stringify(m.data) };
}

/**
 * Takes the payload from an entry that was recalled after the node sent it.
 * @param {import("./types.js").Frame} f
 * @param {{seq: string, all?: boolean}[]} recalls
 * @returns {import("./types.js").Frame}
 */
export function withoutRecalled(f, recalls) {
  const seq = u64(f, "seq");
  const gone = recalls.some((r) => seq === BigInt(r.seq) || (r.all && seq < BigInt(r.seq)));
  return gone ? { ...f, code: codes.gone, payload: undefined, payload_b64: undefined, refs: undefined } : f;
}

/**
 * Returns a stored message as it is after its recall.
 * @param {import("../imroute.js").Message} m
 * @returns {import("../imroute.js").Message}
 */
export function recalledCopy(m) {
  if (m.recalled) return m;
  return new Message(() => {}, () => {}, { ...identityOf(m), code: codes.gone }, m.mine ? m.user : "");
}

/**
 * Whether a stored message counts as unread until it is marked.
 * @type {(m: import("../imroute.js").Message) => boolean}
 */
export const isUnread = (m) => !m.mine && !m.recalled && !m.imported;

/**
 * Whether two stored messages are the same one, in the same state.
 * @param {import("../imroute.js").Message | null | undefined} a
 * @param {import("../imroute.js").Message | null | undefined} b
 * @returns {boolean}
 */
export function sameMessage(a, b) {
  if (!a || !b) return !a && !b;
  if (a === b) return true;
  const same = ["at", "instance", "id", "from", "recalled", "revised", "open"].every((field) => a[field] === b[field]);
  // A copy may have missed one revision, and applied a later one.
  const content = (m) => JSON.stringify([payloadFields(m), m.data, m.reactions, m.edited, m.incomplete, m.stopped]);
  return same && ((!a.revised && !a.open) || content(a) === content(b));
}
