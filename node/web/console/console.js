// The console: login, the choice of a view, and the timer that refreshes it.

import { $, Refusal, call, clock, element, remember, token, withCode, write } from "./page.js";
import { endTrace, follow, link, refreshOne, unfollow } from "./clients.js";
import { forget, others, refresh, when } from "./cluster.js";

const every = 2_000; // milliseconds between two refreshes of a visible page

let caller = null; // what the key may do; null: nobody is logged in
let goneSince = 0; // when the node first failed to answer
let timer = 0;

const may = (scope) => caller.scopes.includes("admin") || caller.scopes.includes(scope);

/** The view that the address names, if the caller may see it. */
function chosen() {
  const h = new URLSearchParams(location.hash.slice(1));
  if (h.get("client")) return { view: "one", client: h.get("client"), tenant: caller.tenant ?? h.get("tenant") ?? "" };
  return { view: !may("read") || h.has("clients") ? "clients" : "cluster" };
}

let shown = { view: "door" };

function turnTo(next) {
  unfollow();
  endTrace();
  shown = next;
  for (const view of ["door", "cluster", "clients", "one"]) $(view).hidden = view !== next.view;
  for (const a of $("nav").children) a.toggleAttribute("aria-current", a.hash === (next.view === "cluster" ? "#cluster" : "#clients"));
  show();
}

function show() {
  if (shown.view === "clients") follow(may("read"));
  tick();
}

/** Refreshes the view, and calls itself again. A hidden page asks nothing. */
async function tick() {
  clearTimeout(timer);
  if (!caller || document.hidden) return;
  const before = shown;
  try {
    await Promise.all([may("read") ? refresh(may("admin")) : call("/v1/caller"), before.view === "one" && refreshOne(before, may)]);
    goneSince = 0;
    banner();
  } catch (err) {
    if (before === shown) trouble(err); // not if another key is in use by now
  }
  write($("caller"), caller ? [caller.name || caller.key || "operator", when()].filter(Boolean).join(" · ") : "");
  if (before === shown) {
    clearTimeout(timer);
    timer = setTimeout(tick, every);
  }
}

/** Says what is wrong with the page itself. Without parts all is well. */
function banner(...parts) {
  $("trouble").replaceChildren(...parts);
  $("trouble").hidden = parts.length === 0;
  document.body.classList.toggle("stale", parts.length > 0);
}

function trouble(err) {
  if (err instanceof Refusal && err.status === 401) return leave(err.message);
  const parts = [];
  if (err instanceof Refusal) {
    parts.push(...withCode(err.message));
  } else {
    goneSince ||= Date.now();
    parts.push(`This node has not answered since ${clock(goneSince)}. The page goes on trying. `);
    const rest = others().map((n) => element("a", n.name, { href: `${location.protocol}//${n.admin}/${location.hash}` }));
    if (rest.length) parts.push("Consoles of other nodes: ", ...rest.flatMap((a, i) => (i ? [", ", a] : [a])));
  }
  banner(...parts);
}

/** Logs in with the stored key. In development mode none is needed. */
async function enter() {
  try {
    caller = await call("/v1/caller");
  } catch (err) {
    if (err instanceof Refusal) return leave(token() ? err.message : "");
    trouble(err);
    timer = setTimeout(enter, every);
    return;
  }
  if (!["read", "presence", "kick", "trace"].some(may)) return leave(`This key may do nothing here: its scopes are ${caller.scopes.join(", ")}. The console needs read, presence, kick or trace.`);
  banner();
  $("nav").hidden = !may("read");
  $("leave").hidden = !token();
  $("tenant").hidden = caller.tenant !== undefined;
  turnTo(chosen());
}

function leave(why = "") {
  caller = null;
  remember("");
  forget();
  // The next key may see less.
  for (const list of document.querySelectorAll("tbody, dl, #problem-list")) list.replaceChildren();
  banner();
  $("nav").hidden = $("leave").hidden = true;
  write($("caller"), "");
  $("refused").hidden = !why;
  $("refused").replaceChildren(...withCode(why));
  $("token").value = "";
  turnTo({ view: "door" });
  $("token").focus();
}

$("enter").addEventListener("submit", (e) => {
  e.preventDefault();
  remember($("token").value.trim());
  enter();
});
$("leave").addEventListener("click", () => leave());
$("find").addEventListener("submit", (e) => {
  e.preventDefault();
  if ($("client").value) location.hash = link($("client").value, $("tenant").value);
});

let typing = 0;
$("find").addEventListener("input", () => {
  clearTimeout(typing);
  typing = setTimeout(() => shown.view === "clients" && follow(may("read")), 300);
});
window.addEventListener("hashchange", () => caller && turnTo(chosen()));
document.addEventListener("visibilitychange", () => {
  if (document.hidden) unfollow(); // a hidden page costs the cluster nothing
  else if (caller) show();
});
enter();
