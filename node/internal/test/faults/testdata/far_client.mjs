// A farClient with the JavaScript SDK: see lines_clients_linux_test.go. It reads its task from the
// input, and prints lines of JSON: null for its login, and the text of each message. It fails when its
// first session ends.

import { json } from "node:stream/consumers";

const { sdk, addr, errand } = await json(process.stdin);
const { Client } = await import(`data:text/javascript,${encodeURIComponent(sdk)}`);

/** @param {string | null} event */
const report = (event) => console.log(JSON.stringify(event));

/** @param {string} why */
function fail(why) {
  console.error(why);
  process.stdout.write("", () => process.exit(1));
}

process.on("uncaughtException", (err) => fail(String(err))); // a stack would quote the whole SDK

const client = new Client({
  addrs: [addr],
  client: errand.ID,
  reconnect: !errand.Yields,
  sync: errand.Backlog ? { limit: 1000 } : undefined,
  groups: errand.Group && !errand.Backlog ? [errand.Group] : [],
});
client.on("message", (m) => report(m.text));
await client.connect();
client.on("state", (state) => fail(JSON.stringify(state)));
report(null);
if (errand.Upload) {
  await client.send("uploads", errand.Upload, { kind: "group", timeout: 600_000 });
  report("uploaded");
}
