// The clients view, which follows who logs in, moves and leaves; and the page of one client.

import { askBan } from "./access.js";
import { lacksQuorum } from "./cluster.js";
import { $, Refusal, address, ask, bytes, call, cells, change, clock, element, facts, listen, moment, number, query, say, show, span, write } from "./page.js";

// ---- who is online ------------------------------------------------------------------------------

const most = 50; // rows, however many clients there are
const drawEvery = 250; // milliseconds: a thousand events in between cost one drawing

const link = (client, tenant) => address({ client, tenant });

/** The time of day, with the date unless that is today. */
const when = (date) => (new Date(date).toDateString() === new Date().toDateString() ? clock(date) : moment(date));

/** The clients that match a prefix. Those that changed last come first. */
class Online {
  rows = new Map(); // by tenant and id, the latest change last
  more = false; // there are clients that are not in rows
  changed = false;
  stop = new AbortController();

  constructor(filter) {
    this.filter = filter;
    this.timer = setInterval(() => this.draw(), drawEvery);
    this.follow();
  }

  async follow() {
    while (!this.stop.signal.aborted) {
      try {
        await listen(query("/v1/routes/watch", this.filter), this.stop.signal, (ev) => this.hear(ev));
      } catch (err) {
        // If the node is gone, the page says so.
        if (err instanceof Refusal) write($("online-note"), err.message);
      }
      await new Promise((resolve) => setTimeout(resolve, 2_000));
    }
  }

  /** A row of a list says when its session began. One of an event has just begun. */
  row({ client, tenant = "", node, since }) {
    const key = `${tenant}\0${client}`;
    const old = this.rows.get(key);
    const from = old && old.node !== node ? old.node : old?.from;
    return { key, client, tenant, node, from, since: since ?? old?.since };
  }

  async hear(ev) {
    if (ev.event === "resync" || ev.event === "node") return this.load();
    if (ev.event !== "set" && ev.event !== "gone") return;
    const row = this.row({ ...ev, since: Date.now() });
    this.changed = this.rows.delete(row.key) || ev.event === "set" || this.changed;
    if (ev.event === "set") this.rows.set(row.key, row);
    if (this.rows.size > most) {
      this.rows.delete(this.rows.keys().next().value);
      this.more = true;
    }
  }

  async load() {
    const page = await call(query("/v1/routes", { ...this.filter, limit: most, since: true }));
    const rows = page.routes.map((r) => this.row(r)).sort((a, b) => new Date(a.since ?? 0) - new Date(b.since ?? 0));
    this.rows = new Map(rows.map((r) => [r.key, r]));
    this.more = page.next !== "";
    this.changed = true;
  }

  draw() {
    write($("online-title"), lacksQuorum() ? "Last known to be online, before the quorum was lost" : "Online");
    // Rows must not move under the pointer.
    if (!this.changed || $("online-list").matches(":hover")) return;
    this.changed = false;
    // The stream's end says the same.
    if (this.more && this.rows.size < most / 2) this.load().catch(() => {});
    const rows = [...this.rows.values()].reverse();
    write($("online-note"), rows.length === 0 ? "nobody" : this.more ? `${rows.length} of many; those that changed last come first` : rows.length);
    show($("online-list"), "tr", rows, (r) => r.key, (tr, r) => {
      const a = tr.querySelector("a") ?? element("a", r.client, { href: link(r.client, r.tenant), title: r.client });
      const since = r.since ? when(r.since) : "unknown";
      cells(tr, [a, r.node, r.from ? `${since}, from ${r.from}` : since]);
    });
  }
}

let online = null;

const wanted = () => ({ prefix: $("client").value.trim(), tenant: $("tenant").value.trim() });

/** Lists the clients whose ids begin with the text in the field, if the caller may read. */
export function follow(mayRead) {
  unfollow();
  const { prefix, tenant } = wanted();
  online = mayRead ? new Online({ prefix, tenant }) : null;
  $("online").hidden = !mayRead;
  Object.assign($("exact"), { hidden: !prefix, href: link(prefix, tenant), textContent: `Look up exactly “${prefix}”` });
}

/**
 * Opens the page of the id in the field. If the text only begins the ids of other clients, their list stays.
 * @param {boolean} mayRead
 */
