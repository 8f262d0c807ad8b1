// @ts-check
// The list of connected clients, and the search for one.

import { may } from "./caller.js";
import { countRows, drawPages, pageOf, readPage, searchField } from "./lists.js";
import { $, address, call, cells, clock, moment, nameOf, rowLink, show, write } from "./page.js";
import { chosenTenant, noteTenants } from "./tenant_choice.js";
import { MAX_PAGE, findSessions, inTenant, tenantLabel, tenantQuery, tenantsOf } from "./tenants.js";

/** @typedef {{client: string, tenant: string, node: string, since?: string}} Route */

const byName = new Intl.Collator("en", { numeric: true }).compare;
const search = searchField("client", "clients");

/** The parameters of the view while its clients exceed one request. @type {object | undefined} */
let crowded;

/** The time of day, with the date unless that is today. @param {string} date */
const when = (date) => (new Date(date).toDateString() === new Date().toDateString() ? clock(date) : moment(date));

/** @param {Record<string, string>} params */
export function openClients({ search: prefix = "", tenant }) {
  search.restore();
  $("online").hidden = !may("read");
  Object.assign($("exact"), { hidden: !prefix, href: address({ client: prefix, tenant }), textContent: `Look up exactly “${prefix}”` });
}

/**
 * The API lists clients in the order of their hashes. The page sorts them by id if one request returns them all.
 * @param {Record<string, string>} params
 * @param {() => boolean} current
 */
export async function refreshClients(params, current) {
  if (!may("read")) return;
  const [prefix, tenant] = [params.search, chosenTenant()];
  let stale = false;
  /** @type {(cursor: string, limit: number, since?: boolean) => Promise<{rows: Route[], next: string}>} */
  const read = async (cursor, limit, since = true) => {
    const answer = await call(tenantQuery("/v1/routes", { prefix, cursor, limit, since }, tenant));
    stale = Boolean(answer.stale);
    return { rows: answer.routes, next: answer.next };
  };
  const count = async () => {
    const online = prefix ? null : await call(tenantQuery("/v1/presence/count", {}, tenant), { needsQuorum: true }).catch(() => null);
    return online ? { total: online.clients } : countRows((cursor, limit) => read(cursor, limit, false));
  };
  const first = crowded === params ? null : await read("", MAX_PAGE);
  if (!current()) return; // readPage would keep this view's count for the present address
  const all = first?.next === "" ? first.rows.sort((a, b) => byName(a.client, b.client) || byName(a.tenant, b.tenant)) : null;
  if (!all) crowded = params;
  const page = all ? pageOf("online", all) : await readPage("online", read, count);
  if (!current()) return;

  noteTenants((all ?? page.rows).map((r) => r.tenant));
  write($("online-title"), stale ? "Last known to be online, before the quorum was lost" : "Online");
  drawPages("online", page, { none: "nobody", where: inTenant(tenant) + (all ? "" : ", unsorted") });
  show($("online-list"), "tr", page.rows, (/** @type {Route} */ r) => `${r.tenant}\0${r.client}`, drawRoute);
}

/** @type {(tr: HTMLElement, r: Route) => void} */
function drawRoute(tr, { client, tenant, node, since }) {
  if (tr.dataset.node && tr.dataset.node !== node) tr.dataset.from = tr.dataset.node;
  tr.dataset.node = node;
  const link = Object.assign(rowLink(tr, client, address({ client, tenant })), { title: client });
  cells(tr, [link, tenantLabel(tenant), node, (since ? when(since) : "unknown") + (tr.dataset.from ? `, from ${tr.dataset.from}` : "")]);
}

/** Opens the page of the id in the field. The list stays if the text only begins other ids, or several tenants have the id. */
async function lookUp() {
  search.apply();
  const [client, chosen, from] = [nameOf("client"), chosenTenant(), location.hash];
  if (!client) return;
  const [sessions, begun] = await Promise.all([
    may("read") ? findSessions(client, chosen).catch(() => []) : [],
    may("read") && call(tenantQuery("/v1/routes", { prefix: client, limit: 1 }, chosen)).catch(() => null),
  ]);
  const tenants = tenantsOf(sessions).filter((tenant) => tenant === (chosen ?? tenant));
  if (location.hash === from && (tenants.length === 1 || !begun?.routes?.length)) location.hash = address({ client, tenant: tenants[0] ?? chosen });
}

$("find").addEventListener("submit", (e) => {
  e.preventDefault();
  lookUp();
});
