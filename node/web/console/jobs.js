// @ts-check
// The jobs of a kind or of one id, and the questions before they are retried or discarded.

import { may } from "./caller.js";
import { drawLinks, drawPages, firstPageWith } from "./lists.js";
import { asShown } from "./names.js";
import { $, address, addressParams, age, ask, cells, change, fromNow, moment, number, plural, rowLink, show } from "./page.js";
import { LONG_CALL, ofIDs, payloadLine, readSelected, rowButtons, shortened, showDetails } from "./selection.js";
import { inTenant } from "./tenants.js";

/** @import { Totals } from "./kinds.js" */
/** @import { Selection } from "./selection.js" */
/**
 * @typedef {object} JobFields
 * @property {string} client
 * @property {string} at
 * @property {"waiting" | "retrying" | "blocked" | "set_aside"} state
 * @property {string} [from]
 * @property {string} [sent]
 * @property {string} [key_hash]
 * @property {string} [schedule]
 * @property {number} [attempts]
 * @property {string} [error]
 * @property {string} [next_attempt]
 * @property {string} [set_aside]
 * @property {boolean} [retried]
 * @property {{kind: string, with: string, seq: string}} [conversation] if the job is also a chat message
 *
 * @typedef {JobFields & import("./selection.js").Carrier} Job
 * @typedef {{label: string, noun: string, count: (totals: Totals) => number}} Filter
 */

/** By the API's parameter state. @type {Record<string, Filter>} */
const FILTERS = {
  all: { label: "All", noun: "job", count: (t) => t.waiting + t.set_aside },
  waiting: { label: "Waiting", noun: "waiting job", count: (t) => t.waiting },
  failing: { label: "Failing", noun: "failing job", count: (t) => t.failing },
  set_aside: { label: "Set aside", noun: "set-aside job", count: (t) => t.set_aside },
  failed: { label: "Failing or set aside", noun: "failed job", count: (t) => t.failing + t.set_aside },
};

/** Only failed jobs can be retried. These are the ones in each list. @type {Record<string, string>} */
const FAILED_OF = { all: "failed", waiting: "failing", failing: "failing", set_aside: "set_aside", failed: "failed" };

/** @typedef {{verb: string, path: string, done: string, text: string}} Action */

/** @type {Action} */
const RETRY = { verb: "Retry", path: "/v1/jobs/retry", done: "retried", text: "A retried job runs as soon as its id is free." };
/** @type {Action} */
const DISCARD = { verb: "Discard", path: "/v1/jobs/discard", done: "discarded", text: "A discarded job is not tried again. This cannot be undone." };

const chosenFilter = () => (Object.hasOwn(FILTERS, addressParams().state) ? addressParams().state : "all");

/**
 * @param {Selection} selection
 * @param {() => boolean} current
 * @returns {Promise<boolean>} whether there is anything to show
 */
export async function refreshJobs(selection, current) {
  const { view, totals } = selection;
  const [name, state] = [`${view}-jobs`, chosenFilter()];
  const page = await readSelected("jobs", selection, { filter: { state }, total: totals && FILTERS[state].count(totals) });
  if (!current()) return false;
  drawPages(name, page);
  drawLinks($(`${name}-filters`), Object.entries(FILTERS).map(([key, { label }]) => [label, firstPageWith({ state: key })]));
  for (const a of $(`${name}-filters`).querySelectorAll("a")) a.toggleAttribute("aria-current", a.dataset.key === FILTERS[state].label);

  /** @type {Job[]} */
  const jobs = page.rows;
  const asOf = page.answer.as_of;
  const mayChange = may("admin") && jobs.length > 0;
  const hasFailed = page.from > 0 || jobs.some((job) => job.state !== "waiting"); // failed jobs come first
  Object.assign($(`${name}-retry`), { hidden: !mayChange || !hasFailed, onclick: () => askAboutAll(RETRY, selection, FAILED_OF[state], asOf) });
  Object.assign($(`${name}-discard`), { hidden: !mayChange, onclick: () => askAboutAll(DISCARD, selection, state, asOf) });

  const heads = [...(view === "kind" ? ["Id"] : []), "State", "From", "Age", "Attempts", "Next try", "Last error", "Payload"];
  cells($(`${name}-heads`), [...heads, ""], [], "th");
  show($(`${name}-list`), "tr", jobs, (/** @type {Job} */ job) => `${job.at} ${job.client}`, (/** @type {HTMLElement} */ tr, /** @type {Job} */ job) => {
    tr.dataset.kind = job.state === "waiting" ? "" : "bad";
    const id = view === "kind" ? [rowLink(tr, job.client, address({ client: job.client, tenant: "" }))] : [];
    const tries = [number(job.attempts ?? 0), job.next_attempt ? fromNow(job.next_attempt) : "", shortened(job.error ?? "")];
    const waited = job.sent ? age(job.sent) : "";
    cells(tr, [...id, stateOf(job), asShown(job.from ?? ""), waited, ...tries, payloadLine(job), buttonsOf(tr, job, selection)], heads);
  });
  return page.total > 0 || state !== "all";
}

