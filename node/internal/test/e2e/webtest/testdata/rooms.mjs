// @ts-check
// Rooms, preferences, the total unread count, imports and last seen, against a real node. It ends with "ok".

/** @import { Presence, Thread } from "imroute" */
import assert from "node:assert/strict";
import { Client } from "imroute";
import { until } from "./until.mjs";

const [admin, addr] = process.argv.slice(2);

/**
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 */
async function backEnd(method, path, body) {
  const answer = await fetch(`http://${admin}${path}`, { method, body: JSON.stringify(body) });
  assert.ok(answer.ok, await answer.text());
}

/** @param {string} user */
async function openTab(user) {
  const client = new Client({ client: user, autoDevice: true, addrs: [addr], timeout: 60_000 });
  const { inbox } = client;
  await client.connect();
  await until(() => assert.equal(inbox.getSnapshot().loading, false));
  return client;
}

/** @type {(client: Client) => readonly import("imroute").Summary[]} */
const listOf = (client) => client.inbox.getSnapshot().conversations;
/** @type {(thread: Thread) => string[]} */
const textsOf = (thread) => thread.getSnapshot().messages.map((m) => m.text);

async function aTicketIsHandedOver() {
  const ticket = /** @type {const} */ ({ kind: "group", to: "ticket" });
  const [ann, bob, cat] = [await openTab("ann"), await openTab("bob"), await openTab("cat")];
  /** @type {unknown[]} */
  const heard = [];
  ann.on("room", (room) => heard.push(room.data));
  await ann.joinForGood("ticket");
  await backEnd("PUT", "/v1/groups/ticket", { data: { title: "Billing" } });
  await until(() => assert.deepEqual([listOf(ann)[0].data, heard.at(-1)], [{ title: "Billing" }, { title: "Billing" }]));
  const { seq } = await ann.inbox.thread(ticket).send("help");

  await bob.joinForGood("ticket");
  const thread = bob.inbox.thread(ticket);
  thread.subscribe(() => {});
  await until(() => assert.deepEqual([thread.getSnapshot().loading, thread.getSnapshot().data, textsOf(thread)], [false, { title: "Billing" }, []]));
  await backEnd("PUT", "/v1/groups/ticket", { history: "all" });
  await until(() => assert.deepEqual([textsOf(thread), listOf(bob)[0].last?.text, listOf(bob)[0].unread], [["help"], "help", 0]));
  await ann.edit(ticket, seq, "help!");
  await until(() => assert.deepEqual(textsOf(thread), ["help!"]));

  const answer = await thread.send("here");
  await ann.markRead(ticket, answer.seq);
  assert.deepEqual(await bob.roster("ticket", { limit: 1 }), [{ user: "ann", read: answer.seq }]);
  assert.deepEqual((await bob.roster("ticket", { after: "ann" })).map((m) => m.user), ["bob"]);
  await assert.rejects(cat.roster("ticket"), { reason: "forbidden" });

  await backEnd("DELETE", "/v1/groups/ticket");
  await until(() => assert.deepEqual([listOf(ann), listOf(bob), textsOf(thread), thread.getSnapshot().data], [[], [], [], null]));
}

async function devicesAgreeOnPreferences() {
  const [dan, eve] = [await openTab("dan"), await openTab("eve")];
  await assert.rejects(dan.setMuted("eve", true), { reason: "forbidden" });
  await eve.send("dan", "hello", { keep: true });
  const tabs = [dan, await openTab("dan")];
  /** @type {(...want: unknown[]) => Promise<unknown>} */
  const allShow = (...want) =>
    until(() => {
      for (const tab of tabs) {
        const { muted, ownData, unread } = listOf(tab)[0];
        assert.deepEqual([muted, ownData, unread, tab.inbox.getSnapshot().unread], want);
      }
    });
  await allShow(false, "", 1, 1);
  await dan.inbox.thread("eve").setMuted(true);
  await tabs[1].setOwnData("eve", "pinned 📌");
  tabs.push(await openTab("dan"));
  await allShow(true, "pinned 📌", 1, 0);
  assert.equal(await dan.unread(), 0);
  await dan.setMuted("eve", false);
  await dan.setOwnData("eve", "");
  await allShow(false, "", 1, 1);
  await assert.rejects(dan.setOwnData("eve", "ü".repeat(513)), { reason: "bad_request" });
  await assert.rejects(dan.setMuted("eve", /** @type {any} */ ("yes")), { reason: "bad_request" });

  const time = new Date("2020-02-02T10:00:00Z");
  await backEnd("POST", "/v1/import", { messages: [{ key: "old", from: "eve", kind: "user", to: "dan", time, payload: "long ago" }] });
  await until(() => assert.deepEqual([listOf(dan)[0].last?.imported, listOf(dan)[0].last?.time], [true, time]));
  await allShow(false, "", 1, 1);
}

async function theTotalGoesBeyondTheList() {
  /** @type {(from: string) => Promise<void>} */
  const ask = (from) => backEnd("POST", "/v1/messages", { from, to: "desk", payload: "help", keep: true, timeout_ms: 30_000 });
  for (const from of ["first", "second"]) await ask(from);
  await Promise.all(Array.from({ length: 58 }, (_, i) => ask(`visitor${i}`)));
  const [desk, phone] = [await openTab("desk"), await openTab("desk")];
  /** @type {(want: number) => Promise<unknown>} */
  const totalIs = (want) => until(() => assert.equal(desk.inbox.getSnapshot().unread, want));
  await totalIs(60);
  assert.equal(listOf(desk).length, 50);
  await phone.markRead("first", "1");
  await totalIs(59);
  await phone.setMuted("second", true);
  await totalIs(58);
  await ask("visitor0");
  await totalIs(59);
  await desk.inbox.loadMore();
  assert.deepEqual([listOf(desk).length, desk.inbox.getSnapshot().unread, await desk.unread()], [60, 59, 59]);
}

async function lastSeen() {
  const [fay, gus] = [await openTab("fay"), await openTab("gus")];
  /** @type {Presence[]} */
  const states = [];
  await fay.watch("gus", (p) => states.push(p));
  assert.deepEqual([states[0].online, states[0].lastSeen], [true, undefined]);
  await gus.close();
  await until(() => assert.ok(states.at(-1)?.lastSeen instanceof Date && !states.at(-1)?.online));
}

await aTicketIsHandedOver();
await devicesAgreeOnPreferences();
await theTotalGoesBeyondTheList();
await lastSeen();
console.log('"ok"');
