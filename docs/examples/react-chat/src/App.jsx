// @ts-check

import { useState } from "react";
import { api } from "./chat.js";
import { useForm, useStore } from "./hooks.js";
import { Room } from "./Room.jsx";

/** @param {{ client: import("imroute").Client }} props */
export function App({ client }) {
  const { conversations, unread, more } = useStore(client.inbox);
  const [open, setOpen] = useState("");
  const create = useForm(async (name) => setOpen((await api(client.user, "rooms", { name })).room));
  const rooms = conversations.filter((conversation) => conversation.with.kind === "group");

  return (
    <div className="app">
      <title>{unread ? `(${unread}) ${client.user}` : client.user}</title>
      <nav>
        <header>
          <h1>{client.user}</h1>
          <Status client={client} />
        </header>
        <div className="rooms">
          {rooms.map((room) => (
            <button key={room.key} aria-current={room.with.to === open} onClick={() => setOpen(room.with.to)}>
              <b>{room.with.to}</b>
              {room.unread > 0 && <span className="badge">{room.unread}</span>}
              <small>{room.last?.text}</small>
            </button>
          ))}
          {more && <button onClick={client.inbox.loadMore}>More rooms</button>}
        </div>
        <form className="create" onSubmit={create.onSubmit}>
          <input aria-label="New room" placeholder="New room" {...create.input} />
          <button>Create</button>
          <p role="alert">{create.error}</p>
        </form>
      </nav>
      {open ? <Room key={open} client={client} room={open} /> : <p className="hint">Choose a room, or create one.</p>}
    </div>
  );
}

/** @param {{ client: import("imroute").Client }} props */
function Status({ client }) {
  const state = useStore(client.connection);
  let text = "connecting…";
  if (state.kind === "connected") text = `connected to ${state.node}`;
  if (state.kind === "closed") text = `${state.retrying ? "reconnecting" : "signed out"}: ${state.text || state.reason}`;
  return (
    <small role="status" className={state.kind}>
      {text}
    </small>
  );
}
