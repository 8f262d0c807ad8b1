// @ts-check
// The stored messages that an id has set aside or is still failing at, as "imctl failed" lists, retries and discards them.

import { may } from "./caller.js";
import { drawPages, readPage } from "./lists.js";
import { $, address, ask, call, cells, change, element, moment, number, query, rowLink, show } from "./page.js";
import { inTenant } from "./tenants.js";

/**
 * @typedef {object} Failed
 * @property {string} client
 * @property {string} at
 * @property {string} state
 * @property {{kind: string, with: string, seq: string}} [conversation] absent for a job that is no chat message
 * @property {number} attempts
 * @property {string} error
 * @property {string} [time]
 * @property {string} [next_attempt]
 */

const ACTIONS = {
  retry: { verb: "Retry", text: "The id gets it again now, ahead of the messages that wait.", done: "The message is retried." },
  discard: { verb: "Discard", text: "It is not tried again, and its sender sees it as failed.", done: "The message is discarded." },
};

const senderOf = (/** @type {NonNullable<Failed["conversation"]>} */ c) => (c.kind === "group" ? `group ${c.with}` : c.with);

const nameOf = (/** @type {Failed} */ { at, conversation: c }) => (c ? `message ${c.seq} from ${senderOf(c)} to` : `job ${at} of`);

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
    const c = m.conversation;
    const from = c ? rowLink(tr, senderOf(c), address({ client, tenant, kind: c.kind, with: c.with, before: String(BigInt(c.seq) + 1n) })) : "a program";
    const when = m.time ?? m.next_attempt;
    const buttons = tr.querySelector(".acts") ?? buttonsFor(m, tenant);
    const values = [from, c?.seq ?? "", m.state.replace("_", " "), when ? moment(when) : "", number(m.attempts), m.error, buttons];
    cells(tr, values, ["From", "No.", "State", "Since or next", "Attempts", "Error"]);
  });
}

/** @type {(m: Failed, tenant: string) => HTMLElement} */
function buttonsFor(m, tenant) {
  const buttons = element("span", "", { className: "acts" });
  for (const [action, { verb, text, done }] of Object.entries(ACTIONS)) {
    const title = `${verb} ${nameOf(m)} ${m.client} ${inTenant(tenant)}?`;
    const outcome = (/** @type {{count: number, deleted?: number}} */ { count, deleted }) => {
      if (deleted) return "The message was recalled or deleted, so it can only be discarded.";
      return count ? done : "The message is no longer on the list.";
    };
    const resolve = () => change(`/v1/failed-messages/${action}`, { method: "POST", body: { tenant, client: m.client, at: m.at } }, outcome);
    buttons.append(element("button", `${verb}…`, { type: "button", className: "quiet", onclick: () => ask({ title, text, button: verb }, resolve) }));
  }
  return buttons;
}
