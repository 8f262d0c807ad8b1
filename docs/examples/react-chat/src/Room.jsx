// @ts-check

import { useEffect, useRef, useState } from "react";
import { api } from "./chat.js";
import { useForm, useStore, useVisible } from "./hooks.js";

/** @typedef {{ client: import("imroute").Client, room: string }} Props */

/** @param {Props} props */
export function Room({ client, room }) {
  const thread = client.inbox.thread({ kind: "group", to: room });
  const { messages, more, error } = useStore(thread);
  const visible = useVisible();
  useEffect(() => {
    if (visible) thread.markRead().catch(console.error);
  }, [thread, messages, visible]);

  // After a time-out the message may be stored. Sent again under its key, it is not stored twice.
  const draft = useRef({ text: "", key: "" });
  const compose = useForm(async (text) => {
    if (draft.current.text !== text) draft.current = { text, key: crypto.randomUUID() };
    await thread.send(text, { key: draft.current.key, timeout: 30_000 });
    draft.current.text = "";
  });

  if (error?.reason === "forbidden") return <p className="hint">You are not a member of {room}.</p>;
  return (
    <main>
      <header>
        <h2>{room}</h2>
        {room.startsWith(`${client.user}:`) && <Members client={client} room={room} />}
      </header>
      <div className="scroll">
        <div role="log">
          {more && <button onClick={thread.loadMore}>Earlier messages</button>}
          {messages.map((message) => (
            <p key={message.seq} className={message.mine ? "mine" : ""}>
              <b>{message.user}</b> <span>{message.recalled ? <i>deleted</i> : message.text}</span>
            </p>
          ))}
        </div>
      </div>
      <form className="compose" onSubmit={compose.onSubmit}>
        <p role="alert">{compose.error || error?.message}</p>
        <input aria-label="Message" placeholder="Message" autoFocus {...compose.input} />
        <button>Send</button>
      </form>
    </main>
  );
}

/**
 * The owner's tools. The back end checks again who the owner is.
 * @param {Props} props
 */
function Members({ client, room }) {
  const [done, setDone] = useState("");
  const form = useForm(async (user, action) => {
    setDone("");
    await api(client.user, "members", { room, action, user });
    setDone(`${user} is ${action}d.`);
  });
  return (
    <form className="members" onSubmit={form.onSubmit}>
      <input aria-label="User" placeholder="User" {...form.input} />
      <button value="invite">Invite</button>
      <button value="mute">Mute</button>
      <button value="unmute">Unmute</button>
      <button value="remove">Remove</button>
      <p role="alert">{form.error}</p>
      <output>{done}</output>
    </form>
  );
}
