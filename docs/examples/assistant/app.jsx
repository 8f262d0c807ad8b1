// @ts-check
import { getToolName, isToolUIPart } from "ai";
import { Client } from "imroute";
import { useImrouteChat } from "imroute/ai/react";
import { useState, useSyncExternalStore } from "react";
import { createRoot } from "react-dom/client";

const { user = "ann", room: firstRoom = "" } = Object.fromEntries(new URLSearchParams(location.search));
const query = (more = {}) => `?${new URLSearchParams({ user, ...more })}`;

async function post(path = "", text = "") {
  const request = { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(text) };
  const response = await fetch(`/api/${path}${query()}`, request);
  if (!response.ok) throw new Error(`The server answered with status ${response.status}.`);
  return response.json();
}

const tokenSource = async () => (await post("login")).token;
const client = new Client({ addrs: (await post("login")).addrs, client: user, autoDevice: true, tokenSource });
client.connect().catch(console.error);

/** @param {{part: import("ai").UIMessage["parts"][number]}} props */
function Part({ part }) {
  if (part.type === "text") return <p>{part.text}</p>;
  if (part.type === "reasoning") return <details><summary>Reasoning</summary><pre>{part.text}</pre></details>;
  if (part.type === "file") return <a href={part.url}>{part.filename ?? "File"}</a>;
  if (part.type === "source-url") return <a href={part.url}>{part.title ?? part.url}</a>;
  return isToolUIPart(part) && <details>
    <summary>Tool: {getToolName(part)}</summary>
    <pre>{JSON.stringify(part.input)}</pre>
    <pre>{part.errorText ?? JSON.stringify(part.output)}</pre>
  </details>;
}

/** @param {{incomplete?: boolean, failure?: {message: string}}} [metadata] */
const failureOf = (metadata) => metadata?.incomplete && (metadata.failure?.message ?? "The answer is incomplete.");

function Chat({ room = "" }) {
  const { messages, status, error, sendMessage, stop, regenerate, thread } = useImrouteChat(client, { kind: "group", to: room });
  const [files, setFiles] = useState(/** @type {import("ai").FileUIPart[]} */ ([]));
  const busy = status === "submitted" || status === "streaming";
  const isNewError = error && error.message !== failureOf(messages.at(-1)?.metadata); // a failed answer shows its own

  /** @param {File} file */
  async function attach(file) {
    const url = new URL(await post("files", await file.text()), location.href).href;
    setFiles([{ type: "file", url, mediaType: "text/plain", filename: file.name }]);
  }

  function send(text = "") {
    if (messages.length === 0) thread.setOwnData(text.slice(0, 60)).catch(console.error); // the title
    sendMessage({ text, files });
    setFiles([]);
  }

  return <>
    <main aria-busy={busy}><div>
      {messages.map(({ id, role, parts, metadata }) => <article key={id} className={role}>
        <b>{metadata?.user ?? user}</b>
        {parts.map((part, i) => <Part key={i} part={part} />)}
        {metadata?.stopped && <small>Stopped</small>}
        {metadata?.incomplete && <small role="alert">{failureOf(metadata)}</small>}
      </article>)}
      {isNewError && <small role="alert">{error.message}</small>}
    </div></main>
    <form action={(form) => send(String(form.get("text")))}>
      <nav>
        <label>
          {files[0]?.filename ?? "Attach"}
          <input type="file" accept="text/*" onChange={({ target }) => target.files?.[0] && attach(target.files[0]).catch(alert)} />
        </label>
        <button type="button" disabled={busy || !messages.length} onClick={() => regenerate()}>Regenerate</button>
        <button type="button" onClick={() => post(`chats/${encodeURIComponent(room)}/handover`).catch(alert)}>Ask a person</button>
      </nav>
      <input id="text" name="text" aria-label="Message" placeholder="Ask anything" autoComplete="off" required />
      <button disabled={busy} hidden={busy}>Send</button>
      <button type="button" disabled={!busy} hidden={!busy} onClick={stop}>Stop</button>
    </form>
  </>;
}

function App() {
  const { conversations } = useSyncExternalStore(client.inbox.subscribe, client.inbox.getSnapshot);
  const [room, setRoom] = useState(firstRoom);

  function open(room = "") {
    history.replaceState(null, "", query({ room }));
    setRoom(room);
  }

  return <>
    <header>
      <select aria-label="Conversation" value={room} onChange={({ target }) => open(target.value)}>
        <option value="" hidden>Your chats</option>
        {conversations.map((c) => <option key={c.key} value={c.with.to}>{c.ownData || c.last?.text.slice(0, 60) || "Untitled"}</option>)}
      </select>
      <button onClick={() => post("chats").then(open, alert)}>New chat</button>
    </header>
    {room ? <Chat key={room} room={room} /> : <h1>Start a new chat, and ask anything.</h1>}
  </>;
}

createRoot(document.body).render(<App />);
