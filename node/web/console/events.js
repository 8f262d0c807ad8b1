// @ts-check
// The list of what happened to nodes while the page was open. It compares the numbers of ids on each node, so a
// failover of 100,000 ids costs as little as one of two. Ids that log in or out meanwhile are part of these numbers.

/** @typedef {{name: string, state: string, incarnation: string, leader: boolean, voter?: boolean, zone?: string, ids: number}} NodeSample */
/** @typedef {{key: string, at: number, text: string}} Line */
/**
 * @typedef {object} Failover the ids of one or more nodes on their way to others
 * @property {Line} line
 * @property {Map<string, string>} sources the nodes that lose their ids, each with the reason
 * @property {Map<string, NodeSample>} before all nodes at the beginning
 * @property {number} moved ids that have arrived
 * @property {number} lastMove when the latest ones were seen
 */
import { number } from "./page.js";

const maxLines = 6;
const maxTargets = 6; // nodes that a line names
const maxQuiet = 45_000; // milliseconds after which no more ids are expected

/** @type {Record<string, string>} */
const reasons = { down: "was declared down", draining: "began to drain", removing: "is being removed", stopped: "stopped", paused: "was paused" };

const serves = (/** @type {NodeSample} */ n) => n.state === "up" || n.state === "unreachable";
export const idCount = (/** @type {number} */ n) => `${number(n)} ${n === 1 ? "id" : "ids"}`;

export class Events {
  /** @type {Line[]} the latest one first */
  lines = [];
  /** @type {Map<string, NodeSample>} */
  #last = new Map();
  #lastAt = 0;
  /** @type {Failover | null} */
  #failover = null;
  #count = 0;

  get moving() {
    return this.#failover !== null;
  }

  /** Forgets the last sample, because the next one may come much later. */
  interrupt() {
    this.#last = new Map();
    this.#failover = null;
  }

  /** @type {(nodes: NodeSample[], at: number) => void} */
  observe(nodes, at) {
    const now = new Map(nodes.map((n) => [n.name, n]));
    for (const name of this.#last.size > 0 ? new Set([...this.#last.keys(), ...now.keys()]) : []) {
      const [was, n] = [this.#last.get(name), now.get(name)];
      if (!was) this.#add(`${name} joined.`);
      else if (!n) this.#add(`${name} left the cluster.`);
      else if (!serves(was) && n.state === "up") this.#add(`${name} takes clients.`);
      else if (serves(was) && serves(n) && was.incarnation !== n.incarnation) this.#begin(name, "restarted", this.#last);
      else if (n.state !== was.state && reasons[n.state] && (serves(was) || was.ids > 0)) {
        // If the node has gained ids, the last sample is older than their logins, and none of them has moved yet.
        this.#begin(name, reasons[n.state], n.ids > was.ids ? now : this.#last);
      }
    }
    this.#last = now;
    this.#lastAt = at;
    if (this.#failover) this.#measure(this.#failover, at);
  }

  /** An event has happened since the last sample, so its time is that sample's. @type {(text: string) => Line} */
  #add(text) {
    this.lines = [{ key: String(this.#count++), at: this.#lastAt, text }, ...this.lines.slice(0, maxLines - 1)];
    return this.lines[0];
  }

  /**
   * Nodes that fail together share a line, because their ids cannot be told apart.
   * @type {(name: string, reason: string, before: Map<string, NodeSample>) => void}
   */
  #begin(name, reason, before) {
    this.#failover ??= { line: this.#add(""), sources: new Map(), before, moved: 0, lastMove: this.#lastAt };
    if (!this.#failover.sources.has(name)) this.#failover.sources.set(name, reason);
  }

  /** @type {(f: Failover, at: number) => void} */
  #measure(f, at) {
    const nodes = [...this.#last.values()];
    const isSame = (/** @type {NodeSample} */ n) => f.before.get(n.name)?.incarnation === n.incarnation;
    const gains = nodes
      .map((n) => ({ name: n.name, ids: n.ids - (isSame(n) ? (f.before.get(n.name)?.ids ?? 0) : 0) }))
      .filter((gain) => gain.ids > 0)
      .sort((a, b) => b.ids - a.ids);
    const moved = gains.reduce((sum, gain) => sum + gain.ids, 0);
    if (moved > f.moved) Object.assign(f, { moved, lastMove: at });
    const owned = [...f.sources.keys()].reduce((sum, name) => sum + (f.before.get(name)?.ids ?? 0), 0);
    const allBack = nodes.filter((n) => f.sources.has(n.name) && n.state === "up" && isSame(n)).length === f.sources.size;
    const over = moved >= owned || allBack || at - f.lastMove > maxQuiet;

    let outcome = `${moved < owned ? `${number(moved)} of ${idCount(owned)}` : idCount(moved)} moved ${where(gains, f.lastMove - f.line.at)}`;
    if (moved === 0 || owned === 0) outcome = over ? "No id moved" : `${idCount(owned)} must move`;
    f.line.text = `${[...f.sources].map((source) => source.join(" ")).join(" and ")}. ${outcome}${over ? "." : "…"}`;
    if (over) this.#failover = null;
  }
}

/** @type {(gains: {name: string, ids: number}[], ms: number) => string} */
function where(gains, ms) {
  const time = `within ${(ms / 1000).toFixed(1)} s`;
  if (gains.length === 1) return `to ${gains[0].name} ${time}`;
  const targets = gains.slice(0, maxTargets).map((gain) => `${number(gain.ids)} to ${gain.name}`);
  return `${time}: ${targets.join(", ")}${gains.length > maxTargets ? ", and the rest to other nodes" : ""}`;
}
