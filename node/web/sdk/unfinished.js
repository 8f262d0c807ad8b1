// @ts-check
// Holds back streamed messages from an application that follows no revisions, until they are whole.

/** @import { Conversation, Revision } from "../imroute.js" */
/** @import { Frame } from "./types.js" */
import { isAfter, keyOf } from "./frames.js";

const MAX_UNFINISHED = 10_000; // further ones are not held back

export class Unfinished {
  /** @type {Map<string, {of: string, seq: string, frame: Frame}>} */
  #held = new Map();

  /**
   * @param {Conversation} conversation
   * @param {string} seq
   * @param {Frame} frame an open message
   * @returns {boolean} false if too many are held
   */
  hold(conversation, seq, frame) {
    if (this.#held.size >= MAX_UNFINISHED) return false;
    const of = keyOf(conversation);
    this.#held.set(`${seq} ${of}`, { of, seq, frame });
    return true;
  }

  /**
   * Returns the message of a revision, if it was held. An end gives it the whole text, and its position.
   * @param {Revision} revision
   * @param {Frame} f of the revision
   * @returns {Frame | undefined}
   */
  release(revision, f) {
    const key = `${revision.seq} ${keyOf(revision.with)}`;
    const frame = this.#held.get(key)?.frame;
    this.#held.delete(key);
    if (!frame || revision.kind !== "end") return frame;
    const { at, incomplete, stopped, data, payload, payload_b64 } = f;
    return { ...frame, open: false, at, revised: at, incomplete, stopped, data, payload, payload_b64 };
  }

  /**
   * Forgets the messages that a recall or a leave takes away.
   * @param {{kind: string, with: Conversation, seq: string, all?: boolean}} change
   */
  drop(change) {
    const conversation = keyOf(change.with);
    for (const [key, { of, seq }] of this.#held) {
      const covered = change.all || change.kind === "left" ? !isAfter(seq, change.seq) : seq === change.seq;
      if (covered && of === conversation) this.#held.delete(key);
    }
  }
}
