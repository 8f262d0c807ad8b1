// The lines of the open conversation, and what else the page is made of. Text is shown as text,
// never as markup.

const MAX_NOTES = 500; // lines other than stored messages, which the SDK bounds
const MAX_TEXT = 4_000;

/** @type {(id: string) => any} */
export const $ = (id) => document.getElementById(id);

export function element(tag, cls, text) {
  const e = document.createElement(tag);
  if (cls) e.className = cls;
  if (text !== undefined) e.textContent = text;
  return e;
}

export function face(name) {
  const e = element("span", "face", [...name][0]);
  let hash = 0;
  for (const c of name) hash = (hash * 31 + c.codePointAt(0)) % 9973;
  // The golden angle keeps neighbours apart.
  e.style.setProperty("--hue", Math.round((hash * 137.5) % 360));
  e.ariaHidden = "true";
  return e;
}

/** The first line is the button for earlier messages. */
export function clear() {
  const log = $("log");
  log.replaceChildren(log.firstElementChild);
  $("older").hidden = true;
}

/** Adds a line before another one, or at the end. */
export function add(line, next = null) {
  const log = $("log");
  const atEnd = log.scrollHeight - log.scrollTop - log.clientHeight < 80;
  log.insertBefore(line, next);
  const notes = log.querySelectorAll(":scope > li:not([data-seq])");
  if (notes.length > MAX_NOTES) notes[1].remove();
  if (atEnd) log.scrollTop = log.scrollHeight;
}

export const note = (text, cls = "") => add(element("li", `note ${cls}`.trim(), text));

const today = (time) => time.toDateString() === new Date().toDateString();

/** Makes the line of a message. */
export function message({ from, text, time = new Date(), tag = "", mine = false }) {
  const line = element("li", mine ? "message mine" : "message");
  const head = element("div", "head");
  if (!mine) head.append(element("b", "", from));
  if (tag) head.append(element("span", "tag", tag));
  head.append(element("time", "", time.toLocaleString([], { ...(!today(time) && { dateStyle: "short" }), timeStyle: "short" })));
  line.append(face(from), head, element("div", "bubble", text.length > MAX_TEXT ? `${text.slice(0, MAX_TEXT)}…` : text));
  if (mine) {
    const recall = element("button", "recall", "recall");
    recall.type = "button";
    head.append(recall);
    line.append(element("div", "fate", "…"));
  }
  return line;
}

/** The lines of stored messages, or of one of them. */
export const stored = () => [...$("log").querySelectorAll("[data-seq]")];
const lineOf = (seq) => $("log").querySelector(`[data-seq="${seq}"]`);

/** Moves a line to where its number belongs. It replaces an earlier line of the same message. */
export function place(line, seq) {
  const former = lineOf(seq);
  line.dataset.seq = seq;
  if (former) former.replaceWith(line);
  else add(line, stored().find((l) => BigInt(l.dataset.seq) > BigInt(seq)));
}
