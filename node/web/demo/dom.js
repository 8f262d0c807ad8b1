// @ts-check
// Fills the templates of chat.html. Text is shown as text, never as markup.

/** @typedef {{key: string, template: string, draw: (e: HTMLElement, isNew: boolean) => void}} Row */

/** @type {(selector: string, within?: ParentNode) => any} */
export const $ = (selector, within = document) => within.querySelector(selector);

/** @type {(template: string) => HTMLElement} */
export const copyOf = (template) => $(`#a-${template}`).content.firstElementChild.cloneNode(true);

/**
 * Makes a list show rows. The element of a key is used again, so it keeps the focus and a selection.
 * @type {(list: HTMLElement, rows: Row[]) => void}
 */
export function show(list, rows) {
  const focused = /** @type {HTMLElement} */ (document.activeElement);
  const former = new Map([.../** @type {HTMLCollectionOf<HTMLElement>} */ (list.children)].map((e) => [e.dataset.key ?? "", e]));
  const wanted = new Set(rows.map((row) => row.key));
  for (const [key, e] of former) if (!wanted.has(key)) e.remove();
  rows.forEach(({ key, template, draw }, i) => {
    const e = former.get(key) ?? copyOf(template);
    e.dataset.key = key;
    draw(e, !former.has(key));
    if (list.children[i] !== e) list.insertBefore(e, list.children[i] ?? null);
  });
  if (focused !== document.body && document.activeElement === document.body) focused.focus(); // it was moved
}

/**
 * Gives an element or a text node a text. If that only adds to the former one, a selection stays.
 * @type {(node: Node, text: string) => void}
 */
export function write(node, text) {
  const former = node.firstChild ?? node;
  if (!(former instanceof Text) || !text.startsWith(former.data)) node.textContent = text;
  else if (text.length > former.length) former.appendData(text.slice(former.length));
}

// A link has parentheses only in pairs, and does not end with punctuation. It has no invisible
// characters, because those that change the direction of text could disguise its target.
const IN_LINK = String.raw`[^\s\p{C}<>"()«»“”（）「」。、，！？]`;
const LINK = new RegExp(String.raw`\b(https?:\/\/(?:${IN_LINK}|\(${IN_LINK}*\))+(?<![.,:;!?'’*\]\x60…،؛؟]))`, "iu");

/** @type {(e: HTMLElement, text: string) => void} */
export function writeWithLinks(e, text) {
  const parts = text.split(LINK); // text and links in turns
  while (e.childNodes.length > parts.length) e.lastChild?.remove();
  parts.forEach((part, i) => {
    const node = e.childNodes[i] ?? e.appendChild(i % 2 ? copyOf("link") : new Text());
    write(node, part);
    if (node instanceof HTMLAnchorElement) node.href = part;
  });
}

/** @type {(e: HTMLElement, name: string) => void} */
export function drawFace(e, name) {
  const hash = [...name].reduce((sum, c) => (sum * 31 + c.charCodeAt(0)) % 9973, 0);
  write($(".face", e), [...name][0] ?? "");
  e.style.setProperty("--hue", String((hash * 137.5) % 360)); // the golden angle keeps neighbours apart
}

/**
 * Makes Enter call act, while Shift+Enter begins a line. Some on-screen keyboards report no key, but only the line break.
 * @type {(field: HTMLTextAreaElement, act: () => void) => void}
 */
export function onEnter(field, act) {
  let shiftIsDown = false;
  field.addEventListener("keydown", (e) => (shiftIsDown = e.shiftKey));
  field.addEventListener("beforeinput", (e) => {
    if (e.inputType !== "insertLineBreak" || shiftIsDown) return;
    e.preventDefault();
    act();
  });
}

let isTemporary = false; // the error that is shown

/**
 * Returns a handler that shows an error above both screens.
 * @type {(what: string) => (err: Error & {class?: string}) => void}
 */
export const report = (what) => (err) => {
  isTemporary = err.class?.startsWith("retry") ?? false;
  write($("#alert span"), `${what}: ${err.message}`);
};

export const dismiss = () => write($("#alert span"), "");

/** Removes an error such as a missing quorum, which a new connection has made obsolete. */
export const dismissTemporary = () => isTemporary && dismiss();
