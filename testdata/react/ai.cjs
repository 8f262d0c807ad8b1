// Uses ImrouteTransport in the AI SDK's Chat. The test itself plays the worker.

const assert = require("node:assert/strict");
const { mock } = require("node:test");
const { FILE, botSide, connect, shows } = require("./bot.cjs");
const { ask, eventually, run } = require("./driver.cjs");

/** Returns a value without its undefined fields. */
const plain = (value) => JSON.parse(JSON.stringify(value));

/** Returns a new user's conversation with the bot. */
async function conversation(bot, user) {
  const { Chat } = await import("@ai-sdk/react");
  const { ImrouteTransport } = await import("../../node/web/ai/index.js");
  const client = await connect(user);
  return {
    ...botSide(bot, user),
    client,
    async openPage(options, init) {
      const transport = new ImrouteTransport(client, "bot", options);
      return new Chat({ transport, messages: await transport.load(), ...init });
    },
  };
}

async function resumesTwiceWithoutStopping({ openPage, answer, stored }) {
  const chat = await openPage();
  chat.sendMessage({ text: "Hi" }, { body: { tone: "dry" } });
  await eventually(() => assert.deepEqual(stored(0).data.body, { tone: "dry" }));
  // The pages share a thread, which may get the question after the bot does.
  await eventually(() => assert.equal(chat.transport.pendingQuestion(), stored(0).seq));
  const reloaded = await openPage();
  reloaded.resumeStream(); // twice, as under StrictMode
  reloaded.resumeStream();
  const stream = await answer(0, "Hel");
  await shows(reloaded, "streaming", "Hi", "Hel");
  reloaded.resumeStream();
  stream.write(new Uint8Array([0x6c, 0xc3])); // half a character is no new beginning
  await shows(reloaded, "streaming", "Hi", "Hell");
  stream.write(new Uint8Array([0xb6]));
  await stream.end();
  await shows(reloaded, "ready", "Hi", "Hellö");
}

async function stopsBeforeTheAnswer({ openPage, answer, stored }) {
  const chat = await openPage();
  chat.sendMessage({ text: "Hi" });
  await eventually(() => stored(0));
  await chat.stop();
  await eventually(() => assert.equal(stored(0).data.answer, false));
  assert.equal(stored(0).data.withdrawn, true);
  await answer(0, "A worker was quicker");
  await eventually(() => assert.ok(stored(1).stopped));
}

async function editsAQuestion({ openPage, answer }) {
  const chat = await openPage();
  chat.sendMessage({ text: "2+2" });
  await (await answer(0, "4")).end();
  await shows(chat, "ready", "2+2", "4");
  chat.sendMessage({ text: "2+3", messageId: chat.messages[0].id });
  await (await answer(2, "5")).end();
  await shows(chat, "ready", "2+3", "5");
  await shows(await openPage(), "ready", "2+3", "5");
}

async function reportsTextThatIsTakenBack({ openPage, answer }, bot) {
  const chat = await openPage();
  chat.sendMessage({ text: "Both?" });
  const stream = await answer(0, "Yes");
  await shows(chat, "streaming", "Both?", "Yes");
  await bot.recall(stream.with, stream.seq);
  await eventually(() => assert.equal(chat.error?.name, "RestartError"));
  const reloaded = await openPage();
  await reloaded.resumeStream();
  await shows(reloaded, "ready", "Both?");
}

async function keepsWhatAQuestionHas({ openPage, answer, stored }) {
  const attached = { fileParts: [FILE], body: { tone: "dry" }, metadata: { page: "/faq", user: "shadowed" } };
  const hasAll = (i, changes) => eventually(() => assert.deepEqual(stored(i).data, { ...stored(i).data, ...attached, ...changes }));
  let chat = await openPage({ storeMetadata: true });
  chat.sendMessage({ text: "Hi", files: [FILE], metadata: attached.metadata }, { body: attached.body });
  await (await answer(0, "1")).end();
  await hasAll(0);
  await shows(chat, "ready", "Hi", "1");

  chat = await openPage({ storeMetadata: true });
  assert.deepEqual([chat.messages[0].parts[0], chat.messages[0].metadata.page], [FILE, "/faq"]);
  chat.regenerate();
  await answer(2, "2");
  await hasAll(2);
  await shows(chat, "streaming", "Hi", "2");

  chat.sendMessage({ text: "Ho", messageId: chat.messages[0].id });
  await hasAll(4);
  await eventually(() => assert.ok(stored(3).stopped));
  await (await answer(4, "3")).end();
  await shows(chat, "ready", "Ho", "3");

  chat.regenerate({ body: { tone: "warm" } });
  await hasAll(6, { body: { tone: "warm" } });
}

