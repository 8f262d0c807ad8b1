// @ts-check
// Makes random changes to ann's conversations, and compares the inboxes of her tabs with a record of
// its own. It prints "kill" when a node is to die, and waits for a line. It ends with "ok".

/** @import { Conversation, Thread } from "imroute" */
import assert from "node:assert/strict";
import { once } from "node:events";
import { Client } from "imroute";
import { until } from "./until.mjs";

const [seed, admin, ...addrs] = process.argv.slice(2);

let state = Number(BigInt(seed) % 2147483646n) + 1;
/** @type {(n: number) => number} */
const below = (n) => (state = (state * 48271) % 2147483647) % n;
/** @type {<T>(list: T[]) => T} */
const any = (list) => list[below(list.length)];

/**
 * @param {string} user
 * @param {number} node where it logs in first
 */
async function connect(user, node) {
  const client = new Client({ client: user, autoDevice: true, addrs: [...addrs.slice(node), ...addrs.slice(0, node)], timeout: 60_000 });
  await client.connect();
  return client;
}

/** @param {string} path */
async function adminDelete(path) {
  const answer = await fetch(`http://${admin}${path}`, { method: "DELETE" });
  assert.ok(answer.ok, await answer.text());
}

/**
 * What ann should see of a conversation.
 * @typedef {{with: Conversation, other: Client, listed: number, read: bigint, messages: {seq: string, mine: boolean, text: string, likes: number}[]}} Record
 */
let clock = 0;
const [bob, cat] = [await connect("bob", 1), await connect("cat", 2)];
/** @type {Record[]} */
const records = [
  { with: { kind: "client", to: "bob" }, other: bob, listed: 0, read: 0n, messages: [] },
  { with: { kind: "client", to: "cat" }, other: cat, listed: 0, read: 0n, messages: [] },
  { with: { kind: "group", to: "club" }, other: bob, listed: 0, read: 0n, messages: [] },
];

/** @param {number} node */
async function openTab(node) {
  const client = await connect("ann", node);
  const threads = records.map((r) => client.inbox.thread(r.with));
  for (const thread of threads) thread.subscribe(() => {});
  return { client, threads };
}
const tabs = [await openTab(0), await openTab(1)];

/**
 * @param {Record} r
 * @param {boolean} mine
 */
const sideOf = (r, mine) => (mine || r.with.kind === "group" ? r.with : { kind: r.with.kind, to: "ann" });

/**
 * @param {Record} r
 * @param {boolean} mine
 */
async function say(r, mine) {
  const { kind, to } = sideOf(r, mine);
  const text = `m${++clock}`;
  const sender = mine ? any(tabs).client : r.other;
  // A failover may leave the outcome open. The key makes a repeat safe, but also brings the message back to its sender.
  const { seq } = await until(() => sender.send(to, text, { kind, keep: true, key: failing ? text : undefined }));
  if (kind === "group" && !r.listed) return;
  r.messages.push({ seq, mine, text, likes: 0 });
  r.listed = clock;
}

/** @param {Record} r */
async function change(r) {
  const { client } = any(tabs);
  const m = any(r.messages.slice(-4));
  const roll = below(20);
  if (r.with.kind === "group" && (!r.listed || roll === 0) && roll < 10) {
    await until(() => (r.listed ? client.leaveForGood("club") : client.joinForGood("club")));
    Object.assign(r, { listed: r.listed ? 0 : ++clock, messages: [] });
  } else if (m && roll < 4) {
    await until(() => client.markRead(r.with, m.seq));
    if (BigInt(m.seq) > r.read) r.read = BigInt(m.seq);
  } else if (m && roll < 7) {
    await until(() => (m.mine ? client : r.other).recall(sideOf(r, m.mine), m.seq));
    Object.assign(m, { text: "", likes: 0 });
  } else if (m?.text && roll < 9) {
    m.text = `edit ${++clock}`;
    await until(() => (m.mine ? client : r.other).edit(sideOf(r, m.mine), m.seq, m.text));
  } else if (m?.text && roll < 11) {
    m.likes = 1 - m.likes;
    await until(() => client[m.likes ? "react" : "unreact"](r.with, m.seq, "👍"));
  } else {
    await say(r, roll > 15);
  }
}

