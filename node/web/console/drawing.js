// @ts-check
// The drawing of the cluster: its nodes by zone, the ids that each owns, the path of a traced message, and the latest
// events. It reads only the table of the node that serves the page, and only between start and stop.

/** @import { NodeSample, Route } from "./events.js" */
/** @import { Step } from "./path.js" */
/** @import { Session } from "./tenants.js" */
/**
 * @typedef {object} Extension what the console or the page of "imctl dev" adds
 * @property {(nodes: NodeSample[]) => Promise<NodeSample[]>} [adjust] returns the nodes to draw
 * @property {string[]} [traced] ids and groups whose messages are drawn while nothing else is traced
 * @property {(card: HTMLElement, node: NodeSample) => void} [decorate]
 * @property {() => void} [beforeDrawing]
 * @property {(name: string, sessions: Session[]) => Promise<string | undefined>} [tenantOfName] undefined cancels a trace
 */
import { Events, idCount, keyOf } from "./events.js";
import { asShown, nameIn } from "./names.js";
import { Refusal, call, clock, element, listen, query, show, write } from "./page.js";
import { Paths, drawArrows, newArrows } from "./path.js";
import { findSessions, inTenant, tenantQuery } from "./tenants.js";

const maxIDs = 48; // with more, only a search shows ids
const usualPause = 500; // milliseconds between two samples
const failoverPause = 200;
const searchPause = 5_000; // before a search among many ids is repeated, because it reads the whole table
const tracePause = 2_000; // before a trace that has ended is started again

/** @type {(ms: number) => Promise<void>} */
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** @type {(parent: Element, tag: string, className: string, props?: object) => any} */
const part = (parent, tag, className, props = {}) =>
  parent.querySelector(`:scope > .${className}`) ?? parent.appendChild(element(tag, "", { className, ...props }));

export class Drawing {
  events = new Events();
  /** @type {NodeSample[]} */
  nodes = [];
  #paths = new Paths();
  /** @type {NodeSample[]} as the cluster has last reported them */
  #members = [];
  /** @type {Route[] | null} null if there are too many */
  #allRoutes = null;
  /** @type {Route[]} those that are drawn */
  #routes = [];
  #searched = { prefix: "", at: 0 };
  #searchNote = "";
  #staleNote = "";
  #mayTrace = false;
  /** @type {string | undefined} the only one whose ids are drawn */
  #tenant;
  #traced = { client: "", tenant: "" };
  #traceNote = "";
  /** @type {AbortController | null} */
  #running = null;
  #tracing = new AbortController();
  #wake = () => {};
  #frame = 0;
  #arrows = newArrows();
  #extension;
  #parts;

