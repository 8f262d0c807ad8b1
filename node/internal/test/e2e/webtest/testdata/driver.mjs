// @ts-check
// The driver of the JavaScript SDK for the scenarios: see testdata/scenarios/README.md. With --json, its
// clients ask for the binary form only where a scenario says so.

/** @import { Config, Conversation, Message, Outgoing, Store, Stream, Summary, Thread } from "../../../../../web/imroute.js" */
/** @import { HolderDriver } from "./holder_driver.mjs" */
import { Client, ImrouteError } from "../../../../../web/imroute.js";

const host = await (globalThis.process ? import("./driver_node.mjs") : import("./driver_page.mjs"));

/**
 * @typedef {Record<string, any>} Command
 * @typedef {object} User
 * @property {Client} client
 * @property {(event: string, fields?: object) => void} report
 * @property {boolean} [inBackground]
 * @property {Stream} [stream]
 * @property {Thread} [thread]
 * @property {Map<Thread, () => void>} [observers] each function ends one
 * @property {() => void} [detach] from the storage
 * @property {() => string[]} [saved] the values in the storage
 * @typedef {(user: User, c: Command) => unknown} Handler returns the fields of the answer, if it has any
 */

/** @type {Map<string, User>} */
const users = new Map();
/** @type {Map<string, HolderDriver>} */
const holders = new Map();
/** @type {Map<string, Map<string, string>>} */
const storages = new Map();

/** @param {object} line */
const print = (line) => host.writeLine(JSON.stringify(line));

/** @param {string | undefined} text */
const number = (text) => (text === undefined ? undefined : Number(text));

/** @type {(c: Command) => Conversation} */
const conversation = (c) => ({ kind: c.kind ?? "client", to: c.to ?? "" });

/** @type {<T>(c: Command, items: readonly T[], describe: (item: T) => object) => object[] | number} */
const listed = (c, items, describe) => (c.brief ? items.length : items.map(describe));

/** @param {Message} m */
function describe(m) {
  const { from, text, group, seq, at, replayed, recalled, open, incomplete, reactions } = m;
  return { from, text, group, seq, at, replayed, recalled, open, incomplete, reactions, edited: m.edited !== null };
}

/** @param {Summary} s */
const summarize = (s) => ({ to: s.with.to, muted: s.muted, seq: s.seq, read: s.read, seen: s.seen, unread: s.unread, last: s.last && describe(s.last) });

/** @param {Outgoing} m */
const describeOutgoing = (m) => ({ ...m.with, text: m.text, status: m.status, waiting: m.waiting?.reason });

/**
 * @param {Command} c
 * @param {User["report"]} report
 */
async function connect(c, report) {
  /** @type {Config} */
  const config = { addrs: c.urls, client: c.client, timeout: 60_000, tokenSource: () => (c.tokens.length > 1 ? c.tokens.shift() : c.tokens[0]) };
  if (host.args.includes("--json")) config.binary = c.binary === true;
  if (c.app) return startApp(c, { ...config, timeout: undefined }, report);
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

/** @type {(c: Command, config: Config, report: User["report"]) => void} */
function startApp(c, config, report) {
  let records = storages.get(c.storage) ?? new Map();
  if (c.storage) {
    storages.set(c.storage, records);
    config.storage = { getItem: (key) => records.get(key), setItem: (key, value) => records.set(key, value), removeItem: (key) => records.delete(key) };
  }
  for (const [key, value] of records) if (c.damaged && key.startsWith("imroute.views.")) records.set(key, value.slice(0, value.length / 2));
  if (c.tab) Object.assign(config, { client: c.client.split("/")[0], autoDevice: true });
  const client = new Client({ ...config, saveViews: c.saveViews, newestFirst: c.newestFirst });
  users.set(c.who, { client, report, detach: () => (records = new Map(records)), saved: () => [...records.values()] });
  if (c.listener) client.on("message", (m) => report("message", describe(m)));
  client.on("resume", (gap) => report("resume", { gap }));
  client.inbox.getSnapshot();
  client.connect().catch(() => {});
  client.done.then(() => report("ended", { reason: client.error?.reason }));
}

/**
 * Reports the present state of a store, and then every change.
 * @template T
 * @param {Store<T>} store
 * @param {(snapshot: T) => void} report
 */
function observe(store, report) {
  const stop = store.subscribe(() => report(store.getSnapshot()));
  report(store.getSnapshot());
  return stop;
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
    return { messages: listed(c, page, describe) };
  },
};

