// @ts-check
// The groups of a tenant, and the page of one group with its members.

import { $, address, call, cells, facts, field, number, pages, query, rowLink, show, withSilent, write } from "./page.js";

/**
 * @typedef {Record<string, string>} Params those of the address
 * @typedef {{group: string, members: number, lasting?: number, nodes: string[]}} Group
 * @typedef {{client: string, node: string}} Member
 * @typedef {{access: string, grants?: boolean, inherited: boolean, announcements: boolean, muted: string[], writers: string[], history?: string, data?: unknown}} Settings
 */

const PAGE = 50; // rows

/** @param {Settings} rules */
function accessText(rules) {
  if (rules.access !== "members") return "open";
  return rules.grants ? "private: persistent members, and clients with a grant" : "private: only persistent members";
}

/**
 * @param {Params} params
 * @param {() => boolean} current
 */
export async function refreshGroups({ tenant, cursor }, current) {
  const ask = (/** @type {{all?: boolean}} */ which) => call(query("/v1/groups", { tenant, cursor, limit: PAGE, ...which }));
  let stored = true;
  // The store may be down.
  const page = await ask({ all: true }).catch(() => {
    stored = false;
    return ask({});
  });
  if (!current()) return;
  const count = page.next || cursor ? "by name" : number(page.groups.length);
  write($("groups-note"), withSilent((page.groups.length === 0 ? "none" : count) + (tenant ? `, in ${tenant}` : "") + (stored ? "" : ", of those with connected members"), page.errors));
  show($("group-list"), "tr", page.groups, (/** @type {Group} */ g) => g.group, (/** @type {HTMLElement} */ tr, /** @type {Group} */ g) => {
    cells(tr, [rowLink(tr, g.group, address({ group: g.group, tenant })), number(g.members), g.nodes.join(", "), stored ? number(g.lasting ?? 0) : ""]);
  });
  pages("groups", { groups: "all", tenant, cursor }, "cursor", page.next);
}

/**
 * @param {Params} params
 * @param {() => boolean} current
 */
export async function refreshGroup(params, current) {
  const { group, tenant } = params;
  write($("group-name"), group);
  const path = `/v1/groups/${encodeURIComponent(group)}`;
  // Each part may fail alone: the store may be down.
  const [settings, lasting, present] = await Promise.allSettled([
    call(query(path, { tenant })),
    call(query(`${path}/members`, { tenant, limit: PAGE, cursor: params.lasting, lasting: true })),
    call(query(`${path}/members`, { tenant, limit: PAGE, cursor: params.present })),
  ]);
  if (!current()) return;
  if (present.status === "rejected") throw present.reason;
  /** @type {Settings | undefined} */
  const rules = settings.status === "fulfilled" ? settings.value : undefined;
  facts($("group-facts"), [
    ["Tenant", tenant],
    ["Access", rules && accessText(rules) + (rules.inherited ? " (by default)" : "")],
    ["Announcements", rules?.announcements ? `only the back end and ${number(rules.writers.length)} writers may send` : ""],
    ["History", rules?.history === "all" ? "members also read what was said before they joined" : ""],
    ["Data", rules?.data === undefined ? "" : JSON.stringify(rules.data)],
    ["Muted", rules?.muted.slice(0, PAGE).join(", ")],
  ]);
  const roleOf = (/** @type {Member} */ m) => (rules?.muted.includes(m.client) ? "muted" : rules?.writers.includes(m.client) ? "writer" : "member");
  drawMembers("present", params, present.value, (m) => m.node);
  if (lasting.status === "fulfilled") drawMembers("lasting", params, lasting.value, roleOf);
  else write($("lasting-note"), lasting.reason.message);
}

/**
 * @param {"present" | "lasting"} name
 * @param {Params} params
 * @param {{count: number, members: Member[], next: string, errors: object[]}} page
 * @param {(member: Member) => string} detail
 */
function drawMembers(name, params, page, detail) {
  write($(`${name}-note`), withSilent(page.count === 0 ? "nobody" : number(page.count), page.errors));
  show($(`${name}-list`), "tr", page.members, (/** @type {Member} */ m) => m.client, (/** @type {HTMLElement} */ tr, /** @type {Member} */ m) => {
    cells(tr, [rowLink(tr, m.client, address({ client: m.client, tenant: params.tenant })), detail(m)]);
  });
  pages(name, params, name, page.next);
}

$("find-group").addEventListener("submit", (e) => {
  e.preventDefault();
  const [group, tenant] = [field("group-wanted").value.trim(), field("group-tenant").value.trim()];
  location.hash = address(group ? { group, tenant } : { groups: "all", tenant });
});
