// @ts-check
// The stored messages that an id has set aside after its last attempt, as "imctl failed" lists, retries and discards them.

import { may } from "./caller.js";
import { drawPages, readPage } from "./lists.js";
import { $, address, ask, call, cells, change, element, moment, number, query, rowLink, show } from "./page.js";
import { inTenant } from "./tenants.js";

/** @typedef {{client: string, at: string, conversation: {kind: string, with: string, seq: string}, attempts: number, error: string, time: string}} Failed */

const ACTIONS = {
  retry: { verb: "Retry", text: "The id gets it again, ahead of the messages that wait.", done: "The message is retried." },
  discard: { verb: "Discard", text: "It can no longer be retried, and its sender still sees it as failed.", done: "The message is discarded." },
};

const senderOf = (/** @type {Failed} */ { conversation: c }) => (c.kind === "group" ? `group ${c.with}` : c.with);

/**
 * @param {Record<string, string>} params
 * @param {() => boolean} current
 */
export async function refreshFailed({ client, tenant }, current) {
  if (!may("history")) return;
  /** @type {import("./lists.js").Page<Failed> | null} */
  const page = await readPage("failed", async (cursor, limit) => {
    const { messages, next } = await call(query("/v1/failed-messages", { client, tenant, cursor, limit }), { needsQuorum: true });
    return { rows: messages, next };
  }).catch(() => null); // the list of conversations reports a store that fails
  if (!current()) return;
  $("failed").hidden = !page?.total;
  if (!page) return;
  drawPages("failed", page);
  show($("failed-list"), "tr", page.rows, (/** @type {Failed} */ m) => m.at, (/** @type {HTMLElement} */ tr, /** @type {Failed} */ m) => {
    const { kind, with: other, seq } = m.conversation;
    const link = rowLink(tr, senderOf(m), address({ client, tenant, kind, with: other, before: String(BigInt(seq) + 1n) }));
    const buttons = tr.querySelector(".acts") ?? buttonsFor(m, tenant);
    cells(tr, [link, seq, moment(m.time), number(m.attempts), m.error, buttons], ["From", "No.", "Time", "Attempts", "Error"]);
  });
}

/** @type {(m: Failed, tenant: string) => HTMLElement} */
function buttonsFor(m, tenant) {
  const buttons = element("span", "", { className: "acts" });
  for (const [action, { verb, text, done }] of Object.entries(ACTIONS)) {
    const title = `${verb} message ${m.conversation.seq} from ${senderOf(m)} to ${m.client} ${inTenant(tenant)}?`;
    const outcome = (/** @type {{count: number, deleted?: number}} */ { count, deleted }) => {
      if (deleted) return "The message was recalled or deleted, so it can only be discarded.";
      return count ? done : "The message is no longer set aside.";
    };
    const resolve = () => change(`/v1/failed-messages/${action}`, { method: "POST", body: { tenant, client: m.client, at: m.at } }, outcome);
    buttons.append(element("button", `${verb}…`, { type: "button", className: "quiet", onclick: () => ask({ title, text, button: verb }, resolve) }));
  }
  return buttons;
}
