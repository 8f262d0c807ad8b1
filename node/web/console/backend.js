// @ts-check
// What the application depends on besides the nodes: its webhooks and the store.

import { latest } from "./cluster.js";
import { $, bytes, call, cells, number, show, span, write } from "./page.js";

/**
 * @typedef {object} Webhook
 * @property {string} node
 * @property {string} kind
 * @property {string} url
 * @property {boolean} failing
 * @property {number} took_ms
 * @property {string} failures
 * @property {string} delivered
 * @property {number} queued
 * @property {string} dropped
 *
 * @typedef {object} Replica
 * @property {string} name
 * @property {boolean} copy
 * @property {string} changes
 * @property {string} lag
 * @property {number} behind_ms
 * @property {string} bytes
 * @property {number} waiting
 * @property {boolean} full
 * @property {string} [error]
 * @property {Transfer} [transfer]
 *
 * @typedef {{received_bytes: string, total_bytes: string, missing_disk_bytes: string}} Transfer
 * @typedef {{database: boolean, writer: string, nodes: Replica[]}} Store
 */

/**
 * @param {unknown} _
 * @param {() => boolean} current
 * @param {Promise<unknown>} overview has the webhooks of all nodes
 */
export async function refreshBackend(_, current, overview) {
  const [store] = await Promise.allSettled([call("/v1/store"), overview]);
  if (!current()) return;
  drawWebhooks(latest()?.nodes ?? []);
  if (store.status === "rejected") throw store.reason;
  drawStore(store.value);
}

/** @param {{name: string, detail?: {webhooks?: Webhook[]}}[]} nodes */
function drawWebhooks(nodes) {
  const all = nodes.flatMap((n) => n.detail?.webhooks?.map((w) => ({ ...w, node: n.name })) ?? []);
  all.sort((a, b) => a.kind.localeCompare(b.kind));
  write($("webhooks-note"), all.length === 0 ? "no node has one" : "counted since each node started");
  const heads = ["Webhook", "Node", "State", "Last request", "Failed", "Delivered", "Waiting", "Dropped", "URL"];
  cells($("webhook-heads"), heads, [], "th");
  const keyOf = (/** @type {Webhook} */ w) => `${w.kind} ${w.node}`;
  show($("webhook-list"), "tr", all, keyOf, (/** @type {HTMLElement} */ tr, /** @type {Webhook} */ w) => {
    const state = w.failing ? "failing" : w.took_ms ? "answers" : "idle";
    const events = [w.delivered, w.queued, w.dropped].map((n) => (w.kind === "events" ? number(n) : ""));
    tr.dataset.kind = w.failing ? "bad" : w.took_ms ? "ok" : "";
    cells(tr, [w.kind, w.node, state, w.took_ms ? `${number(w.took_ms)} ms` : "", number(w.failures), ...events, w.url || "a Go function"], heads);
  });
}

/** @param {Transfer} t */
function describeTransfer(t) {
  if (t.missing_disk_bytes !== "0") return `lacks ${bytes(t.missing_disk_bytes)} of disk space for a full replica`;
  const percent = Math.floor((100 * Number(t.received_bytes)) / Number(t.total_bytes));
  return `receiving a full replica: ${percent}%, ${bytes(t.received_bytes)} of ${bytes(t.total_bytes)}`;
}

/** @param {Store} store */
function drawStore({ database, writer, nodes }) {
  const where = database ? "in PostgreSQL" : "on the nodes";
  write($("store-note"), nodes.length === 0 ? "no message was stored yet" : `${where}; ${writer || "no node"} writes`);
  const heads = ["Node", "State", "Role", "Changes", "Behind", "Size", "Writes in progress"];
  cells($("store-heads"), heads, [], "th");
  show($("store-list"), "tr", nodes, (/** @type {Replica} */ c) => c.name, (/** @type {HTMLElement} */ tr, /** @type {Replica} */ c) => {
    const trouble = [c.transfer && describeTransfer(c.transfer), c.error || (c.full && "full")].filter(Boolean).join("; ");
    const role = c.name === writer ? "writer" : c.copy && !database ? "replica" : "reader";
    const behind = c.lag === "0" ? "no" : `${number(c.lag)} changes, ${span(c.behind_ms / 1000)}`;
    const ofReplica = c.copy ? [number(c.changes), behind, database ? "" : bytes(c.bytes)] : ["", "", ""];
    tr.dataset.kind = trouble ? "bad" : "ok";
    cells(tr, [c.name, trouble || "ok", role, ...ofReplica, number(c.waiting)], heads);
  });
}