export async function lookUp(mayRead) {
  const { prefix, tenant } = wanted();
  if (!prefix) return;
  const from = location.hash;
  const [exact, begun] = await Promise.allSettled([
    mayRead && call(query("/v1/route", { client: prefix, tenant, consistency: "local" })),
    mayRead && call(query("/v1/routes", { prefix, tenant, limit: 1 })),
  ]);
  const isOnline = exact.value?.found || exact.value?.devices?.length;
  if (location.hash === from && (isOnline || !begun.value?.routes?.length)) location.hash = link(prefix, tenant);
}

export function unfollow() {
  clearInterval(online?.timer);
  online?.stop.abort();
  online = null;
}

// ---- one client ---------------------------------------------------------------------------------

let one = null; // { client, tenant }
let banned = ""; // the id that is banned: the client's own, or that of its user

/** Shows a client, as far as the caller may see it. may(scope) tells that. */
export async function refreshOne(who, may) {
  // Of another client.
  if (one !== who) for (const id of ["one-state", "one-facts", "device-list"]) $(id).replaceChildren();
  one = who;
  write($("one-name"), who.client);
  $("one-acts").hidden = !may("kick");
  $("trace").hidden = !may("trace");
  const presence = () => (may("presence") ? call(query("/v1/presence", { client: who.client, tenant: who.tenant })) : {});
  const found = await (may("read") ? routeOf(who) : presence());
  const isLastKnown = found.consistency === "local";
  const bans = may("kick") && !isLastKnown ? await call(`/v1/bans?${new URLSearchParams({ tenant: who.tenant })}`) : [];
  if (one !== who) return; // another client was chosen meanwhile
  const user = who.client.split("/")[0];
  const ban = bans.find((b) => b.client === who.client || b.client === user);
  banned = ban?.client ?? "";
  write($("one-state"), isLastKnown ? `Last known state, before the quorum was lost: ${stateOf(found)}` : stateOf(found));
  $("one-state").dataset.online = !isLastKnown && (found.node || found.devices?.length) ? "yes" : "no";
  facts($("one-facts"), [
    ["Node", found.node],
    ["Since", found.since && `${moment(found.since)}, for ${span((Date.now() - new Date(found.since)) / 1000)}`],
    ["Address", found.addr],
    ["Transport", found.transport],
    ["Holder", found.holder && `${found.holder.client}, slot ${found.slot}`],
    ["Slots", found.slots && number(found.slots)],
    ...(found.mqtt ? connectionFacts(found.mqtt) : []),
    ["Subscribed to", subscriptionsOf(found)],
    ["Persistent session", found.stored && `${found.stored.queued} waiting, ${bytes(found.stored.bytes)}, ${found.stored.dropped} dropped`],
    ["Last messages", found.latest?.map((m) => `${clock(m.at)} from ${m.from}, ${bytes(m.size)}`).join(" · ")],
    ["Tenant", who.tenant],
    ["Epoch", found.node && found.epoch],
    ["Banned", ban && `${ban.ends ? `until ${moment(ban.ends)}` : "until somebody lifts the ban"}${ban.reason ? `: ${ban.reason}` : ""}`, "bad"],
  ]);
  $("kick").disabled = found.node === "" && !found.devices?.length;
  $("ban").hidden = Boolean(ban);
  $("unban").hidden = !ban;
  const devices = found.devices ?? [];
  $("devices").hidden = devices.length === 0;
  show($("device-list"), "tr", devices.slice(0, most), (d) => d.client, (tr, d) => {
    cells(tr, [tr.querySelector("a") ?? element("a", d.client, { href: link(d.client, who.tenant) }), d.node]);
  });
}

/**
 * Without a quorum, the answer comes from the node's own table.
 * @param {Record<string, string>} who
 */
async function routeOf({ client, tenant }) {
  try {
    return await call(query("/v1/route", { client, tenant }), { needsQuorum: true });
  } catch (err) {
    if (err.status !== 503) throw err;
    return call(query("/v1/route", { client, tenant, consistency: "local" }));
  }
}

/** What an MQTT client has said in its CONNECT. */
function connectionFacts({ user_name: name, version, keep_alive_seconds: keepAlive, will }) {
  const how = will && [`QoS ${will.qos}`, bytes(will.size), will.retain && "retained", will.delay_seconds && `after ${will.delay_seconds} s`];
  return [
    ["User name", name],
    ["Version", `MQTT ${version}`],
    ["Keep-alive", keepAlive ? `${keepAlive} s` : "none"],
    ["Will", will ? `${will.topic} (${how.filter(Boolean).join(", ")})` : "none"],
  ];
}

