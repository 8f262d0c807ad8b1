// The console: login, the choice of a view, and the timer that refreshes it.

import { $, Refusal, call, clock, element, remember, token, withCode, write } from "./page.js";
import { endTrace, follow, lookUp, refreshOne, unfollow } from "./clients.js";
import { forget, others, refresh, when } from "./cluster.js";
import { refreshBans, refreshKeys } from "./access.js";
import { refreshBackend } from "./backend.js";
import { forgetCharts, refreshCharts } from "./charts.js";
import { Drawing } from "./drawing.js";
import { refreshGroup, refreshGroups } from "./groups.js";
import { refreshMQTT } from "./mqtt.js";
import { refreshConversation, refreshUser } from "./users.js";
import "./send.js";

const every = 2_000; // milliseconds between two refreshes of a visible page

let caller = null; // what the key may do; null: nobody is logged in
let goneSince = 0; // when the node first failed to answer
let timer = 0;
const drawing = new Drawing($("drawing"));

const may = (scope) => caller.scopes.includes("admin") || caller.scopes.includes(scope);

// Each view is a main element. Any of its scopes lets a key see it. A view without a link of its own
// belongs to a tab. refresh gets the parameters of the address, and a check that they still apply,
// and the promise of the overview.
const aboutClients = ["read", "presence", "kick", "trace", "history"];
const views = {
  cluster: { scopes: ["read"], refresh: refreshCharts },
  clients: { scopes: aboutClients },
  groups: { scopes: ["groups"], refresh: refreshGroups },
  bans: { scopes: ["kick"], refresh: refreshBans },
  keys: { scopes: ["admin"], refresh: refreshKeys },
  backend: { scopes: ["read"], refresh: refreshBackend },
  send: { scopes: ["send"] },
  mqtt: { scopes: ["history", "groups", "send"], refresh: (params, current) => refreshMQTT(params, current, may) },
  one: { scopes: aboutClients, tab: "clients", refresh: (who, current) => Promise.all([refreshOne(who, may), refreshUser(who, current, may)]) },
  conversation: { scopes: ["history"], tab: "clients", refresh: refreshConversation },
  group: { scopes: ["groups"], tab: "groups", refresh: refreshGroup },
};

const mayView = (view) => Object.hasOwn(views, view) && views[view].scopes.some(may);
const tabs = () => Object.keys(views).filter((view) => !views[view].tab && mayView(view));

/** The view that the address names, if the caller may see it, with its parameters. */
function chosen() {
  const params = Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
  params.tenant = caller.tenant ?? params.tenant ?? "";
  const named = [params.client && params.with && "conversation", params.client && "one", params.group && "group"];
  return { view: named.find(mayView) ?? tabs().find((view) => view in params) ?? tabs()[0], params };
}

let shown = { view: "door" };

function turnTo(next) {
  unfollow();
  drawing.stop();
  endTrace();
  shown = next;
  for (const main of document.querySelectorAll("main")) main.hidden = main.id !== next.view;
  // It may show another client, group or tenant.
  if (views[next.view]?.tab || next.view === "groups" || next.view === "mqtt") empty($(next.view));
  for (const a of $("nav").children) a.toggleAttribute("aria-current", a.hash === `#${views[next.view]?.tab ?? next.view}`);
  show();
}

/** Removes what the cluster has told from a part of the page. */
function empty(part) {
  for (const list of part.querySelectorAll("tbody, dl, small, #problem-list, #charts, #node-heads, #tree")) list.replaceChildren();
  for (const list of part.querySelectorAll(".none")) list.classList.remove("none");
}

function show() {
  if (shown.view === "clients") follow(may("read"));
  if (shown.view === "cluster" && !document.hidden) drawing.start({ mayTrace: may("trace") });
  tick();
}

/** Refreshes the view, and calls itself again. A hidden page asks nothing. */
async function tick() {
  clearTimeout(timer);
  if (!caller || document.hidden) return;
  const before = shown;
  try {
    const overview = may("read") ? refresh(may("admin")) : call("/v1/caller");
    await Promise.all([overview, views[before.view].refresh?.(before.params, () => before === shown, overview)]);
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
  if (tabs().length === 0) {
    return leave(`This key may do nothing here: its scopes are ${caller.scopes.join(", ")}. The console needs read, presence, kick, trace, history, groups or send.`);
  }
  banner();
  $("nav").hidden = false;
  for (const a of $("nav").children) a.hidden = !mayView(a.hash.slice(1));
  $("leave").hidden = !token();
  for (const part of document.querySelectorAll(".tenant")) part.hidden = caller.tenant !== undefined;
  turnTo(chosen());
}

function leave(why = "") {
  caller = null;
  remember("");
  forget();
  forgetCharts();
  drawing.forget();
  empty(document); // the next key may see less
  for (const form of document.forms) form.reset();
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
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
  lookUp(may("read"));
});

let typing = 0;
$("find").addEventListener("input", () => {
  clearTimeout(typing);
  typing = setTimeout(() => shown.view === "clients" && follow(may("read")), 300);
});
window.addEventListener("hashchange", () => caller && turnTo(chosen()));
$("nav").addEventListener("click", () => scrollTo(0, 0)); // on a phone it stays in view, far down the page
document.addEventListener("visibilitychange", () => {
  unfollow(); // a hidden page costs the cluster nothing
  drawing.stop();
  if (caller && !document.hidden) show();
});
enter();