/** @type {Record<string, Handler>} */
const inbox = {
  async list({ client }, c) {
    const conversations = [];
    let before = "";
    do {
      const page = await client.conversations({ before, limit: number(c.limit), only: c.to ? conversation(c) : undefined });
      conversations.push(...page.conversations);
      before = page.next;
    } while (before);
    return { conversations: listed(c, conversations, summarize) };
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

/** @type {(user: User, c: Command) => Thread} */
const threadOf = (user, c) => (!c.to && user.thread) || user.client.inbox.thread(conversation(c));

/** @type {(user: User, c: Command) => string} */
const keyOf = (user, c) => threadOf(user, c).getSnapshot().outbox.find((m) => m.text === c.text)?.key ?? "";

/** @type {Record<string, Handler>} */
const views = {
  inbox({ client, report }, c) {
    observe(client.inbox, (s) => {
      report("inbox", { ...s, conversations: listed(c, s.conversations, summarize), error: s.error?.reason });
    });
    if (client.inbox.unsent) observe(client.inbox.unsent, (all) => report("unsent", { messages: listed(c, all, describeOutgoing) }));
  },
  thread(user, c) {
    const thread = (user.thread = threadOf(user, c));
    user.observers ??= new Map();
    user.observers.get(thread)?.();
    (c.seq ? thread.openAt(c.seq) : thread.openAtEnd()).catch(() => {}); // the snapshot has the error
    const stop = observe(thread, (s) => {
      const outbox = listed(c, s.outbox, describeOutgoing);
      user.report("thread", { ...s, to: c.to, kind: c.kind, messages: listed(c, s.messages, describe), outbox, error: s.error?.reason });
    });
    user.observers.set(thread, stop);
  },
  closeThread: (user, c) => user.observers?.get(threadOf(user, c))?.(),
  loadOlder: (user, c) => threadOf(user, c).loadMore(),
  loadNewer: (user, c) => threadOf(user, c).loadNewer(),
  read: (user, c) => threadOf(user, c).markRead(),
  async enqueue(user, c) {
    threadOf(user, c).enqueue(c.text);
    await host.settle();
  },
  cancel: (user, c) => ({ cancelled: threadOf(user, c).cancel(keyOf(user, c)) }),
  retry: (user, c) => threadOf(user, c).retry(keyOf(user, c)),
  mute: (user, c) => threadOf(user, c).setMuted(Boolean(c.on)),
  background(user, c) {
    user.inBackground = Boolean(c.on);
    user.client.setInBackground(user.inBackground);
  },
  checkNow({ client, inBackground = false }) { // a return to the foreground does that
    client.setInBackground(!inBackground);
    client.setInBackground(inBackground);
  },
  erase: ({ client }) => client.eraseSaved(),
  saved: ({ saved }) => ({ values: saved?.() }),
  async kill({ client, detach }) {
    await host.settle(); // earlier commands may have come in the same read
    detach?.();
    client.abandon();
  },
};

const handlers = { ...core, ...inbox, ...views };

/** @type {(c: Command) => User["report"]} */
function reporter(c) {
  /** @type {Record<string, number>} */
  const counts = {};
  return (event, fields) => {
    counts[event] = (counts[event] ?? 0) + 1;
    if (counts[event] % Number(c.every ?? 1) === 0) print({ ...fields, who: c.who, event });
  };
}

/** @param {Command} c */
function carryOut(c) {
  const report = reporter(c);
  if (c.holder && host.HolderDriver) holders.set(c.who, new host.HolderDriver(c, report, describe));
  const holder = holders.get(c.who);
  if (holder?.commands[c.do]) return holder.commands[c.do](c);
  const user = holder ? { client: /** @type {any} */ (holder.held(c.as)), report } : users.get(c.who);
  return user ? handlers[c.do](user, c) : connect(c, report);
}

/** @param {Command} c */
async function repeat(c) {
  const copies = Array.from({ length: Number(c.times) }, (_, i) => ({ ...c, to: c.to?.replace("#", i), as: c.as?.replace("#", i) }));
  await Promise.all(copies.map(carryOut));
}

/** @param {Command} c */
async function answer(c) {
  try {
    const found = await (c.times ? repeat(c) : carryOut(c));
    print({ ...Object(found), id: c.id });
  } catch (err) {
    print({ id: c.id, error: err instanceof ImrouteError ? err.reason : String(err) });
  }
}

const ofHolders = host.HolderDriver ? ["holder", "fenced", "kinds", "bundles"] : [];
print({ offers: ["core", "inbox", "views", "app", "tabs", "if-free", "binary", "resume", "receipts", "costs", ...ofHolders] });
host.readLines((line) => answer(JSON.parse(line)));