async function keepsMetadataInThePage({ openPage, answer, stored }) {
  const chat = await openPage();
  const page = () => chat.transport.messages()[0].metadata.page;
  const unsubscribe = chat.transport.thread.subscribe(() => {});
  chat.sendMessage({ text: "Hi", metadata: { page: "/faq" } });
  await (await answer(0, "1")).end();
  await shows(chat, "ready", "Hi", "1");
  chat.sendMessage({ text: "Ho", messageId: chat.messages[0].id });
  await (await answer(2, "2")).end();
  await shows(chat, "ready", "Ho", "2");
  assert.deepEqual([stored(0).data.metadata, stored(2).data.metadata, page()], [undefined, undefined, "/faq"]);
  unsubscribe();
}

async function keepsTheBodyOfAQuestionThatWasNotStored({ openPage, stored, client }) {
  const chat = await openPage({ storeMetadata: true });
  mock.method(client, "send", () => Promise.reject(new Error("offline")), { times: 1 });
  await chat.sendMessage({ text: "Hi", metadata: { draft: "x".repeat(5000) } }, { body: { tone: "dry" } });
  assert.equal(chat.error.message, "offline");
  chat.regenerate();
  await eventually(() => assert.deepEqual(stored(0).data, { id: chat.messages[0].id, body: { tone: "dry" } }));
}

async function streamsParts({ openPage, answer }) {
  const chat = await openPage();
  chat.sendMessage({ text: "Hi" });
  const stream = await answer(0, "");
  await eventually(() => assert.deepEqual(plain(chat.messages[1].parts), [{ type: "text", text: "", state: "streaming" }]));
  const keepsPlaceholder = require("ai/package.json").version.startsWith("6.");
  const entries = [];
  const add = (type, at, content, more) => {
    entries.push(...(type ? [{ type, at }] : []), typeof content === "string" ? content : JSON.stringify(content));
    return stream.setData({ question: "1", partsLog: { entries }, ...more });
  };
  await add("reasoning", 0, "Hm");
  await shows(chat, "streaming", "Hi", "Hm");
  await add(null, 0, "m.");
  await add("tool-call", 3, { toolCallId: "a", toolName: "search", input: { q: 1 } }); // before its text
  await shows(chat, "streaming", "Hi", "Hmm.");
  stream.write("🌍 ");
  await add("tool-call", 3, { toolCallId: "b", toolName: "fetch", input: null });
  await eventually(() => assert.equal(chat.messages[1].parts.at(-1).toolCallId, "b"));
  const resumed = await openPage();
  resumed.resumeStream();
  await shows(resumed, "streaming", "Hi", "Hmm.🌍 ");
  await add("tool-result", 3, { toolCallId: "b", errorText: "404" });
  await add("tool-result", 3, { toolCallId: "a", output: [1] });
  await add("source-url", 3, { url: FILE.url, title: "A" });
  await add("file", 3, { url: FILE.url, mediaType: FILE.mediaType }, { failure: { reason: "error", message: "Too busy." } });
  stream.write("So");
  await stream.fail();
  await eventually(() => assert.deepEqual([chat.error?.message, resumed.error?.message], ["Too busy.", "Too busy."]));

  const parts = [
    { type: "reasoning", text: "Hmm.", state: "done" },
    { type: "text", text: "🌍 ", state: "done" },
    { type: "tool-search", toolCallId: "a", state: "output-available", input: { q: 1 }, output: [1], providerExecuted: false },
    { type: "tool-fetch", toolCallId: "b", state: "output-error", input: null, errorText: "404", providerExecuted: false },
    { type: "source-url", sourceId: "4", url: FILE.url, title: "A" },
    { type: "file", url: FILE.url, mediaType: FILE.mediaType },
    { type: "text", text: "So", state: "done" },
  ];
  for (const { messages } of [chat, resumed, await openPage()]) {
    const shown = messages[1].parts.slice(keepsPlaceholder && messages === chat.messages ? 1 : 0);
    assert.deepEqual(plain(shown.map((part) => ({ ...part, id: undefined }))), parts);
    assert.equal(messages[1].metadata.failure.reason, "error");
  }
}

