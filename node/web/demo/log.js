// @ts-check
// The open conversation: the SDK's thread and its outbox, with the lines that nobody stores in between.

/** @import { Client, Thread } from "imroute" */
/** @import { Row } from "./dom.js" */
import { $, show, write } from "./dom.js";
import { outgoingLine, storedLine } from "./line.js";

/** @type {HTMLElement} */
const log = $("#log");
const belowView = () => log.scrollHeight - log.scrollTop - log.clientHeight;
export const scrollToEnd = () => log.scrollTo(0, log.scrollHeight);

/**
 * @param {Client} client
 * @param {Thread} thread
 * @param {(Row & {time: Date})[]} unstored in the order of time
 * @param {(user: string, time: Date) => string} nodeOf
 */
export function showLog(client, thread, unstored, nodeOf) {
  const { messages, outbox, more, loading, error } = thread.getSnapshot();
  /** @type {Row[]} */
  const rows = more ? [{ key: "older", template: "older", draw() {} }] : [];
  let next = 0;
  for (const m of messages) {
    const time = m.time ?? new Date();
    while (unstored[next]?.time < time) rows.push(unstored[next++]);
    const key = `${m.seq} ${m.user} ${Number(m.time)}`; // after a restore, another message may have the same number
    rows.push({ key, template: "message", draw: storedLine(client, thread, m, m.replayed ? "" : nodeOf(m.user, time)) });
  }
  rows.push(...unstored.slice(next), ...outbox.map((o) => ({ key: o.key, template: "outgoing", draw: outgoingLine(thread, o) })));
  const state = error ? `Messages cannot be read: ${error.message}` : loading ? "Loading…" : "No messages yet. Say hello!";
  if (error || rows.every((row) => row.template === "note")) rows.push({ key: "state", template: "note", draw: (e) => write(e, state) });

  // The end stays in view if it was. Earlier messages do not move the others.
  const [below, first] = [belowView(), $("[data-seq]", log)];
  show(log, rows);
  if (below < 80) scrollToEnd();
  else if (first?.isConnected && first !== $("[data-seq]", log)) log.scrollTop += belowView() - below;
}

// A phone's keyboard must not cover the latest messages.
let height = 0;
new ResizeObserver(() => {
  log.scrollTop += Math.max(0, height - log.clientHeight);
  height = log.clientHeight;
}).observe(log);
