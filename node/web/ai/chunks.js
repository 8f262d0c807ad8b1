// @ts-check
// Turns the states of a growing message into the AI SDK's chunks.

/** @import { UIMessageChunk } from "ai" */
/** @import { Message } from "imroute" */
/** @import { Part } from "./parts.js" */
import { fieldsOf, metadataOf } from "./messages.js";
import { isPlaceholder } from "./parts.js";

// Removes the parts so far. `ai` 6 does not know this chunk, and ignores it.
const RESET = /** @type {UIMessageChunk} */ ({ type: /** @type {string} */ ("reset-step") });

export class Chunker {
  /** @type {Message | undefined} */
  #shown;
  /** @type {Part[]} */
  #parts = [];

  /**
   * Whether the parts so far were recalled, or begun again by another worker. No chunk can take them back.
   * @param {Message | undefined} answer
   * @param {Part[]} parts
   */
  isVoidedBy(answer, parts) {
    if (!this.#shown) return false;
    if (!answer) return true;
    const restarted = fieldsOf(answer).workerAttempt !== fieldsOf(this.#shown).workerAttempt;
    return this.#parts.some((part, i) => !grewInto(part, parts[i]) || (restarted && !("text" in part)));
  }

  /**
   * @param {Message} answer
   * @param {Part[]} parts
   * @returns {Generator<UIMessageChunk>}
   */
  *chunks(answer, parts) {
    const [former, formerParts] = [this.#shown, this.#parts];
    const messageMetadata = metadataOf(answer);
    this.#shown = answer;
    this.#parts = parts;
    if (!former) yield { type: "start", messageId: answer.seq, messageMetadata };
    else if (former.data !== answer.data || !answer.open) yield { type: "message-metadata", messageMetadata };
    if (isPlaceholder(formerParts[0]) && parts[0].type !== "text") {
      formerParts.pop();
      yield { type: "text-end", id: "0" };
      yield RESET;
    }
    for (const [i, part] of parts.entries()) yield* changesOf(String(i), formerParts[i], part);
    if (answer.open) return;
    if (answer.incomplete) yield { type: "error", errorText: messageMetadata.failure?.message ?? "The answer is incomplete." };
    else yield { type: "finish", finishReason: answer.stopped ? "other" : "stop" };
  }
}

/**
 * @param {Part} former
 * @param {Part | undefined} part
 */
function grewInto(former, part) {
  if (isPlaceholder(former)) return true;
  if (part?.type !== former.type) return false;
  if (!("text" in former && "text" in part)) return true;
  return former.state === "done" ? part.text === former.text : part.text.startsWith(former.text);
}

/**
 * @param {string} id
 * @param {Part | undefined} former
 * @param {Part} part
 * @returns {Generator<UIMessageChunk>}
 */
function* changesOf(id, former, part) {
  const formerState = former && "state" in former ? former.state : undefined;
  if (part.type === "text" || part.type === "reasoning") {
    if (!former) yield { type: `${part.type}-start`, id };
    const delta = part.text.slice(former && "text" in former ? former.text.length : 0);
    if (delta) yield { type: `${part.type}-delta`, id, delta };
    if (part.state === "done" && formerState !== "done") yield { type: `${part.type}-end`, id };
  } else if ("toolCallId" in part) {
    const call = { toolCallId: part.toolCallId, providerExecuted: part.providerExecuted };
    const toolName = part.type.slice("tool-".length);
    if (!former) yield { type: "tool-input-available", ...call, toolName, input: part.input, providerExecuted: true };
    if (part.state === formerState) return;
    if (part.state === "output-available") yield { type: "tool-output-available", ...call, output: part.output };
    if (part.state === "output-error") yield { type: "tool-output-error", ...call, errorText: part.errorText };
  } else if (!former && (part.type === "file" || part.type === "source-url")) {
    yield part;
  }
}
