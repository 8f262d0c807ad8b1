// @ts-check
// The form that sends a test message.

import { may } from "./caller.js";
import { asShown } from "./names.js";
import { $, Refusal, call, facts, field, nameOf, number, query, segment, write } from "./page.js";
import { findSessions, inTenant, inTenantsOf, userOf } from "./tenants.js";

/** @typedef {{result: string, text?: string, owner: string, count: number, missed: number, seq?: string, rtt_us: number, id: string}} Result */

/** What the result offline means for the other kinds of recipients. @type {Record<string, string>} */
const OFFLINE = { group: "no member is connected", service: "no instance of that service is connected" };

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
    showResult(result, kind === "client" ? await explain(result.result, to, from) : { why: result.result === "offline" ? OFFLINE[kind] : "" });
  } catch (err) {
    facts($("send-result"), [["Result", err instanceof Refusal ? err.message : "The node did not answer. The message may have been sent.", "bad"]]);
  }
  field("send-go").disabled = false;
});

/** @typedef {{why?: string, hint?: string, blocked?: boolean}} Explanation */

/**
 * Explains the result of a direct message, as far as the key may look. A sender is never told of a block: a live
 * message ends as offline, and a stored one as stored.
 * @type {(result: string, to: string, from: string) => Promise<Explanation>}
 */
async function explain(result, to, from) {
  if (result !== "offline" && result !== "stored") return {};
  const blocked = await blocks(userOf(to), userOf(from));
  const block = `${asShown(userOf(to))} blocks ${asShown(userOf(from))}`;
  if (blocked) return { why: result === "stored" ? `but never delivered, because ${block}` : block, blocked };
  if (result === "stored") return {};

  const sessions = may("read") ? await findSessions(to, tenant).catch(() => []) : [];
  const elsewhere = inTenantsOf(sessions.filter((s) => s.tenant !== tenant));
  const hint = elsewhere && `That id is connected ${elsewhere}.`;
  if (!sessions.some((s) => s.tenant === tenant)) {
    return { why: `nobody is connected under that name${blocked === undefined && !may("read") ? `, or ${block}` : ""}`, hint };
  }
  if (blocked === undefined) return { why: `${asShown(to)} is connected, so ${block}, or has only just logged in`, hint };
  return { why: `${asShown(to)} was not connected when the message arrived, and is now`, hint };
}

/** @type {(user: string, sender: string) => Promise<boolean | undefined>} undefined if the page cannot tell */
async function blocks(user, sender) {
  if (!sender) return false; // the default sender cannot be blocked
  if (!may("kick")) return undefined;
  const path = query(`/v1/users/${segment(user)}/blocks`, { tenant });
  return call(path, { needsQuorum: true }).then(({ blocked }) => blocked.includes(sender), () => undefined);
}

/** @type {(r: Result, explanation: Explanation) => void} */
function showResult(r, { why, hint, blocked }) {
  const arrived = r.result === "delivered" || (r.result === "stored" && !blocked);
  facts($("send-result"), [
    ["Result", [r.result, why || r.text].filter(Boolean).join(": "), arrived ? "ok" : "bad"],
    ["Hint", hint],
    ["Node", r.owner],
    ["Reached", r.count || r.missed ? `${number(r.count)} of ${number(r.count + r.missed)}` : ""],
    ["Number", r.seq],
    ["Took", `${(r.rtt_us / 1000).toFixed(1)} ms`],
    ["Id", r.id],
  ]);
}
