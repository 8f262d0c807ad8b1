// @ts-check
// Keeps the AI SDK's useChat in step with a stored conversation.

/** @import { UseChatHelpers } from "@ai-sdk/react" */
/** @import { ChatInit, UIMessage } from "ai" */
/** @import { ChatMessage } from "./index.js" */
import { Chat, useChat } from "@ai-sdk/react";
import { generateId } from "ai";
import { useEffect, useMemo, useRef, useSyncExternalStore } from "react";
import { ImrouteTransport } from "./index.js";
import { isPlaceholder, placeholder } from "./parts.js";
import { ALL_FILES } from "./questions.js";

/** @type {typeof import("./react.js").useImrouteChat} */
export const useImrouteChat = (client, conversation, { assistant, storeMetadata, ...options } = {}) => {
  const { kind, to } = client.inbox.thread(conversation).with;
  const latest = useRef(options);
  latest.current = options;
  const stored = useMemo(() => {
    const transport = new ImrouteTransport(client, { kind, to }, { assistant, storeMetadata, abortOnRestart: true });
    return new StoredChat(transport, latest);
  }, [client, kind, to, assistant, storeMetadata]);
  const { chat, thread, sendMessage, regenerate } = stored;
  const helpers = useChat({ ...options, chat });
  const threadError = useSyncExternalStore(thread.subscribe, () => thread.getSnapshot().error, () => null);
  useEffect(() => stored.follow(), [stored]);
  const messages = useMemo(() => helpers.messages.map(asStored), [helpers.messages]);
  return { ...helpers, messages, sendMessage, regenerate, error: helpers.error ?? threadError ?? undefined, thread };
};

/**
 * A streamed answer has no parts between two chunks, and with `ai` 6 it keeps its placeholder.
 * @param {ChatMessage} m
 * @returns {ChatMessage}
 */
function asStored(m) {
  if (m.role !== "assistant" || !m.metadata) return m;
  if (m.parts.length === 0) return { ...m, parts: [placeholder(true)] };
  return m.parts.length > 1 && isPlaceholder(m.parts[0]) ? { ...m, parts: m.parts.slice(1) } : m;
}

/**
 * A Chat whose messages are those of the thread, except during a request.
 *
 * It lives outside React for three reasons. useChat stops a Chat of its own when the component leaves, which would
 * stop the answer for all readers. The status that React has rendered may lag behind the Chat's. And React takes
 * an effect that sets the messages after each message of a burst for an endless loop.
 */
class StoredChat {
  #transport;
  #following = false;

  /**
   * @param {ImrouteTransport} transport
   * @param {{current: ChatInit<ChatMessage>}} options those of the latest render
   */
  constructor(transport, options) {
    this.#transport = transport;
    this.thread = transport.thread;
    this.chat = new Chat({
      ...options.current,
      id: generateId(),
      transport,
      onError: (error) => options.current.onError?.(error),
      onFinish: (outcome) => {
        // The request ends when this returns. Resuming it after an error could repeat that error endlessly.
        Promise.resolve().then(() => this.#update({ resume: !outcome.isError }));
        options.current.onFinish?.({ ...outcome, message: asStored(outcome.message), messages: outcome.messages.map(asStored) });
      },
    });
  }

  /** @returns {() => void} ends it */
  follow() {
    this.#following = true;
    const unsubscribe = this.thread.subscribe(() => this.#update());
    this.#update();
    return () => {
      this.#following = false;
      unsubscribe();
    };
  }

  /** @type {UseChatHelpers<UIMessage>["sendMessage"]} */
  sendMessage = async (message, options) => {
    const send = /** @type {UseChatHelpers<UIMessage>["sendMessage"]} */ (this.chat.sendMessage);
    if (!message?.messageId) return send(message, options);
    if (this.#busy()) await this.chat.stop();
    return send(message, message.files || message.parts ? { ...options, headers: { [ALL_FILES]: "true" } } : options);
  };

  /** @type {UseChatHelpers<UIMessage>["regenerate"]} */
  regenerate = async (options) => {
    if (this.#busy()) await this.chat.stop();
    return this.chat.regenerate(options);
  };

  #busy() {
    return this.chat.status === "submitted" || this.chat.status === "streaming";
  }

  #update({ resume = true } = {}) {
    if (!this.#following || this.#busy()) return;
    this.chat.messages = this.#transport.messages();
    if (resume && this.#transport.pendingQuestion()) this.chat.resumeStream();
  }
}
