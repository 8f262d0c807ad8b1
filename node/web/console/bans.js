// @ts-check
// The list of bans, and the questions before a ban is added or lifted.

import { may } from "./caller.js";
import { drawPages, pageOf, searchField } from "./lists.js";
import { asShown } from "./names.js";
import { $, Refusal, address, ask, call, cells, change, moment, nameOf, plural, query, rowButton, rowLink, say, segment, show, someOf } from "./page.js";
import { chosenTenant, noteTenants, tenantOfName } from "./tenant_choice.js";
import { covers, findSessions, inTenant, inTenantsOf, tenantLabel, tenantQuery } from "./tenants.js";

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
 * @param {string} [chosen] the tenant, if the page knows it
 */
export async function askBan(client, chosen) {
  const from = location.hash;
  const isWanted = () => location.hash === from && may("kick");
  try {
    const sessions = may("read") ? await findSessions(client, chosen) : [];
    const tenant = isWanted() ? (chosen ?? (await tenantOfName(client, sessions))) : undefined;
    if (tenant === undefined) return;
    const bans = await call(tenantQuery("/v1/bans", {}, tenant), { needsQuorum: true });
    if (isWanted()) confirmBan(client, tenant, sessions, bans);
  } catch (err) {
    say(`Nothing is banned: ${err instanceof Refusal ? err.message : "the node did not answer."}`, true);
  }
}

/** @type {(client: string, tenant: string, sessions: import("./tenants.js").Session[], bans: Ban[]) => void} */
function confirmBan(client, tenant, sessions, bans) {
  const name = asShown(client);
  const former = bans.find((ban) => ban.client === client);
  const ofUser = bans.find((ban) => ban !== former && covers(ban.client, client));
  const here = sessions.filter((s) => s.tenant === tenant);
  const text = [`${client.includes("/") ? "This device is" : "All devices of this user are"} disconnected, and every login is refused.`];
  if (former) text[0] = `${name} is already banned ${banText(former)}. The new ban replaces that one, with its end and its reason.`;
  if (ofUser) text.push(`The user ${asShown(ofUser.client)} is banned ${banText(ofUser)}, which also applies to this device.`);
  if (here.length > 0) text.push(`Connected now: ${someOf(here.map((s) => s.client))} on ${someOf([...new Set(here.map((s) => s.node))])}.`);
  else if (sessions.length > 0) text.push(`${name} is not connected ${inTenant(tenant)}, but ${inTenantsOf(sessions)}, which this ban does not affect.`);
  else if (may("read") && !former) text.push(`${name} is not connected now.`);

  const done = (/** @type {{ended?: string[], connected?: string[]}} */ { ended = [], connected = [] }) => {
    const outcome = ended.length > 0 ? `${plural(ended.length, "session")} ended: ${someOf(ended)}.` : "No session ended.";
    const late = connected.length > 0 ? ` The node of ${someOf(connected)} does not answer, and disconnects it by the end of its lease.` : "";
    return `${name} is banned ${inTenant(tenant)}. ${outcome}${late}`;
  };
  const title = `${former ? "Replace the ban of" : "Ban"} ${name} ${inTenant(tenant)}?`;
  ask({ title, text: text.join(" "), button: former ? "Replace the ban" : "Ban", why: true, ttl: true }, (/** @type {object} */ how) =>
    change(`/v1/bans/${segment(client)}`, { method: "PUT", body: { tenant, ...how } }, done),
  );
}

/**
 * Asks before it lifts a ban. A user and each of the user's devices can have bans of their own.
 * @param {Ban} ban
 * @param {Ban[]} all the bans of at least that tenant
 */
export function askLift(ban, all) {
  const { client, tenant } = ban;
  const name = asShown(client);
  const isDevice = client.includes("/");
  const related = all.filter((b) => b.tenant === tenant && b.client !== client && (covers(client, b.client) || covers(b.client, client)));
  const others = someOf(related.map((b) => b.client));
  let outcome = `${name} may log in again.`;
  if (others && isDevice) outcome = `${name} stays banned, because the user ${others} is banned too.`;
  else if (others) outcome = `${name} may log in again, except as ${others}.`;
  const whom = isDevice ? `The device ${name} is` : `The user ${name} is, with all devices,`;
  ask({ title: `Lift the ban of ${name} ${inTenant(tenant)}?`, text: `${whom} banned ${banText(ban)}. Afterwards, ${outcome}`, button: "Lift" }, () =>
    change(query(`/v1/bans/${segment(client)}`, { tenant }), { method: "DELETE" }, () => `The ban is lifted. ${outcome}`),
  );
}

$("add-ban").addEventListener("submit", (e) => {
  e.preventDefault();
  if (nameOf("ban-client")) askBan(nameOf("ban-client"), chosenTenant());
});
