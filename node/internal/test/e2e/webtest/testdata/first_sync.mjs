// @ts-check
// Prints the milliseconds from the start of a client until it has caught up with COUNT messages.

import { Client } from "../../../../../web/imroute.js";

const [url, id, count] = process.argv.slice(2);
void globalThis.WebSocket; // Node.js loads its implementation here, which is not the SDK's time
const began = performance.now();
const client = new Client({ addrs: [url], client: id, sync: {} });
let missing = Number(count);
client.on("message", (message) => {
  if (!message.text || --missing > 0) return;
  console.log(performance.now() - began);
  client.close().then(() => process.exit());
});
await client.connect();
