// @ts-check
// The page of one id. It shows all that "imctl route get" shows, and kicks and bans.

import { askBan, askLift, banText } from "./bans.js";
import { may } from "./caller.js";
import { drawPages, pageOf } from "./lists.js";
import { asShown } from "./names.js";
import { $, Refusal, address, age, ask, bytes, call, cells, change, clock, facts, field, fromNow, moment, number, plural, query, rowLink, segment, show, write } from "./page.js";
import { covers, inTenant, tenantLabel, tenantQuery } from "./tenants.js";

/** @import { Ban } from "./bans.js" */

/**
 * @typedef {Record<string, any>} Found a Route of the API, or a Presence if the key may not read routes
 * @typedef {{client: string, node: string, incarnation?: string, epoch: string, session?: string}} Device
 * @typedef {{what: string, at: string, node: string, client: string, addr?: string, to?: string, reason: string, text?: string, holder?: {client: string}}} Incident
 */

/** @type {Record<string, string>} */
let one = {};

/** @param {Record<string, string>} who */
export function openClient(who) {
  one = who;
  write($("one-name"), asShown(who.client));
  $("lifts").replaceChildren();
  field("kick").disabled = $("ban").hidden = false;
  $("one-acts").hidden = !may("kick");
  $("trace").hidden = !may("trace");
  for (const id of ["devices", "incidents", "one-saved", "one-jobs", "one-schedules", "blocks"]) $(id).hidden = true;
}

/**
 * Shows a client, as far as the caller may see it.
 * @param {Record<string, string>} who
 * @param {() => boolean} current
 * @returns {Promise<Found | undefined>}
 */
export async function refreshClient({ client, tenant }, current) {
  /** @type {Found} */
  let found = {};
  if (may("read")) found = await routeOf(client, tenant);
  else if (may("presence")) found = await call(query("/v1/presence", { client, tenant }));
  const isLastKnown = found.consistency === "local";
  /** @type {Ban[]} */
  const bans = may("kick") && !isLastKnown ? await call(tenantQuery("/v1/bans", {}, tenant)) : [];
  if (!current()) return undefined;

  const own = bans.filter((ban) => covers(ban.client, client) || covers(client, ban.client));
  /** @type {(ban: Ban) => {fact: string, lift: string}} */
  const wordsFor = (ban) => {
    if (ban.client === client) return { fact: "Banned", lift: "Lift the ban…" };
    if (covers(ban.client, client)) return { fact: "User is banned", lift: "Lift the user’s ban…" };
    return { fact: `${asShown(ban.client)} is banned`, lift: `Lift the ban of ${asShown(ban.client)}…` };
  };
  write($("one-state"), isLastKnown ? `Last known state, before the quorum was lost: ${stateOf(found)}` : stateOf(found));
  $("one-state").dataset.online = !isLastKnown && (found.node || found.devices?.length) ? "yes" : "no";
  facts($("one-facts"), [
    ["Tenant", tenantLabel(tenant)],
    ["Kind", found.kind && asShown(found.kind), "", address({ pattern: found.kind, tenant })],
    ...own.map((ban) => [wordsFor(ban).fact, banText(ban), "bad"]),
    ...sessionFacts(found),
    ...(found.mqtt ? connectionFacts(found.mqtt) : []),
    ...storedFacts(found),
    ...routeFacts(found),
  ]);
  field("kick").disabled = found.node === "" && !found.devices?.length;
  $("ban").hidden = own.some((ban) => ban.client === client);
  show($("lifts"), "button", own, (/** @type {Ban} */ ban) => ban.client, (/** @type {HTMLElement} */ button, /** @type {Ban} */ ban) => {
    Object.assign(button, { type: "button", className: "quiet", onclick: () => askLift(ban, bans) });
    write(button, wordsFor(ban).lift);
  });
  drawDevices(found.devices ?? [], tenant);
  drawIncidents(found.incidents ?? []);
  return found;
}

/**
 * Without a quorum, the answer comes from the node's own table.
 * @type {(client: string, tenant: string) => Promise<Found>}
 */
async function routeOf(client, tenant) {
  try {
    return await call(query("/v1/route", { client, tenant }), { needsQuorum: true });
  } catch (err) {
    if (!(err instanceof Refusal && err.status === 503)) throw err;
    return call(query("/v1/route", { client, tenant, consistency: "local" }));
  }
}

/** @param {Found} found */
function stateOf(found) {
  if (found.node === undefined) return "";
  if (!found.node && found.devices?.length) return "Online with the devices below";
  if (!found.node) return found.kind ? "Not open" : "Offline";
  if (found.owner_check === "denied") return "Moving to another node";
  if (found.owner_check === "unreachable") return `Online at ${found.node}, which does not answer`;
  return "Online";
}

/** @param {Found} found */
const sessionFacts = ({ node, node_state: state, since, addr, description, transport, holder, slot, slots, latest }) => [
  ["Node", node && (state ? `${node} (${state})` : node)],
  ["Since", since && `${moment(since)}, for ${age(since)}`],
  ["Address", addr],
  ["Description", description],
  ["Transport", transport],
  ["Holder", holder && `${asShown(holder.client)}, slot ${slot}`],
  ["Slots", slots ? number(slots) : ""],
  ["Last messages", latest?.map((/** @type {Found} */ m) => `${clock(m.at)} from ${asShown(m.from)}, ${bytes(m.size)}`).join(" · ")],
];

