// @ts-check
// The app of BenchmarkBroadcast: every socket gets the messages of one room, from imroute or from Redis.
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { Holder } from "imroute/holder";
import { WebSocket, WebSocketServer } from "ws";

const [broker, brokerPort, port] = process.argv.slice(2);
const server = new WebSocketServer({ host: "127.0.0.1", port: Number(port) });

if (broker === "redis") {
  const redis = connect(Number(brokerPort), "127.0.0.1");
  redis.write("SUBSCRIBE lobby\r\n");
  createInterface({ input: redis }).on("line", (line) => {
    if (!line.startsWith("text")) return;
    for (const socket of server.clients) socket.send(line);
  });
  server.on("connection", (socket) => socket.send("ready"));
} else {
  const holder = new Holder({ addrs: [`127.0.0.1:${brokerPort}`], WebSocket });
  let users = 0;
  server.on("connection", async (socket) => {
    const write = promisify(socket.send.bind(socket));
    await holder.hold(`user-${++users}`, { groups: ["lobby"], onMessage: (m) => write(m.text) }).ready;
    socket.send("ready");
  });
}
