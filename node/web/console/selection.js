// @ts-check
// What the lists of states, jobs and schedules share. Each shows a selection of ids, on the page of a kind or of one id.

import { indent, syntaxErrorOf } from "./json_text.js";
import { readPage } from "./lists.js";
import { asShown } from "./names.js";
import { $, bytes, call, element, facts, query, write } from "./page.js";
import { inTenant } from "./tenants.js";

/**
 * @typedef {object} Selection
 * @property {"kind" | "one"} view that shows it; the elements of its lists have this prefix
 * @property {{client?: string, prefix?: string, kind?: string, tenant?: string}} ids as the API takes them
 * @property {import("./kinds.js").Totals} [totals] if the store has counted exactly these ids
 */
/** @typedef {{payload?: string, payload_b64?: string, deleted?: boolean}} Carrier a job or a schedule */

const MOST_CHARACTERS = 120; // of a text in a row
export const LONG_CALL = 600_000; // milliseconds for a change of all rows of a selection

/** Names a selection after a noun, as in "the jobs of the kind order-*". @param {Selection} selection */
export function ofIDs({ ids: { client, prefix, kind, tenant } }) {
  if (client) return `of ${asShown(client)}${tenant ? ` ${inTenant(tenant)}` : ""}`;
  if (kind) return `of the kind ${asShown(kind)}`;
  return prefix ? `of all ids that begin with ${asShown(prefix)}` : "of all ids";
}

/**
 * Reads the present page of a list.
 * @param {"states" | "jobs" | "schedules"} list
 * @param {Selection} selection
 * @param {{total?: number, filter?: object}} more
 * @returns {Promise<import("./lists.js").Page<any> & {answer: any}>} with the last answer of the API
 */
export async function readSelected(list, { view, ids }, { total, filter }) {
  let answer;
  const page = await readPage(`${view}-${list}`, async (cursor, limit) => {
    do {
      answer = await call(query(`/v1/${list}`, { ...ids, ...filter, cursor, limit }), { needsQuorum: true });
      cursor = answer.next;
    } while (cursor && answer[list].length === 0); // the page had only ids of a longer kind
    return { rows: answer[list], next: cursor, total: cursor ? total : undefined };
  });
  return { ...page, answer };
}

export const shortened = (/** @type {string} */ text) => (text.length > MOST_CHARACTERS ? `${text.slice(0, MOST_CHARACTERS)}…` : text);

/** @param {Carrier} carrier */
export function payloadLine({ payload = "", payload_b64: binary, deleted }) {
  if (deleted) return "(recalled or deleted)";
  return binary === undefined ? shortened(payload) : `(${bytes(atob(binary).length)} of binary data)`;
}

/**
 * Shows all that is known of a job or a schedule, with its whole payload.
 * @type {(title: string, known: unknown[][], carrier: Carrier) => void}
 */
export function showDetails(title, known, { payload = "", payload_b64: binary, deleted }) {
  write($("details-title"), title);
  facts($("details-facts"), [...known, ["Payload", deleted ? "recalled or deleted" : binary && "binary, shown in base64"]]);
  write($("details-payload"), binary ?? (syntaxErrorOf(payload) ? payload : indent(payload)));
  /** @type {HTMLDialogElement} */ ($("details")).showModal();
}

/**
 * Returns the buttons of a row. They are made once, and act on what the row shows now.
 * @param {HTMLElement} row
 * @param {Record<string, (() => void) | false>} actions by their labels; false hides a button
 */
export function rowButtons(row, actions) {
  const box = row.querySelector(".acts") ?? element("span", "", { className: "acts" });
  Object.entries(actions).forEach(([label, onclick], i) => {
    const button = box.children[i] ?? box.appendChild(element("button", label, { type: "button", className: "quiet" }));
    Object.assign(button, { hidden: !onclick, onclick: onclick || null });
  });
  return box;
}

$("details-done").addEventListener("click", () => /** @type {HTMLDialogElement} */ ($("details")).close());
