// @ts-check
// The line of one message: stored, in the outbox, or live.

/** @import { Client, Message, Outgoing, Thread } from "imroute" */
/** @import { Row } from "./dom.js" */
import { asShown } from "/console/names.js";
import { $, copyOf, drawFace, onEnter, report, show, write, writeWithLinks } from "./dom.js";
import { textOf } from "./room.js";

const CHOICES = ["👍", "❤️", "😂", "🎉", "😮", "😢"];
const MAX_NAMES = 10; // of those who reacted, in a tooltip
const MAX_QUOTED = 80; // characters of a message in a question

const quoted = (/** @type {string} */ text) => `“${text.slice(0, MAX_QUOTED)}${text.length > MAX_QUOTED ? "…" : ""}”`;

/** @type {WeakMap<HTMLElement, Message>} what each line shows */
const drawn = new WeakMap();

/** @type {(line: HTMLElement, m: Pick<Message, "user" | "mine">, time: Date, tag: string) => void} */
function drawHead(line, { user, mine }, time, tag) {
  const today = time.toDateString() === new Date().toDateString();
  line.classList.toggle("mine", mine);
  drawFace(line, user);
  write($("b", line), asShown(user));
  write($(".tag", line), tag);
  write($("time", line), time.toLocaleString([], { dateStyle: today ? undefined : "short", timeStyle: "short" }));
}

/** @type {(m: Message, time: Date, node: string) => Row["draw"]} */
export const liveLine = (m, time, node) => (line, isNew) => {
  if (!isNew) return;
  drawHead(line, m, time, node);
  write($(".mark", line), ["all", "others", "prefix"].includes(m.kind) ? "broadcast, not stored" : "not stored");
  writeWithLinks($(".bubble", line), textOf(m));
  $(".actions", line).remove();
};

/** @type {(thread: Thread, outgoing: Outgoing) => Row["draw"]} */
export const outgoingLine = (thread, { key, text, status, error, waiting }) => (line, isNew) => {
  if (isNew) {
    writeWithLinks($(".bubble", line), text);
    $(".retry", line).addEventListener("click", () => thread.retry(key));
    $(".discard", line).addEventListener("click", () => {
      if (!confirm(`Discard ${quoted(text)}?`)) return;
      if (!thread.cancel(key)) report("Discarded")(new Error("it may have been stored already"));
    });
  }
  const outcome = error?.reason === "unknown" ? "perhaps stored" : "not sent";
  write($(".fate", line), status === "failed" ? outcome : waiting ? `waiting: ${waiting.reason}` : "sending…");
  write($(".failure", line), status === "failed" && error ? error.message : "");
  $(".retry", line).hidden = status !== "failed";
};

/** @type {(client: Client, thread: Thread, m: Message, node: string) => Row["draw"]} */
export const storedLine = (client, thread, m, node) => (line, isNew) => {
  if (isNew) {
    line.dataset.seq = m.seq;
    drawHead(line, m, m.time ?? new Date(), node);
    addActions(line, client, thread, () => drawn.get(line) ?? m);
  }
  if (m.mine) write($(".fate", line), BigInt(m.seq) <= BigInt(thread.getSnapshot().seen) ? "✓✓ seen" : "✓ stored");
  if (drawn.get(line) !== m) drawContent(line, m);
  drawn.set(line, m);
};

/** @type {(line: HTMLElement, m: Message) => void} */
function drawContent(line, m) {
  const focused = line.contains(document.activeElement);
  const marks = [m.open && "writing…", m.stopped && "stopped", m.incomplete && "incomplete", m.edited && "edited"];
  const why = Object(m.data).failure?.message; // an assistant's worker gives it
  line.classList.toggle("recalled", m.recalled);
  line.ariaBusy = String(m.open); // a screen reader waits for the end
  line.hidden = m.imported && m.text === ""; // such as the long parts of an answer
  writeWithLinks($(".bubble", line), textOf(m));
  write($(".mark", line), m.recalled ? "" : marks.filter(Boolean).join(", "));
  write($(".failure", line), m.incomplete ? `Failed: ${typeof why === "string" ? why : "the message was interrupted."}` : "");
  showReactions($(".counts", line), m.reactions);
  if (m.recalled) $(".editor", line)?.remove();
  if (focused && m.recalled) $("#text").focus();
  else if (focused && !line.contains(document.activeElement)) $(".react", line).focus(); // its reaction is gone
}

