// @ts-check
// Turns a message of useChat into the payload and the data of a stored question.

/** @import { UIMessage } from "ai" */
/** @import { Message } from "imroute" */
import { fieldsOf, isRecord, metadataOf } from "./messages.js";
import { filesOf } from "./parts.js";

const MAX_DATA = 4 << 10; // bytes

/** A header of a request whose question has all its files. Any other inherits those of the question that it replaces. */
export const ALL_FILES = "imroute-all-files";

/** @typedef {{body?: object, metadata?: unknown, headers?: Record<string, string> | Headers}} RequestOptions */

/**
 * @param {UIMessage} question
 * @returns {string}
 */
export function textOf({ parts }) {
  const texts = parts.filter((part) => part.type === "text");
  const references = parts.filter((part) => part.type === "file" && !/^\s*(data|blob):/i.test(part.url));
  if (texts.length + references.length < parts.length) {
    throw new TypeError("a question can only have text and references to files: upload a file, and send its URL");
  }
  return texts.map((part) => part.text).join("\n");
}

/**
 * Returns what a question has beside its text. What the request leaves out comes from the question that it replaces.
 * @param {UIMessage} question
 * @param {RequestOptions} request
 * @param {Message | undefined} replaced
 */
export function attachmentsOf(question, request, replaced) {
  const former = fieldsOf(replaced ?? {});
  const given = question.parts.filter((part) => part.type === "file");
  const inherits = replaced && given.length === 0 && !new Headers(request.headers).has(ALL_FILES);
  const files = (inherits ? filesOf(replaced) : given).map(({ type, url, mediaType, filename }) => ({ type, url, mediaType, filename }));
  return {
    fileParts: files.length > 0 ? files : undefined,
    body: request.body ?? former.body,
    metadata: ownMetadata(question.metadata, replaced) ?? request.metadata ?? former.metadata,
  };
}

/**
 * A message that came from the store has the store's fields in its metadata, in place of the application's of the
 * same names.
 * @param {unknown} metadata
 * @param {Message | undefined} replaced
 */
function ownMetadata(metadata, replaced) {
  if (!replaced || !isRecord(metadata) || metadata.seq !== replaced.seq) return metadata;
  const stored = metadataOf(replaced);
  const changed = Object.entries(metadata).filter(([name, value]) => name !== "data" && value !== stored[name]);
  return changed.length > 0 ? { ...Object(fieldsOf(replaced).metadata), ...Object.fromEntries(changed) } : undefined;
}

/**
 * Applications also keep local state in a message's metadata, which must not keep the question from being sent.
 * @param {{metadata: unknown}} data
 */
export function withStorableMetadata(data) {
  if (data.metadata === undefined || fits(data)) return data;
  console.warn(`imroute: a question's metadata is not stored: its data must be JSON of at most ${MAX_DATA} bytes`);
  return { ...data, metadata: undefined };
}

/** @param {unknown} data */
function fits(data) {
  try {
    return new TextEncoder().encode(JSON.stringify(data)).length <= MAX_DATA;
  } catch {
    return false;
  }
}
