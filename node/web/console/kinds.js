// @ts-check
// The recorded kinds with their totals, and the page of one kind with the lists of its jobs, states and schedules.
// Kinds exist only in the default tenant.

import { may } from "./caller.js";
import { INSTANCES } from "./clients.js";
import { refreshJobs } from "./jobs.js";
import { drawPages, pageOf, searchField } from "./lists.js";
import { asShown } from "./names.js";
import { $, Refusal, address, age, bytes, call, cells, element, facts, number, rowLink, show, someOf, write } from "./page.js";
import { refreshSchedules } from "./schedules.js";
import { refreshStates } from "./states.js";

/**
 * @typedef {object} Totals
 * @property {number} states
 * @property {string} state_bytes
 * @property {number} waiting includes the failing ones
 * @property {number} failing
 * @property {number} set_aside
 * @property {string} [oldest_job]
 * @property {number} schedules
 * @property {boolean} [counting] the figures are still too low
 *
 * @typedef {{pattern: string, public: boolean, self_held: boolean, instances: number, open_ids: number, totals?: Totals}} Kind
 * @typedef {{kinds: Kind[], totals_error?: string, missing?: {node: string}[]}} Kinds
 * @typedef {[name: string, value: string, mark?: string, href?: string]} Figure
 * @typedef {Record<string, string>} Params those of the address
 */

const ALL_IDS = "*"; // in place of a pattern; it includes the ids that have no kind
const LISTS = { jobs: refreshJobs, states: refreshStates, schedules: refreshSchedules };
const search = searchField("kind-search", "kind");

/** @type {() => Promise<Kinds>} */
const readKinds = () => call("/v1/kinds", { needsQuorum: true });

/** @type {(pattern: string, more?: object) => string} */
const addressOfKind = (pattern, more) => address({ pattern, ...more, tenant: "" });

/** The figures of a kind. Each leads to what it counts. @type {(kind: Kind) => Figure[]} */
function figuresOf({ pattern, instances, open_ids: open, totals: t }) {
  const prefix = pattern.slice(0, -1);
  const clients = (/** @type {string} */ search) => address({ clients: "all", search, tenant: "" });
  const list = (/** @type {object} */ params) => (may("history") ? addressOfKind(pattern, params) : undefined);
  const count = (/** @type {number | undefined} */ n) => (n === undefined ? "–" : number(n) + (t?.counting ? "+" : ""));
  return [
    ["Instances", number(instances), instances === 0 && t?.waiting ? "bad" : "", clients(`${INSTANCES}${prefix}/`)],
    ["Open ids", number(open), "", clients(prefix)],
    ["States", count(t?.states), "", list({ list: "states" })],
    ["Size", t ? bytes(t.state_bytes) : "–"],
    ["Waiting jobs", count(t?.waiting), "", list({ state: "waiting" })],
    ["Failing", count(t?.failing), t?.failing ? "bad" : "", list({ state: "failing" })],
    ["Set aside", count(t?.set_aside), t?.set_aside ? "bad" : "", list({ state: "set_aside" })],
    ["Oldest job", t?.oldest_job ? age(t.oldest_job) : "–"],
    ["Schedules", count(t?.schedules), "", list({ list: "schedules" })],
  ];
}

/** Says why totals are missing or too low. @param {Kinds} answer */
function caveatOf({ kinds, totals_error: error, missing = [] }) {
  const caveats = [
    missing.length > 0 && `The open ids of ${someOf(missing.map((m) => m.node))} are not counted.`,
    kinds.some((k) => k.totals?.counting) && "The store is still counting the figures with a plus.",
    error && `The totals are unknown: ${error}`,
  ];
  return caveats.filter(Boolean).join(" ");
}

/** Shows the jobs of all kinds on the cluster's page. @type {(params: Params, current: () => boolean) => Promise<void>} */
export async function refreshJobFigures(_, current) {
  const { kinds } = await readKinds().catch(() => ({ kinds: /** @type {Kind[]} */ ([]) })); // health says what is wrong
  if (!current()) return;
  const totals = kinds.flatMap((k) => k.totals ?? []);
  /** @type {(name: string, key: "waiting" | "failing" | "set_aside") => Figure} */
  const figure = (name, key) => {
    const sum = totals.reduce((n, t) => n + t[key], 0);
    return [name, number(sum) + (totals.some((t) => t.counting) ? "+" : ""), key !== "waiting" && sum > 0 ? "bad" : "", kindsAddress()];
  };
  const jobs = [figure("Waiting jobs", "waiting"), figure("Failing", "failing"), figure("Set aside", "set_aside")];
  facts($("job-figures"), totals.length > 0 ? [["Kinds", number(kinds.length), "", kindsAddress()], ...jobs] : []);
}