/** The subscriptions of a connected client, or those that wait for it in its persistent session. */
function subscriptionsOf({ subscriptions = [], subscribed = 0, stored, stored_subscriptions: waiting }) {
  const [names, count] = waiting ? [waiting, stored.subscriptions] : [subscriptions, subscribed];
  return names.join(" · ") + (count > names.length ? ` and ${count - names.length} more` : "");
}

function stateOf(found) {
  if (found.node === undefined) return "";
  if (!found.node) return found.devices?.length ? "Online with the devices below" : "Offline";
  if (found.owner_check === "denied") return "On its way to another node";
  if (found.owner_check === "unreachable") return `Online at ${found.node}, which does not answer`;
  return "Online";
}

$("kick").addEventListener("click", () => {
  const { client, tenant } = one;
  const what = client.includes("/") ? "This device is disconnected" : "All devices of this user are disconnected";
  const done = (k) => (k.count > 1 ? `${client} was kicked from ${k.count} sessions.` : `${client} was kicked from ${k.node}.`);
  ask(
    { title: `Kick ${client}?`, text: `${what}. Only a ban prevents the next login.`, button: "Kick", why: true },
    ({ reason }) => change(`/v1/routes/${encodeURIComponent(client)}/kick`, { method: "POST", body: { tenant, reason } }, done),
  );
});

$("ban").addEventListener("click", () => askBan(one.client, one.tenant));

$("unban").addEventListener("click", () => {
  const client = banned;
  change(query(`/v1/bans/${encodeURIComponent(client)}`, { tenant: one.tenant }), { method: "DELETE" }, () => `${client} may log in again.`);
});

// ---- what is sent to and by a client ------------------------------------------------------------

let tracing = null; // ends the trace

export function endTrace() {
  tracing?.abort();
  tracing = null;
  $("trace-table").hidden = true;
  write($("trace-start"), "Trace for 5 minutes");
  write($("trace-note"), "");
}

const step = ({ at, event, node, peer, holder, reason, text }, began) =>
  [`+${Math.max(0, new Date(at) - new Date(began))} ms`, node, event, peer && `${event === "arrived" ? "from" : "to"} ${peer}`, holder && `in a slot of ${holder.client}`,
    (reason || text) && `(${[reason, text].filter(Boolean).join(": ")})`].filter(Boolean).join(" ");

/** Shows one row for each message, the latest one first, with all that happened to it. */
async function trace({ client, tenant }, signal) {
  const rows = new Map();
  const draw = () => {
    if (signal.aborted) return;
    show($("trace-list"), "tr", [...rows.values()].reverse(), (r) => r.key, (tr, r) => cells(tr, [clock(r.at), r.what, r.steps.join(" · ")]));
  };
  const timer = setInterval(draw, drawEvery);
  try {
    await listen(query("/v1/trace", { client, tenant, seconds: 300 }), signal, (s) => {
      if (s.event === "began") write($("trace-note"), `on ${s.count} nodes until ${clock(Date.now() + 300_000)}`);
      if (s.event === "gap") write($("trace-note"), `Steps of ${s.node} are missing: ${s.text}`);
      if (!s.at) return;
      const key = s.id ?? `${s.event} ${s.at}`;
      if (!rows.has(key)) rows.set(key, { key, at: s.at, what: s.id ? `${s.from} → ${s.to}, ${bytes(s.size ?? 0)}` : (s.client ?? ""), steps: [] });
      if (rows.get(key).steps.length < most) rows.get(key).steps.push(step(s, rows.get(key).at));
      if (rows.size > most) rows.delete(rows.keys().next().value);
    });
    say("The trace has ended.");
  } catch (err) {
    if (!signal.aborted) say(err instanceof Refusal ? err.message : "The trace broke off. Start it again.", true);
  }
  clearInterval(timer);
  draw();
  if (signal.aborted) return;
  tracing = null; // the rows stay
  write($("trace-start"), "Trace for 5 minutes");
}

$("trace-start").addEventListener("click", () => {
  const again = !tracing;
  endTrace();
  if (!again) return;
  tracing = new AbortController();
  $("trace-list").replaceChildren();
  $("trace-table").hidden = false;
  write($("trace-start"), "Stop");
  trace(one, tracing.signal);
});
