// @ts-check
// The path of the latest traced message, and the arrows that show it.

/** @typedef {{event: string, id?: string, node: string, peer?: string, from: string, to: string, client?: string}} Place */
/** @typedef {Place & {ack?: string, seq?: string, reason?: string}} Step */

const svg = "http://www.w3.org/2000/svg";

/** What the steps of one message say about its way. */
export class Path {
  /** @type {string | undefined} the sender's node; a trace of a recipient may not have it */
  origin;
  writer = ""; // of the store, if the message went through it
  outcome = "";
  /** @type {Map<string, [string, string]>} */
  #hops = new Map();
  /** @type {Map<string, string>} their nodes, by id; without the sender, which gets a copy of a group's message */
  recipients = new Map();

  /** @param {Step} first */
  constructor(first) {
    this.id = first.id;
    this.from = first.from;
    this.to = first.to;
  }

  /** @param {Step} step */
  add({ event, node, peer = "", client = "", seq, reason }) {
    if (event === "received") this.origin = node;
    if (event === "sent" && !reason) this.#hops.set(`${node} ${peer}`, [node, peer]);
    if (event === "arrived") this.#hops.set(`${peer} ${node}`, [peer, node]);
    if (event === "arrived" && seq) this.writer = peer;
    if ((event === "queued" || event === "arrived") && client !== this.from) this.recipients.set(client, node);
    if (reason && ["told", "refused", "dropped"].includes(event)) this.outcome = reason;
  }

  /** @returns {[string, string][]} pairs of nodes, in the order in which the message passed them */
  get hops() {
    /** @type {[string, string][]} */
    const toStore = this.origin && this.writer ? [[this.origin, this.writer]] : [];
    const onlySender = (/** @type {string} */ node) => node === this.origin && ![...this.recipients.values()].includes(node);
    return [...toStore, ...this.#hops.values()].filter(([from, to]) => from !== to && !onlySender(to));
  }

  /** The same in words. */
  get text() {
    const hops = this.hops;
    const way = hops.map(([from, to], i) => (from === hops[i - 1]?.[1] ? ` → ${to}` : `${i ? ", " : ""}${from} → ${to}`)).join("");
    const outcome = this.writer ? `${this.writer} stored it on the way` : this.outcome;
    const noWay = this.writer && !this.origin ? "" : "no hop between nodes";
    return `${this.from} to ${this.to}: ${[way || noWay, outcome].filter(Boolean).join("; ")}.`;
  }
}

/** Makes the layer for the arrows. */
export function newArrows() {
  const layer = document.createElementNS(svg, "svg");
  layer.setAttribute("class", "arrows");
  layer.setAttribute("aria-hidden", "true"); // Path.text says the same
  return layer;
}

/**
 * Draws an arc from the top of one box to the top of another for each pair. Arcs in opposite directions do not meet,
 * because each leaves right of the middle and arrives left of it.
 * @type {(layer: SVGSVGElement, pairs: [Element, Element][]) => void}
 */
export function drawArrows(layer, pairs) {
  const origin = layer.getBoundingClientRect();
  /** @type {(box: Element, shift: number) => number[]} */
  const topOf = (box, shift) => {
    const r = box.getBoundingClientRect();
    return [r.left + r.width / 2 + shift - origin.left, r.top - origin.top];
  };
  while (layer.children.length > pairs.length) layer.lastChild?.remove();
  pairs.forEach(([from, to], i) => {
    const [x1, y1] = topOf(from, 14);
    const [x2, y2] = topOf(to, -14);
    const rise = Math.min(46, 24 + Math.abs(x2 - x1) / 20) - (x2 < x1 ? 12 : 0);
    const arrow = layer.children[i] ?? layer.appendChild(document.createElementNS(svg, "path"));
    arrow.setAttribute("pathLength", "1");
    arrow.setAttribute("d", `M${x1},${y1} C${x1},${y1 - rise} ${x2},${y2 - rise - 8} ${x2},${y2 - 1} m-6,-7 l6,7 l5,-8`);
  });
}