/** The options of an MQTT client's CONNECT. @param {Found} connection */
function connectionFacts({ user_name: name, version, keep_alive_seconds: keepAlive, will }) {
  const how = will && [`QoS ${will.qos}`, bytes(will.size), will.retain && "retained", will.delay_seconds && `after ${will.delay_seconds} s`];
  return [
    ["User name", name && asShown(name)],
    ["Version", `MQTT ${version}`],
    ["Keep-alive", keepAlive ? `${keepAlive} s` : "none"],
    ["Will", will ? `${asShown(will.topic)} (${how.filter(Boolean).join(", ")})` : "none"],
  ];
}

/** What the store has for an id. Each part is absent if there is nothing, and has an error if the store failed. @param {Found} found */
function storedFacts(found) {
  const { stored, state, waiting, scheduled } = found;
  /** @type {(name: string, part: Found | undefined, describe: () => string) => unknown[]} */
  const fact = (name, part, describe) => (part?.error ? [name, `unknown: ${part.error}`, "bad"] : [name, part && describe()]);
  return [
    ["Subscribed to", subscriptionsOf(found)],
    ["Persistent session", stored && `${number(stored.queued)} waiting, ${bytes(stored.bytes)}, ${number(stored.dropped)} dropped`],
    fact("Saved state", state, () => bytes(state.bytes)),
    fact("Waiting", waiting, () => plural(waiting.count, "stored message") + (waiting.more ? " or more" : "")),
    ["Set aside", waiting?.set_aside ? plural(waiting.set_aside, "stored message") : "", "bad"],
    fact("Next due", scheduled, () => `${moment(scheduled.next_due)}, ${fromNow(scheduled.next_due)}`),
  ];
}

/** The subscriptions of a connected client, or those in its persistent session. @param {Found} found */
function subscriptionsOf({ subscriptions = [], subscribed = 0, stored, stored_subscriptions: waiting }) {
  const [names, count] = waiting ? [waiting, stored.subscriptions] : [subscriptions, subscribed];
  return names.map(asShown).join(" · ") + (count > names.length ? ` and ${count - names.length} more` : "");
}

/** The row of the routing table, and how reliable it is. @param {Found} found */
function routeFacts({ node, epoch, incarnation, session, consistency, index, leader, owner_check: check }) {
  if (!node) return [];
  const source = consistency === "local" ? `this node’s table at index ${index}` : `linearizable read at index ${index}, confirmed by leader ${leader}`;
  return [["Epoch", epoch], ["Incarnation", incarnation], ["Session", session], ["Known by", consistency && source], ["Owner check", check]];
}

/** @type {(devices: Device[], tenant: string) => void} */
function drawDevices(devices, tenant) {
  const page = pageOf("devices", devices);
  $("devices").hidden = devices.length === 0;
  drawPages("devices", page);
  show($("device-list"), "tr", page.rows, (/** @type {Device} */ d) => d.client, (/** @type {HTMLElement} */ tr, /** @type {Device} */ d) => {
    const link = rowLink(tr, d.client, address({ client: d.client, tenant }));
    cells(tr, [link, d.node, d.incarnation ?? "", d.epoch, d.session ?? ""], ["Client", "Node", "Incarnation", "Epoch", "Session"]);
  });
}

/** @param {Incident[]} incidents the last one of each kind */
function drawIncidents(incidents) {
  $("incidents").hidden = incidents.length === 0;
  show($("incident-list"), "tr", incidents, (/** @type {Incident} */ i) => i.what, (/** @type {HTMLElement} */ tr, /** @type {Incident} */ i) => {
    const what = i.what === "session" ? "session ended" : `${i.what} refused`;
    const slot = i.holder && `in a slot of ${asShown(i.holder.client)}`;
    const who = [asShown(i.client), i.addr && `from ${i.addr}`, slot, i.to && `to ${asShown(i.to)}`].filter(Boolean).join(" ");
    cells(tr, [moment(i.at), what, i.node, who, [i.reason, i.text].filter(Boolean).join(": ")], ["Time", "What", "Node", "Client", "Reason"]);
  });
}

$("kick").addEventListener("click", () => {
  const { client, tenant } = one;
  const what = client.includes("/") ? "This device is disconnected" : "All devices of this user are disconnected";
  const done = (/** @type {Found} */ k) => `${asShown(client)} was kicked from ${k.count > 1 ? `${k.count} sessions` : k.node}.`;
  ask(
    { title: `Kick ${asShown(client)} ${inTenant(tenant)}?`, text: `${what}. Only a ban prevents the next login.`, button: "Kick", why: true },
    (/** @type {{reason: string}} */ { reason }) => change(`/v1/routes/${segment(client)}/kick`, { method: "POST", body: { tenant, reason } }, done),
  );
});

$("ban").addEventListener("click", () => askBan(one.client, one.tenant));