/** @param {Record} r */
const unreadOf = (r) => r.messages.filter((m) => !m.mine && m.text && BigInt(m.seq) > r.read).length;

/** @param {{client: Client, threads: Thread[]}} tab */
function compare({ client, threads }) {
  const listed = records.filter((r) => r.listed).sort((a, b) => b.listed - a.listed);
  const got = client.inbox.getSnapshot().conversations.map((c) => [c.with.to, c.unread, c.last?.text]);
  assert.deepEqual(got, listed.map((r) => [r.with.to, unreadOf(r), r.messages.at(-1)?.text]));
  records.forEach((r, i) => {
    const { messages, more, unread, loading } = threads[i].getSnapshot();
    const want = more ? r.messages.slice(-Math.max(messages.length, 30)) : r.messages;
    const shown = messages.map(({ seq, mine, text, reactions }) => ({ seq, mine, text, likes: reactions[0]?.count ?? 0 }));
    assert.deepEqual([loading, unread, shown], [false, unreadOf(r), want]);
  });
}

const allAgree = () => until(() => tabs.forEach(compare));

let failing = false;
for (let round = 0; round < 30; round++) {
  if (round === 15) {
    console.log('"kill"');
    await once(process.stdin, "data");
    failing = true;
  }
  const reloading = round % 4 === 3 && tabs[1].client.close().then(() => openTab(1));
  if (reloading) tabs.pop(); // the new tab loads while things change
  for (let n = 1 + below(12); n > 0; n--) await change(any(records));
  if (reloading) tabs.push(await reloading);
  await allAgree();
  if (round === 18) failing = false;
}

// A long conversation comes by pages, and reading it in one tab clears the count in the other.
for (let n = 0; n < 40; n++) await say(records[0], false);
tabs.push(await openTab(2));
await allAgree();
const [thread] = tabs[2].threads;
assert.equal(thread.getSnapshot().messages.length, 30);
while (thread.getSnapshot().more) await thread.loadMore();
assert.equal(thread.getSnapshot().messages.length, records[0].messages.length);
await thread.markRead();
records[0].read = BigInt(records[0].messages.at(-1)?.seq ?? 0);
await allAgree();
const { seq } = await thread.send("own");
assert.deepEqual([thread.getSnapshot().messages.at(-1)?.text, thread.getSnapshot().messages.at(-1)?.seq], ["own", seq]);
Object.assign(records[0], { listed: ++clock }).messages.push({ seq, mine: true, text: "own", likes: 0 });
await bob.markRead("ann", seq);
await until(() => assert.equal(thread.getSnapshot().seen, seq));

// The back end deletes a user, and removes ann from the group.
await tabs[0].client.joinForGood("club");
await cat.close();
await until(() => adminDelete("/v1/users/cat/history"));
await until(() => adminDelete("/v1/groups/club/members/ann"));
for (const r of records.slice(1)) Object.assign(r, { listed: 0, messages: [] });
await allAgree();
await until(() => assert.equal(tabs[0].threads[2].getSnapshot().error?.reason, "forbidden"));

// A long list comes by pages, and a message brings an unloaded conversation to the top.
await Promise.all(Array.from({ length: 110 }, (_, i) => tabs[0].client.send(`user${i}`, "hello", { keep: true })));
const { inbox } = (await openTab(1)).client;
await until(() => assert.deepEqual([inbox.getSnapshot().conversations.length, inbox.getSnapshot().more], [50, true]));
await (await connect("user0", 1)).send("ann", "back", { keep: true });
await until(() => assert.deepEqual([inbox.getSnapshot().conversations[0].last?.text, inbox.getSnapshot().unread], ["back", 1]));
while (inbox.getSnapshot().more) await inbox.loadMore();
assert.equal(new Set(inbox.getSnapshot().conversations.map((c) => c.key)).size, 111);

console.log('"ok"');
