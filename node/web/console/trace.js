// The trace on a client's page: the messages from and to that client, with their steps.

import { asShown } from "./names.js";
import { $, Refusal, bytes, cells, clock, listen, plural, query, say, show, write } from "./page.js";
import { inTenant } from "./tenants.js";

const most = 50; // rows, and steps of one row
const drawEvery = 250; // milliseconds: a thousand steps in between cost one drawing

let tracing = null; // ends the trace
let traced = null;

/** Ends the trace. who is the client that the button traces from now on. */
export function endTrace(who = traced) {
  traced = who;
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
      if (s.event === "began") write($("trace-note"), `${inTenant(tenant)} on ${plural(s.count, "node")} until ${clock(Date.now() + 300_000)}`);
      if (s.event === "gap") write($("trace-note"), `Steps of ${s.node} are missing: ${s.text}`);
      if (!s.at) return;
      const key = s.id ?? `${s.event} ${s.at}`;
      const what = s.id ? `${asShown(s.from ?? "")} → ${asShown(s.to ?? "")}, ${bytes(s.size ?? 0)}` : asShown(s.client ?? "");
      if (!rows.has(key)) rows.set(key, { key, at: s.at, what, steps: [] });
      if (rows.get(key).steps.length < most) rows.get(key).steps.push(step(s, rows.get(key).at));
      if (rows.size > most) rows.delete(rows.keys().next().value);
    });
    say("The trace has ended.");
  } catch (err) {
    if (!signal.aborted) say(err instanceof Refusal ? err.message : "The trace was interrupted. Start it again.", true);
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
  trace(traced, tracing.signal);
});
