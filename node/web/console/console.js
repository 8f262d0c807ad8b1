// The console: login, the choice of a view, and the timer that refreshes it.

import { refreshBackend } from "./backend.js";
import { openBans, refreshBans } from "./bans.js";
import { caller, may, setCaller } from "./caller.js";
import { forgetCharts, refreshCharts } from "./charts.js";
import { openClient, refreshClient } from "./client.js";
import { openClients, refreshClients } from "./clients.js";
import { forget, others, refresh, when } from "./cluster.js";
import { Drawing } from "./drawing.js";
import { refreshGroup, refreshGroups } from "./groups.js";
import { refreshKeys } from "./keys.js";
import { openKind, openKinds, refreshJobFigures, refreshKind, refreshKinds } from "./kinds.js";
import { forgetLists } from "./lists.js";
import { openMQTT, refreshMQTT } from "./mqtt.js";
import { $, Refusal, addressParams, call, clock, element, nameOf, remember, token, withCode, write } from "./page.js";
import { openSend } from "./send.js";
import { chosenTenant, showTenantChoice, tenantOfName } from "./tenant_choice.js";
import { endTrace } from "./trace.js";
import { refreshConversation, refreshUser } from "./users.js";
import { refreshWork } from "./work.js";

const every = 2_000; // milliseconds between two refreshes of a visible page
const notAKey = "That is not a valid key";

let goneSince = 0; // when the node first failed to answer
let timer = 0;
const drawing = new Drawing($("drawing"), { tenantOfName });

// Each view is a main element. Any of its scopes lets a key see it. A view without a link of its own
// belongs to a tab. One with oneTenant shows the default tenant while all tenants are chosen. One with
// defaultTenant has nothing of other tenants, so their keys do not see it. open gets the parameters of the address.
// refresh also gets a check that they still apply, and the promise of the overview.
const aboutClients = ["read", "presence", "kick", "trace", "history"];
const views = {
  cluster: { scopes: ["read"], refresh: refreshCluster },
  clients: { scopes: aboutClients, open: openClients, refresh: refreshClients },
  kinds: { scopes: ["read", "history"], defaultTenant: true, open: openKinds, refresh: refreshKinds },
  groups: { scopes: ["groups"], oneTenant: true, refresh: refreshGroups },
  bans: { scopes: ["kick"], open: openBans, refresh: refreshBans },
  keys: { scopes: ["admin"], refresh: refreshKeys },
  backend: { scopes: ["read"], refresh: refreshBackend },
  send: { scopes: ["send"], oneTenant: true, open: openSend },
  mqtt: { scopes: ["history", "groups", "send"], oneTenant: true, open: openMQTT, refresh: refreshMQTT },
  one: { scopes: aboutClients, tab: "clients", oneTenant: true, open: openClient, refresh: refreshOne },
  conversation: { scopes: ["history"], tab: "clients", oneTenant: true, refresh: refreshConversation },
  group: { scopes: ["groups"], tab: "groups", oneTenant: true, refresh: refreshGroup },
  kind: { scopes: ["read", "history"], tab: "kinds", defaultTenant: true, open: openKind, refresh: refreshKind },
};

function refreshCluster(...args) {
  return Promise.all([refreshCharts(...args), refreshJobFigures(...args)]);
}

function refreshOne(who, current) {
  const route = refreshClient(who, current);
  return Promise.all([route, refreshUser(who, current), refreshWork(who, current, route)]);
}

const mayView = (view) => Object.hasOwn(views, view) && views[view].scopes.some(may) && !(views[view].defaultTenant && caller.tenant);
const tabs = () => Object.keys(views).filter((view) => !views[view].tab && mayView(view));

/** The view that the address names, if the caller may see it, with its parameters. */
function chosen() {
  const params = { ...addressParams(), tenant: chosenTenant() ?? "" };
  const named = [params.client && params.with && "conversation", params.client && "one", params.group && "group", params.pattern && "kind"];
  return { view: named.find(mayView) ?? tabs().find((view) => view in params) ?? tabs()[0], params };
}

let shown = { view: "door" };

/** The view to which a link of the navigation leads. */
const tabOf = (a) => a.hash.slice(1).split("&")[0];

