// @ts-check
// Edits, reactions and streams against real nodes, without TextDecoder as in React Native. It prints "kill"
// when the first node is to die, and waits for a line. It ends with "ok".

/** @import { ConversationName, Message, Revision } from "imroute" */
import assert from "node:assert/strict";
import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import { until } from "./until.mjs";

const { TextDecoder } = globalThis;
Object.assign(globalThis, { TextDecoder: undefined });
const { Client } = await import("imroute");
Object.assign(globalThis, { TextDecoder }); // Node.js's own WebSocket needs it

const [seed, ...addrs] = process.argv.slice(2);

let state = Number(BigInt(seed) % 2147483646n) + 1;
/** @type {(n: number) => number} */
const below = (n) => (state = (state * 48271) % 2147483647) % n;

/**
 * Opens a tab that shows one thread.
 * @param {string} user
 * @param {number} node where it logs in first
 * @param {ConversationName} conversation
 */
async function openTab(user, node, conversation) {
  const client = new Client({ client: user, autoDevice: true, addrs: [...addrs.slice(node), ...addrs.slice(0, node)], timeout: 60_000 });
  const thread = client.inbox.thread(conversation);
  /** @type {Revision[]} */
  const revisions = [];
  client.on("revision", (r) => revisions.push(r));
  /** @type {string[]} the text of the last message, whenever the thread has changed */
  const shown = [];
  const last = () => /** @type {Message} */ (thread.getSnapshot().messages.at(-1));
  thread.subscribe(() => shown.push(last()?.text ?? ""));
  await client.connect();
  await until(() => assert.equal(thread.getSnapshot().loading, false));
  return { client, thread, revisions, shown, last, listed: () => client.inbox.getSnapshot().conversations[0] };
}

async function repeatsAndVersions() {
  /** @type {(() => void) | undefined} */
  let breakLine;
  let losing = false;
  class LossySocket extends WebSocket {
    /** @param {ConstructorParameters<typeof WebSocket>} args */
    constructor(...args) {
      super(...args);
      let deaf = false;
      this.addEventListener("message", (event) => (deaf ||= losing) && event.stopImmediatePropagation());
      breakLine = () => this.close();
    }
  }
  const laptop = await openTab("ida", 1, "joe");
  const phone = new Client({ client: "ida/phone", addrs: [addrs[2]], environment: { WebSocket: LossySocket }, timeout: 60_000 });
  await phone.connect();
  const { seq } = await phone.send("joe", "at six", { keep: true });
  losing = true;
  const repeated = phone.edit("joe", seq, "at seven");
  await until(() => assert.equal(laptop.last()?.text, "at seven"));
  const ifVersion = laptop.last().version;
  await laptop.thread.edit(seq, "at eight", { ifVersion });
  losing = false;
  breakLine?.();
  await repeated;
  await assert.rejects(phone.edit("joe", seq, "at nine", { ifVersion }), { reason: "version_mismatch" });
  await assert.rejects(phone.edit("joe", seq, "at nine", { ifVersion: "" }), { reason: "bad_request" });
  assert.equal((await phone.history("joe"))[0].text, "at eight");
}

