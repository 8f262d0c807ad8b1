// @ts-check
// What stored messages mean to a chat. The workers of the Python package read the same fields of `data`.

/** @import { Message } from "imroute" */
/** @import { ChatMessage, ChatMetadata } from "./index.js" */

/**
 * Other clients choose a message's data, so it can be any JSON value.
 * @param {{data?: unknown}} owner a message or a room
 * @returns {Record<string, unknown>}
 */
export function fieldsOf({ data }) {
  return Object(data);
}

/**
 * A question keeps the id that useChat gave it.
 * @param {Message} m
 */
export function idOf(m) {
  const { id } = fieldsOf(m);
  return m.mine && typeof id === "string" ? id : m.seq;
}

/**
 * @param {Message} m
 * @returns {ChatMetadata}
 */
export function metadataOf({ seq, user, stopped, incomplete, data }) {
  return { seq, user, stopped, incomplete, data };
}

/**
 * @param {Message} m
 * @returns {ChatMessage}
 */
export function toChatMessage(m) {
  return {
    id: idOf(m),
    role: m.mine ? "user" : "assistant",
    metadata: metadataOf(m),
    parts: [{ type: "text", text: m.text, state: m.open ? "streaming" : "done" }],
  };
}

/**
 * A question with `replaces` supersedes its user's messages from that number on, and their answers.
 * @param {readonly Message[]} messages
 * @param {string} assistant
 */
export function withoutReplaced(messages, assistant) {
  const replaced = new Set();
  for (const [i, later] of messages.entries()) {
    const { replaces } = fieldsOf(later);
    if (typeof replaces !== "string" || !/^[1-9]\d{0,19}$/.test(replaces)) continue;
    // The answer may be loaded while its question is not.
    if (BigInt(replaces) < BigInt(messages[0].seq) && later.mine) replaced.add(replaces);
    for (const m of messages.slice(0, i)) {
      if (m.user === later.user && BigInt(m.seq) >= BigInt(replaces)) replaced.add(m.seq);
    }
  }
  return messages.filter((m) => !replaced.has(m.user === assistant ? fieldsOf(m).question : m.seq));
}
