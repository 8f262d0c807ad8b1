// @ts-check
// The nodes of the cluster, and the state of the connection to one of them.

/** @import { Client } from "imroute" */
/** @import { Conversations } from "./conversations.js" */
import { $, dismissTemporary, write } from "./dom.js";

/** @type {{name: string, addr: string, up: boolean, here: boolean}[]} */
export let nodes = [];
export let here = { node: "", addr: "" }; // where the client is connected, or was last

export const addrOf = (/** @type {string} */ name) => nodes.find((n) => n.name === name)?.addr ?? "";
const nameOf = (/** @type {string} */ url) => nodes.find((n) => n.addr === new URL(url).host)?.name ?? new URL(url).host;

/** Asks the node that served this page for the nodes. If that node is gone, the last list stays. */
export async function loadNodes() {
  try {
    const answer = await fetch("/demo/nodes.json", { signal: AbortSignal.timeout(10_000) });
    nodes = /** @type {typeof nodes} */ (await answer.json()).filter((n) => n.addr);
  } catch {
    for (const n of nodes) if (n.here) n.up = false;
  }
  const options = (/** @type {string} */ chosen) =>
    nodes.map((n) => Object.assign(new Option(n.up ? n.name : `${n.name} (down)`, n.addr), { disabled: !n.up, selected: n.addr === chosen }));
  $("#first-node").replaceChildren(...options($("#first-node").value || nodes.find((n) => n.here && n.up)?.addr));
  $("#node").replaceChildren(...options(here.addr));
}

/** @type {(kind: string, text: string) => void} */
function showStatus(kind, text) {
  $("#status").dataset.kind = kind;
  write($("#status-text"), text);
}

/** @type {(client: Client, conversations: Conversations) => void} */
export function followConnection(client, conversations) {
  let lost = ""; // the node whose connection was lost
  here = { node: "", addr: "" };
  client.on("state", (s) => {
    loadNodes();
    $("#text").disabled = s.kind === "closed" && !s.retrying;
    if (s.kind === "connected") {
      const before = here.node;
      here = { node: s.node, addr: new URL(s.addr).host };
      lost = "";
      dismissTemporary();
      showStatus("connected", `connected to ${s.node} (${here.addr}) · epoch ${s.epoch}`);
      conversations.note(before === s.node ? `You are back at ${s.node}` : `You moved from ${before} to ${s.node}`, "moved");
      conversations.current?.room.announce("move", before);
    } else if (s.kind === "waiting") {
      showStatus("moving", `${nameOf(s.addr)} waits until your former node's lease is over, ${Math.ceil(s.leftMs / 1000)} s at most`);
    } else if (s.kind === "connecting") {
      showStatus("moving", lost ? `${lost} was lost, trying ${nameOf(s.addr)}…` : `connecting to ${nameOf(s.addr)}…`);
    } else if (!s.retrying) {
      showStatus("closed", `closed: ${s.text || s.reason}`);
    } else if (s.reason === "superseded" || (s.reason === "draining" && s.afterMs === 0)) {
      showStatus("moving", "moving to another node…");
    } else {
      if (!lost) conversations.note(`The connection to ${here.node} was lost (${s.reason})`, "bad");
      lost = here.node;
      showStatus("moving", s.reason === "protocol_error" ? s.text : `${lost} was lost, looking for another node…`);
    }
  });
}
