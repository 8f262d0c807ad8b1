// The chat page of development mode: login, navigation and input.

import { asShown, nameIn } from "/console/names.js";
import { Client } from "/v1/imroute.js";
import { followConnection, loadNodes, nodes } from "./connection.js";
import { Conversations, titleOf } from "./conversations.js";
import { $, dismiss, onEnter, report, write } from "./dom.js";
import { scrollToEnd } from "./log.js";

let client = null;
let conversations = null;
let choices = 0; // counts what the user has chosen, so that a slow join does not override a later choice
let paging = false; // earlier messages are on their way
const framed = window !== window.parent; // by the page of "imctl dev", which names the user and keeps the focus

const storage = openStorage();

/** Unsent messages outlive the page there. A browser may deny it. */
function openStorage() {
  try {
    return localStorage;
  } catch {
    return undefined;
  }
}

const address = () => new URLSearchParams(location.hash.slice(1));
const on = (selector, type, listener) => $(selector).addEventListener(type, listener);

/** Shows a conversation, or with null only the list. */
function display(conversation) {
  choices++;
  dismiss();
  $(".talk").hidden = !conversation;
  $("#quit").hidden = conversation?.kind !== "group";
  const title = conversation ? titleOf(conversation) : "";
  write($("#title"), title);
  $("#text").placeholder = `Write to ${conversation?.kind === "group" ? "#" : ""}${title}`;
  document.title = conversation ? `${client.user} in ${title} – imroute chat` : "imroute chat";
  conversations?.open(conversation);
  if (framed && !document.hasFocus()) return;
  if (!matchMedia("(pointer: coarse)").matches) $("#text").focus(); // a phone's keyboard would cover the messages
}

/** Also records the conversation in the browser's history: a reload opens it again, and Back leads to the list. */
function open(conversation) {
  if (conversation && client.inbox.thread(conversation) === conversations.current?.thread) return;
  const params = address();
  if (conversation?.kind === "client") params.set("with", conversation.to);
  else if (conversation?.to.startsWith("room:")) params.set("with", `#${conversation.to.slice("room:".length)}`);
  else params.delete("with");
  history[conversation && !history.state?.conversation && !framed ? "pushState" : "replaceState"]({ conversation }, "", `#${params}`);
  display(conversation);
}

/** Returns the conversation with a user, or the room of a name that begins with "#". Throws if the name is blank. */
function conversationOf(name) {
  const isRoom = name.startsWith("#");
  if (!name.slice(isRoom ? 1 : 0).trim()) throw new Error(isRoom ? "a room needs a name, as in #tea" : "type a name, or a #room");
  return isRoom ? { kind: "group", to: `room:${name.slice(1)}` } : { kind: "client", to: name };
}

/** Opens the conversation of a name, and joins it if it is a room. */
async function goTo(name) {
  const choice = ++choices;
  try {
    const only = conversationOf(name);
    // A full store refuses each join, also that of a member.
    if (only.kind === "group" && (await client.conversations({ only })).conversations.length === 0) await client.joinForGood(only.to);
    if (choice === choices) open(only);
  } catch (err) {
    report(`${asShown(name) || "That"} cannot be opened`)(err);
    if (err.class === "retry-here" && err.reason !== "full") setTimeout(() => choice === choices && goTo(name), 2000);
  }
}

async function enter(name, room) {
  conversationOf(`#${room}`); // refuses a blank name before the login
  const first = $("#first-node").value || location.host;
  const addrs = [first, ...nodes.filter((n) => n.up && n.addr !== first).map((n) => n.addr)];
  client = new Client({ client: name, autoDevice: true, addrs, storage, background: true });
  conversations = new Conversations(client, open);
  followConnection(client, conversations);
  await client.connect({ signal: AbortSignal.timeout(20_000) });

  const reloaded = history.state;
  const wanted = address().get("with") || (reloaded ? "" : `#${room}`);
  history.replaceState(reloaded ?? {}, "", `#${new URLSearchParams({ name, room })}`);
  $("#conversations").replaceChildren();
  $("#door").hidden = true;
  $("#chat").hidden = $("#chat").inert = false;
  display(wanted ? null : reloaded.conversation);
  if (wanted) goTo(wanted);
}

