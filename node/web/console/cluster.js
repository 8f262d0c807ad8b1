// The cluster at a glance: figures, problems, nodes and the links between them.

import { drawFinding } from "./findings.js";
import { $, address, ask, bytes, call, cells, change, clock, element, facts, moment, number, rowLink, show, span, write } from "./page.js";

const kept = 30; // overviews to compare with: about a minute
const most = 12; // nodes in the table of links

let seen = []; // overviews, the latest one last
export const latest = () => seen.at(-1);
export const lacksQuorum = () => latest()?.cluster.health === "no_quorum";
const words = { ok: "OK", degraded: "Degraded", electing: "Electing a leader", no_quorum: "No quorum" };

export async function refresh(mayDrain) {
  const before = seen;
  const now = await call("/v1/overview");
  if (seen !== before) return; // another answer was faster, or the caller has logged out
  if (now.at !== latest()?.at) seen = [...seen.slice(1 - kept), now];
  draw(mayDrain);
}

export const forget = () => (seen = []);

/** Messages a second that the clients of a node sent between the last two overviews. */
function rate(node) {
  const old = seen.at(-2)?.nodes.find((n) => n.id === node.id)?.detail;
  const seconds = (new Date(latest().at) - new Date(seen.at(-2)?.at)) / 1000;
  if (!old || !node.detail || old.boot !== node.detail.boot) return undefined;
  return (node.detail.sends - old.sends) / seconds;
}

function draw(mayDrain) {
  const { cluster: c, nodes } = latest();
  const rates = new Map(nodes.map((n) => [n.id, rate(n)]));
  const sum = (f) => nodes.reduce((total, n) => total + (f(n) ?? 0), 0);
  facts($("figures"), [
    ["Health", words[c.health] ?? c.health, c.health],
    ["Clients", number(sum((n) => n.clients))],
    ["Slots", nodes.some((n) => n.detail?.slots) ? number(sum((n) => n.detail?.slots)) : ""],
    ["Messages/s", seen.length > 1 ? number(sum((n) => rates.get(n.id))) : "…"],
    ["Nodes up", `${c.nodes_up} of ${nodes.length || c.nodes_up + c.nodes_down}`],
    ["Can survive losing", `${c.may_fail} ${c.may_fail === 1 ? "node" : "nodes"}`],
    ["Survives a zone", !c.zones?.length ? "" : c.zone_may_fail ? "yes" : "no"],
    ["Leader", c.leader || "none"],
  ]);

  $("problems").hidden = c.problems.length === 0;
  $("problem-list").dataset.kind = c.health; // the first problem is the reason
  show($("problem-list"), "li", c.problems, (p) => p, drawFinding);
  $("hints").hidden = !c.hints?.length;
  show($("hint-list"), "li", c.hints ?? [], (h) => h, drawFinding);

  const heads = ["Node", "State", "Role", "Clients", "Messages/s", "Lease", "Free disk", "Disk write", "Up for", "Version"];
  cells($("node-heads"), mayDrain ? [...heads, ""] : heads, [], "th");
  show($("nodes"), "tr", nodes, (n) => n.id, (tr, n) => {
    const d = n.detail;
    const r = rates.get(n.id);
    tr.dataset.state = n.reachable || n.state === "down" ? n.state : "silent";
    tr.dataset.lease = d && d.lease_left_ms <= 0 ? "lost" : "";
    cells(tr, [
      n.name, tr.dataset.state === "silent" ? "no answer" : n.state, n.zone ? `${n.role} in ${n.zone}` : n.role,
      number(n.clients), r === undefined ? "–" : number(r),
      !d ? "–" : d.lease_left_ms > 0 ? "held" : `lost ${span(-d.lease_left_ms / 1000)} ago`,
      d ? bytes(d.free_disk_bytes) : "–", d ? `${(d.fsync_p99_us / 1000).toFixed(1)} ms` : "–", d ? span(d.uptime_seconds) : "–", n.version,
    ], heads);
    if (mayDrain && !tr.children[10]) tr.append(drainCell(n.id));
    if (mayDrain) {
      const button = tr.children[10].firstChild;
      button.hidden = !["up", "draining"].includes(tr.dataset.state);
      write(button, n.state === "draining" ? "End drain" : "Drain…");
    }
  });
  const details = nodes.flatMap((n) => n.detail ?? []);
  drawAddresses(details);
  drawBackup(details);
  drawLinks(nodes);
  drawHolders(nodes);
}

