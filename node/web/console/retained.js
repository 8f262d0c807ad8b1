// @ts-check
// The retained messages as a tree. Only the open branches are in the page.

import { may } from "./caller.js";
import { asShown } from "./names.js";
import { $, Refusal, ask, bytes, call, change, clock, element, facts, moment, number, query, show, write } from "./page.js";
import { openPublish } from "./publish.js";
import { inTenant } from "./tenants.js";
import { entriesOf, filterOfBranch, isBranch } from "./topics.js";

/**
 * @typedef {import("./topics.js").Entry} Entry
 * @typedef {import("./topics.js").Retained} Retained
 * @typedef {Retained & {payload?: string, payload_b64?: string, properties?: Record<string, unknown>}} Message
 *
 * @typedef {object} Tree one reading of the list
 * @property {Record<string, string>} params those of the address
 * @property {() => boolean} current
 * @property {boolean} due the next refresh reads the list again
 */

const PAGE = 1000; // topics of one request
const MOST_TOPICS = 20_000;
const MOST_PAGES = 200; // a page of large messages is short, and a filter may leave it empty
const ROWS = 100; // of a branch, until the user asks for more
const MOST_CHARACTERS = 10_000; // of a payload
const MOST_BYTES = 256; // of a binary payload

/** @type {Tree} */
let tree;

/** @type {WeakMap<Element, Entry>} what each row shows */
const entries = new WeakMap();

/**
 * The store reads every payload for the list, so only a list of one page follows changes by itself.
 * @param {Tree["params"]} params
 * @param {Tree["current"]} current
 */
export async function refreshRetained(params, current) {
  if (tree?.params === params && !tree.due) return;
  const mine = { params, current, due: false };
  tree = mine;
  try {
    await read(mine);
  } catch (err) {
    if (!(err instanceof Refusal && err.status === 400)) {
      mine.due = true;
      throw err;
    }
    if (current()) write($("retained-note"), err.message); // the filter or the tenant is wrong
  }
}

/** Reads the list again at once, if it is in view. */
export function reloadRetained() {
  if (!tree?.current()) return;
  tree.due = true;
  refreshRetained(tree.params, tree.current).catch(() => {}); // the next refresh reports it
}

/** @param {Tree} mine */
async function read(mine) {
  const { filter, tenant } = mine.params;
  /** @type {Retained[]} */
  const all = [];
  let [cursor, pages] = ["", 0];
  do {
    const page = await call(query("/v1/mqtt/retained", { filter, tenant, cursor, limit: PAGE }));
    if (tree !== mine || !mine.current()) return;
    all.push(...page.messages);
    cursor = page.next;
    pages++;
    if (cursor) write($("retained-note"), `reading: ${number(all.length)} so far`);
  } while (cursor && all.length < MOST_TOPICS && pages < MOST_PAGES);

  mine.due = pages === 1;
  const count = cursor ? `the first ${number(all.length)} (a filter such as a/b/# finds the others)` : number(all.length);
  write($("retained-note"), `${all.length === 0 && !cursor ? "none" : count}${mine.due ? "" : `, as of ${clock(Date.now())},`} ${inTenant(tenant)}`);
  $("retained-reload").hidden = mine.due;
  $("retained-delete").hidden = !filter || all.length === 0;
  drawBranch($("tree"), all, "");
}

/**
 * Fills a list with the entries below prefix.
 * @param {HTMLElement} list
 * @param {Retained[]} messages
 * @param {string} prefix
 * @param {number} [more] rows beyond those that the list has
 */
function drawBranch(list, messages, prefix, more = 0) {
  const all = entriesOf(messages, prefix);
  const count = Math.max(list.querySelectorAll(":scope > li > details").length + more, ROWS);
  const left = all.length - count;
  const rows = left > 0 ? [...all.slice(0, count), { key: "more", path: prefix, messages }] : all;
  show(list, "li", rows, (/** @type {Entry} */ e) => e.key, (/** @type {HTMLElement} */ li, /** @type {Entry} */ e) => {
    entries.set(li, e);
    if (e.key !== "more") return drawEntry(li, prefix, all.length === 1);
    if (!li.firstChild) li.append(button("", () => drawBranch(list, entryOf(li).messages, entryOf(li).path, ROWS)));
    write(li.firstChild, left > ROWS ? `Show ${ROWS} more of ${number(left)}` : `Show the last ${left}`);
  });
}

/** @param {Element} li */
const entryOf = (li) => /** @type {Entry} */ (entries.get(li));

/**
 * @param {string} text
 * @param {() => void} clicked
 */
function button(text, clicked) {
  const b = element("button", text, { type: "button", className: "quiet" });
  b.addEventListener("click", clicked);
  return b;
}

/**
 * @param {HTMLElement} li
 * @param {string} prefix of its branch
 * @param {boolean} alone in that branch, so it is open at first
 */
function drawEntry(li, prefix, alone) {
  const entry = entryOf(li);
  const details = li.querySelector("details") ?? buildEntry(li, alone);
  const [name, note] = details.children[0].children;
  write(name, asShown(entry.path.slice(prefix.length)));
  write(note, isBranch(entry) ? `${number(entry.messages.length)} topics` : bytes(entry.messages[0].size));
  if (details.open) drawInside(li, details);
}

