// @ts-check
// The groups of a tenant, and the page of one group with its members.

import { drawPages, readPage } from "./lists.js";
import { asShown } from "./names.js";
import { $, address, call, cells, facts, nameOf, number, query, rowLink, segment, show, someOf, write } from "./page.js";
import { chosenTenant } from "./tenant_choice.js";
import { inTenant, tenantLabel } from "./tenants.js";

/**
 * @typedef {Record<string, string>} Params those of the address
 * @typedef {{group: string, members: number, lasting?: number, nodes: string[]}} Group
 * @typedef {{client: string, node: string}} Member
 * @typedef {{access: string, grants?: boolean, inherited: boolean, announcements: boolean, muted: string[], writers: string[], history?: string, data?: unknown}} Settings
 */

const MOST_MUTED = 50; // names

/** @param {Settings} rules */
function accessText(rules) {
  if (rules.access !== "members") return "open";
  return rules.grants ? "private: persistent members, and clients with a grant" : "private: only persistent members";
}

/** False also if the store has not answered, which leaves the history out. @param {Settings} rules */
const hasNoSettings = ({ inherited, announcements, muted, writers, history, data }) =>
  inherited && !announcements && muted.length + writers.length === 0 && history === "joined" && data === undefined;

/**
 * @param {Params} params
 * @param {() => boolean} current
 */
export async function refreshGroups({ tenant }, current) {
  const read = (/** @type {boolean} */ all) =>
    readPage("groups", async (cursor, limit) => {
      const { groups, next, errors } = await call(query("/v1/groups", { tenant, cursor, limit, all }));
      return { rows: groups, next, errors };
    });
  let stored = true;
  // The store may be down.
  const page = await read(true).catch(() => {
    stored = false;
    return current() ? read(false) : null; // readPage would keep this view's count for the present address
  });
  if (!page || !current()) return;
  drawPages("groups", page, { where: inTenant(tenant) + (stored ? "" : ", of those with connected members") });
  show($("group-list"), "tr", page.rows, (/** @type {Group} */ g) => g.group, (/** @type {HTMLElement} */ tr, /** @type {Group} */ g) => {
    cells(tr, [rowLink(tr, g.group, address({ group: g.group, tenant })), number(g.members), g.nodes.join(", "), stored ? number(g.lasting ?? 0) : ""]);
  });
}

/**
 * @param {Params} params
 * @param {() => boolean} current
 */
export async function refreshGroup(params, current) {
  const { group, tenant } = params;
  write($("group-name"), asShown(group));
  const path = `/v1/groups/${segment(group)}`;
  const members = (/** @type {"present" | "lasting"} */ name) =>
    readPage(name, async (cursor, limit) => {
      const answer = await call(query(`${path}/members`, { tenant, limit, cursor, lasting: name === "lasting" }));
      return { rows: answer.members, next: answer.next, total: answer.count, errors: answer.errors };
    });
  // Each part may fail alone: the store may be down.
  const [settings, lasting, present] = await Promise.allSettled([call(query(path, { tenant })), members("lasting"), members("present")]);
  if (!current()) return;
  if (present.status === "rejected") throw present.reason;
  /** @type {Settings | undefined} */
  const rules = settings.status === "fulfilled" ? settings.value : undefined;
  const hasNoMembers = lasting.status === "fulfilled" && lasting.value.total + present.value.total === 0 && !present.value.errors?.length;
  const isUnused = hasNoMembers && rules !== undefined && hasNoSettings(rules);
  write($("group-state"), isUnused ? "There is no such group: it has no members and no settings." : "");
  facts($("group-facts"), [
    ["Tenant", tenantLabel(tenant)],
    [isUnused ? "Access, once it is used" : "Access", rules && accessText(rules) + (rules.inherited ? " (by default)" : "")],
    ["Announcements", rules?.announcements ? `only the back end and ${number(rules.writers.length)} writers may send` : ""],
    ["History", rules?.history === "all" ? "members also read what was said before they joined" : ""],
    ["Data", rules?.data === undefined ? "" : JSON.stringify(rules.data)],
    ["Muted", someOf(rules?.muted ?? [], MOST_MUTED)],
  ]);
  const roleOf = (/** @type {Member} */ m) => (rules?.muted.includes(m.client) ? "muted" : rules?.writers.includes(m.client) ? "writer" : "member");
  drawMembers("present", params, present.value, (m) => m.node);
  if (lasting.status === "fulfilled") drawMembers("lasting", params, lasting.value, roleOf);
  else write($("lasting-note"), lasting.reason.message);
}

/**
 * @param {"present" | "lasting"} name
 * @param {Params} params
 * @param {import("./lists.js").Page<Member>} page
 * @param {(member: Member) => string} detail
 */
function drawMembers(name, params, page, detail) {
  drawPages(name, page, { none: "nobody" });
  show($(`${name}-list`), "tr", page.rows, (/** @type {Member} */ m) => m.client, (/** @type {HTMLElement} */ tr, /** @type {Member} */ m) => {
    cells(tr, [rowLink(tr, m.client, address({ client: m.client, tenant: params.tenant })), detail(m)]);
  });
}

$("find-group").addEventListener("submit", (e) => {
  e.preventDefault();
  const [group, tenant] = [nameOf("group-wanted"), chosenTenant()];
  location.hash = address(group ? { group, tenant } : { groups: "all", tenant });
});
