// @ts-check
// The MQTT view: its parts, the persistent sessions and the subscriptions.

import { may } from "./caller.js";
import { drawPages, readPage } from "./lists.js";
import { asShown, asTyped } from "./names.js";
import { $, address, ask, bytes, call, cells, change, moment, nameOf, number, query, rowButton, rowLink, segment, show } from "./page.js";
import { openPublish } from "./publish.js";
import { refreshRetained } from "./retained.js";
import { inTenant } from "./tenants.js";

/**
 * @typedef {Record<string, string>} Params those of the address
 * @typedef {{subscriptions: number, queued: string, bytes: string, dropped: string}} Stored
 * @typedef {{client: string, node?: string, left?: string, expires?: string, stored: Stored}} Session
 * @typedef {{filter: string, nodes: string[], subscribers: number, persistent: boolean}} Filter
 * @typedef {{group: string, nodes: string[], members: number}} Group
 *
 * @typedef {object} Part
 * @property {string} scope that lets a key see it
 * @property {(params: Params, current: () => boolean) => Promise<void>} refresh
 * @property {string} [search] what the parameter filter means here
 */

/** @type {Record<string, Part>} */
const parts = {
  sessions: { scope: "history", refresh: refreshSessions, search: "Client id, or how it begins" },
  subscriptions: { scope: "groups", refresh: refreshSubscriptions },
  retained: { scope: "history", refresh: refreshRetained, search: "Topic or filter, such as devices/+/state" },
};

let shown = { part: "", params: /** @type {Params} */ ({}) };

/** @type {Part["refresh"]} */
export const refreshMQTT = async (params, current) => parts[shown.part]?.refresh(params, current);

/**
 * Shows the part that the address names, if the caller may see it.
 * @param {Params} params
 */
export function openMQTT(params) {
  const allowed = Object.keys(parts).filter((name) => may(parts[name].scope));
  const part = allowed.includes(params.mqtt) ? params.mqtt : (allowed[0] ?? "");
  shown = { part, params };
  for (const name of Object.keys(parts)) {
    $(name).hidden = name !== part;
    Object.assign($(`to-${name}`), { hidden: !allowed.includes(name), href: address({ mqtt: name, tenant: params.tenant }) });
    $(`to-${name}`).toggleAttribute("aria-current", name === part);
  }
  for (const id of ["retained-reload", "retained-delete"]) $(id).hidden = true;
  const search = parts[part]?.search ?? "";
  Object.assign($("mqtt-filter"), { placeholder: search, ariaLabel: search, value: asTyped(params.filter ?? "") });
  $("find-mqtt").hidden = !search;
  $("publish-open").hidden = !may("send");
}

/**
 * The cursor of the page that begins with the first id with a prefix.
 * @param {string} prefix
 */
function cursorBefore(prefix) {
  const characters = [...prefix];
  const last = characters.pop()?.codePointAt(0);
  return last ? characters.join("") + String.fromCodePoint(last - 1, 0x10ffff) : "";
}

/** @type {Part["refresh"]} */
async function refreshSessions(params, current) {
  const { tenant, filter: prefix = "" } = params;
  const page = await readPage("sessions", async (cursor, limit) => {
    /** @type {{sessions: Session[], next: string}} */
    const { sessions, next } = await call(query("/v1/mqtt/sessions", { tenant, cursor: cursor || cursorBefore(prefix), limit }));
    return { rows: sessions.filter((s) => s.client.startsWith(prefix)), next: next.startsWith(prefix) ? next : "" };
  });
  if (!current()) return;
  drawPages("sessions", page, { where: inTenant(tenant) });
  const heads = ["Client", "State", "Expires", "Subscriptions", "Waiting", "Size", "Dropped"];
  const keyOf = (/** @type {Session} */ s) => s.client;
  show($("session-list"), "tr", page.rows, keyOf, (/** @type {HTMLElement} */ tr, /** @type {Session} */ s) => {
    const { client, node, left, expires, stored } = s;
    tr.dataset.kind = node ? "ok" : "";
    tr.toggleAttribute("data-dropped", stored.dropped !== "0");
    const state = node ? `online at ${node}` : left ? `away since ${moment(left)}` : "away";
    const ends = node ? "" : expires ? moment(expires) : "never";
    const queue = [number(stored.subscriptions), number(stored.queued), bytes(stored.bytes), number(stored.dropped)];
    const remove = rowButton(tr, "Delete…", () => deleteSession(client, tenant));
    cells(tr, [rowLink(tr, client, address({ client, tenant })), state, ends, ...queue, remove], heads);
  });
}

/**
 * @param {string} client
 * @param {string} tenant
 */
function deleteSession(client, tenant) {
  const path = query(`/v1/mqtt/sessions/${segment(client)}`, { tenant });
  const text = "Its subscriptions and waiting messages are lost. A connected client is disconnected without its will.";
  ask({ title: `Delete the session of ${asShown(client)} ${inTenant(tenant)}?`, text, button: "Delete" }, () =>
    change(path, { method: "DELETE" }, () => "The session is deleted."),
  );
}

/**
 * A subscription without wildcards is the membership of a group, so there are two lists.
 * @type {Part["refresh"]}
 */
async function refreshSubscriptions(params, current) {
  const { tenant } = params;
  /** @type {(name: string, list: "filters" | "groups") => Promise<import("./lists.js").Page<any>>} */
  const read = (name, list) =>
    readPage(name, async (cursor, limit) => {
      const answer = await call(query(`/v1/${list}`, { tenant, cursor, limit }));
      return { rows: answer[list], next: answer.next, errors: answer.errors };
    });
  const [filters, topics] = await Promise.all([read("filters", "filters"), read("topics", "groups")]);
  if (!current()) return;
  drawPages("filters", filters, { where: inTenant(tenant) });
  const keyOf = (/** @type {Filter} */ f) => `${f.persistent} ${f.filter}`;
  show($("filter-list"), "tr", filters.rows, keyOf, (/** @type {HTMLElement} */ tr, /** @type {Filter} */ f) => {
    cells(tr, [asShown(f.filter), number(f.subscribers) + (f.persistent ? " persistent" : ""), f.nodes.join(", ")]);
  });
  drawPages("topics", topics, { where: inTenant(tenant) });
  show($("topic-list"), "tr", topics.rows, (/** @type {Group} */ g) => g.group, (/** @type {HTMLElement} */ tr, /** @type {Group} */ g) => {
    cells(tr, [rowLink(tr, g.group, address({ group: g.group, tenant })), number(g.members), g.nodes.join(", ")]);
  });
}

$("find-mqtt").addEventListener("submit", (e) => {
  e.preventDefault();
  location.hash = address({ mqtt: shown.part, filter: nameOf("mqtt-filter"), tenant: shown.params.tenant });
});
$("publish-open").addEventListener("click", () => openPublish(shown.params.tenant));