/**
 * @param {HTMLElement} li
 * @param {boolean} open
 * @returns {HTMLDetailsElement}
 */
function buildEntry(li, open) {
  const branch = isBranch(entryOf(li));
  const summary = element("summary");
  summary.append(element("span"), element("small"));
  // Of the details with one name, a browser keeps one open. So a refresh reads one payload at most.
  const details = element("details", "", branch ? { open } : { open, name: "retained" });
  details.append(summary);
  details.addEventListener("toggle", () => (details.open ? drawInside(li, details) : details.children[1]?.remove()));
  li.className = branch ? "branch" : "topic";
  li.append(details);
  if (branch) li.append(button("Delete…", () => deleteMatching(filterOfBranch(entryOf(li).path, tree.params.filter))));
  return details;
}

/**
 * @param {HTMLElement} li
 * @param {HTMLDetailsElement} details
 */
function drawInside(li, details) {
  const entry = entryOf(li);
  const inside = /** @type {HTMLElement} */ (details.children[1] ?? details.appendChild(element(isBranch(entry) ? "ul" : "div")));
  if (isBranch(entry)) drawBranch(inside, entry.messages, entry.path);
  else drawMessage(inside, entry.path);
}

/** @type {WeakMap<Element, Message>} what each open topic shows */
const values = new WeakMap();

/**
 * Reads the message of a topic, and shows it.
 * @param {HTMLElement} box
 * @param {string} topic
 */
async function drawMessage(box, topic) {
  const { params } = tree;
  if (!box.firstChild) {
    const acts = element("p", "", { className: "acts" });
    if (may("send")) acts.append(button("Publish here…", () => openPublish(params.tenant, values.get(box) ?? { topic })));
    acts.append(button("Delete…", () => deleteTopic(topic)));
    box.append(element("pre"), element("dl", "", { className: "facts" }), acts);
  }
  const [payload, list] = box.children;
  let why = "The message is gone.";
  /** @type {Message | undefined} */
  let m;
  try {
    // Not as a part of the path, where a browser would resolve the topic "..".
    [m] = (await call(query("/v1/mqtt/retained", { filter: topic, tenant: params.tenant, limit: 1, payloads: true }))).messages;
  } catch (err) {
    why = err instanceof Refusal ? err.message : "The node did not answer.";
  }
  if (m) values.set(box, m);
  write(payload, m ? textOf(m) : "");
  facts(list, m ? factsOf(m) : [["Topic", asShown(topic)], ["Payload", why, "bad"]]);
}

/** @param {Message} m */
function textOf({ payload = "", payload_b64: binary }) {
  if (binary === undefined) return payload.length > MOST_CHARACTERS ? `${payload.slice(0, MOST_CHARACTERS)}…` : payload;
  const all = atob(binary);
  const hex = [...all.slice(0, MOST_BYTES)].map((byte) => byte.charCodeAt(0).toString(16).padStart(2, "0"));
  return hex.join(" ") + (all.length > MOST_BYTES ? " …" : "");
}

/** @param {Message} m */
function factsOf({ topic, from, qos, size, expires, payload_b64: binary, properties = {} }) {
  const user = /** @type {string[][] | undefined} */ (properties.user_properties);
  return [
    ["Topic", asShown(topic)],
    ["Payload", bytes(size) + (binary === undefined ? "" : ", binary")],
    ["From", from && asShown(from)],
    ["QoS", qos],
    ["Expires", expires && moment(expires)],
    ["Content type", properties.content_type],
    ["Response topic", properties.response_topic],
    ["Properties", user?.map((pair) => pair.join(": ")).join(" · ")],
  ];
}

/** @param {string} topic */
function deleteTopic(topic) {
  const path = query("/v1/mqtt/retained", { topic, tenant: tree.params.tenant });
  const text = `New subscribers no longer get a message of ${asShown(topic)}. Connected ones are not notified.`;
  ask({ title: `Delete the retained message ${inTenant(tree.params.tenant)}?`, text, button: "Delete" }, () =>
    change(path, { method: "DELETE" }, () => "The retained message is deleted.").then(reloadRetained),
  );
}

/** @param {string} filter */
function deleteMatching(filter) {
  const path = query("/v1/mqtt/retained", { filter, tenant: tree.params.tenant });
  const text = `This deletes all that match ${asShown(filter)}, also those that the page has not read. It cannot be undone.`;
  const done = (/** @type {{deleted: number}} */ { deleted }) =>
    deleted === 1 ? "1 retained message is deleted." : `${number(deleted)} retained messages are deleted.`;
  ask({ title: `Delete retained messages ${inTenant(tree.params.tenant)}?`, text, button: "Delete" }, () =>
    change(path, { method: "DELETE" }, done).then(reloadRetained),
  );
}

$("retained-reload").addEventListener("click", reloadRetained);
$("retained-delete").addEventListener("click", () => deleteMatching(tree.params.filter));
$("publish").addEventListener("published", reloadRetained);
