// @ts-check
// The list of what happened to nodes while the page was open. It follows each id of a node that fails. If there are too
// many ids to list, it only says how many each node has added, which includes other logins and logouts.

/** @typedef {{client: string, tenant?: string, node: string, incarnation: string, epoch: string}} Route */
/** @typedef {{name: string, state: string, incarnation: string, leader: boolean, voter?: boolean, zone?: string, ids: number}} NodeSample */
/** @typedef {{key: string, at: number, text: string}} Line */
/**
 * @typedef {object} Failover the ids of one or more nodes on their way to others
 * @property {Line} line
 * @property {Map<string, string>} sources the nodes that lose their ids, each with the reason
 * @property {Map<string, NodeSample>} before all nodes at the beginning
 * @property {Map<string, Route> | null} lost the routes that the sources had, by keyOf; null if there are too many
 * @property {number} moved ids that have arrived
 * @property {number} lastMove when the latest ones were seen
 * @property {number} quietSince the last move, or the last time that the cluster had no leader and no id could move
 * @property {string} places where the ids are that have arrived
 * @property {boolean} [over] the line is complete, and only changes if its ids move on
 */
import { number } from "./page.js";

const maxLines = 6;
const maxTargets = 6; // nodes that a line names
const maxQuiet = 45_000; // milliseconds after which no more ids are expected
const settling = 15_000; // milliseconds for which a complete line still follows its ids

/** @type {Record<string, string>} */
const reasons = { down: "was declared down", draining: "began to drain", removing: "is being removed", stopped: "stopped", paused: "was paused" };

const serves = (/** @type {NodeSample} */ n) => n.state === "up" || n.state === "unreachable";
export const keyOf = (/** @type {Route} */ r) => `${r.tenant ?? ""} ${r.client}`;
export const idCount = (/** @type {number} */ n) => `${number(n)} ${n === 1 ? "id" : "ids"}`;

export class Events {
  /** @type {Line[]} the latest one first */
  lines = [];
  /** @type {Map<string, NodeSample>} */
  #last = new Map();
  /** @type {Route[] | null} */
  #lastRoutes = null;
  #lastAt = 0;
  /** @type {Failover | null} */
  #failover = null;
  #count = 0;

  get moving() {
    return this.#failover !== null && !this.#failover.over;
  }

  /** Forgets the last sample, because the next one may come much later. */
  interrupt() {
    this.#last = new Map();
    this.#failover = null;
  }

