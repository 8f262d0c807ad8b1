// @ts-check
// The scheduled messages for the ids of a kind or for one id, and the questions before they are discarded.

import { may } from "./caller.js";
import { drawPages } from "./lists.js";
import { asShown } from "./names.js";
import { $, address, ask, cells, change, fromNow, moment, plural, rowLink, show } from "./page.js";
import { LONG_CALL, ofIDs, payloadLine, readSelected, rowButtons, showDetails } from "./selection.js";

/** @import { Carrier, Selection } from "./selection.js" */
/** @typedef {{client: string, key: string, owner?: string, from?: string, due: string, next_attempt?: string} & Carrier} Schedule */

/**
 * @param {Selection} selection
 * @param {() => boolean} current
 * @returns {Promise<boolean>} whether there is anything to show
 */
export async function refreshSchedules(selection, current) {
  const { view, totals, ids } = selection;
  const name = `${view}-schedules`;
  const page = await readSelected("schedules", selection, { total: totals?.schedules });
  if (!current()) return false;
  drawPages(name, page);
  const extent = totals ? `That is ${plural(totals.schedules, "schedule")} at the moment.` : "That includes those on other pages.";
  const discardAll = () => askDiscard(`all schedules ${ofIDs(selection)}`, ids, `${extent} Their messages are never sent.`);
  Object.assign($(`${name}-discard`), { hidden: !may("admin") || page.rows.length === 0, onclick: discardAll });

  const heads = [...(view === "kind" ? ["Id"] : []), "Key", "From", "Due", "Payload"];
  cells($(`${name}-heads`), [...heads, ""], [], "th");
  const keyOf = (/** @type {Schedule} */ s) => JSON.stringify([s.client, s.key, s.owner]);
  show($(`${name}-list`), "tr", page.rows, keyOf, (/** @type {HTMLElement} */ tr, /** @type {Schedule} */ s) => {
    const id = view === "kind" ? [rowLink(tr, s.client, address({ client: s.client, tenant: "" }))] : [];
    cells(tr, [...id, asShown(s.key), asShown(s.from ?? ""), dueOf(s), payloadLine(s), buttonsOf(tr, s, selection)], heads);
  });
  return page.total > 0;
}

const dueOf = (/** @type {Schedule} */ s) => `${moment(s.due)}, ${s.next_attempt ? "postponed by a full quota" : fromNow(s.due)}`;

/** @type {(tr: HTMLElement, s: Schedule, selection: Selection) => HTMLElement} */
function buttonsOf(tr, s, { view, ids: { tenant } }) {
  const { client, key, owner, from, next_attempt: next } = s;
  const name = `schedule ${asShown(key)} ${ofIDs({ view, ids: { client, tenant } })}`;
  const known = [["From", from && asShown(from)], ["Key of the user", owner && asShown(owner)], ["Due", dueOf(s)], ["Next try", next && moment(next)]];
  return rowButtons(tr, {
    Show: () => showDetails(`Details of the ${name}`, known, s),
    "Discard…": may("admin") && (() => askDiscard(`the ${name}`, { tenant, client, key, owner }, "Its message is never sent.")),
  });
}

/** @type {(what: string, body: object, text: string) => void} */
function askDiscard(what, body, text) {
  const outcome = (/** @type {{count: number}} */ { count }) =>
    count > 0 ? `${plural(count, "schedule")} ${count === 1 ? "is" : "are"} discarded.` : "No schedule is discarded: none was left.";
  ask({ title: `Discard ${what}?`, text: `${text} This cannot be undone.`, button: "Discard" }, () =>
    change("/v1/schedules/discard", { method: "POST", body, signal: AbortSignal.timeout(LONG_CALL) }, outcome),
  );
}
