// @ts-check
// The list of bans, and the questions before a ban is added or lifted.

import { may } from "./caller.js";
import { drawPages, pageOf, searchField } from "./lists.js";
import { $, Refusal, address, ask, call, cells, change, moment, nameOf, plural, query, rowButton, rowLink, say, show, someOf } from "./page.js";
import { chosenTenant, noteTenants } from "./tenant_choice.js";
import { covers, findSessions, inTenant, inTenantsOf, onlyTenant, tenantLabel, tenantQuery } from "./tenants.js";

/** @typedef {{client: string, tenant: string, ends?: string, reason: string}} Ban */

const search = searchField("ban-filter", "bans");

export const openBans = search.restore;

export const banText = (/** @type {Ban} */ { ends, reason }) => (ends ? `until ${moment(ends)}` : "permanently") + (reason && ` (${reason})`);

/**
 * @param {Record<string, string>} params
 * @param {() => boolean} current
 */
export async function refreshBans({ search: part = "" }, current) {
  const chosen = chosenTenant();
  /** @type {Ban[]} */
  const all = await call(tenantQuery("/v1/bans", {}, chosen));
  if (!current()) return;
  noteTenants(all.map((ban) => ban.tenant));
  const page = pageOf("bans", all.filter((ban) => ban.client.includes(part)));
  drawPages("bans", page, { where: inTenant(chosen) + (part ? ` that contain “${part}”` : "") });
  show($("ban-list"), "tr", page.rows, (/** @type {Ban} */ b) => `${b.tenant}\0${b.client}`, (/** @type {HTMLElement} */ tr, /** @type {Ban} */ ban) => {
    const { client, tenant, ends, reason } = ban;
    const [link, lift] = [rowLink(tr, client, address({ client, tenant })), rowButton(tr, "Lift…", () => askLift(ban, all))];
    cells(tr, [link, tenantLabel(tenant), ends ? moment(ends) : "never", reason, lift], ["Client", "Tenant", "Ends", "Reason"]);
  });
}

/**
 * Asks for the duration and the reason of a ban, and adds it.
 * @param {string} client
 * @param {string | undefined} chosen the tenant; undefined means the one where the client is connected
 */
export async function askBan(client, chosen) {
  const from = location.hash;
  try {
    const sessions = may("read") ? await findSessions(client, chosen) : [];
    if (location.hash === from && may("kick")) confirmBan(client, chosen ?? onlyTenant(client, sessions), sessions);
  } catch (err) {
    say(`Nothing is banned. ${err instanceof Refusal ? err.message : "The node did not answer."}`, true);
  }
}

/** @type {(client: string, tenant: string, sessions: import("./tenants.js").Session[]) => void} */
function confirmBan(client, tenant, sessions) {
  const here = sessions.filter((s) => s.tenant === tenant).map((s) => `${s.client} on ${s.node}`);
  const text = [`${client.includes("/") ? "This device is" : "All devices of this user are"} disconnected, and every login is refused.`];
  if (here.length > 0) text.push(`Connected now: ${someOf(here)}.`);
  else if (sessions.length > 0) text.push(`${client} is not connected ${inTenant(tenant)}, but ${inTenantsOf(sessions)}, which this ban does not affect.`);
  else if (may("read")) text.push(`${client} is not connected now.`);

  const done = (/** @type {{ended?: string[], connected?: string[]}} */ { ended = [], connected = [] }) => {
    const outcome = ended.length > 0 ? `${plural(ended.length, "session")} ended: ${someOf(ended)}.` : "No session ended.";
    const late = connected.length > 0 ? ` The node of ${someOf(connected)} does not answer, and disconnects it by the end of its lease.` : "";
    return `${client} is banned ${inTenant(tenant)}. ${outcome}${late}`;
  };
  ask(
    { title: `Ban ${client} ${inTenant(tenant)}?`, text: text.join(" "), button: "Ban", why: true, ttl: true },
    (/** @type {object} */ how) => change(`/v1/bans/${encodeURIComponent(client)}`, { method: "PUT", body: { tenant, ...how } }, done),
  );
}

/**
 * Asks before it lifts a ban. A user and each of the user's devices can have bans of their own.
 * @param {Ban} ban
 * @param {Ban[]} all the bans of at least that tenant
 */
export function askLift(ban, all) {
  const { client, tenant } = ban;
  const isDevice = client.includes("/");
  const related = all.filter((b) => b.tenant === tenant && b.client !== client && (covers(client, b.client) || covers(b.client, client)));
  const others = someOf(related.map((b) => b.client));
  let outcome = `${client} may log in again.`;
  if (others && isDevice) outcome = `${client} stays banned, because the user ${others} is banned too.`;
  else if (others) outcome = `${client} may log in again, except as ${others}.`;
  const whom = isDevice ? `The device ${client} is` : `The user ${client} is, with all devices,`;
  ask({ title: `Lift the ban of ${client} ${inTenant(tenant)}?`, text: `${whom} banned ${banText(ban)}. Afterwards, ${outcome}`, button: "Lift" }, () =>
    change(query(`/v1/bans/${encodeURIComponent(client)}`, { tenant }), { method: "DELETE" }, () => `The ban is lifted. ${outcome}`),
  );
}

$("add-ban").addEventListener("submit", (e) => {
  e.preventDefault();
  if (nameOf("ban-client")) askBan(nameOf("ban-client"), chosenTenant());
});