async function convertsToolResults({ openPage, answer, client }) {
  const { convertToModelMessages, lastAssistantMessageIsCompleteWithToolCalls } = await import("ai");
  const onToolCall = mock.fn();
  const send = mock.method(client, "send");
  const chat = await openPage({}, { onToolCall, sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithToolCalls });
  const request = chat.sendMessage({ text: "Hi" });
  const stream = await answer(0, "");
  const call = JSON.stringify({ toolCallId: "a", toolName: "search", input: {}, output: "42" });
  await stream.setData({ question: "1", partsLog: { entries: [{ type: "tool-call" }, call, { type: "tool-result" }, call] } });
  await stream.end();
  await request;
  assert.deepEqual([chat.status, onToolCall.mock.callCount(), send.mock.callCount()], ["ready", 0, 1]);
  for (const { messages } of [chat, await openPage()]) {
    const { role, content } = (await convertToModelMessages(messages)).at(-1);
    assert.deepEqual([role, content[0].toolCallId, content[0].output.value], ["tool", "a", "42"]);
  }
}

async function readsContinuations({ openPage, answer, client }, bot) {
  (await openPage()).sendMessage({ text: "Hi" });
  const stream = await answer(0, "");
  await ask("import");
  const logs = Array.from({ length: 41 }, (_, i) => (i ? { after: String(i + 2), entries: ["x"] } : { entries: [{ type: "reasoning", at: 0 }] }));
  await Promise.all(logs.slice(0, -1).map((partsLog, i) => bot.setData(stream.with, String(i + 3), { partsOf: "2", partsLog })));
  await stream.setData({ question: "1", partsLog: logs.at(-1) });
  await stream.end();
  const { ImrouteTransport } = await import("../../node/web/ai/index.js");
  const messages = await new ImrouteTransport(await connect(`${client.user}/other`), "bot").load();
  await shows({ messages, status: "loaded" }, "loaded", "Hi", "x".repeat(40));
}

async function showsTheTextBesideAnyData() {
  const { partsOf } = await import("../../node/web/ai/parts.js");
  let seed = 1;
  const choose = (values) => values[(seed = (seed * 48271) % 0x7fffffff) % values.length];
  const header = () => ({ type: choose(["file", "source-url", "tool-call", "tool-result", null]), at: choose([-1, 0, 2, 99, "x"]) });
  const content = () => choose(["{", "null", '{"toolCallId":"c","toolName":"t","url":1}', '{"toolCallId":[]}', 7, null]);
  for (let i = 0; i < 1000; i++) {
    const log = { after: choose(["1", "2", {}]), entries: Array.from({ length: 6 }, () => [header(), content()]).flat() };
    const data = { partsOf: "1", partsLog: choose([log, log, "x", { entries: 1 }]), fileParts: choose([null, "x", [null, { type: "file" }]]) };
    const m = { seq: "1", text: "text", data };
    assert.equal(partsOf(m, [m]).map((part) => part.text).join(""), "text");
  }
}

async function refusesFiles({ openPage }) {
  const chat = await openPage();
  await chat.sendMessage({ files: [{ type: "file", mediaType: "text/plain", url: "data:,a" }] });
  assert.match(chat.error.message, /only have text/);
}

async function expectsNoAnswerInARoomWithoutData() {
  const { Chat } = await import("@ai-sdk/react");
  const { ImrouteTransport } = await import("../../node/web/ai/index.js");
  await ask("admit");
  const client = await connect("ann");
  await eventually(() => assert.equal(client.inbox.getSnapshot().conversations.length, 1));
  const chat = new Chat({ transport: new ImrouteTransport(client, { kind: "group", to: "desk" }) });
  await chat.sendMessage({ text: "Anybody?" });
  await shows(chat, "ready", "Anybody?");
}

async function hidesAReplacedAnswerWhoseQuestionIsNotLoaded() {
  const { withoutReplaced } = await import("../../node/web/ai/messages.js");
  const answer = { seq: "6", user: "bot", data: { question: "5" } };
  const edit = { seq: "7", user: "ann", mine: true, data: { replaces: "3" } };
  assert.deepEqual(withoutReplaced([answer, edit], "bot"), [edit]);
}

run(async () => {
  await expectsNoAnswerInARoomWithoutData();
  await hidesAReplacedAnswerWhoseQuestionIsNotLoaded();
  await showsTheTextBesideAnyData();
  const bot = await connect("bot");
  const stories = [
    resumesTwiceWithoutStopping, stopsBeforeTheAnswer, editsAQuestion, reportsTextThatIsTakenBack, refusesFiles,
    keepsWhatAQuestionHas, keepsMetadataInThePage, keepsTheBodyOfAQuestionThatWasNotStored, streamsParts, readsContinuations,
    convertsToolResults,
  ];
  for (const story of stories) await story(await conversation(bot, story.name), bot);
});
