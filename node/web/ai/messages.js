// @ts-check
// What stored messages mean to a chat. The workers of the Python package read the same fields of `data`.

/** @import { Message } from "imroute" */
/** @import { ChatMessage, ChatMetadata } from "./index.js" */
import { partsOf } from "./parts.js";

/**
 * Other clients choose a message's data, so it can be any JSON value.
 * @param {{data?: unknown}} owner a message or a room
 * @returns {Record<string, unknown>}
 */
export function fieldsOf({ data }) {
  return Object(data);
}

/**
 * @param {unknown} value
 * @returns {value is Record<string, unknown>}
 */
export function isRecord(value) {
  return typeof value === "object" && value !== null && !Array.isArray(value);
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
 * @returns {ChatMetadata & Record<string, unknown>}
 */
export function metadataOf({ seq, user, stopped, incomplete, data }) {
  const { metadata, failure } = fieldsOf({ data });
  /** @type {ChatMetadata & Record<string, unknown>} */
  const fields = { ...(isRecord(metadata) && metadata), seq, user, stopped, incomplete, data };
  delete fields.failure;
  const { reason, message } = Object(failure);
  if (incomplete && typeof reason === "string" && typeof message === "string") fields.failure = { reason, message };
  return fields;
}

/**
 * @param {Message} m
 * @param {readonly Message[]} loaded
 * @returns {ChatMessage}
 */
export function toChatMessage(m, loaded) {
  return {
    id: idOf(m),
    role: m.mine ? "user" : "assistant",
    metadata: metadataOf(m),
    parts: partsOf(m, loaded),
  };
}

/**
 * Returns the number of the message that a field names, or 0.
 * @param {unknown} field
 */
function seqOf(field) {
  return BigInt(typeof field === "string" && /^\d{1,20}$/.test(field) ? field : 0);
}

/**
 * A question with `replaces` supersedes its user's messages from that number on, and their answers.
 * @param {readonly Message[]} messages
 * @param {string} assistant
 */
export function withoutReplaced(messages, assistant) {
  const replaced = new Set();
  for (const [i, later] of messages.entries()) {
    const first = seqOf(fieldsOf(later).replaces);
    if (!first) continue;
    for (const m of messages.slice(0, i)) {
      if (m.user === later.user && BigInt(m.seq) >= first) replaced.add(m.seq);
      // An answer may be loaded while its question is not.
      const question = seqOf(fieldsOf(m).question);
      if (later.mine && question >= first && question < BigInt(messages[0].seq)) replaced.add(String(question));
    }
  }
  return messages.filter((m) => !replaced.has(m.user === assistant ? fieldsOf(m).question : m.seq));
}
