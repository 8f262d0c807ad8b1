// @ts-check
// The page of "imctl dev": the console's drawing with buttons for the nodes, two chats, and what to try next.

/** @import { NodeSample } from "/console/events.js" */
/** @typedef {{name: string, state: string, buttons: string[]}} Process */
import { Drawing } from "/console/drawing.js";
import { $, Refusal, call, sayFailure, show, withCode, write } from "/console/page.js";

const room = "lobby";
const users = ["ann", "bob"];

/** @type {Record<string, string>} */
const labels = { kill: "Kill", pause: "Pause", resume: "Resume", start: "Start", drain: "Drain", undrain: "End drain" };

/** Each place in a card has one action or its opposite, so that no other button comes under the pointer. */
const places = [["kill", "start"], ["pause", "resume"], ["drain", "undrain"]];

/** Identifies the process of "imctl dev". */
let run = "";
/** @type {Process[]} */
let processes = [];
/** @type {(string | undefined)[]} the nodes of ann and bob */
let owners = [];
/** What the visitor has tried: buttons, and "write". */
const tried = new Set();
/** The key of the button that the suggestion names. */
let suggested = "";

const drawing = new Drawing($("drawing"), { traced: [`room:${room}`, users[0]], adjust, decorate, beforeDrawing: suggest });

const processOf = (/** @type {string} */ name) => processes.find((p) => p.name === name);

/** @type {(user: string) => Promise<string | undefined>} */
const ownerOf = (user) => call(`/v1/routes?prefix=${user}/&limit=1`).then((page) => page.routes[0]?.node, () => undefined);

/** Only "imctl dev" knows at once that a process is stopped or paused. @type {(nodes: NodeSample[]) => Promise<NodeSample[]>} */
async function adjust(nodes) {
  const dev = await call("/dev/nodes").catch(() => null);
  $("trouble").hidden = dev !== null;
  if (dev && dev.run !== (run ||= dev.run)) {
    drawing.stop();
    location.replace(location.pathname); // the chats and the events are those of another cluster
  }
  processes = dev?.nodes ?? processes;
  owners = await Promise.all(users.map(ownerOf));
  openChats(nodes);
  const unknown = processes.filter((p) => !nodes.some((n) => n.name === p.name) && (p.state !== "stopped" || nodes.length === 0));
  return [...nodes, ...unknown.map(({ name }) => ({ name, state: "starting", incarnation: "", leader: false, ids: 0 }))].map((n) => {
    const state = processOf(n.name)?.state ?? "running";
    return state === "running" ? n : { ...n, state, leader: false };
  });
}

/** Puts ann on the first node that takes clients, and bob on the last one. @param {NodeSample[]} nodes */
function openChats(nodes) {
  const all = processes.filter((p) => p.state === "running");
  const open = all.filter((p) => !nodes.some((n) => n.name === p.name && n.state === "draining"));
  const running = open.length > 0 ? open : all;
  users.forEach((name, i) => {
    const node = running.at(-i)?.name;
    if (node && !$(name).hasAttribute("src")) $(name).setAttribute("src", `chat/#${new URLSearchParams({ name, room, node })}`);
  });
}

/** @type {(card: HTMLElement, n: NodeSample) => void} */
function decorate(card, n) {
  const row = card.querySelector(".buttons") ?? card.appendChild(Object.assign(document.createElement("div"), { className: "buttons" }));
  const names = [...(processOf(n.name)?.buttons ?? []), ...(n.state === "up" ? ["drain"] : n.state === "draining" ? ["undrain"] : [])];
  // A button is identified by its place, so Start has the keyboard's focus after Kill.
  show(row, "button", places, String, (/** @type {HTMLButtonElement} */ button, /** @type {string[]} */ place) => {
    const name = place.find((action) => names.includes(action)) ?? place[0];
    write(button, labels[name]);
    button.ariaLabel = `${labels[name]} ${n.name}`;
    button.disabled = !names.includes(name);
    button.className = suggested === `${name} ${n.name}` ? "suggested" : "quiet";
    button.onclick = (e) => e.detail < 2 && press(n.name, name); // the second half of a double click would undo the first
  });
}

