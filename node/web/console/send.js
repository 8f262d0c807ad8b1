// @ts-check
// The form that sends a test message.

import { may } from "./caller.js";
import { $, Refusal, call, facts, field, nameOf, number, write } from "./page.js";
import { findSessions, inTenant, inTenantsOf } from "./tenants.js";

/** @typedef {{result: string, text?: string, owner: string, count: number, missed: number, seq?: string, rtt_us: number, id: string}} Result */

/** @type {Record<string, string>} */
const MEANINGS = { offline: "nobody is connected under that name" };

let tenant = "";

/** @param {Record<string, string>} params */
export function openSend(params) {
  tenant = params.tenant;
  write($("send-title"), `Send a test message ${inTenant(tenant)}`);
}

$("send-form").addEventListener("submit", async (e) => {
  e.preventDefault();
  const [kind, to, from, payload] = [field("send-kind").value, nameOf("send-to"), nameOf("send-from"), field("send-text").value];
  facts($("send-result"), []);
  field("send-go").disabled = true;
  try {
    const result = await call("/v1/messages", { method: "POST", body: { kind, to, from, tenant, payload, keep: field("send-keep").checked } });
    const sessions = result.result === "offline" && kind === "client" && may("read") ? await findSessions(to, tenant).catch(() => []) : [];
    showResult(result, inTenantsOf(sessions.filter((s) => s.tenant !== tenant)));
  } catch (err) {
    facts($("send-result"), [["Result", err instanceof Refusal ? err.message : "The node did not answer. The message may have been sent.", "bad"]]);
  }
  field("send-go").disabled = false;
});

/**
 * @param {Result} r
 * @param {string} elsewhere names the other tenants in which the recipient's id is connected
 */
function showResult(r, elsewhere) {
  const why = r.text ?? MEANINGS[r.result];
  const arrived = r.result === "delivered" || r.result === "stored";
  facts($("send-result"), [
    ["Result", why ? `${r.result}: ${why}` : r.result, arrived ? "ok" : "bad"],
    ["Hint", elsewhere && `That id is connected ${elsewhere}.`],
    ["Node", r.owner],
    ["Reached", r.count || r.missed ? `${number(r.count)} of ${number(r.count + r.missed)}` : ""],
    ["Number", r.seq],
    ["Took", `${(r.rtt_us / 1000).toFixed(1)} ms`],
    ["Id", r.id],
  ]);
}