/** @param {{client_urls?: string[], dev?: boolean}[]} details of the nodes that answer */
function drawAddresses(details) {
  const urls = (nodes, scheme) => [...new Set(nodes.flatMap((d) => d.client_urls ?? []))].filter((url) => scheme.test(url));
  const schemes = { WebSocket: /^ws/, TCP: /^(tcp|tls)/, MQTT: /^mqtt/ };
  facts($("addresses"), Object.entries(schemes).map(([name, scheme]) => [name, urls(details, scheme).join(" ") || "none"]));
  const [chat] = urls(details.filter((d) => d.dev), schemes.WebSocket);
  $("to-chat").hidden = !chat;
  if (chat) $("to-chat").href = chat.replace(/^ws/, "http").replace(/v1\/ws$/, "");
}

/** @param {{last_backup?: string}[]} details */
function drawBackup(details) {
  const last = Math.max(0, ...details.map((d) => Date.parse(d.last_backup) || 0));
  facts($("backup"), last ? [["Made", moment(last)], ["Age", span((Date.parse(latest().at) - last) / 1000)]] : []);
  $("no-backup").hidden = last > 0;
}

/** @param {{name: string, detail?: {holders?: {holder: {client: string, tenant: string}, addr: string, slots: number}[]}}[]} nodes */
function drawHolders(nodes) {
  const all = nodes.flatMap((n) => (n.detail?.holders ?? []).map((h) => ({ ...h, node: n.name })));
  $("holders").hidden = all.length === 0;
  show($("holder-rows"), "tr", all, (h) => `${h.node} ${address(h.holder)}`, (tr, h) => {
    cells(tr, [rowLink(tr, h.holder.client, address(h.holder)), h.node, number(h.slots), h.addr]);
  });
}

function drainCell(id) {
  const td = element("td", "", { className: "act" });
  td.append(element("button", "", { type: "button", className: "quiet" }));
  td.firstChild.addEventListener("click", () => {
    const n = latest().nodes.find((n) => n.id === id);
    const drain = (cancel) =>
      change(`/v1/nodes/${id}/drain`, { method: "POST", body: { cancel } }, () => (cancel ? `${n.name} takes clients again.` : `${n.name} is being drained.`));
    if (n.state === "draining") return drain(true);
    const clients = n.clients === 1 ? "Its client moves" : `Its ${number(n.clients)} clients move`;
    ask({ title: `Drain ${n.name}?`, text: `${clients} to other nodes. No client can log in at ${n.name} until you end the drain.`, button: `Drain ${n.name}` }, () => drain(false));
  });
  return td;
}

/** One direction of a link: its round trip, and the packets lost since the oldest overview. */
function link(from, to) {
  if (!from.detail) return { text: "–", rank: 0 };
  const now = from.detail.links?.find((l) => l.to === to.name);
  if (!now) return { text: to.state === "down" ? "down" : "no link", kind: "bad", rank: 1e9 };
  const old = seen[0].nodes.find((n) => n.id === from.id)?.detail?.links?.find((l) => l.to === to.name);
  // A new connection counts from 0.
  const base = old && Number(old.sent) < Number(now.sent) ? old : { sent: 0, lost: 0 };
  const lost = Math.max(0, (now.lost - base.lost) / (now.sent - base.sent || 1));
  const ms = now.rtt_us / 1000;
  return {
    text: `${ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms${lost >= 0.001 ? `, ${(lost * 100).toFixed(1)} % lost` : ""}`,
    kind: lost >= 0.01 ? "slow" : "",
    rank: ms + lost * 10_000,
  };
}

function drawLinks(nodes) {
  $("links").hidden = nodes.length < 2;
  const worst = (n) => Math.max(...nodes.filter((o) => o !== n).map((o) => link(n, o).rank));
  const some = nodes.length > most ? nodes.map((n) => [worst(n), n]).sort(([a], [b]) => b - a).slice(0, most).map(([, n]) => n) : nodes;
  write($("links-note"), some.length < nodes.length ? `round trips of the ${most} nodes with the worst links` : "round trip from one node (row) to another");
  cells($("link-heads"), ["", ...some.map((n) => n.name)], [], "th");
  while ($("link-heads").children.length > some.length + 1) $("link-heads").lastChild.remove();
  show($("link-rows"), "tr", some, (n) => n.id, (tr, from) => {
    const all = some.map((to) => (to === from ? { text: "", kind: "self" } : link(from, to)));
    cells(tr, [from.name, ...all.map((l) => l.text)]);
    while (tr.children.length > some.length + 1) tr.lastChild.remove();
    all.forEach((l, i) => (tr.children[i + 1].dataset.kind = l.kind));
  });
}

/** The consoles of other nodes, for when this one is gone. */
export const others = () => (latest()?.nodes ?? []).filter((n) => n.name !== latest().cluster.node && n.admin && n.reachable);

export const when = () => (latest() ? `${latest().cluster.node}, ${clock(latest().at)}` : "");