/** @type {(name: string, button: string) => Promise<void>} */
async function press(name, button) {
  const node = encodeURIComponent(name);
  try {
    if (button === "drain" || button === "undrain") await call(`/v1/nodes/${node}/drain`, { method: "POST", body: { cancel: button === "undrain" } });
    else await call(name ? `/dev/nodes/${node}/${button}` : "/dev/nodes", { method: "POST", needsQuorum: false, signal: AbortSignal.timeout(60_000) });
    tried.add(button);
  } catch (err) {
    sayFailure(err, err instanceof Refusal ? err.message : "“imctl dev” did not answer.");
  }
  drawing.refresh();
}

/** @returns {string[]} a sentence, and the key of the button that it names */
function nextStep() {
  const nodes = drawing.nodes;
  const [ann, bob] = owners;
  const absent = nodes.filter((n) => n.state === "stopped" || n.state === "paused");
  const [cure, away] = absent.length ? [absent[0].state === "paused" ? "resume" : "start", absent[0].name] : [];
  const voters = nodes.filter((n) => n.voter ?? true);
  if (away && voters.filter((n) => absent.includes(n)).length * 2 >= voters.length) {
    return [`Without a majority nothing is delivered, so that no id can get two owners: ${cure} ${away}.`, `${cure} ${away}`];
  }
  const drained = nodes.find((n) => n.state === "draining")?.name;
  if (drained && !nodes.some((n) => n.state === "up")) {
    return [`No chat can connect, because each node that runs is draining: end the drain of ${drained}.`, `undrain ${drained}`];
  }
  if (absent.some((n) => n.ids > 0) || (drawing.events.moving && nodes.some((n) => n.state === "up"))) {
    return ["Watch the ids move: another node may own them only when the former owner has released them, or its lease has ended."];
  }
  if (away && (!ann || !bob)) return [`${ann ? "bob" : "ann"} is not connected, and ${away} is missing: wait a moment, or ${cure} ${away}.`, `${cure} ${away}`];
  if (away) return [`Both chats are connected to other nodes: write again, and then ${cure} ${away}.`, `${cure} ${away}`];
  if (drained) return [`${drained} takes no clients, as during an upgrade: end its drain.`, `undrain ${drained}`];
  if (!ann || !bob || nodes.some((n) => n.state !== "up")) return ["Wait a moment, or choose a node in a chat that is logged out."];
  if (!tried.has("write") && !tried.has("kill")) {
    return [`${ann} owns ann, and ${bob} owns bob: write a message in ann’s chat, and watch its path.`];
  }
  if (nodes.length < 3) return ["Three nodes survive the loss of one: add a node.", "add"];
  if (!tried.has("kill")) return [`Now kill ${bob}, which owns bob, and watch him reconnect to another node.`, `kill ${bob}`];
  if (!tried.has("drain")) return [`Drain ${ann}, as before an upgrade: ann moves to another node without a gap.`, `drain ${ann}`];
  if (!tried.has("pause") && processOf(bob)?.buttons.includes("pause")) {
    return [`Pause ${bob}, as if its machine hung: no connection closes, so bob moves only after a timeout.`, `pause ${bob}`];
  }
  if (!tried.has("add")) return ["Add a node, which joins while the chat goes on.", "add"];
  return ["Connect a client of your own in a terminal, with `imctl chat --as carol`, and find it here."];
}

function suggest() {
  if (drawing.path?.writer) tried.add("write"); // the chat stores its messages, and not its signals
  const [sentence, button = ""] = nextStep();
  if ($("next").textContent !== sentence.replaceAll("`", "")) $("next").replaceChildren(...withCode(sentence));
  $("add").className = button === "add" ? "suggested" : "quiet";
  suggested = button;
}

const watch = () => (document.hidden ? drawing.stop() : drawing.start({ mayTrace: true }));
document.addEventListener("visibilitychange", watch);

$("add").addEventListener("click", async () => {
  if ($("add").ariaDisabled === "true") return; // unlike "disabled", this keeps the focus
  Object.assign($("add"), { ariaDisabled: "true", textContent: "Adding a node…" });
  await press("", "add");
  Object.assign($("add"), { ariaDisabled: "false", textContent: "Add a node" });
});

watch();
