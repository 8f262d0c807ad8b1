import type { ChatTransport, UIMessage } from "ai";
import type { Client, Conversation, Message, Thread } from "imroute";

/** What the store knows of a message. `user` tells the assistant from a person. */
export type ChatMetadata = Pick<Message, "seq" | "user" | "stopped" | "incomplete" | "data"> & {
  /** Why an answer is incomplete, if its worker has reported that. `message` is meant for the user. */
  failure?: { reason: string; message: string };
};

/**
 * The user's own messages have the role `user`, and all others `assistant`. A question's `metadata` also has the
 * fields with which it was sent.
 */
export type ChatMessage = UIMessage<ChatMetadata & Record<string, any>>;

export interface TransportOptions {
  /** The user who answers. Default: the other user of a direct conversation, and `assistant` in a room. */
  assistant?: string;
  /** Ends a request as aborted instead of with a `RestartError`, for callers that resume by themselves. */
  abortOnRestart?: boolean;
  /** Stores a question's `metadata` as `data.metadata`, for the worker and all readers. Otherwise it stays in the page. */
  storeMetadata?: boolean;
}

/**
 * Stores each question in a conversation, and streams the assistant's answer. The `body` of a request reaches
 * the worker as `data.body`.
 *
 * An aborted request stops the answer for all readers. Since `ai` 7, `useChat` aborts when its component leaves,
 * unless you give it a `Chat` of your own.
 *
 * The AI SDK's streams cannot take text back. So when another worker begins an answer again, the request fails
 * with an error named `RestartError`: set the chat's messages from `load`, and call `resumeStream`.
 * `useImrouteChat` of `imroute/ai/react` does that for you.
 */
export class ImrouteTransport implements ChatTransport<ChatMessage> {
  /** A string names a user. */
  constructor(client: Client, conversation: string | Conversation, options?: TransportOptions);
  readonly thread: Thread;
  /** Reads the latest messages, without recalled and replaced ones. */
  load(): Promise<ChatMessage[]>;
  /** The same at once, while `thread` has a subscriber. */
  messages(): ChatMessage[];
  /** The `seq` of the user's last question if its answer is due or growing, while `thread` has a subscriber. */
  pendingQuestion(): string | undefined;
  /** A resumed answer begins with its first part. */
  readonly resumeStreamIsReplay: boolean;
  sendMessages: ChatTransport<UIMessage>["sendMessages"];
  reconnectToStream: ChatTransport<UIMessage>["reconnectToStream"];
}
