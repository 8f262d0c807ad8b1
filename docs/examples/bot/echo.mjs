// @ts-check
// Stands in for model.mjs, and repeats the question.
import { setTimeout } from "node:timers/promises";

/** @param {{role: string, content: string}[]} messages */
export async function* complete(messages) {
  for (const character of `You said: ${messages.at(-1)?.content}`) yield await setTimeout(100, character);
}
