// Renders useImrouteChat under StrictMode.

const assert = require("node:assert/strict");
const { mock } = require("node:test");
const { parseHTML } = require("linkedom");
const { FILE, botSide, connect, shows } = require("./bot.cjs");
const { eventually, run } = require("./driver.cjs");

/** Returns an object that has the hook's latest result, and can open another conversation or leave. */
async function openPage(client) {
  const { StrictMode, createElement: h, useSyncExternalStore } = await import("react");
  const { createRoot } = await import("react-dom/client");
  const { useImrouteChat } = await import("../../node/web/ai/react.js");
  const root = createRoot(document.createElement("div"));
  const page = { open: (to) => root.render(h(StrictMode, null, h(Chat, { to }))), leave: () => root.unmount() };
  function Chat({ to }) {
    useSyncExternalStore(client.inbox.subscribe, client.inbox.getSnapshot); // as a list of conversations does
    Object.assign(page, useImrouteChat(client, to));
    return page.messages.map((m) => m.parts[0].text).join();
  }
  page.open("bot");
  await eventually(() => assert.equal(page.thread.getSnapshot().loading, false));
  return page;
}

async function onlyStopStops(client, { answer, stored }) {
  const stop = mock.method(client, "stop");
  const page = await openPage(client);
  page.sendMessage({ text: "Hi" });
  page.open("other"); // before the question is stored
  const stream = await answer(0, "1");
  await shows(page, "ready");
  page.open("bot");
  await shows(page, "streaming", "Hi", "1");
  page.open("other");
  await shows(page, "ready");
  const second = await openPage(client);
  await shows(second, "streaming", "Hi", "1");
  second.leave();

  page.open("bot");
  stream.write("2");
  await shows(page, "streaming", "Hi", "12");
  assert.equal(stop.mock.callCount(), 0);
  await page.stop();
  await eventually(() => assert.ok(stored(1).stopped && page.messages[1].metadata.stopped));
  await shows(page, "ready", "Hi", "12");
}

async function replacesThePlaceholder(client, { answer }) {
  const page = await openPage(client);
  const hasParts = (...types) => eventually(() => assert.deepEqual(page.messages[1].parts.map((part) => part.type), types));
  page.sendMessage({ text: "Hi" });
  const stream = await answer(0, "");
  await hasParts("text");
  await stream.setData({ question: "1", partsLog: { entries: [{ type: "reasoning" }, "Hm. "] } });
  await hasParts("reasoning");
  stream.write("Yes.");
  await shows(page, "streaming", "Hi", "Hm. Yes.");
  await hasParts("reasoning", "text");
}

async function stopsAQuestionOnItsWay(client, { stored }) {
  const page = await openPage(client);
  const { send } = client;
  client.send = (...args) => {
    page.stop();
    return send.apply(client, args);
  };
  page.sendMessage({ text: "Hi" });
  await eventually(() => assert.equal(stored(0).data.withdrawn, true));
  await shows(page, "ready", "Hi");
}

async function editStopsTheAnswer(client, { answer, stored }) {
  const page = await openPage(client);
  page.sendMessage({ text: "2+2", files: [FILE] });
  await answer(0, "Let me");
  await shows(page, "streaming", "2+2", "Let me");
  page.sendMessage({ text: "2+3", messageId: page.messages[0].id });
  await eventually(() => assert.ok(stored(1).stopped));
  await answer(2, "Well");
  await shows(page, "streaming", "2+3", "Well");
  assert.deepEqual(stored(2).data.fileParts, [FILE]);

  page.regenerate();
  await eventually(() => assert.ok(stored(3).stopped));
  await (await answer(4, "5")).end();
  await shows(page, "ready", "2+3", "5");
  assert.deepEqual(page.messages[0].parts[0], FILE);

  page.sendMessage({ text: "2+4", files: [], messageId: page.messages[0].id });
  await shows(page, "submitted", "2+4");
  await eventually(() => assert.equal(stored(6).data.fileParts, undefined));
}

/** A browser runs microtasks, and so React, after each frame. React's other work waits for the end of the burst. */
async function survivesABurst(client, _, bot) {
  const texts = Array.from({ length: 80 }, (_, i) => `m${i}`);
  const page = await openPage(client);
  await bot.send(client.user, "first", { keep: true });
  await shows(page, "ready", "first");
  heldFrames = [];
  await Promise.all(texts.map((text) => bot.send(client.user, text, { keep: true, timeout: 60_000 })));
  await eventually(() => assert.ok(Buffer.concat(heldFrames.map(({ event }) => Buffer.from(event.data))).includes("m79")));
  for (const { deliver, event } of heldFrames.splice(0)) {
    deliver(event);
    for (let i = 0; i < 20; i++) await null;
  }
  heldFrames = null;
  await shows(page, "ready", "first", ...texts);
}

let heldFrames = null;

class BusyPageSocket extends WebSocket {
  set onmessage(deliver) {
    super.onmessage = deliver && ((event) => (heldFrames ? heldFrames.push({ deliver, event }) : deliver(event)));
  }
}

run(async () => {
  const complaints = mock.method(console, "error");
  const stories = [onlyStopStops, replacesThePlaceholder, stopsAQuestionOnItsWay, editStopsTheAnswer, survivesABurst];
  const bot = await connect("bot");
  const users = await Promise.all(stories.map((story) => connect(story.name, { environment: { WebSocket: BusyPageSocket } })));
  const { window, document } = parseHTML("<html><body></body></html>");
  Object.assign(globalThis, { window, document, reportError: console.error });
  for (const [i, story] of stories.entries()) await story(users[i], botSide(bot, story.name), bot);
  assert.equal(complaints.mock.callCount(), 0, "errors on the console");
});
