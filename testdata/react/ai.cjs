// Uses ImrouteTransport in the AI SDK's Chat. The test itself plays the worker.

const assert = require("node:assert/strict");
const { address, ask, eventually, run } = require("./driver.cjs");

const timeout = 60_000;

/** Returns a new user's conversation with the bot. */
async function conversation(bot, user) {
  const { Chat } = await import("@ai-sdk/react");
  const { ImrouteTransport } = await import("../../node/web/ai/index.js");
  const client = await connect(user);
  const thread = bot.inbox.thread(user);
  thread.subscribe(() => {});
  const stored = (i) => thread.getSnapshot().messages[i] ?? assert.fail(`no message ${i}`);
  return {
    stored,
    async openPage() {
      const transport = new ImrouteTransport(client, "bot");
      return new Chat({ transport, messages: await transport.load() });
    },
    async answer(i, text) {
      const question = await eventually(() => stored(i).seq);
      const stream = await bot.stream(user, { data: { question }, stoppableBy: user, timeout });
      stream.write(text);
      return stream;
    },
  };
}

async function connect(user) {
  const { Client } = await import("../../node/web/imroute.js");
  const client = new Client({ addrs: [address], client: user, sync: {} });
  await client.connect();
  return client;
}

function shows(chat, status, ...texts) {
  return eventually(() => {
    assert.deepEqual(chat.messages.map((m) => m.parts.map((part) => part.text).join("")), texts);
    assert.equal(chat.status, status);
  });
}

async function resumesTwiceWithoutStopping({ openPage, answer, stored }) {
  (await openPage()).sendMessage({ text: "Hi" }, { body: { tone: "dry" } });
  await eventually(() => assert.deepEqual(stored(0).data.body, { tone: "dry" }));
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
  const bot = await connect("bot");
  const stories = [resumesTwiceWithoutStopping, stopsBeforeTheAnswer, editsAQuestion, reportsTextThatIsTakenBack, refusesFiles];
  for (const story of stories) await story(await conversation(bot, story.name), bot);
});
