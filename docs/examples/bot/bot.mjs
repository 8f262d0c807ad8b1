// @ts-check
// Answers direct messages to "assistant". The arguments are WebSocket addresses of nodes.
import { Client } from "imroute";
import { complete } from "./model.mjs";

// At each login, sync brings the last message of every conversation that has news.
// If that is not the bot's own, it still needs an answer.
const bot = new Client({ addrs: process.argv.slice(2), client: "assistant", sync: { limit: 1 } });

bot.on("message", (m) => {
  if (m.seq && !m.mine && !m.group && !m.recalled && !m.imported) answer(m).catch(console.error);
});

/** @param {import("imroute").Message} question */
async function answer(question) {
  const earlier = await bot.history(question.user, { before: question.seq, limit: 20 });
  const messages = [...earlier, question]
    .filter((m) => m.text && !m.open && !m.incomplete)
    .map((m) => ({ role: m.mine ? "assistant" : "user", content: m.text }));

  const options = { data: { question: question.seq }, stoppableBy: question.user, timeout: 60_000 };
  const stream = await bot.stream(question.user, options);
  try {
    for await (const piece of complete(messages, stream.signal)) stream.write(piece);
    await stream.end();
  } catch (err) {
    console.error(err);
    if (!stream.signal.aborted) await stream.fail();
  }
}

await bot.connect();
console.log("The assistant is online.");
await bot.done;
throw bot.error;
