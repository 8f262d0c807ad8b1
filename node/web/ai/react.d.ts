import type { UseChatHelpers } from "@ai-sdk/react";
import type { ChatInit, UIMessage } from "ai";
import type { Client, Conversation, Thread } from "imroute";
import type { ChatMessage, TransportOptions } from "./index.js";

export type ImrouteChatOptions = Pick<TransportOptions, "assistant" | "storeMetadata"> &
  Pick<ChatInit<ChatMessage>, "onError" | "onFinish" | "generateId"> & { experimental_throttle?: number };

/**
 * The AI SDK's `useChat` with an `ImrouteTransport`. Its messages follow the stored conversation, so it loads the
 * history, shows what other tabs and people write, and resumes an answer after a reload or a change of worker.
 * Only `stop`, an edit and `regenerate` stop an answer. `thread` has `loadMore` and `markRead`.
 */
export function useImrouteChat(
  client: Client,
  conversation: string | Conversation,
  options?: ImrouteChatOptions,
): UseChatHelpers<ChatMessage> & Pick<UseChatHelpers<UIMessage>, "sendMessage"> & { thread: Thread };
