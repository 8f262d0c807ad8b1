// What an application of release 0.5.0 may have written.

import type { ChatMessage, ChatMetadata } from "../../../node/web/ai/index.js";

interface Rated extends ChatMetadata {
  stars?: number;
}

export function withMetadata(message: ChatMessage, metadata: Rated): ChatMessage {
  return { ...message, metadata };
}
