// @ts-check
import { Client } from "imroute";
import { useImrouteChat } from "imroute/ai/react";
import { useSyncExternalStore } from "react";
import { createRoot } from "react-dom/client";

const { user = "ann", room } = Object.fromEntries(new URLSearchParams(location.search));
const query = (more = {}) => `?${new URLSearchParams({ user, ...more })}`;
const post = async (path = "") => (await fetch(`/api/${path}${query()}`, { method: "POST" })).json();
const tokenSource = async () => (await post("login")).token;
const client = new Client({ addrs: (await post("login")).addrs, client: user, autoDevice: true, tokenSource });
client.connect().catch(console.error);

function Chat() {
  const { messages, status, error, sendMessage, stop, regenerate } = useImrouteChat(client, { kind: "group", to: room });
  const busy = status === "submitted" || status === "streaming";
  return <form aria-busy={busy} action={(form) => void sendMessage({ text: String(form.get("text")) })}>
    {messages.map(({ id, parts, metadata }) => <p key={id}>
      <b>{metadata?.user ?? user}:</b> {parts.map((part) => part.type === "text" && part.text)}
      {metadata?.stopped && " (stopped)"}{metadata?.incomplete && " (incomplete)"}
    </p>)}
    <div role="alert">{error?.message}</div>
    <input id="text" name="text" aria-label="Message" required /> <button disabled={busy}>Send</button>
    <button type="button" disabled={!busy} onClick={stop}>Stop</button>
    <button type="button" disabled={busy || !messages.length} onClick={() => regenerate()}>Regenerate</button>
    <button type="button" onClick={() => post(`chats/${encodeURIComponent(room)}/handover`)}>Ask a person</button>
  </form>;
}

function Chats() {
  const { conversations } = useSyncExternalStore(client.inbox.subscribe, client.inbox.getSnapshot);
  return <menu>
    <li><button onClick={async () => location.assign(query({ room: await post("chats") }))}>New chat</button></li>
    {conversations.map((c) => <li key={c.key}><a href={query({ room: c.with.to })}>{c.last?.text.slice(0, 40) || "…"}</a></li>)}
  </menu>;
}

createRoot(document.body).render(<><Chats />{room && <Chat />}</>);