const kindsAddress = () => address({ kinds: "all", tenant: "" });

export function openKinds() {
  $("kind-table").hidden = !may("read");
  Object.assign($("all-ids"), { hidden: !may("history"), href: addressOfKind(ALL_IDS) });
}

/** @type {(params: Params, current: () => boolean) => Promise<void>} */
export async function refreshKinds({ tenant }, current) {
  if (!may("read")) return;
  const answer = await readKinds();
  if (!current()) return;
  const page = pageOf("kinds", answer.kinds);
  drawPages("kinds", page, { where: tenant ? "in the default tenant, the only one that has kinds" : "" });
  write($("kinds-caveat"), caveatOf(answer));
  show($("kind-list"), "tr", page.rows, (/** @type {Kind} */ k) => k.pattern, (/** @type {HTMLElement} */ tr, /** @type {Kind} */ k) => {
    const figures = figuresOf(k);
    const heads = ["Kind", ...figures.map(([name]) => name)];
    const values = figures.map(([, value, mark, href], i) => {
      const link = tr.children[i + 1]?.firstElementChild ?? element(href ? "a" : "span");
      write(link, value);
      return Object.assign(link, { className: mark ?? "" }, href && { href });
    });
    cells($("kind-heads"), heads, [], "th");
    cells(tr, [rowLink(tr, k.pattern, addressOfKind(k.pattern)), ...values], heads);
  });
}

/** @type {(params: Params) => keyof typeof LISTS} */
const listOf = ({ list }) => (list === "states" || list === "schedules" ? list : "jobs");

/** @param {Params} params */
export function openKind(params) {
  const { pattern, search: text } = params;
  write($("kind-name"), pattern === ALL_IDS ? "All ids of the default tenant" : asShown(pattern));
  search.restore();
  $("kind-lists").hidden = !may("history");
  for (const list of Object.keys(LISTS)) {
    $(`kind-${list}`).hidden = list !== listOf(params);
    $(`to-${list}`).setAttribute("href", addressOfKind(pattern, { list, search: text }));
    $(`to-${list}`).toggleAttribute("aria-current", list === listOf(params));
  }
}

/**
 * Returns the ids that the page lists. A search stays within the pattern, so that a change of all that match never
 * reaches further than the page's title: "17" and "order-17" mean the same on the page of order-*.
 * @type {(params: Params) => import("./selection.js").Selection["ids"]}
 */
function idsOf({ pattern, search: text = "" }) {
  const prefix = pattern.slice(0, -1);
  if (pattern === ALL_IDS) return { prefix: text };
  if (prefix.startsWith(text)) return { kind: pattern };
  return { prefix: text.startsWith(prefix) ? text : prefix + text };
}

/** @type {(params: Params, current: () => boolean) => Promise<void>} */
export async function refreshKind(params, current) {
  const asksKinds = may("read") && params.pattern !== ALL_IDS;
  const answer = asksKinds ? await readKinds() : { kinds: [] };
  if (!current()) return;
  const kind = answer.kinds.find((k) => k.pattern === params.pattern);
  facts($("kind-figures"), kind ? figuresOf(kind) : []);
  if (kind) write($("kind-state"), `${describe(kind)} ${caveatOf({ ...answer, kinds: [kind] })}`.trim());
  else if (asksKinds) write($("kind-state"), "The cluster has recorded no such kind.");
  $("kind-lists").hidden = !may("history") || (asksKinds && !kind);
  if ($("kind-lists").hidden) return;

  const [ids, list] = [idsOf(params), listOf(params)];
  const totals = ids.kind && !kind?.totals?.counting ? kind?.totals : undefined;
  try {
    await LISTS[list]({ view: "kind", ids, totals }, current);
  } catch (err) {
    if (!(err instanceof Refusal && (err.status === 400 || err.status === 404))) throw err;
    if (current()) write($(`kind-${list}-note`), err.message); // the search or the pattern is wrong
  }
}

/** @param {Kind} kind */
function describe(kind) {
  const callers = kind.public ? "Everybody may call its ids." : "Servers, back ends and clients with a grant may call its ids.";
  return `${callers}${kind.self_held ? " Its program holds them itself." : ""}${kind.instances === 0 ? " No instance serves it now." : ""}`;
}

$("find-in-kind").addEventListener("submit", (e) => {
  e.preventDefault();
  search.apply();
});
