// @ts-check
// The path of the latest traced message, and the arrows that show it.

/** @typedef {{event: string, id?: string, node: string, peer?: string, from: string, to: string, client?: string}} Place */
/** @typedef {Place & {ack?: string, seq?: string, reason?: string}} Step */

import { asShown } from "./names.js";

const svg = "http://www.w3.org/2000/svg";
const MOST_PATHS = 100;
const RETRIED = ["unavailable", "timeout", "unknown"]; // the trace may have missed another attempt

/** Sorts steps by their messages. A late step of an earlier message does not make that message the latest one. */
export class Paths {
  /** @type {Path | null} */
  latest = null;
  /** @type {Map<string | undefined, Path>} by the id of the message */
  #recent = new Map();

  /** @param {Step} step */
  add(step) {
    const path = this.#recent.get(step.id) ?? (this.latest = new Path(step));
    this.#recent.set(step.id, path);
    if (this.#recent.size > MOST_PATHS) this.#recent.delete(this.#recent.keys().next().value);
    path.add(step);
  }
}

/**
 * What the steps of one message say about its way. A sender that gets no answer sends the message again at another node,
 * and a node that has hung may report the first attempt last. The path is that of the attempt that has succeeded.
 */
export class Path {
  /** @type {string | undefined} the sender's node; a trace of a recipient may not have it */
  origin;
  writer = ""; // of the store, if the message went through it
  outcome = "";
  /** @type {string | undefined} the node that has told the sender of a success */
  #acceptedAt;
  /** @type {Map<string, [string, string]>} */
  #hops = new Map();
  /** @type {Map<string, string>} their nodes, by id; without the sender, which gets a copy of a group's message */
  recipients = new Map();

  /** @param {Step} first */
  constructor(first) {
    this.from = first.from ?? "";
    this.to = first.to ?? "";
  }

  /** @param {Step} step */
  add({ event, node, peer = "", client = "", seq, reason }) {
    const isOfSender = event === "received" || event === "told" || event === "refused";
    if (isOfSender && this.#acceptedAt) return;
    if (event === "received") Object.assign(this, { origin: node, outcome: "" });
    if (event === "told" && (reason === "stored" || reason === "delivered")) this.origin = this.#acceptedAt = node;
    if (event === "sent" && !reason) this.#hops.set(`${node} ${peer}`, [node, peer]);
    if (event === "arrived") this.#hops.set(`${peer} ${node}`, [peer, node]);
    if (event === "arrived" && seq) this.writer = peer;
    if ((event === "queued" || event === "arrived") && client !== this.from) this.recipients.set(client, node);
    if (reason && ["told", "refused", "dropped"].includes(event)) this.outcome = RETRIED.includes(reason) ? `this attempt ended as ${reason}` : reason;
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
    return `${asShown(this.from)} to ${asShown(this.to)}: ${[way || noWay, outcome].filter(Boolean).join("; ")}.`;
  }
}

/** Makes the layer for the arrows. */
export function newArrows() {
  const layer = document.createElementNS(svg, "svg");
  layer.setAttribute("class", "arrows");
  layer.setAttribute("aria-hidden", "true"); // Path.text says the same
  return layer;
}

const CLEARANCE = 5; // pixels between an arrow and a box that it passes
const CORNER = 8;

/**
 * Draws an arrow from the top of one box to the top of another for each pair. The boxes stand in rows, with free space
 * above each row. Arrows in opposite directions do not meet, because each leaves right of the middle and arrives left of it.
 * @type {(layer: SVGSVGElement, pairs: [Element, Element][], boxes: Element[]) => void}
 */
export function drawArrows(layer, pairs, boxes) {
  const origin = layer.getBoundingClientRect();
  /** @type {(box: Element) => DOMRect} */
  const placeOf = (box) => {
    const r = box.getBoundingClientRect();
    return new DOMRect(r.x - origin.x, r.y - origin.y, r.width, r.height);
  };
  while (layer.children.length > pairs.length) layer.lastChild?.remove();
  pairs.forEach((pair, i) => {
    const [from, to] = pair.map(placeOf);
    const start = { x: from.x + from.width / 2 + 14, y: from.y };
    const end = { x: to.x + to.width / 2 - 14, y: to.y - 1 };
    const arrow = layer.children[i] ?? layer.appendChild(document.createElementNS(svg, "path"));
    arrow.setAttribute("pathLength", "1");
    arrow.setAttribute("d", `${Math.abs(from.y - to.y) < 1 ? arc(start, end) : detour(start, end, boxes.map(placeOf))} m-6,-7 l6,7 l5,-8`);
  });
}

/** @typedef {{x: number, y: number}} Point */

/** The way within a row. It stays below the row above. @type {(a: Point, b: Point) => string} */
function arc(a, b) {
  const rise = Math.min(40, 24 + Math.abs(b.x - a.x) / 20) - (b.x < a.x ? 12 : 0);
  return `M${a.x},${a.y} C${a.x},${a.y - rise} ${b.x},${b.y - rise - 8} ${b.x},${b.y}`;
}

/**
 * The way to another row: above the first row, through the nearest gap beside the boxes, and above the other row.
 * The outer edges of the boxes always offer such a gap.
 * @type {(a: Point, b: Point, boxes: DOMRect[]) => string}
 */
function detour(a, b, boxes) {
  const [y1, y2] = [a.y - 14, b.y - 24];
  const between = boxes.filter((r) => r.bottom > Math.min(y1, y2) && r.top < Math.max(y1, y2));
  const length = (/** @type {number} */ x) => Math.abs(x - a.x) + Math.abs(x - b.x);
  const [x] = between
    .flatMap((r) => [r.left - CLEARANCE, r.right + CLEARANCE])
    .filter((gap) => between.every((r) => gap < r.left - 1 || gap > r.right + 1))
    .sort((one, other) => length(one) - length(other));
  const points = [a, { x: a.x, y: y1 }, { x, y: y1 }, { x, y: y2 }, { x: b.x, y: y2 }, b];
  /** The point where a corner's curve meets the side to a neighbour. @type {(corner: Point, neighbour: Point) => string} */
  const beside = (corner, neighbour) => {
    const [dx, dy] = [neighbour.x - corner.x, neighbour.y - corner.y];
    const part = Math.min(0.5, CORNER / Math.hypot(dx, dy));
    return `${corner.x + dx * part},${corner.y + dy * part}`;
  };
  const corners = points.slice(1, -1).map((p, i) => `L${beside(p, points[i])} Q${p.x},${p.y} ${beside(p, points[i + 2])}`);
  return `M${a.x},${a.y} ${corners.join(" ")} L${b.x},${b.y}`;
}
