// @ts-check
// How the pages name tenants, and find the tenant of an id. The default tenant is "", and undefined means all tenants.

import { asShown } from "./names.js";
import { Refusal, call, query } from "./page.js";

/** @typedef {{client: string, tenant: string, node: string}} Session */

export const MAX_PAGE = 1000; // rows of one request

/** For a cell or a list. The parentheses set the default tenant apart from one that is called "default". */
export const tenantLabel = (/** @type {string} */ tenant) => asShown(tenant) || "(default)";

/** @param {string | undefined} tenant */
export function inTenant(tenant) {
  if (tenant === undefined) return "in all tenants";
  return tenant ? `in tenant ${asShown(tenant)}` : "in the default tenant";
}

/**
 * Like query, for the calls that list all tenants unless they get one, even an empty one.
 * @type {(path: string, params: object, tenant: string | undefined) => string}
 */
export const tenantQuery = (path, params, tenant) => query(path, params) + (tenant === undefined ? "" : `&${new URLSearchParams({ tenant })}`);

export const userOf = (/** @type {string} */ client) => client.split("/")[0];

/** Whether an id is that one, or a device of that user. @type {(name: string, id: string) => boolean} */
export const covers = (name, id) => id === name || userOf(id) === name;

/**
 * Returns the sessions of an id or a user that this node knows. They are complete for the given tenant. In other tenants,
 * some can be missing if very many ids begin with that name. Needs the scope read, and fails if the node does.
 * @type {(client: string, tenant?: string) => Promise<Session[]>}
 */
export async function findSessions(client, tenant = "") {
  const noneIfInvalid = (/** @type {unknown} */ err) => {
    if (err instanceof Refusal && err.status === 400) return { routes: [] }; // the name may be no valid id
    throw err;
  };
  const [exact, page] = await Promise.all([
    call(query("/v1/route", { client, tenant, consistency: "local" })).catch(noneIfInvalid),
    call(query("/v1/routes", { prefix: client, limit: MAX_PAGE })).catch(noneIfInvalid),
  ]);
  const elsewhere = page.routes.filter((/** @type {Session} */ s) => s.tenant !== tenant && covers(client, s.client));
  return [...(exact.found ? [exact] : []), ...(exact.devices ?? []), ...elsewhere];
}

export const tenantsOf = (/** @type {Session[]} */ sessions) => [...new Set(sessions.map((s) => s.tenant))].sort();

/** Names the tenants of sessions, as in "in tenant a and in tenant b". @param {Session[]} sessions */
export const inTenantsOf = (sessions) => new Intl.ListFormat("en").format(tenantsOf(sessions).map(inTenant));
