// What all views share: elements, numbers, calls of the admin API, and questions before changes.

import { asShown, nameIn } from "./names.js";

/** @type {(id: string) => HTMLElement} */
export const $ = (id) => document.getElementById(id);

/** @type {(id: string) => HTMLInputElement} */
export const field = $;

/** The name that was typed into a field. @type {(id: string) => string} */
export const nameOf = (id) => nameIn(field(id).value);

/** @type {() => Record<string, string>} */
export const addressParams = () => Object.fromEntries(new URLSearchParams(location.hash.slice(1)));

/**
 * The address of a view. Empty parameters are left out. An address without a tenant means all tenants, so the default
 * tenant stays in it once the user has chosen a tenant.
 */
export function address(params) {
  const given = ([name, value]) => value || (name === "tenant" && value === "" && "tenant" in addressParams());
  return `#${new URLSearchParams(Object.entries(params).filter(given))}`;
}

/** The link of a row, which shows a name. It is made once, so that it survives a refresh while it is being clicked. */
export const rowLink = (row, name, href) => row.querySelector("a") ?? element("a", asShown(name), { href, title: name });

/** Likewise the button of a row. */
export function rowButton(row, text, clicked) {
  const button = row.querySelector("button") ?? element("button", text, { type: "button", className: "quiet" });
  button.onclick = clicked;
  return button;
}

/** Names the nodes whose part is missing from an answer, after a note. */
export const withSilent = (note, errors = []) =>
  [note, errors.length > 0 && `without ${errors.map((e) => e.node).join(", ")}: ${errors[0].error}`].filter(Boolean).join("; ");

/** Sets a text only if it changed, so that a selection survives. */
export function write(e, text) {
  if (e.textContent !== String(text)) e.textContent = text;
}

export function element(tag, text = "", props = {}) {
  const e = Object.assign(document.createElement(tag), props);
  if (text !== "") e.textContent = text;
  return e;
}

// show makes the children of a list show items. Children of items that stay are used again, so
// focus and selection survive.
export function show(list, tag, items, keyOf, fill) {
  const wanted = new Set(items.map(keyOf));
  const old = new Map();
  list.classList.toggle("none", items.length === 0); // unlike a list that is not loaded yet
  for (const e of [...list.children]) {
    if (wanted.has(e.dataset.key)) old.set(e.dataset.key, e);
    else e.remove();
  }
  items.forEach((item, i) => {
    const e = old.get(keyOf(item)) ?? element(tag);
    e.dataset.key = keyOf(item);
    fill(e, item);
    if (list.children[i] !== e) list.insertBefore(e, list.children[i] ?? null);
  });
}

/** Fills a row. Each cell is a text or an element; labels are shown on narrow screens. */
export function cells(row, values, labels = [], tag = "td") {
  while (row.children.length < values.length) row.append(element(tag));
  values.forEach((v, i) => {
    const cell = row.children[i];
    if (labels[i]) cell.dataset.label = labels[i];
    if (!(v instanceof Node)) write(cell, v);
    else if (cell.firstChild !== v) cell.replaceChildren(v);
  });
}

/** Fills a list of names and values, each perhaps with a mark for its colour and an address. Empty values are left out. */
export function facts(dl, all) {
  const given = all.filter(([, v]) => v !== "" && v !== undefined);
  show(dl, "div", given, ([name]) => name, (e, [name, value, kind, href]) => {
    if (!e.firstChild) e.append(element("dt", name), element("dd"));
    const link = href && (e.querySelector("a") ?? e.lastChild.appendChild(element("a")));
    if (link) link.href = href;
    write(link || e.lastChild, value);
    e.dataset.kind = kind ?? "";
  });
}