async function loadEarlier() {
  if (paging || !$("#older")) return;
  paging = true;
  await conversations.current.thread.loadMore().catch(() => {}); // the log shows the error
  paging = false;
}

addEventListener("submit", (e) => e.preventDefault());

on("#enter", "submit", async () => {
  write($("#why"), "");
  $("#enter button").disabled = true;
  await enter(nameIn($("#name").value), nameIn($("#room").value).replace(/^#/, "")).catch((err) => {
    write($("#why"), `It did not work: ${err.message}`);
    if (framed) setTimeout(() => loadNodes().then(() => $("#enter").requestSubmit()), 2000);
  });
  $("#enter button").disabled = false;
});

on("#leave", "click", async () => {
  const { unsent } = conversations;
  if (unsent.length > 0 && !confirm("Some messages are not sent. Log out and lose them?")) return;
  for (const message of unsent) client.inbox.thread(message.with).cancel(message.key);
  open(null);
  conversations.drafts.clear();
  conversations = null;
  history.replaceState(null, "");
  $("#chat").inert = true;
  await client.close();
  $("#chat").hidden = true;
  $("#door").hidden = false;
});

on("#say", "submit", () => {
  const { thread, room } = conversations.current;
  const text = $("#text").value;
  try {
    if (text.trim()) thread.enqueue(text);
  } catch (err) {
    return report("The message was not sent")(err);
  }
  $("#text").value = "";
  conversations.saveDraft();
  $("#text").focus();
  room.typedAt = 0;
  scrollToEnd();
});

on("#text", "input", () => {
  conversations.saveDraft();
  if ($("#text").value) conversations.current.room.typing();
});
onEnter($("#text"), () => $("#say").requestSubmit());
on("#text", "keydown", (e) => {
  if (e.key !== "ArrowUp" || $("#text").value) return;
  e.preventDefault();
  [...document.querySelectorAll(".edit")].findLast((button) => button.checkVisibility())?.click();
});

on("#find", "submit", () => {
  goTo(nameIn($("#whom").value));
  $("#whom").value = "";
});

on("#quit", "click", () => {
  const group = conversations.current.thread.with;
  if (!confirm(`Leave ${titleOf(group)}? You will no longer see its history.`)) return;
  open(null);
  client.leaveForGood(group.to).then(() => conversations?.forget(group), report(`You are still in ${titleOf(group)}`));
});

on("#people", "click", (e) => e.target.closest("button") && open({ kind: "client", to: e.target.closest("li").dataset.key }));
on("#back", "click", () => (framed ? open(null) : history.back())); // frames share the history of their page
on("#alert button", "click", dismiss);
on("#more", "click", () => client.inbox.loadMore().catch(report("No more can be shown")));
on("#log", "click", (e) => e.target.id === "older" && loadEarlier());
on("#log", "scroll", () => $("#log").scrollTop < 50 && loadEarlier());
on("#node", "change", () => client.move($("#node").value).catch(report("That node did not take you")).then(loadNodes));
on("#node", "focus", loadNodes);
on("#first-node", "focus", loadNodes);

addEventListener("popstate", (e) => ($("#chat").hidden ? history.replaceState(null, "") : display(e.state?.conversation)));
addEventListener("beforeunload", (e) => !storage && conversations?.unsent.length && e.preventDefault());
addEventListener("pagehide", () => {
  conversations?.open(null);
  client?.abandon();
});
addEventListener("pageshow", (e) => e.persisted && location.reload());
addEventListener("visibilitychange", () => conversations?.show());

for (const field of ["name", "room"]) if (address().get(field)) $(`#${field}`).value = address().get(field);
await loadNodes();
const named = nodes.find((n) => n.name === address().get("node") && n.up);
if (named) $("#first-node").value = named.addr;
if (history.state || framed) $("#enter").requestSubmit(); // with a state, the page was loaded again
else $("#name").focus();
