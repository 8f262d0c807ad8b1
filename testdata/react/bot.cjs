// What the tests of the AI SDK's transport and hook share. They play the worker themselves.

const assert = require("node:assert/strict");
const { address, eventually } = require("./driver.cjs");

const FILE = { type: "file", url: "https://example.com/a.pdf", mediaType: "application/pdf", filename: "a.pdf" };

/**
 * @param {string} user
 * @param {object} [options] of the client
 */
async function connect(user, options) {
  const { Client } = await import("../../node/web/imroute.js");
  const client = new Client({ addrs: [address], client: user, sync: {}, ...options });
  await client.connect();
  return client;
}

/**
 * Returns the bot's side of its conversation with a user.
 * @param {import("imroute").Client} bot
 * @param {string} user
 */
function botSide(bot, user) {
  const thread = bot.inbox.thread(user);
  thread.subscribe(() => {});
  const stored = (i) => thread.getSnapshot().messages[i] ?? assert.fail(`no message ${i}`);
  return {
    stored,
    async answer(i, text) {
      const question = await eventually(() => stored(i).seq);
      const stream = await bot.stream(user, { data: { question }, stoppableBy: user, timeout: 60_000 });
      stream.write(text);
      return stream;
    },
  };
}

/**
 * Waits until a chat has a status, and messages with these texts.
 * @param {{status: string, messages: import("ai").UIMessage[]}} chat
 * @param {string} status
 * @param {string[]} texts
 */
function shows(chat, status, ...texts) {
  return eventually(() => {
    assert.deepEqual(chat.messages.map((m) => m.parts.map((part) => part.text).join("")), texts);
    assert.equal(chat.status, status);
  });
}

module.exports = { FILE, botSide, connect, shows };
