// @ts-check
// The form that sends a test message.

import { $, Refusal, call, facts, field, number } from "./page.js";

/** @typedef {{result: string, text?: string, owner: string, count: number, missed: number, seq?: string, rtt_us: number, id: string}} Result */

/** @type {Record<string, string>} */
const MEANINGS = { offline: "nobody is connected under that name" };

$("send-form").addEventListener("submit", async (e) => {
  e.preventDefault();
  const [kind, to, from, tenant, payload] = ["kind", "to", "from", "tenant", "text"].map((name) => field(`send-${name}`).value);
  facts($("send-result"), []);
  field("send-go").disabled = true;
  try {
    showResult(await call("/v1/messages", { method: "POST", body: { kind, to, from, tenant, payload, keep: field("send-keep").checked } }));
  } catch (err) {
    facts($("send-result"), [["Result", err instanceof Refusal ? err.message : "The node did not answer. The message may have been sent.", "bad"]]);
  }
  field("send-go").disabled = false;
});

/** @param {Result} r */
function showResult(r) {
  const why = r.text ?? MEANINGS[r.result];
  const arrived = r.result === "delivered" || r.result === "stored";
  facts($("send-result"), [
    ["Result", why ? `${r.result}: ${why}` : r.result, arrived ? "ok" : "bad"],
    ["Node", r.owner],
    ["Reached", r.count || r.missed ? `${number(r.count)} of ${number(r.count + r.missed)}` : ""],
    ["Number", r.seq],
    ["Took", `${(r.rtt_us / 1000).toFixed(1)} ms`],
    ["Id", r.id],
  ]);
}