  /** @type {(nodes: NodeSample[], routes: Route[] | null, at: number) => void} routes are all of them, or null */
  observe(nodes, routes, at) {
    const now = new Map(nodes.map((n) => [n.name, n]));
    for (const name of this.#last.size > 0 ? new Set([...this.#last.keys(), ...now.keys()]) : []) {
      const [was, n] = [this.#last.get(name), now.get(name)];
      if (!was) this.#add(`${name} joined.`);
      else if (!n) this.#add(`${name} left the cluster.`);
      else if (!serves(was) && n.state === "up") this.#add(`${name} takes clients.`);
      else if (was.state !== "draining" && !serves(was) && n.state === "draining") this.#add(`${name} is back, and still draining.`);
      else if (serves(was) && serves(n) && was.incarnation !== n.incarnation) this.#begin(was, "restarted", this.#last, routes);
      else if (was.state === "draining" && n.state === "draining" && was.incarnation !== n.incarnation) this.#add(`${name} restarted.`);
      else if (n.state !== was.state && reasons[n.state]) this.#lose(was, n, now, routes);
    }
    this.#last = now;
    this.#lastRoutes = routes;
    this.#lastAt = at;
    if (this.#failover) this.#measure(this.#failover, at);
  }

  /**
   * Reports a node that stops serving. One that did not serve before, such as a drained one, may have no ids to follow.
   * @type {(was: NodeSample, n: NodeSample, now: Map<string, NodeSample>, routes: Route[] | null) => void}
   */
  #lose(was, n, now, routes) {
    const isFollowed = this.moving && this.#failover?.sources.has(n.name);
    if (!isFollowed && (serves(was) || was.ids > 0)) {
      // If the node has gained ids, the last sample is older than their logins, and none of them has moved yet.
      this.#begin(was, reasons[n.state], n.ids > was.ids ? now : this.#last, routes);
    } else if (was.state === "draining" || n.state === "stopped" || n.state === "paused") {
      this.#add(`${n.name} ${reasons[n.state]}.`);
    }
  }

  /** An event has happened since the last sample, so its time is that sample's. @type {(text: string) => Line} */
  #add(text) {
    this.lines = [{ key: String(this.#count++), at: this.#lastAt, text }, ...this.lines.slice(0, maxLines - 1)];
    return this.lines[0];
  }

  /**
   * Nodes that fail together share a line, because numbers of ids cannot be told apart.
   * @type {(source: NodeSample, reason: string, before: Map<string, NodeSample>, routes: Route[] | null) => void}
   */
  #begin({ name, incarnation }, reason, before, routes) {
    if (!this.moving) this.#failover = null;
    const at = this.#lastAt;
    const f = (this.#failover ??= { line: this.#add(""), sources: new Map(), before, lost: new Map(), moved: 0, lastMove: at, quietSince: at, places: "" });
    if (f.sources.has(name)) return;
    f.sources.set(name, reason);
    if (!this.#lastRoutes) f.lost = null;
    for (const r of [...(this.#lastRoutes ?? []), ...(routes ?? [])]) if (r.node === name && r.incarnation === incarnation) f.lost?.set(keyOf(r), r);
  }

  /**
   * After an outage, a login that its client has given up can still be committed. The id is then at that node for a
   * moment, and ends up at another one. So a complete line follows its ids for a while.
   * @type {(f: Failover, at: number) => void}
   */
  #measure(f, at) {
    if (!this.#lastRoutes) f.lost = null;
    if (f.over && !f.lost) return void (this.#failover = null);
    const nodes = [...this.#last.values()];
    const isSame = (/** @type {NodeSample} */ n) => f.before.get(n.name)?.incarnation === n.incarnation;
    const arrived = this.#lastRoutes?.filter((r) => hasMoved(f.lost?.get(keyOf(r)), r)) ?? [];
    const arrivedAt = (/** @type {NodeSample} */ n) => arrived.filter((r) => r.node === n.name).length;
    const addedAt = (/** @type {NodeSample} */ n) => n.ids - (isSame(n) ? (f.before.get(n.name)?.ids ?? 0) : 0);
    const gains = nodes
      .map((n) => ({ name: n.name, ids: f.lost ? arrivedAt(n) : addedAt(n) }))
      .filter((gain) => gain.ids > 0)
      .sort((a, b) => b.ids - a.ids);
    const moved = gains.reduce((sum, gain) => sum + gain.ids, 0);
    const owned = f.lost?.size ?? [...f.sources.keys()].reduce((sum, name) => sum + (f.before.get(name)?.ids ?? 0), 0);
    const places = arrived.map((r) => `${keyOf(r)}@${r.node}`).sort().join("\n");
    if (moved > f.moved || (moved === f.moved && places !== f.places)) Object.assign(f, { moved, places, lastMove: at, quietSince: at });
    if (!nodes.some((n) => n.leader)) f.quietSince = at;
    if (f.over && at - f.quietSince > (moved < f.moved ? maxQuiet : settling)) this.#failover = null;
    if (f.over && moved < f.moved) return; // an id has logged out, or is between two nodes
    const allBack = nodes.filter((n) => f.sources.has(n.name) && n.state === "up" && isSame(n)).length === f.sources.size;
    f.over ||= moved >= owned || allBack || at - f.quietSince > maxQuiet;

    const returned = f.lost && moved > 0 && arrived.every((r) => r.node === f.lost?.get(keyOf(r))?.node);
    const verb = returned ? "returned" : f.lost ? "moved" : "added";
    let outcome = `${moved < owned ? `${number(moved)} of ${idCount(owned)}` : idCount(moved)} ${verb} ${where(gains, f.lastMove - f.line.at)}`;
    if (moved === 0 || owned === 0) outcome = f.over ? `No id ${verb}` : `${idCount(owned)} must move`;
    f.line.text = `${[...f.sources].map((source) => source.join(" ")).join(" and ")}. ${outcome}${f.over ? "." : "…"}`;
  }
}

/** @type {(former: Route | undefined, now: Route) => boolean} */
const hasMoved = (former, now) => former !== undefined && BigInt(now.epoch) > BigInt(former.epoch);

/** @type {(gains: {name: string, ids: number}[], ms: number) => string} */
function where(gains, ms) {
  const time = `within ${(ms / 1000).toFixed(1)} s`;
  if (gains.length === 1) return `to ${gains[0].name} ${time}`;
  const targets = gains.slice(0, maxTargets).map((gain) => `${number(gain.ids)} to ${gain.name}`);
  return `${time}: ${targets.join(", ")}${gains.length > maxTargets ? ", and the rest to other nodes" : ""}`;
}
