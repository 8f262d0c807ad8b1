// @ts-check
// The list of connected clients, and the search for one.

import { may } from "./caller.js";
import { countRows, drawPages, pageOf, readPage, searchField } from "./lists.js";
import { asShown } from "./names.js";
import { $, address, addressParams, call, cells, clock, moment, nameOf, rowLink, show, write } from "./page.js";
import { chosenTenant, noteTenants, tenantOfName } from "./tenant_choice.js";
import { MAX_PAGE, findSessions, inTenant, tenantLabel, tenantQuery, tenantsOf } from "./tenants.js";

/** @typedef {{client: string, tenant: string, node: string, since?: string}} Route */

const byName = new Intl.Collator("en", { numeric: true }).compare;
const search = searchField("client", "clients");

/** A program announces a kind by holding an id that begins like this. Only a search for such ids lists them. */
export const INSTANCES = "kind:";

/** The parameters of the view while its clients exceed one request. @type {object | undefined} */
let crowded;

/** The time of day, with the date unless that is today. @param {string} date */
const when = (date) => (new Date(date).toDateString() === new Date().toDateString() ? clock(date) : moment(date));

/** @param {Record<string, string>} params */
export function openClients({ search: prefix = "" }) {
  search.restore();
  $("online").hidden = !may("read");
  Object.assign($("exact"), { hidden: !prefix, href: location.hash, textContent: `Look up exactly ${asShown(prefix)}` });
}

/**
 * The API lists clients in the order of their hashes. The page sorts them by id if one request returns them all.
 * @param {Record<string, string>} params
 * @param {() => boolean} current
 */
export async function refreshClients(params, current) {
  if (!may("read")) return;
  const [prefix, tenant] = [params.search, chosenTenant()];
  const isListed = (/** @type {Route} */ r) => !r.client.startsWith(INSTANCES) || prefix?.startsWith(INSTANCES);
  let stale = false;
  /** @type {(cursor: string, limit: number, since?: boolean) => Promise<{rows: Route[], next: string}>} */
  const read = async (cursor, limit, since = true) => {
    const answer = await call(tenantQuery("/v1/routes", { prefix, cursor, limit, since }, tenant));
    stale = Boolean(answer.stale);
    return { rows: answer.routes.filter(isListed), next: answer.next };
  };
  const count = async () => {
    const online = prefix ? null : await call(tenantQuery("/v1/presence/count", {}, tenant), { needsQuorum: true }).catch(() => null);
    if (!online) return countRows((cursor, limit) => read(cursor, limit, false));
    const instances = await countRows(async (cursor, limit) => {
      const { routes, next } = await call(tenantQuery("/v1/routes", { prefix: INSTANCES, cursor, limit }, tenant));
      return { rows: routes, next };
    });
    return { total: online.clients - instances.total };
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
  const link = rowLink(tr, client, address({ client, tenant }));
  cells(tr, [link, tenantLabel(tenant), node, (since ? when(since) : "unknown") + (tr.dataset.from ? `, from ${tr.dataset.from}` : "")]);
}

/**
 * Opens the page of an id.
 * @param {string} client
 * @param {boolean} exactly otherwise the list stays if the text only begins other ids, or if several tenants have the id
 */
async function lookUp(client, exactly) {
  const [chosen, from] = [chosenTenant(), location.hash];
  const [sessions, begun] = await Promise.all([
    may("read") ? findSessions(client, chosen).catch(() => []) : [],
    !exactly && may("read") && call(tenantQuery("/v1/routes", { prefix: client, limit: 1 }, chosen)).catch(() => null),
  ]);
  const tenants = tenantsOf(sessions).filter((tenant) => tenant === (chosen ?? tenant));
  if (location.hash !== from || (tenants.length !== 1 && begun?.routes?.length)) return;
  const tenant = await tenantOfName(client, sessions);
  if (tenant === undefined || location.hash !== from) return;
  // An answer to the question becomes the console's choice, so that a cluster without tenants asks only once.
  location.hash = tenants.length === 1 ? address({ client, tenant }) : `#${new URLSearchParams({ client, tenant })}`;
}

$("find").addEventListener("submit", (e) => {
  e.preventDefault();
  search.apply();
  if (nameOf("client")) lookUp(nameOf("client"), false);
});
$("exact").addEventListener("click", (e) => {
  e.preventDefault();
  lookUp(addressParams().search, true);
});
