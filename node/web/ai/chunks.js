// @ts-check
// Turns the states of a growing message into the AI SDK's chunks.

/** @import { UIMessageChunk } from "ai" */
/** @import { Message } from "imroute" */
import { metadataOf } from "./messages.js";

const PART = "text";

export class Chunker {
  /** @type {Message | undefined} */
  #shown;

  /**
   * Whether the text so far was recalled, or begun again by another worker. No chunk can take text back.
   * @param {Message | undefined} answer
   */
  isVoidedBy(answer) {
    return !!this.#shown && !answer?.text.startsWith(this.#shown.text);
  }

  /**
   * @param {Message} answer
   * @returns {Generator<UIMessageChunk>}
   */
  *chunks(answer) {
    const former = this.#shown;
    const messageMetadata = metadataOf(answer);
    this.#shown = answer;
    if (!former) {
      yield { type: "start", messageId: answer.seq, messageMetadata };
      yield { type: "text-start", id: PART };
    } else if (former.data !== answer.data || !answer.open) {
      yield { type: "message-metadata", messageMetadata };
    }
    const delta = answer.text.slice(former?.text.length);
    if (delta) yield { type: "text-delta", id: PART, delta };
    if (answer.open) return;
    yield { type: "text-end", id: PART };
    if (answer.incomplete) yield { type: "error", errorText: "The answer is incomplete." };
    else yield { type: "finish", finishReason: answer.stopped ? "other" : "stop" };
  }
}