async function editsAndReactions() {
  const [ann, bob] = [await openTab("ann", 1, "bob"), await openTab("bob", 2, "ann")];
  const { seq, at } = await ann.thread.send("helo");
  await ann.thread.edit(seq, "hello");
  await ann.thread.react(seq, "👍");
  for (const key of ["👍", "\uff01", "gone"]) await bob.thread.react(seq, key);
  await bob.thread.unreact(seq, "gone");

  /** @type {(m: Message | null, own: boolean) => void} */
  const check = (m, own) => {
    assert.deepEqual([m?.text, m?.edited instanceof Date], ["hello", true]);
    assert.deepEqual(m?.reactions, [{ key: "\uff01", count: 1, own }, { key: "👍", count: 2, own: true }]);
  };
  await until(() => check(ann.last(), false));
  await until(() => check(bob.last(), true));
  await until(() => check(bob.listed().last, true));
  check((await bob.client.history("ann"))[0], true);
  assert.deepEqual([bob.listed().unread, bob.thread.getSnapshot().messages.length], [1, 1]);
  assert.deepEqual(ann.revisions.map((r) => `${r.user} ${r.kind}`), ["ann edit", "ann react", "bob react", "bob react", "bob react", "bob unreact"]);

  // A device that was away gets the revisions of a message that it has.
  const away = new Client({ client: "bob/phone", addrs: [addrs[1]], sync: { since: at } });
  const missed = new Set();
  away.on("revision", (r) => missed.add(`${r.kind} ${r.text}${r.key}`));
  await away.connect();
  await until(() => assert.ok(missed.has("edit hello") && missed.has("unreact gone")));

  assert.deepEqual(await ann.client.reactors("bob", seq, "👍"), ["ann", "bob"]);
  assert.deepEqual(await ann.client.reactors("bob", seq, "👍", { limit: 1 }), ["ann"]);
  assert.deepEqual(await ann.client.reactors("bob", seq, "👍", { after: "ann" }), ["bob"]);

  await assert.rejects(bob.thread.edit(seq, "mine"), { reason: "forbidden" });
  await assert.rejects(ann.thread.react("99", "👍"), { reason: "gone" });
  for (const key of ["", "x".repeat(65), "a\nb", "\ud83d"]) await assert.rejects(ann.thread.react(seq, key), { reason: "bad_request" });

  await ann.thread.recall(seq);
  await until(() => assert.deepEqual([bob.last().text, bob.last().edited, bob.last().reactions], ["", null, []]));
  // Last, because on a busy machine the encoding can outlast the idle time of the sessions.
  await assert.rejects(ann.thread.edit(seq, new Uint8Array(2 << 20)), { reason: "too_large" });
}

async function streamsThatFail() {
  const cat = await openTab("cat", 1, "dan");
  const recalled = await cat.thread.stream();
  await cat.thread.recall(recalled.seq);
  recalled.write("late");
  await assert.rejects(recalled.end(), { reason: "gone" });
  assert.throws(() => recalled.write("later"), { reason: "gone" });

  const full = await cat.thread.stream();
  assert.throws(() => full.write(new Uint8Array(2 << 20)), { reason: "too_large" });
  for (const half of "😀".split("")) full.write(half);
  await Promise.all([full.end(), full.end()]);
  assert.throws(() => full.write("more"), { reason: "bad_request" });
  await until(() => assert.deepEqual([cat.last().text, cat.last().open], ["😀", false]));

  const cancel = new AbortController();
  const [aborted, orphan] = [await cat.thread.stream({ signal: cancel.signal }), await cat.thread.stream()];
  cancel.abort();
  await assert.rejects(aborted.end(), { reason: "timeout" });
  await cat.client.close();
  await assert.rejects(orphan.end(), { reason: "bye" });
}

async function answersWithAnAuthor() {
  const [one, two, fay] = [await openTab("ai", 1, "fay"), await openTab("ai", 2, "fay"), await openTab("fay", 1, "ai")];
  await fay.client.send("ai", "why?", { data: { topic: "é", cut: "😀\ud83d \\ud83d" } });
  await until(() => assert.deepEqual(one.last()?.data, { topic: "é", cut: "😀\ufffd \\ud83d" }));
  await assert.rejects(fay.thread.send("", { data: "x".repeat(5000) }), { reason: "too_large" });

  const options = { key: "answer", exclusive: true, stoppableBy: "fay" };
  const death = new AbortController();
  const first = await one.thread.stream({ ...options, data: 1, signal: death.signal });
  let second = await two.thread.stream(options);
  assert.deepEqual([first.claim, second.claim, second.signal.aborted], ["won", "held", true]);
  assert.throws(() => second.write("no"), { reason: "not_author" });
  first.write("Yes, you can");
  await until(() => assert.deepEqual([fay.last().text, fay.last().data], ["Yes, you can", 1]));
  death.abort();
  while (!second.won) second = await pause(250).then(() => two.thread.stream(options));
  second.write("No");
  await until(() => assert.deepEqual([fay.last().text, fay.last().data, fay.last().open], ["No", undefined, true]));
  await second.setData(["source"]);
  await until(() => assert.deepEqual([fay.last().text, fay.last().data], ["No", ["source"]]));

  // The open message keeps no later one unread.
  await (await one.thread.stream()).fail();
  await until(() => assert.equal(fay.last().incomplete, true));
  await fay.thread.markRead();
  assert.equal(await fay.client.unread(), 0);

  await fay.thread.stop(second.seq);
  await until(() => assert.equal(second.signal.reason?.reason, "stopped"));
  await until(() => {
    const { text, open, stopped, data } = fay.thread.getSnapshot().messages[1];
    assert.deepEqual([text, open, stopped, data], ["No", false, true, ["source"]]);
  });
}