function turnTo(next) {
  const view = views[next.view];
  drawing.stop();
  endTrace(next.params);
  shown = next;
  for (const main of document.querySelectorAll("main")) main.hidden = main.id !== next.view;
  if (view && next.view !== "cluster" && next.view !== "backend") empty($(next.view)); // it may show another id, page or tenant
  const { tenant } = addressParams();
  for (const a of $("nav").children) {
    a.setAttribute("href", `#${tabOf(a)}${tenant === undefined ? "" : `&${new URLSearchParams({ tenant })}`}`);
    a.toggleAttribute("aria-current", tabOf(a) === (view?.tab ?? next.view));
  }
  showTenantChoice(Boolean(view?.oneTenant));
  view?.open?.(next.params);
  show();
}

/** Removes the cluster's data from a part of the page. */
function empty(part) {
  const data = "tbody, dl, small[id], pre[id], .state, .caveat, .pages, #problem-list, #charts, #node-heads, #tree";
  for (const list of part.querySelectorAll(data)) list.replaceChildren();
  for (const button of part.querySelectorAll(".bulk button")) button.hidden = true; // it would act on what was shown before
  for (const list of part.querySelectorAll(".none")) list.classList.remove("none");
}

function show() {
  if (shown.view === "cluster" && !document.hidden) drawing.start({ mayTrace: may("trace"), tenant: chosenTenant() });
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
  $("loading").hidden = true;
  $("trouble").replaceChildren(...parts);
  $("trouble").hidden = parts.length === 0;
  document.body.classList.toggle("stale", parts.length > 0);
}

function trouble(err) {
  if (err instanceof Refusal && err.status === 401) return leave(err.message);
  const parts = [];
  if (err instanceof Refusal) {
    parts.push(...withCode(`Error: ${err.message}`));
  } else {
    goneSince ||= Date.now();
    parts.push(`This node has not answered since ${clock(goneSince)}. The page keeps retrying. `);
    const rest = others().map((n) => element("a", n.name, { href: `${location.protocol}//${n.admin}/${location.hash}` }));
    if (rest.length) parts.push("Consoles of other nodes: ", ...rest.flatMap((a, i) => (i ? [", ", a] : [a])));
  }
  banner(...parts);
}

/** Logs in with the stored key. In development mode none is needed. */
async function enter() {
  clearTimeout(timer);
  const key = token();
  const [answer] = await Promise.allSettled([call("/v1/caller")]);
  if (key !== token()) return; // the user has entered another key, or has logged out
  if (answer.status === "rejected") return failedToEnter(answer.reason);
  setCaller(answer.value);
  if (tabs().length === 0) {
    const needed = "The console needs read, presence, kick, trace, history, groups or send.";
    return leave(`This key may do nothing here: its scopes are ${caller.scopes.join(", ")}. ${needed}`);
  }
  banner();
  $("nav").hidden = false;
  for (const a of $("nav").children) a.hidden = !mayView(tabOf(a));
  $("leave").hidden = !token();
  turnTo(chosen());
}

/** Asks for another key if this one is refused. An overloaded or unavailable node has not judged the key, and is asked again. */
function failedToEnter(err) {
  if (err instanceof Refusal && err.status === 401) return leave(token() && `${notAKey}: ${err.message}`);
  if (err instanceof Refusal && err.status < 500 && err.status !== 429) return leave(err.message);
  trouble(err);
  $("leave").hidden = !token(); // without a quorum, only the node's own token gets in
  clearTimeout(timer);
  timer = setTimeout(enter, every);
}

function leave(why = "") {
  setCaller(null);
  remember("");
  forget();
  forgetCharts();
  forgetLists();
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
  const key = nameOf("token").trim();
  if (!key) return leave(`${notAKey}.`);
  remember(key);
  enter();
});
$("leave").addEventListener("click", () => leave());
window.addEventListener("hashchange", () => caller && turnTo(chosen()));
$("nav").addEventListener("click", () => scrollTo(0, 0)); // on a phone it stays in view, far down the page
document.addEventListener("visibilitychange", () => {
  drawing.stop(); // a hidden page costs the cluster nothing
  if (caller && !document.hidden) show();
});
enter();
