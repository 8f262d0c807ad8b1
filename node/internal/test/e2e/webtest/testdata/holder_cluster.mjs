// @ts-check
// Holders at a real node, for holder_test.go. Each line of the input names a story and its arguments.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as pause } from "node:timers/promises";
import { Client, faults } from "../../../../../web/imroute.js";
import { Holder, PermanentError, RetryAfterError, signer } from "../../../../../web/holder/index.js";
import { PATIENCE, until } from "./until.mjs";

const addrs = [process.argv[2]];
const IDS = 2_100; // more than log in at a time

/** @type {Holder} */
let holder;

const quiet = { warn() {}, error() {} };

function newGate() {
  let open = () => {};
  const opened = new Promise((resolve) => (open = () => resolve(undefined)));
  return { open, opened };
}

const jobGate = newGate();
/** @type {string[]} */
const jobRuns = [];

async function newCaller() {
  const caller = new Client({ client: "caller", addrs, timeout: 60_000 });
  await caller.connect();
  return caller;
}

/** @param {import("../../../../../web/holder/index.js").TokenSource} tokenSource */
async function holdOne(tokenSource) {
  const signing = new Holder({ addrs, tokenSource });
  await signing.connect();
  await signing.hold("bob/phone").ready;
  await signing.close();
}

/** @type {Record<string, (...args: string[]) => Promise<unknown>>} */
const stories = {
  signs: (key, kid) => holdOne(signer({ key, kid })),
  signsWithFile: (keyFile, kid) => holdOne(signer({ keyFile, kid: kid || undefined })),

  async holdsMany(key) {
    holder = new Holder({ addrs, tokenSource: signer({ key }), timeout: 60_000 });
    const ids = Array.from({ length: IDS }, (_, i) => holder.hold(`user${i}`, { onMessage: (m) => m.reply(`user${i}`), holdTimeout: PATIENCE }));
    await Promise.all(ids.map((id) => id.ready));
  },

  async reachesAll() {
    const caller = holder.hold("caller", { holdTimeout: PATIENCE });
    const reach = async (/** @type {string} */ id) => assert.equal((await until(() => caller.request(id, ""))).text, id);
    for (let first = 0; first < IDS; first += 100) await Promise.all(Array.from({ length: 100 }, (_, i) => reach(`user${first + i}`)));
    await caller.close();
    assert.equal(holder.size, IDS);
  },

  /** The messages exceed the slot's credit and its backlog, and fit into the node's queue. */
  async catchesUp() {
    /** @type {string[]} */
    const got = [];
    let wake = () => {};
    const awake = new Promise((resolve) => (wake = () => resolve(undefined)));
    const [slow, ann] = [holder.hold("slow", { onMessage: (m) => awake.then(() => got.push(m.text)) }), holder.hold("ann")];
    await slow.ready;
    const texts = Array.from({ length: 300 }, (_, i) => String(i).padEnd(500, "."));
    const sent = Promise.all(texts.map((text) => ann.send("slow", text, { ack: "client" })));
    assert.equal((await ann.request("user0", "")).text, "user0");
    wake();
    await sent;
    const large = "x".repeat(300_000); // a client of its own would get it in parts
    await ann.send("slow", large, { ack: "client" });
    assert.deepEqual(got, [...texts, large]);
  },

  async renews(key) {
    const sign = signer({ key });
    const bob = holder.hold("bob");
    await bob.ready;
    await assert.rejects(bob.renew(sign("eve")));
    await bob.renew(signer({ key, claims: { send: ["client:user0"] } })("bob"));
    await bob.request("user0", "");
    await assert.rejects(bob.request("user1", ""), { reason: "forbidden" });
  },

  async declares() {
    holder = new Holder({ addrs, fenced: true });
    await holder.declare("room-*", { open: () => ({ onMessage: (m) => m.reply("JavaScript") }) });
  },

  async worksThroughStoredMessages() {
    const caller = await newCaller();
    for (const text of ["first", "refused", "throws", "last"]) await caller.send("job-1", text, { keep: true });
    /** @type {string[]} */
    const begun = [];
    /** @type {import("../../../../../web/holder/index.js").Handlers["onMessage"]} */
    const onMessage = (m, { attempt }) => {
      begun.push(`${m.text} ${attempt}`);
      if (m.text === "refused") m.replyFault(faults.internal, "no such order");
      if (m.text === "throws" && attempt === 1) throw new Error("a bug");
    };
    const jobs = new Holder({ addrs, fenced: true, log: quiet });
    await jobs.declare("job-*", { sync: { maxAttempts: 2 }, open: () => ({ onMessage }) });
    await until(() => assert.deepEqual(begun, ["first 1", "refused 1", "refused 2", "throws 1", "throws 2", "last 1"]));
    assert.deepEqual(await jobs.close(), { unfinished: [] });
    await caller.close();
  },

  /** The kind has no sync. Another of its ids sends the jobs, so they are in no conversation. */
  async decidesAboutJobs() {
    /** @type {string[]} */
    const begun = [];
    /** @type {number[]} */
    const limitedAt = [];
    /** @type {unknown} */
    let alarm;
    /** @type {import("../../../../../web/holder/index.js").Handlers["onMessage"]} */
    const onMessage = (m, { attempt, schedule }) => {
      begun.push(`${m.text} ${attempt}`);
      if (schedule) alarm = { ...schedule, seq: m.seq };
      if (m.text === "limited") limitedAt.push(performance.now());
      if (m.text === "limited" && attempt === 1) throw new RetryAfterError(1_500, "too many calls");
      if (m.text === "flaky" && attempt < 12) throw new RetryAfterError(1);
      if (m.text === "hopeless") throw new Error("no such order", { cause: new PermanentError() });
    };
    const jobs = new Holder({ addrs, fenced: true, timeout: 60_000 });
    await jobs.declare("job-*", { open: () => ({ onMessage }) });
    const shop = jobs.hold("job-shop");
    for (const text of ["limited", "flaky", "hopeless"]) {
      const { seq, at } = await shop.send("job-1", text, { keep: true });
      assert.deepEqual([seq, at !== ""], ["", true]);
    }
    const schedule = { key: "watchdog", due: new Date(Date.now() + 100) };
    await shop.send("job-1", "alarm", { schedule });
    const flaky = Array.from({ length: 12 }, (_, i) => `flaky ${i + 1}`);
    await until(() => assert.deepEqual(begun, ["limited 1", "limited 2", ...flaky, "hopeless 1", "alarm 1"]));
    assert.ok(limitedAt[1] - limitedAt[0] > 1_400);
    assert.deepEqual(alarm, { ...schedule, seq: "" });
    assert.equal(jobs.kinds["job-*"].starts, 1);
    assert.deepEqual(await jobs.close(), { unfinished: [] });
  },

  /** The holder has no token, as in development. */
  async getsItsOwnJobs() {
    /** @type {string[]} */
    const begun = [];
    const jobs = new Holder({ addrs, fenced: true, timeout: 60_000 });
    await jobs.declare("own-*", {
      open: (held) => ({
        async onMessage(m, { schedule }) {
          begun.push(schedule?.key ?? m.text);
          if (m.text === "first") await held.send(held.id, "next", { keep: true });
          if (m.text === "next") await held.send(held.id, "ring", { schedule: { key: "alarm", due: new Date() } });
        },
      }),
    });
    await jobs.hold("shop").send("own-1", "first", { keep: true });
    await until(() => assert.deepEqual(begun, ["first", "next", "alarm"]));
    await jobs.close();
  },

  async retriesWithoutLimit() {
    let attempts = 0;
    const jobs = new Holder({ addrs, fenced: true, timeout: 60_000 });
    /** @type {import("../../../../../web/holder/index.js").Handlers["onMessage"]} */
    const onMessage = (_, { attempt }) => {
      attempts = attempt;
      if (attempt < 12) throw new RetryAfterError(1);
    };
    await jobs.declare("sync-*", { sync: true, open: () => ({ onMessage }) });
    await jobs.hold("shop").send("sync-1", "flaky", { keep: true });
    await until(() => assert.equal(attempts, 12));
    await jobs.close();
  },

  /** The id has only a listener. A group's stored message is no job, and may pass one that fails. */
  async takesGroupsBesideJobs() {
    /** @type {string[]} */
    const heard = [];
    const jobs = new Holder({ addrs, fenced: true, timeout: 60_000 });
    await jobs.declare("member-*", {
      async open(held) {
        held.on("message", (m) => {
          if (m.text === "job" && !heard.includes("news")) m.replyFault(faults.internal, "not yet");
          else heard.push(m.text);
        });
        await held.join("news");
        return {};
      },
    });
    const shop = jobs.hold("shop");
    await shop.join("news");
    await shop.send("member-1", "job", { keep: true });
    await until(() => assert.ok(jobs.kinds["member-*"].handled > 0));
    await shop.send("news", "news", { kind: "group", keep: true });
    await until(() => assert.deepEqual(heard, ["news", "job"]));
    await jobs.close();
  },

  async moveUsesNoAttempt() {
    /** @type {number[]} */
    const attempts = [];
    const start = async () => {
      const jobs = new Holder({ addrs, fenced: true, timeout: 60_000, log: quiet });
      await jobs.declare("slow-*", {
        open: (held) => ({
          finishTimeout: 200,
          async onMessage(_, { attempt }) {
            if (attempts.push(attempt) > 1) return;
            await once(held.signal, "abort");
            throw new PermanentError("aborted");
          },
        }),
      });
      return jobs;
    };
    const first = await start();
    await first.hold("shop").send("slow-1", "long", { keep: true });
    await until(() => assert.deepEqual(attempts, [1]));
    assert.deepEqual(await first.close({ timeout: 1_000 }), { unfinished: ["slow-1"] });
    const second = await start();
    await until(() => assert.equal(attempts.length, 2));
    assert.deepEqual(attempts, [1, 1]);
    await second.close();
  },

  async outboxForgetsJobs() {
    /** @type {string[]} */
    const begun = [];
    const jobs = new Holder({ addrs, fenced: true, timeout: 60_000 });
    await jobs.declare("box-*", { open: () => ({ onMessage: (m) => begun.push(m.text) }) });
    const shop = jobs.hold("box-shop", { sync: {} });
    const thread = shop.inbox.thread("box-1");
    const unsubscribe = thread.subscribe(() => {});
    for (const text of ["first", "second"]) thread.enqueue(text);
    await until(() => assert.deepEqual([begun, thread.getSnapshot().outbox], [["first", "second"], []]));
    unsubscribe();
    await jobs.close();
  },

  /** The first job goes on until the story finishesJobs. */
  async beginsJob() {
    const caller = await newCaller();
    holder = new Holder({ addrs, fenced: true });
    /** @type {(m: {text: string}, call: {attempt: number}) => Promise<unknown>} */
    const onMessage = (m, { attempt }) => (jobRuns.push(`${m.text} ${attempt}`), jobGate.opened);
    await holder.declare("job-*", { sync: true, open: () => ({ onMessage, finishTimeout: 500 }) });
    for (const text of ["long", "next"]) await caller.send("job-1", text, { keep: true });
    await until(() => assert.deepEqual(jobRuns, ["long 1"]));
    await caller.close();
  },

  async finishesJobs() {
    await pause(2_000); // beyond finishTimeout, and the time in which the node wants an answer
    assert.deepEqual(jobRuns, ["long 1"]);
    jobGate.open();
    await until(() => assert.deepEqual(jobRuns, ["long 1", "next 1"]));
    assert.equal(holder.kinds["job-*"].starts, 2);
    assert.deepEqual(await holder.close(), { unfinished: [] });
  },

  /** The Go instance can open every room, and has some already. */
  async failsToOpen() {
    const broken = new Holder({ addrs, fenced: true, log: quiet });
    await broken.declare("room-*", { open: () => Promise.reject(new Error("no database")) });
    const caller = await newCaller();
    for (let i = 0; broken.kinds["room-*"].failedStarts === 0; i++) assert.equal((await caller.request(`room-new-${i}`, "")).text, "Go");
    await Promise.all([caller.close(), broken.close()]);
  },

  async containsFaults() {
    const rooms = new Holder({ addrs, fenced: true, log: quiet });
    /** @type {string[]} */
    const begun = [];
    let gate = newGate();
    await rooms.declare("cell-*", {
      open: () => ({
        async onMessage(m, { deadline }) {
          begun.push(m.text);
          if (m.text.startsWith("slow")) await gate.opened;
          if (m.text.endsWith("poison")) throw new Error("a bug");
          m.reply(String(deadline < Infinity));
        },
      }),
    });
    const caller = await newCaller();
    const hasWaiting = (/** @type {number} */ n) => until(() => assert.equal(rooms.kinds["cell-*"].waiting, n));

    const poisoned = assert.rejects(caller.request("cell-1", "slow poison"), { code: faults.internal });
    const dropped = assert.rejects(caller.request("cell-1", "dropped"), { reason: "unavailable" });
    await hasWaiting(1);
    gate.open();
    await Promise.all([poisoned, dropped]);
    await assert.rejects(caller.send("cell-2", "poison", { ack: "client" }), { reason: "unknown" });

    gate = newGate();
    await caller.send("cell-3", "slow");
    const timeout = 500;
    await assert.rejects(caller.request("cell-3", "expired", { timeout }));
    await caller.send("cell-3", "message");
    await until(() => assert.ok(rooms.kinds["cell-*"].waiting > 0));
    await pause(timeout + 250); // the most that the request can have left
    gate.open();
    assert.equal((await caller.request("cell-3", "request")).text, "true");
    assert.deepEqual(begun, ["slow poison", "poison", "slow", "message", "request"]);
    const { starts, failures, handled } = rooms.kinds["cell-*"];
    assert.deepEqual({ starts, failures, handled }, { starts: 3, failures: 2, handled: 5 });

    gate = newGate();
    const orphaned = assert.rejects(caller.request("cell-3", "slow"), { reason: "unknown" });
    await until(() => assert.equal(begun.length, 6));
    assert.deepEqual(await rooms.close({ timeout: 1 }), { unfinished: ["cell-3"] });
    await orphaned;
    await caller.close();
  },

  closes: () => holder.close(),
};

for await (const line of createInterface({ input: process.stdin })) {
  const [name, ...args] = JSON.parse(line);
  console.log(JSON.stringify(await stories[name](...args).then(() => "", (err) => String(err?.stack ?? err))));
}
process.exit();