/** @type {(list: HTMLElement, reactions: readonly {key: string, count?: number, own?: boolean}[]) => void} */
function showReactions(list, reactions) {
  show(list, reactions.map(({ key, count, own }) => ({
    key,
    template: "reaction",
    draw(button) {
      write(button, count ? `${key} ${count}` : key);
      if (count) button.ariaPressed = String(own);
    },
  })));
}

/** @type {(line: HTMLElement, client: Client, thread: Thread, message: () => Message) => void} */
function addActions(line, client, thread, message) {
  const { seq, mine } = message();
  const [opener, choices] = [$(".react", line), $(".choices", line)];
  const keyAt = (/** @type {Event} */ e) => /** @type {HTMLElement} */ (e.target).dataset.key;
  const offer = (/** @type {boolean} */ open) => {
    showReactions(choices, open ? CHOICES.map((key) => ({ key })) : []);
    opener.ariaExpanded = String(open);
    (choices.firstChild ?? opener).focus();
  };
  opener.addEventListener("click", () => offer(!choices.firstChild));
  line.addEventListener("keydown", (e) => e.key === "Escape" && choices.firstChild && offer(false));
  $(".reactions", line).addEventListener("click", (/** @type {Event} */ e) => {
    const key = keyAt(e);
    if (!key) return;
    if (choices.firstChild) offer(false);
    const own = message().reactions.some((r) => r.key === key && r.own);
    (own ? thread.unreact : thread.react)(seq, key).catch(report("The reaction was not changed"));
  });
  const nameReactors = async (/** @type {Event} */ e) => {
    const key = keyAt(e);
    const users = key ? await client.reactors(thread.with, seq, key, { limit: MAX_NAMES + 1 }).catch(() => []) : [];
    /** @type {HTMLElement} */ (e.target).title = users.slice(0, MAX_NAMES).map(asShown).join(", ") + (users.length > MAX_NAMES ? " and others" : "");
  };
  $(".counts", line).addEventListener("pointerenter", nameReactors, { capture: true });
  if (!mine) return $(".actions", line).replaceChildren(opener);
  $(".edit", line).addEventListener("click", () => edit(line, thread, message));
  $(".recall", line).addEventListener("click", () => {
    if (confirm(`Recall ${quoted(textOf(message()))} for everybody?`)) thread.recall(seq).catch(report("The message was not recalled"));
  });
}

/**
 * Shows a field in place of the text. Enter saves, and Escape cancels.
 * @type {(line: HTMLElement, thread: Thread, message: () => Message) => void}
 */
function edit(line, thread, message) {
  if ($(".editor", line)) return $("textarea", line).focus();
  const editor = copyOf("editor");
  const field = $("textarea", editor);
  const close = () => {
    if (editor.contains(document.activeElement)) $("#text").focus();
    editor.remove();
  };
  const save = async () => {
    const text = field.value;
    if (field.readOnly) return;
    if (!text.trim()) return write($(".error", editor), "A message needs a text. To remove it, recall it.");
    if (text === textOf(message())) return close();
    field.readOnly = true;
    await thread.edit(message().seq, text).then(close, (err) => write($(".error", editor), `The edit was not saved: ${err.message}`));
    field.readOnly = false;
  };
  editor.addEventListener("keydown", (e) => e.key === "Escape" && !e.isComposing && close());
  onEnter(field, save);
  $(".cancel", editor).addEventListener("click", close);
  $(".save", editor).addEventListener("click", save);
  $(".bubble", line).after(editor);
  field.value = textOf(message());
  field.focus();
  editor.scrollIntoView({ block: "nearest" });
}
