// @ts-check
import { promisify } from "node:util";
import { Holder, signer } from "imroute/holder";
import { WebSocket, WebSocketServer } from "ws";

const { NODES = "127.0.0.1:7902", PORT = "8080", KEY_FILE } = process.env;
const tokenSource = KEY_FILE ? signer({ keyFile: KEY_FILE }) : undefined;
const holder = new Holder({ addrs: NODES.split(","), name: "chat-server", spread: true, tokenSource, WebSocket });
await holder.connect();

const server = new WebSocketServer({ host: "127.0.0.1", port: Number(PORT) }, () => console.log("listening"));
server.on("connection", (socket, request) => {
  socket.on("error", console.warn);
  const id = /^\/(\w{1,64})$/.exec(request.url ?? "")?.[1]; // authenticate the user here
  if (!id) return socket.close(4000, "unknown user");

  const write = promisify(socket.send.bind(socket));
  const user = holder.hold(id, { onMessage: (m) => write(JSON.stringify({ from: m.from, text: m.text })) });
  user.ready.then(() => socket.send(JSON.stringify({ online: id })), () => {});
  user.on("resume", (gap) => gap && socket.send(JSON.stringify({ reload: true })));
  user.done.then(() => socket.close(4000, user.error?.reason));
  socket.on("close", () => user.release());
  socket.on("message", async (data) => {
    try {
      const { to, text } = JSON.parse(String(data));
      await user.send(to, text, { ack: "client" });
    } catch (err) {
      socket.send(JSON.stringify({ error: String(err) }));
    }
  });
});

holder.done.then(() => server.close());
process.once("SIGTERM", () => holder.close());
