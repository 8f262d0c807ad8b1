// @ts-check
// The driver of the JavaScript SDK for the scenarios: see docs/develop/scenarios.md. With --binary, all its
// clients ask for the binary form.

/** @import { Config, Conversation, Message, Store, Stream, Summary, Thread } from "../imroute.js" */
import { createInterface } from "node:readline";
import { Client, ImrouteError } from "../imroute.js";
import { HolderDriver } from "./holder_driver.mjs";

/**
 * @typedef {Record<string, any>} Command
 * @typedef {object} User
 * @property {Client} client
 * @property {(event: string, fields?: object) => void} report
 * @property {Stream} [stream]
 * @property {Thread} [thread]
 * @typedef {(user: User, c: Command) => unknown} Handler returns the fields of the answer, if it has any
 */

/** @type {Map<string, User>} */
const users = new Map();
/** @type {Map<string, HolderDriver>} */
const holders = new Map();

/** @param {object} line */
const print = (line) => process.stdout.write(`${JSON.stringify(line)}\n`);

/** @param {string | undefined} text */
const number = (text) => (text === undefined ? undefined : Number(text));

/** @type {(c: Command) => Conversation} */
const conversation = (c) => ({ kind: c.kind ?? "client", to: c.to ?? "" });

/** @param {Message} m */
function describe(m) {
  const { from, text, group, seq, at, replayed, recalled, open, incomplete, reactions } = m;
  return { from, text, group, seq, at, replayed, recalled, open, incomplete, reactions, edited: m.edited !== null };
}

/** @param {Summary} s */
const summarize = (s) => ({ to: s.with.to, unread: s.unread, last: s.last && describe(s.last) });

/**
 * @param {Command} c
 * @param {User["report"]} report
 */
async function connect(c, report) {
  /** @type {Config} */
  const config = { addrs: c.urls, client: c.client, timeout: 60_000, tokenSource: () => (c.tokens.length > 1 ? c.tokens.shift() : c.tokens[0]) };
  if (c.binary || process.argv.includes("--binary")) config.binary = true;
  if (c.returnIfFree) config.returnIfFree = true;
  if (c.resume) config.resume = true;
  if (c.sync) {
    config.sync = {
      since: c.since,
      fromNow: c.fromNow,
      onReset: () => report("reset"),
      onChange: (change) => (change.kind === "read" || change.kind === "recalled") && report("change", change),
    };
  }
  const client = new Client(config);
  users.set(c.who, { client, report });
  client.on("message", (m) => report("message", describe(m)));
  client.on("revision", ({ kind, seq, text, key, count }) => report("revision", { kind, seq, text, key, count }));
  client.on("left", ({ group }) => report("left", { group }));
  client.on("resume", (gap) => report("resume", { gap }));
  if (c.views) client.inbox.getSnapshot(); // its first use starts it
  await client.connect();
  client.done.then(() => report("ended", { reason: client.error?.reason }));
}

/**
 * Reports the present state of a store, and then every change.
 * @template T
 * @param {Store<T>} store
 * @param {(snapshot: T) => void} report
 */
function observe(store, report) {
  store.subscribe(() => report(store.getSnapshot()));
  report(store.getSnapshot());
}

/** @type {Record<string, Handler>} */
const core = {
  close: ({ client }) => client.close(),
  async send({ client }, c) {
    const { kind, ack, keep, key } = c;
    const { reason, seq } = await client.send(c.to ?? "", c.text ?? "", { kind, ack, keep, key, timeout: number(c.timeoutMs) });
    return { reason, seq };
  },
  request: async ({ client }, c) => ({ text: (await client.request(c.to, c.text ?? "", { kind: c.kind })).text }),
  async serve({ client, report }, c) {
    await client.serve(c.to, ({ text }) => {
      report("request", { text });
      return `re: ${text}`;
    });
  },
  join: ({ client }, c) => (c.keep ? client.joinForGood(c.to) : client.join(c.to)),
  leave: ({ client }, c) => (c.keep ? client.leaveForGood(c.to) : client.leave(c.to)),
  async watch({ client, report }, c) {
    await client.watch([c.to], (p) => report("presence", { client: p.client, online: p.online }));
  },
  async history({ client }, c) {
    const page = await client.history(conversation(c), { before: c.before, limit: number(c.limit) });
    return { messages: page.map(describe) };
  },
};

/** @type {Record<string, Handler>} */
const inbox = {
  async list({ client }, c) {
    const conversations = [];
    let before = "";
    do {
      const page = await client.conversations({ before, limit: number(c.limit), only: c.to ? conversation(c) : undefined });
      conversations.push(...page.conversations.map(summarize));
      before = page.next;
    } while (before);
    return { conversations };
  },
  unread: async ({ client }) => ({ count: await client.unread() }),
  markRead: ({ client }, c) => client.markRead(conversation(c), c.seq),
  recall: ({ client }, c) => client.recall(conversation(c), c.seq),
  edit: ({ client }, c) => client.edit(conversation(c), c.seq, c.text),
  react: ({ client }, c) => client.react(conversation(c), c.seq, c.key),
  unreact: ({ client }, c) => client.unreact(conversation(c), c.seq, c.key),
  block: ({ client }, c) => client.block(c.to),
  async stream(user, c) {
    user.stream = await user.client.stream(conversation(c));
    return { seq: user.stream.seq };
  },
  write: ({ stream }, c) => stream?.write(c.text),
  end: ({ stream }) => stream?.end(),
};

/** @type {Record<string, Handler>} */
const views = {
  inbox({ client, report }) {
    observe(client.inbox, ({ loading, conversations, unread }) => report("inbox", { loading, conversations: conversations.map(summarize), unread }));
  },
  thread(user, c) {
    user.thread = user.client.inbox.thread(conversation(c));
    observe(user.thread, ({ loading, messages, outbox, unread, seen }) => {
      user.report("thread", { loading, messages: messages.map(describe), outbox: outbox.map(({ text, status }) => ({ text, status })), unread, seen });
    });
  },
  enqueue: ({ thread }, c) => void thread?.enqueue(c.text),
};

const handlers = { ...core, ...inbox, ...views };

/** @param {Command} c */
function carryOut(c) {
  /** @type {User["report"]} */
  const report = (event, fields) => print({ ...fields, who: c.who, event });
  if (c.holder) holders.set(c.who, new HolderDriver(c, report, describe));
  const holder = holders.get(c.who);
  if (holder?.commands[c.do]) return holder.commands[c.do](c);
  const user = holder ? { client: /** @type {any} */ (holder.held(c.as)), report } : users.get(c.who);
  return user ? handlers[c.do](user, c) : connect(c, report);
}

/** @param {Command} c */
async function answer(c) {
  try {
    const found = await carryOut(c);
    print({ ...Object(found), id: c.id });
  } catch (err) {
    print({ id: c.id, error: err instanceof ImrouteError ? err.reason : String(err) });
  }
}

print({ offers: ["core", "inbox", "views", "if-free", "binary", "holder", "fenced", "kinds", "bundles", "resume"] });
for await (const line of createInterface({ input: process.stdin })) answer(JSON.parse(line));
process.exit();