  /**
   * @param {HTMLElement} root
   * @param {Extension} extension
   */
  constructor(root, extension = {}) {
    this.#extension = extension;
    const canvas = part(root, "div", "canvas");
    const zones = part(canvas, "div", "zones");
    canvas.append(this.#arrows);
    const caption = part(root, "p", "caption");
    const form = part(root, "form", "find", { autocomplete: "off", autocapitalize: "off", spellcheck: false });
    const search = part(form, "input", "search", { type: "search", ariaLabel: "Find an id", placeholder: "Find an id" });
    const trace = part(form, "button", "quiet", { textContent: "Trace", title: "Draw the messages of this id or group" });
    const events = part(root, "ol", "events", { ariaLabel: "Events", ariaLive: "polite" });
    this.#parts = { zones, caption, search, trace, events };
    search.addEventListener("input", () => this.refresh());
    form.addEventListener("submit", (/** @type {Event} */ e) => {
      e.preventDefault();
      if (this.#mayTrace) this.#traceName(nameIn(search.value));
    });
    new ResizeObserver(() => this.#drawPath()).observe(canvas);
  }

  /** That of the latest traced message. */
  get path() {
    return this.#paths.latest;
  }

  /** @param {{mayTrace: boolean, tenant?: string}} options without a tenant, the ids of all are drawn */
  start({ mayTrace, tenant }) {
    if (this.#running) return;
    if (tenant !== this.#tenant) {
      this.#tenant = tenant;
      this.#routes = [];
      this.#searched.at = 0;
      this.trace(this.#traced.client, tenant ?? this.#traced.tenant);
    }
    this.#running = new AbortController();
    this.#mayTrace = mayTrace;
    this.#parts.trace.hidden = !mayTrace;
    this.#follow(this.#running.signal);
    this.trace(this.#traced.client, this.#traced.tenant);
  }

  stop() {
    this.#running?.abort();
    this.#running = null;
    this.#tracing.abort();
    this.events.interrupt();
  }

  /** Removes all of the cluster's data, because the next key may see less. */
  forget() {
    this.stop();
    this.events = new Events();
    this.nodes = this.#members = this.#routes = this.#allRoutes = [];
    this.#staleNote = "";
    this.trace("");
  }

  /** Takes the next sample now. */
  refresh() {
    this.#wake();
  }

  /** @param {AbortSignal} signal */
  async #follow(signal) {
    while (!signal.aborted) {
      const woken = new Promise((resolve) => (this.#wake = () => resolve(undefined)));
      await this.#sample(AbortSignal.any([signal, AbortSignal.timeout(5_000)])).catch(() => {}); // the page says why its node does not answer
      const nodes = (await this.#extension.adjust?.(this.#members)) ?? this.#members;
      if (signal.aborted) return;
      this.nodes = nodes;
      this.events.observe(nodes, this.#allRoutes, Date.now());
      this.draw();
      await Promise.race([woken, sleep(this.events.moving ? failoverPause : usualPause)]);
    }
  }

  /** The ids are read first, so a node that is still up has not lost them. @param {AbortSignal} signal */
  async #sample(signal) {
    const stats = await call("/v1/routes/stats", { signal });
    const table = stats.routes > maxIDs ? null : await call(query("/v1/routes", { limit: maxIDs + 1 }), { signal });
    /** @type {NodeSample[]} */
    const nodes = await call("/v1/nodes", { signal });
    const counts = new Map(Object.entries(stats.by_node));
    this.#members = nodes.map((n) => ({ ...n, ids: counts.get(n.name) ?? 0 })).sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
    this.#allRoutes = table && !table.next ? table.routes : null;
    this.#staleNote = stats.stale ? `This is the last known state: ${stats.stale.node} has no contact with a leader.` : "";
    await this.#search(signal);
    await this.#findOrigin(signal);
  }

  /** @param {AbortSignal} signal */
  async #search(signal) {
    const prefix = nameIn(this.#parts.search.value);
    const all = this.#allRoutes;
    if (!all && prefix && prefix === this.#searched.prefix && Date.now() - this.#searched.at < searchPause) return;
    this.#searched = { prefix, at: Date.now() };
    const known = all?.filter((r) => r.client.startsWith(prefix) && r.tenant === (this.#tenant ?? r.tenant)) ?? [];
    const page = all || !prefix ? { routes: known } : await call(tenantQuery("/v1/routes", { prefix, limit: maxIDs }, this.#tenant), { signal });
    this.#routes = page.routes.sort((/** @type {Route} */ a, /** @type {Route} */ b) => a.client.localeCompare(b.client));
    const where = this.#tenant === undefined ? "" : ` ${inTenant(this.#tenant)}`;
    this.#searchNote = where && `The counts are of all tenants, and the ids are those${where}.`;
    if (page.next) this.#searchNote = `More than ${maxIDs} ids${where} begin like this.`;
    else if (prefix && page.routes.length === 0) this.#searchNote = `No id${where} begins like this.`;
  }

  /**
   * The trace of a recipient follows a stored message only from the store on. Its way there begins at the sender's owner.
   * @param {AbortSignal} signal
   */
  async #findOrigin(signal) {
    const { path } = this;
    if (!path?.writer || path.origin !== undefined) return;
    path.origin = ""; // one look-up, because a later login says nothing about this message
    const route = await call(query("/v1/route", { client: path.from, tenant: this.#traced.tenant, consistency: "local" }), { signal });
    path.origin ||= route.node;
  }

  /** Traces a name that the user has typed, in the chosen tenant or in the one where that id is connected. @param {string} name */
  async #traceName(name) {
    try {
      if (!name || this.#tenant !== undefined) return this.trace(name, this.#tenant);
      const sessions = await findSessions(name);
      const tenant = this.#extension.tenantOfName ? await this.#extension.tenantOfName(name, sessions) : (sessions[0]?.tenant ?? "");
      if (tenant !== undefined) this.trace(name, tenant);
    } catch (err) {
      this.trace();
      this.#traceNote = /** @type {Refusal} */ (err).message;
      this.draw();
    }
  }

  /** Draws the messages from and to an id or a group. An empty name ends that. */
  trace(client = "", tenant = "") {
    const names = client ? [client] : (this.#extension.traced ?? []);
    this.#tracing.abort();
    this.#tracing = new AbortController();
    if (client !== this.#traced.client || tenant !== this.#traced.tenant) this.#paths = new Paths();
    this.#traced = { client, tenant };
    this.#traceNote = names.length > 0 ? `Tracing ${names.map(asShown).join(" and ")}${client && ` ${inTenant(tenant)}`}. The next message is drawn here.` : "";
    this.draw();
    for (const name of names) this.#followTrace(name, names.filter((other) => other !== name), this.#tracing.signal);
  }

  /** @type {(client: string, others: string[], signal: AbortSignal) => Promise<void>} a message to one of the others is left to that trace */
  async #followTrace(client, others, signal) {
    while (this.#running && !signal.aborted) {
      try {
        const path = query("/v1/trace", { client, tenant: this.#traced.tenant });
        await listen(path, signal, (/** @type {Step} */ step) => others.includes(step.to) || this.#addStep(step));
      } catch (err) {
        if (err instanceof Refusal && err.status < 500) {
          this.#traceNote = err.message;
          return this.draw();
        }
      }
      await sleep(tracePause);
    }
  }

  /** @param {Step} step */
  #addStep(step) {
    const isSignal = !this.#traced.client && step.ack === "none" && !step.seq; // such as "ann is typing"
    if (!step.id || isSignal) return;
    const former = this.path;
    this.#paths.add(step);
    if (this.path !== former) this.#arrows.replaceChildren(); // so that they are animated again
    cancelAnimationFrame(this.#frame); // the steps of one frame cost one drawing
    this.#frame = requestAnimationFrame(() => this.draw());
  }

  draw() {
    this.#extension.beforeDrawing?.();
    const nodes = this.nodes;
    const zones = [...new Set(nodes.map((n) => n.zone ?? ""))].sort();
    show(this.#parts.zones, "div", zones, (/** @type {string} */ zone) => zone, (/** @type {HTMLElement} */ box, /** @type {string} */ zone) => {
      box.className = "zone";
      write(part(box, "h3", "zone-name"), zone ? `Zone ${zone}` : zones.length > 1 ? "No zone" : "");
      show(part(box, "ul", "cards"), "li", nodes.filter((n) => (n.zone ?? "") === zone), (/** @type {NodeSample} */ n) => n.name, this.#drawNode);
    });
    show(this.#parts.events, "li", this.events.lines, (/** @type {{key: string}} */ line) => line.key, drawEvent);
    this.#drawPath();
  }

  /** @type {(card: HTMLElement, n: NodeSample) => void} */
  #drawNode = (card, n) => {
    card.dataset.state = n.state;
    const head = part(card, "p", "node-head");
    write(part(head, "b", "node-name"), n.name);
    write(part(head, "span", "leader"), n.leader ? "leader" : "");
    write(part(card, "p", "node-state"), `${n.state} · ${idCount(n.ids)}`);
    const routes = this.#routes.filter((r) => r.node === n.name);
    show(part(card, "div", "ids"), "button", routes, keyOf, this.#drawID);
    this.#extension.decorate?.(card, n);
  };

  /** @type {(button: HTMLButtonElement, r: Route) => void} */
  #drawID = (button, { client, tenant = "" }) => {
    const traced = client === this.#traced.client && tenant === this.#traced.tenant;
    const isNew = !button.firstChild;
    write(button, asShown(tenant && this.#tenant === undefined ? `${tenant}:${client}` : client));
    button.title = [client, tenant && `in ${tenant}`, this.#mayTrace && "(trace its messages)"].filter(Boolean).join(" ");
    button.disabled = !this.#mayTrace;
    button.ariaPressed = String(traced);
    button.classList.toggle("on-path", tenant === this.#traced.tenant && (this.path?.from === client || Boolean(this.path?.recipients.has(client))));
    if (isNew) button.addEventListener("click", () => (button.ariaPressed === "true" ? this.trace() : this.trace(client, tenant)));
  };

  #drawPath() {
    const cards = new Map([...this.#parts.zones.querySelectorAll(".cards > li")].map((card) => [card.dataset.key, card]));
    const hops = (this.path?.hops ?? []).filter((hop) => hop.every((name) => cards.has(name)));
    drawArrows(this.#arrows, hops.map(([from, to]) => [cards.get(from), cards.get(to)]), [...cards.values()]);
    write(this.#parts.caption, [this.#staleNote, this.#searchNote, this.path?.text ?? this.#traceNote].filter(Boolean).join(" "));
  }
}

/** @type {(li: HTMLElement, line: {at: number, text: string}) => void} */
function drawEvent(li, { at, text }) {
  write(part(li, "time", "when"), clock(at));
  write(part(li, "span", "what"), text);
}
