// @ts-check
// Carries out the calls of scenarios_test.go with the JavaScript SDK. callGo is its counterpart.

/** @import { Conversation, Message } from "imroute" */
import { createInterface } from "node:readline";
import { Client, ImrouteError } from "imroute";

/** @typedef {{Who: string, Do: string, Kind: any, To: string, Text: string, Keep: boolean, Key: string, Seq: number, Limit: number, Sync: boolean, FromNow: boolean}} Call */

const [addr, tenant] = process.argv.slice(2);
/** @type {Map<string, {client: Client, messages: ReadableStreamDefaultReader<Message>}>} */
const users = new Map();

/** @param {Message | null | undefined} m */
function describe(m) {
  if (!m) return "-";
  return m.recalled ? `${m.from} recalled` : `${m.from}${m.replayed ? " replayed" : ""}: ${m.text}`;
}

/** @param {Call} c */
async function connect(c) {
  const client = new Client({ addrs: [addr], tenant, client: c.Who, timeout: 180_000, sync: c.Sync ? { fromNow: c.FromNow } : undefined });
  const messages = new ReadableStream({ start: (queue) => client.on("message", (m) => queue.enqueue(m)) }).getReader();
  users.set(c.Who, { client, messages });
  await client.connect();
}

/**
 * @param {Client} client
 * @param {{limit?: number, only?: Conversation}} options
 */
async function list(client, options) {
  const pages = [];
  let before = "";
  do {
    const { conversations, next } = await client.conversations({ ...options, before });
    pages.push(conversations.map((s) => `${s.with.to} (${s.unread}) ${describe(s.last)}`).join(", "));
    before = next;
  } while (before);
  return pages.join(" | ");
}

/**
 * @param {Call} c
 * @returns {Promise<string | void>}
 */
async function call(c) {
  const user = users.get(c.Who);
  if (!user || c.Do === "connect") return connect(c);
  const { client, messages } = user;
  const to = { kind: c.Kind || "client", to: c.To };
  const limit = c.Limit || undefined;
  switch (c.Do) {
    case "send": {
      const r = await client.send(c.To, c.Text, { kind: to.kind, keep: c.Keep, key: c.Key || undefined });
      return `${r.reason} ${r.seq || 0}`;
    }
    case "receive":
      return describe((await messages.read()).value);
    case "request":
      return (await client.request(c.To, c.Text)).text;
    case "watch": {
      let found = "";
      const stop = await client.watch([c.To], (p) => (found = String(p.online)));
      stop();
      return found;
    }
    case "history":
      return (await client.history(to, { limit })).map(describe).join(", ");
    case "list":
      return list(client, { limit, only: c.To ? to : undefined });
    case "join":
    case "leave":
    case "joinForGood":
    case "leaveForGood":
    case "block":
      return client[c.Do](c.To);
    case "markRead":
    case "recall":
      return client[c.Do](to, String(c.Seq));
    case "close":
      return client.close();
  }
  throw new Error(`no call ${c.Do}`);
}

for await (const line of createInterface({ input: process.stdin })) {
  const outcome = await call(JSON.parse(line)).catch((err) => (err instanceof ImrouteError ? err.reason : String(err)));
  console.log(JSON.stringify(outcome ?? ""));
}
