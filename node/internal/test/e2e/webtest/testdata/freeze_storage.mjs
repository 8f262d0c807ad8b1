// @ts-check
// Prints a sample of the storage of a tab that has closed. It has a thread that was open in the middle, a refused
// message and a pending one. Run it with a release's SDK, against a new node with --dev where the group "board" is
// private:
//
//	node freeze_storage.mjs ws://127.0.0.1:7902 > storage-RELEASE.json

import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "../../../../../web/imroute.js";

/** @type {Record<string, string>} */
const records = {};
const storage = {
  getItem: (/** @type {string} */ key) => records[key],
  setItem: (/** @type {string} */ key, /** @type {string} */ value) => void (records[key] = value),
  removeItem: (/** @type {string} */ key) => void delete records[key],
};

/** @param {() => unknown} condition */
async function until(condition) {
  while (!condition()) await sleep(50);
}

const addrs = [process.argv[2]];
const bob = new Client({ client: "bob", addrs });
await bob.connect();
for (let i = 1; i <= 100; i++) await bob.send("ann", `m${i}`, { keep: true });
await bob.close();

const ann = new Client({ client: "ann", autoDevice: true, addrs, storage, saveViews: true });
await ann.connect();
const board = ann.inbox.thread({ kind: "group", to: "board" });
board.enqueue("refused", { key: "k1" });
await until(() => board.getSnapshot().outbox[0].status === "failed");

const thread = ann.inbox.thread("bob");
await thread.openAt("40");
thread.subscribe(() => {});
await until(() => Object.values(records).join().includes("more_newer"));
thread.enqueue("größe", { key: "k2" });
ann.abandon();
await ann.close();
console.log(JSON.stringify(records, null, 2));
