// @ts-check
// Reads the parts of a stored message. node/admin/python/DESIGN.md#the-format-of-parts describes the format.
//
// The payload has only the text. The other parts are records in the log `data.partsLog`, and each record names its
// position in the text. The older entries of a long log are in continuations: empty messages after the answer, of
// which each names the one before it. Other clients choose their data, so whatever is malformed is skipped.

/** @import { FileUIPart } from "ai" */
/** @import { Message } from "imroute" */
/** @import { ChatMessage } from "./index.js" */

/**
 * @typedef {ChatMessage["parts"][number]} Part
 * @typedef {{type: unknown, at: number, content: string}} LogRecord
 */

/**
 * The only part of a message without content, so that pages can rely on `parts[0]`.
 * @param {boolean} open
 * @returns {Part}
 */
export function placeholder(open) {
  return { type: "text", text: "", state: open ? "streaming" : "done" };
}

/** @param {Part | undefined} part */
export function isPlaceholder(part) {
  return part?.type === "text" && part.text === "";
}

/** @param {Message} m */
export function isContinuation(m) {
  return m.imported && m.text === "" && (m.data === undefined || "partsOf" in Object(m.data)); // its data follows it
}

/**
 * @param {Message} m
 * @returns {FileUIPart[]}
 */
export function filesOf(m) {
  const files = Object(m.data).fileParts;
  return Array.isArray(files) ? files.filter((file) => file?.type === "file").flatMap(filePart) : [];
}

/**
 * @param {Message} m
 * @param {readonly Message[]} loaded has the message's continuations
 * @returns {Part[]} at least one
 */
export function partsOf(m, loaded) {
  const { text } = m;
  /** @type {Part[]} */
  const parts = filesOf(m);
  let position = 0;
  /** @param {number} end */
  const addText = (end) => {
    if (end <= position) return;
    parts.push({ type: "text", text: text.slice(position, end), state: "done" });
    position = end;
  };
  for (const record of recordsOf(m, loaded)) {
    if (m.open && record.at > text.length) break; // the text before it is still on its way
    addText(Math.min(record.at, text.length));
    addRecord(parts, record);
  }
  addText(text.length);
  const last = parts.at(-1);
  if (m.open && (last?.type === "text" || last?.type === "reasoning")) last.state = "streaming";
  return parts.length > 0 ? parts : [placeholder(m.open)];
}

/**
 * @param {Message} m
 * @param {readonly Message[]} loaded
 * @returns {LogRecord[]}
 */
function recordsOf(m, loaded) {
  /** @type {LogRecord[]} */
  const records = [];
  for (const entry of entriesOf(m, loaded)) {
    const { type, at } = Object(entry);
    if (typeof entry !== "string") records.push({ type, at: Number.isInteger(at) ? at : 0, content: "" });
    else if (records.length > 0) records[records.length - 1].content += entry;
  }
  return records;
}

/**
 * @param {Message} m
 * @param {readonly Message[]} loaded
 * @returns {unknown[]}
 */
function entriesOf(m, loaded) {
  const logs = [Object(Object(m.data).partsLog)];
  for (let i = loaded.length - 1; i >= 0 && logs[0].after; i--) {
    const { seq, user, data } = loaded[i];
    if (seq === logs[0].after && user === m.user && Object(data).partsOf === m.seq) logs.unshift(Object(Object(data).partsLog));
  }
  return logs.flatMap(({ entries }) => (Array.isArray(entries) ? entries : []));
}

/**
 * @param {Part[]} parts
 * @param {LogRecord} record
 */
function addRecord(parts, { type, content }) {
  if (type === "reasoning") return void parts.push({ type, text: content, state: "done" });
  const fields = parseObject(content);
  const { toolCallId, toolName, input, output, errorText, url, title } = fields;
  const call = parts.findIndex((part) => "toolCallId" in part && part.toolCallId === toolCallId);
  if (type === "file") {
    parts.push(...filePart(fields));
  } else if (type === "source-url" && typeof url === "string") {
    parts.push({ type, sourceId: String(parts.length), url, ...(typeof title === "string" && { title }) });
  } else if (type === "tool-call" && call < 0 && typeof toolCallId === "string" && typeof toolName === "string") {
    parts.push({ type: `tool-${toolName}`, toolCallId, state: "input-available", input, providerExecuted: true });
  } else if (type === "tool-result" && call >= 0) {
    // providerExecuted keeps the page from running an open call. Providers would drop a result that has it.
    const result = typeof errorText === "string" ? { state: "output-error", errorText } : { state: "output-available", output };
    Object.assign(parts[call], result, { providerExecuted: false });
  }
}

/**
 * @param {Record<string, unknown>} fields
 * @returns {FileUIPart[]} empty if the fields are malformed
 */
function filePart({ url, mediaType, filename }) {
  if (typeof url !== "string" || typeof mediaType !== "string") return [];
  return [{ type: "file", url, mediaType, ...(typeof filename === "string" && { filename }) }];
}

/**
 * @param {string} json
 * @returns {Record<string, unknown>}
 */
function parseObject(json) {
  try {
    return Object(JSON.parse(json));
  } catch {
    return {};
  }
}