const stateOf = (/** @type {Job} */ { state, retried }) => state.replace("_", " ") + (retried && state === "waiting" ? ", retried" : "");

/** @type {(tr: HTMLElement, job: Job, selection: Selection) => HTMLElement} */
function buttonsOf(tr, job, { ids: { tenant } }) {
  const { client, at, conversation: c } = job;
  const id = asShown(client) + (tenant ? ` ${inTenant(tenant)}` : "");
  const name = c ? `message ${c.seq} from ${asShown(job.from ?? c.with)} to ${id}` : `job ${at} of ${id}`;
  /** @type {(action: Action) => () => void} */
  const decide = (action) => () => askAbout(action, name, { tenant, client, at });
  return rowButtons(tr, {
    Show: () => showDetails(`Details of ${name}`, factsOf(job), job),
    "Retry…": may("admin") && job.state !== "waiting" && !job.deleted && decide(RETRY),
    "Discard…": may("admin") && decide(DISCARD),
  });
}

/** @param {Job} job */
function factsOf(job) {
  const { from, sent, key_hash: hash, schedule, attempts = 0, next_attempt: next, set_aside: setAside, error, conversation: c } = job;
  const why = job.state === "blocked" ? ": its process has died with it several times, so it waits for an operator" : "";
  return [
    ["State", stateOf(job) + why],
    ["From", from && asShown(from)],
    ["In the group", c?.kind === "group" ? asShown(c.with) : ""],
    ["Sent", sent && `${moment(sent)}, ${fromNow(sent)}`],
    ["Hash of its key", hash],
    ["Schedule", schedule && asShown(schedule)],
    ["Attempts", number(attempts)],
    ["Next try", next && `${moment(next)}, ${fromNow(next)}`],
    ["Set aside", setAside && moment(setAside)],
    ["Last error", error, "bad"],
  ];
}

/** @type {(action: Action, what: string, body: object, note?: string) => void} */
function askAbout({ verb, path, done, text }, what, body, note = "") {
  const outcome = (/** @type {{count: number, deleted?: number}} */ { count, deleted }) => {
    const parts = [count > 0 ? `${plural(count, "job")} ${count === 1 ? "is" : "are"} ${done}.` : `No job is ${done}.`];
    if (deleted) parts.push(`Recalled or deleted, and so only to be discarded: ${number(deleted)}.`);
    return parts.join(" ");
  };
  const send = () => change(path, { method: "POST", body, signal: AbortSignal.timeout(LONG_CALL) }, outcome);
  ask({ title: `${verb} ${what}?`, text: [note, text].filter(Boolean).join(" "), button: verb }, send);
}

/** @type {(action: Action, selection: Selection, state: string, asOf: string) => void} */
function askAboutAll(action, selection, state, asOf) {
  const { noun, count } = FILTERS[state];
  const now = selection.totals ? `That is ${plural(count(selection.totals), "job")} at the moment.` : "That includes those on other pages.";
  askAbout(action, `all ${noun}s ${ofIDs(selection)}`, { ...selection.ids, state, as_of: asOf }, `${now} Later ones are spared.`);
}
