// @ts-check
// Keeps the AI SDK's useChat in step with a stored conversation.

import { useChat } from "@ai-sdk/react";
import { generateId } from "ai";
import { useEffect, useMemo, useSyncExternalStore } from "react";
import { ImrouteTransport } from "./index.js";

/** @type {typeof import("./react.js").useImrouteChat} */
export const useImrouteChat = (client, conversation, { assistant, ...options } = {}) => {
  const { kind, to } = client.inbox.thread(conversation).with;
  const binding = useMemo(() => {
    const transport = new ImrouteTransport(client, { kind, to }, { assistant, abortOnRestart: true });
    return { transport, id: generateId() }; // a new id makes useChat start afresh
  }, [client, kind, to, assistant]);
  const chat = useChat({ ...options, ...binding });
  const { status, setMessages, resumeStream } = chat;
  const { transport } = binding;
  const { thread } = transport;
  const snapshot = useSyncExternalStore(thread.subscribe, thread.getSnapshot, thread.getServerSnapshot);

  // During a request, useChat owns the messages.
  const idle = status === "ready" || status === "error";
  useEffect(() => {
    if (!idle) return;
    setMessages(transport.messages());
    if (transport.pendingQuestion()) resumeStream();
  }, [idle, snapshot, transport, setMessages, resumeStream]);

  return { ...chat, error: chat.error ?? snapshot.error ?? undefined, thread };
};