async function aProgramRestartsDuringAStream() {
  /** @type {Message[]} */
  const got = [];
  /** @param {string} [since] */
  async function start(since) {
    const client = new Client({ client: "clerk", addrs, sync: { since } });
    client.on("message", (m) => void got.push(m));
    await client.connect();
    return client;
  }
  const [author, first] = [await openTab("author", 0, "clerk"), await start()];
  const stream = await author.client.stream("clerk");
  stream.write("streamed");
  await author.thread.send("later");
  await until(() => assert.equal(got.length, 1));
  await first.close();
  await stream.end();
  const second = await start(got[0].at);
  await until(() => assert.deepEqual(got.map((m) => m.text), ["later", "streamed"]));
  await Promise.all([second.close(), author.client.close()]);
}

async function aStreamOverAFailover() {
  const [bot, eve] = [await openTab("bot", 0, "eve"), await openTab("eve", 0, "bot")];
  const answer = Array.from({ length: 300 }, (_, i) => `${i} größer 漢字 😀`).join(" ");
  const bytes = new TextEncoder().encode(answer);
  const stream = await bot.client.stream("eve");
  let written = 0;
  /** @param {number} end */
  const writeUpTo = async (end) => {
    while (written < end) {
      stream.write(bytes.subarray(written, (written = Math.min(end, written + 1 + below(20)))));
      if (below(8) === 0) await pause(1);
    }
  };

  await writeUpTo(bytes.indexOf(0xf0, 2000) + 2); // into the middle of an emoji
  const second = await openTab("eve", 2, "bot");
  for (const tab of [eve, second]) {
    await until(() => assert.deepEqual([tab.last().bytes.length, tab.last().open, tab.last().text.slice(-3)], [written, true, "漢字 "]));
  }
  await eve.thread.markRead();
  assert.equal((await eve.client.conversations()).conversations[0].unread, 1);

  console.log('"kill"');
  await Promise.all([writeUpTo(4000), once(process.stdin, "data")]);
  await writeUpTo(bytes.length);
  await until(() => assert.deepEqual([eve.last().text, eve.last().open], [answer, true]));
  await stream.end();
  for (const tab of [bot, eve, second]) {
    await until(() => assert.deepEqual([tab.last().text, tab.last().open, tab.last().incomplete], [answer, false, false]));
    await until(() => assert.deepEqual([tab.listed().last?.text, tab.listed().unread], [answer, tab === bot ? 0 : 1]));
    assert.equal(tab.thread.getSnapshot().messages.length, 1);
    assert.ok(tab.shown.every((text, i) => answer.startsWith(text) && text.length >= (tab.shown[i - 1]?.length ?? 0)));
  }
  await eve.thread.markRead();
  await until(() => assert.equal(second.listed().unread, 0));
}

await editsAndReactions();
await repeatsAndVersions();
await streamsThatFail();
await answersWithAnAuthor();
await aProgramRestartsDuringAStream();
await aStreamOverAFailover();
console.log('"ok"');
