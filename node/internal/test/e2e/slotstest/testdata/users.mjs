// @ts-check
// The app of BenchmarkDrain: it holds the ids of many users.
import { Holder } from "imroute/holder";
import { WebSocket } from "ws";

const [addr, count] = process.argv.slice(2);
const holder = new Holder({ addrs: [addr], WebSocket });
for (let i = 0; i < Number(count); i++) holder.hold(`user-${i}`, { holdTimeout: 300_000, onMessage() {} });