/** Splits a text of the API into plain parts and commands, which stand between backticks. Other backticks may be part of a name. */
export const withCode = (text) => text.split(/`((?:imctl|--)[^`]*)`/).map((part, i) => (i % 2 ? element("code", part) : part));

export const number = (n) => Math.round(n).toLocaleString("en");

export const plural = (n, noun) => `${number(n)} ${noun}${n === 1 ? "" : "s"}`;

/** Lists the first few of some names. */
export const someOf = (names, most = 5) =>
  names.slice(0, most).map(asShown).join(", ") + (names.length > most ? ` and ${number(names.length - most)} more` : "");

export function bytes(n) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let i = 0;
  for (n = Number(n); n >= 1024 && i < units.length - 1; i++) n /= 1024;
  return `${n < 10 && i ? n.toFixed(1) : Math.round(n)} ${units[i]}`;
}

export function span(seconds) {
  const s = Math.max(0, Math.round(seconds));
  if (s < 60) return `${s} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min`;
  if (s < 86400) return `${Math.floor(s / 3600)} h ${Math.floor((s % 3600) / 60)} min`;
  return `${Math.floor(s / 86400)} d ${Math.floor((s % 86400) / 3600)} h`;
}

export const age = (date) => span((Date.now() - Date.parse(date)) / 1000);
export const fromNow = (date) => (Date.parse(date) > Date.now() ? `in ${span((Date.parse(date) - Date.now()) / 1000)}` : `${age(date)} ago`);

export const clock = (date) => new Date(date).toLocaleTimeString("en-GB");
export const moment = (date) => new Date(date).toLocaleString("sv-SE"); // 2027-01-31 14:05:09

// ---- the admin API ------------------------------------------------------------------------------

const stored = "imroute.token";
const maxSilence = 15_000; // milliseconds: three heartbeats
const quorumPause = 1_000; // between two checks while a call waits
export const token = () => sessionStorage.getItem(stored) ?? "";
export const remember = (t) => (t ? sessionStorage.setItem(stored, t) : sessionStorage.removeItem(stored));

/**
 * An answer that refuses a call. Without an answer, fetch throws errors of its own. The message keeps its case, because
 * it may begin with an id.
 */
export class Refusal extends Error {
  /** @type {boolean} the page has given the call up, because the cluster had no majority */
  noMajority = false;

  /** @param {number} status @param {{message?: string, hint?: string, reason?: string}} [error] */
  constructor(status, { message, hint, reason } = {}) {
    super([message ?? `the node answers ${status}`, hint].filter(Boolean).join("; "));
    this.status = status;
    this.reason = reason;
  }
}

export async function open(path, { method = "GET", body, signal } = {}) {
  // For other characters, fetch throws the same error as for a node that does not answer.
  if (!/^[!-~]*$/.test(token())) throw new Refusal(401, { message: "a key has only ASCII letters, digits and punctuation." });
  const headers = token() ? { Authorization: `Bearer ${token()}` } : {};
  const [escaped] = path.split("?");
  const dots = escaped.split("/").find((name) => name === "." || name === "..");
  // A browser resolves these in a path, however they are escaped, and would ask for something else.
  if (dots) throw new Refusal(400, { message: `a browser cannot ask for the name "${dots}"`, hint: "use `imctl` for it" });
  if (escaped.includes("%2F")) headers["Imroute-Path"] = escaped; // a proxy may decode the path
  // Relative to the page, which a proxy may serve under a prefix.
  const r = await fetch(`.${path}`, { method, headers, signal, body: body && JSON.stringify(body) });
  if (r.ok) return r;
  const answer = await r.json().catch(() => ({}));
  // A client without a route.
  if (r.status === 404 && answer.found === false) return new Response(JSON.stringify(answer));
  throw new Refusal(r.status, answer.error);
}

/**
 * Calls the API. A node lets a call that needs a quorum, as all changes do, wait for one. Such a call fails here as
 * soon as the node reports that there is none.
 * @param {string} path
 * @param {{method?: string, body?: unknown, signal?: AbortSignal, needsQuorum?: boolean}} [options]
 */
export async function call(path, { signal = AbortSignal.timeout(15_000), method = "GET", body, needsQuorum = method !== "GET" } = {}) {
  const waiting = new AbortController();
  const hint = `start the missing nodes${method === "GET" ? "" : ", and then check whether the change took effect"}.`;
  const giveUp = () => waiting.abort(Object.assign(new Refusal(503, { message: "the cluster had no majority", hint }), { noMajority: true }));
  if (needsQuorum) quorumIsLost(waiting.signal).then((lost) => lost && giveUp());
  try {
    return await (await open(path, { method, body, signal: AbortSignal.any([signal, waiting.signal]) })).json();
  } finally {
    waiting.abort();
  }
}

/** @type {(signal: AbortSignal) => Promise<boolean>} false after the signal, or if the key may not ask */
async function quorumIsLost(signal) {
  for (;;) {
    const health = await nextHealth(signal);
    if (!health || health === "no_quorum") return Boolean(health);
  }
}

/** Asks for the cluster's health after a pause. The result is empty if there is no answer. */
async function nextHealth(signal) {
  await new Promise((resolve) => setTimeout(resolve, quorumPause));
  return call("/v1/cluster", { signal }).then((cluster) => cluster.health, () => "");
}

/** Calls hear for each event of a stream: one in each line. Throws when heartbeats stay away. */
export async function listen(path, signal, hear) {
  const silence = new AbortController();
  let timer = setTimeout(() => silence.abort(), maxSilence);
  const stream = await open(path, { signal: AbortSignal.any([signal, silence.signal]) });
  let rest = "";
  for await (const part of stream.body.pipeThrough(new TextDecoderStream())) {
    clearTimeout(timer);
    timer = setTimeout(() => silence.abort(), maxSilence);
    const lines = (rest + part).split("\n");
    rest = lines.pop();
    for (const line of lines) await hear(JSON.parse(line));
  }
}

/** Adds parameters to a path. Empty ones are left out. */
export const query = (path, params) => `${path}?${new URLSearchParams(Object.entries(params).filter(([, v]) => v))}`;

/** Escapes a name for a path. A browser would remove "." and ".." however they are escaped, so the API takes them after "=". */
export const segment = (/** @type {string} */ name) => (name === "." || name === ".." ? `=${name}` : encodeURIComponent(name));

// ---- changes ------------------------------------------------------------------------------------

let saidTimer = 0;
let saidCount = 0; // identifies the text that is shown

/** Shows the outcome of a change for some seconds. */
export function say(text, bad = false) {
  saidCount++;
  $("said").replaceChildren(...withCode(text));
  $("said").classList.toggle("bad", bad);
  $("said").hidden = false;
  clearTimeout(saidTimer);
  saidTimer = setTimeout(() => ($("said").hidden = true), bad ? 20_000 : 6_000);
}

const whyFailed = (err) => (err instanceof Refusal ? `Failed: ${err.message}` : "The node did not answer. Check whether the change took effect before you retry it.");

/** Shows why a change has failed. If the cluster had no majority, the text is replaced when the majority returns. */
export async function sayFailure(err, text = whyFailed(err)) {
  say(text, true);
  const mine = saidCount;
  for (let lost = err.noMajority; mine === saidCount && !$("said").hidden; ) {
    const health = await nextHealth();
    lost ||= health === "no_quorum";
    if (!lost || mine !== saidCount) return;
    if (health === "ok" || health === "degraded") say("The cluster has a majority again. Check whether the change took effect.");
  }
}

/** Makes a change and shows its outcome. done turns the answer into a text. */
export async function change(path, options, done) {
  try {
    say(done(await call(path, options)));
  } catch (err) {
    sayFailure(err);
  }
}

/** Asks before a change. yes gets the chosen duration in seconds and the reason. */
export function ask({ title, text, button, why = false, ttl = false }, yes) {
  if ($("ask").open) return; // a question that waited for a lookup must not replace the one that the user is answering
  write($("ask-title"), title);
  write($("ask-text"), text);
  write($("ask-yes"), button);
  $("ask-why").hidden = !why;
  $("ask-for").hidden = !ttl;
  $("answer").reset();
  $("answer").onsubmit = (e) => {
    e.preventDefault();
    $("ask").close();
    yes({ ttl_seconds: Number($("ask-ttl").value), reason: $("ask-reason").value });
  };
  $("ask").showModal();
}
$("ask-no")?.addEventListener("click", () => $("ask").close());

/** Shows the dialog NAME, whose form NAME-form makes a change. */
export function openForm(name) {
  $(`${name}-refused`).hidden = true;
  $(name).showModal();
}

/**
 * Calls act when the form of the dialog NAME is submitted, and then closes the dialog. If act fails, the
 * dialog stays open with its input, and says why.
 * @param {string} name
 * @param {() => Promise<void>} act
 */
export function submitted(name, act) {
  $(`${name}-no`).addEventListener("click", () => $(name).close());
  $(`${name}-form`).addEventListener("submit", async (e) => {
    e.preventDefault();
    $(`${name}-refused`).hidden = true;
    $(`${name}-yes`).disabled = true;
    try {
      await act();
      $(name).close();
    } catch (err) {
      $(`${name}-refused`).replaceChildren(...withCode(whyFailed(err)));
      $(`${name}-refused`).hidden = false;
    }
    $(`${name}-yes`).disabled = false;
  });
}
