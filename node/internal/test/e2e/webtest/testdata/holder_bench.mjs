// @ts-check
// Holds ids with tokens, and prints the time and the heap that this takes. holder_bench_test.go runs it.
// Arguments: the holder's module, the module of ws, a node, its secret, and the number of ids.

import { pathToFileURL } from "node:url";

const [sdk, ws, addr, key, count] = process.argv.slice(2);
/** @type {typeof import("../../../../../web/holder/index.js")} */
const { Holder, signer } = await import(pathToFileURL(sdk).href);
const { WebSocket } = await import(pathToFileURL(ws).href);

function heap() {
  globalThis.gc?.();
  return process.memoryUsage().heapUsed;
}

const holder = new Holder({ addrs: [addr], tokenSource: signer({ key }), WebSocket });
await holder.connect();
const [before, began, cpu] = [heap(), performance.now(), process.cpuUsage()];
const ids = Array.from({ length: Number(count) }, (_, i) => holder.hold(`user-${i}`, { onMessage() {}, holdTimeout: 300_000 }));
await Promise.all(ids.map((id) => id.ready));
const [millis, { user, system }] = [performance.now() - began, process.cpuUsage(cpu)];
console.log(JSON.stringify({ millis, cpuMillis: (user + system) / 1000, bytes: (heap() - before) / ids.length }));
await holder.close({ timeout: 60_000 });
