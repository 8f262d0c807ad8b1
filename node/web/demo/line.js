// @ts-check
// The line of one stored message. It changes in place, so that a piece, an edit or a reaction takes
// away neither the focus nor a selection.

/** @import { Client, Conversation, Message } from "imroute" */
import { $, button, element, message, note, shortened, write } from "./log.js";
import { Reactions } from "./reactions.js";

/**
 * The text of a message. "imctl chat" sends it within a signal: see room.js.
 * @param {Message} m
 */
export function textOf(m) {
  if (m.recalled) return "(recalled)";
  try {
    const f = JSON.parse(m.text);
    if (f.type === "say" && typeof f.room === "string") return String(f.text ?? "");
  } catch {
    // It is plain text.
  }
  return m.text;
}

/** @param {Message} m */
function markOf(m) {
  if (m.recalled) return "";
  if (m.open) return "writing…";
  return [m.stopped && "stopped", m.incomplete && "incomplete", m.edited && "edited"].filter(Boolean).join(", ");
}

/** @param {Message} m */
function failureOf(m) {
  if (!m.incomplete) return "";
  const why = Object(m.data).failure?.message; // an assistant's worker gives it
  return typeof why === "string" ? `Failed: ${why}` : "Failed: the message broke off.";
}

export class Line {
  #client;
  #with;
  #message;
  #bubble;
  #mark = element("span", "mark");
  #failure = element("p", "failure");
  #actions = element("span", "actions");
  #edit = button("edit", "edit", () => this.edit());
  #reactions;
  /** @type {HTMLElement | null} */
  #editor = null;

  /**
   * @param {Client} client
   * @param {Conversation} conversation
   * @param {Message} m
   * @param {string} tag
   */
  constructor(client, conversation, m, tag) {
    this.#client = client;
    this.#with = conversation;
    this.#message = m;
    this.#reactions = new Reactions(client, conversation, m.seq);
    this.element = message({ from: m.user, text: "", time: m.time ?? undefined, tag, mine: m.mine });
    this.#bubble = this.element.querySelector(".bubble");
    this.#actions.append(this.#reactions.opener);
    if (m.mine) this.#actions.append(this.#edit, button("recall", "recall", () => this.#recall()));
    this.element.querySelector(".head").append(this.#mark, this.#actions);
    this.#bubble.after(this.#failure, this.#reactions.element);
    this.#draw();
  }

  get editable() {
    const { mine, open, recalled } = this.#message;
    return mine && !open && !recalled;
  }

  /**
   * @param {Message} m the same message, as it is now
   * @param {boolean} seen the other user has read it
   */
  update(m, seen) {
    if (m.mine) write(this.element.querySelector(".fate"), seen ? "✓✓ seen" : "✓ stored");
    if (m === this.#message) return;
    this.#message = m;
    this.#draw();
  }

  #draw() {
    const m = this.#message;
    if (m.recalled && this.element.contains(document.activeElement)) $("text").focus();
    if (m.recalled) this.#closeEditor();
    this.element.classList.toggle("recalled", m.recalled);
    this.element.ariaBusy = String(m.open); // a screen reader waits for the end
    write(this.#bubble, shortened(textOf(m)));
    write(this.#mark, markOf(m));
    write(this.#failure, failureOf(m));
    this.element.hidden = m.imported && !m.recalled && m.text === ""; // such as the long parts of an answer
    this.#actions.hidden = this.#reactions.element.hidden = m.recalled;
    this.#edit.hidden = !this.editable;
    this.#reactions.show(m.reactions);
  }

  #recall() {
    this.#client.recall(this.#with, this.#message.seq).catch((err) => note(`The message was not recalled: ${err.message}`, "bad"));
  }

  /** Shows a field in place of the text. Enter saves, and Escape cancels. */
  edit() {
    const editor = this.#editor ?? this.#openEditor();
    this.#editor = editor;
    editor.querySelector("textarea").focus();
    editor.scrollIntoView({ block: "nearest" });
  }

  #openEditor() {
    const editor = element("div", "editor");
    const field = element("textarea");
    const why = element("p", "error");
    field.ariaLabel = "Edit the message";
    field.value = textOf(this.#message);
    why.role = "alert";
    const save = async () => {
      const text = field.value.trim();
      if (field.readOnly) return;
      if (!text) return write(why, "A message needs a text. To remove it, recall it.");
      field.readOnly = true;
      try {
        if (text !== textOf(this.#message)) await this.#client.edit(this.#with, this.#message.seq, text);
        if (this.#editor === editor) this.#closeEditor();
      } catch (err) {
        write(why, `The edit was not saved: ${/** @type {Error} */ (err).message}`);
        field.readOnly = false;
      }
    };
    editor.addEventListener("keydown", (/** @type {KeyboardEvent} */ e) => {
      if (e.isComposing) return;
      if (e.key === "Escape") this.#closeEditor();
      if (e.key !== "Enter" || e.shiftKey || e.target !== field) return;
      e.preventDefault();
      save();
    });
    editor.append(field, why, button("quiet", "Cancel", () => this.#closeEditor()), button("", "Save", save));
    this.#bubble.hidden = true;
    this.#bubble.after(editor);
    return editor;
  }

  #closeEditor() {
    if (this.#editor?.contains(document.activeElement)) $("text").focus();
    this.#editor?.remove();
    this.#editor = null;
    this.#bubble.hidden = false;
  }
}
