// @ts-check
// The states of ids: their list, the state on an id's page, the dialog that replaces one, and the deletion of an id.

import { may } from "./caller.js";
import { compact, indent, syntaxErrorOf } from "./json_text.js";
import { drawPages } from "./lists.js";
import { asShown } from "./names.js";
import { $, Refusal, address, ask, bytes, call, cells, change, field, number, openForm, plural, rowLink, say, sayFailure, segment, show, submitted, write } from "./page.js";
import { LONG_CALL, readSelected, rowButtons } from "./selection.js";

/** @typedef {{client: string, version: string, bytes: number, max_bytes?: number, value?: string, value_b64?: string, json?: boolean}} State */

const NO_STATE = "0"; // as a version

const pathOf = (/** @type {string} */ client) => `/v1/states/${segment(client)}`;

/** @type {(client: string) => Promise<State>} */
async function readState(client) {
  try {
    return await call(pathOf(client), { needsQuorum: true });
  } catch (err) {
    if (err instanceof Refusal && err.status === 404) return { client, version: NO_STATE, bytes: 0 };
    throw err;
  }
}

/**
 * Returns the form in which a state is shown and edited. A text field changes carriage returns, and hides other control
 * characters, so such a text counts as binary.
 * @type {(state: State) => {form: "JSON" | "text" | "base64", text: string}}
 */
function formOf({ json, value = "", value_b64: binary }) {
  if (json) return { form: "JSON", text: indent(value) };
  if (binary !== undefined) return { form: "base64", text: binary };
  if (!/(?![\n\t])\p{Cc}/u.test(value)) return { form: "text", text: value };
  return { form: "base64", text: btoa(Array.from(new TextEncoder().encode(value), (byte) => String.fromCharCode(byte)).join("")) };
}

/**
 * @param {import("./selection.js").Selection} selection
 * @param {() => boolean} current
 */
export async function refreshStates(selection, current) {
  const page = await readSelected("states", selection, { total: selection.totals?.states });
  if (!current()) return;
  drawPages("kind-states", page);
  const { unnamed = 0, counting } = page.answer;
  const rest = counting ? "The store is still counting them." : `The cluster still has ${number(unnamed)}.`;
  write($("unnamed"), unnamed || counting ? `States from before an upgrade are listed once their ids have opened again. ${rest}` : "");
  show($("kind-states-list"), "tr", page.rows, (/** @type {State} */ s) => s.client, (/** @type {HTMLElement} */ tr, /** @type {State} */ s) => {
    const buttons = rowButtons(tr, {
      "Replace…": may("admin") && (() => askReplace(s.client)),
      "Delete…": may("admin") && (() => askDelete(s.client)),
    });
    cells(tr, [rowLink(tr, s.client, address({ client: s.client, tenant: "" })), bytes(s.bytes), buttons], ["Id", "Size"]);
  });
}

/**
 * Shows the state on the page of an id.
 * @type {(client: string, current: () => boolean) => Promise<boolean>} whether the id has one
 */
export async function refreshState(client, current) {
  const state = await readState(client);
  if (!current()) return false;
  const exists = state.version !== NO_STATE;
  const { form, text } = formOf(state);
  const size = `${bytes(state.bytes)} of at most ${bytes(state.max_bytes ?? 0)}`;
  write($("one-saved-note"), exists ? `${form === "base64" ? "binary, shown in base64" : form}, ${size}` : "none");
  write($("one-saved-value"), text);
  Object.assign($("state-replace"), { hidden: !may("admin"), onclick: () => askReplace(client) });
  write($("state-replace"), exists ? "Replace…" : "Set…");
  Object.assign($("id-delete"), { hidden: !may("admin"), onclick: () => askDelete(client) });
  return exists;
}

/** What the dialog has read. Its version makes the cluster refuse the replacement of a state that has changed since. @type {State} */
let edited;

/** @param {State} state */
function edit(state) {
  edited = state;
  const { form, text } = formOf(state);
  /** @type {HTMLFormElement} */ ($("replace-form")).reset();
  write($("replace-title"), `${state.version === NO_STATE ? "Set" : "Replace"} the state of ${asShown(state.client)}`);
  write($("replace-form-name"), form === "text" ? "State" : `State, as ${form}`);
  field("replace-value").value = text;
  field("replace-value").setSelectionRange(0, 0);
  $("replace-force-label").hidden = $("replace-reload").hidden = $("replace-refused").hidden = true;
}

/** @param {string} client */
async function askReplace(client) {
  const from = location.hash;
  try {
    const state = await readState(client);
    if (location.hash !== from || !may("admin") || document.querySelector("dialog[open]")) return;
    edit(state);
    openForm("replace");
  } catch (err) {
    sayFailure(err, `The state cannot be read: ${err instanceof Refusal ? err.message : "the node did not answer."}`);
  }
}

/** Returns the fields of the request for what the user has typed. */
function typedValue() {
  const [text, { form }] = [field("replace-value").value, formOf(edited)];
  if (form === "base64") return { value_b64: text.replace(/\s/g, "") };
  if (form === "text" || text === "") return { value: text };
  const error = syntaxErrorOf(text);
  if (!error) return { value: compact(text) };
  if (field("replace-force").checked) return { value: text, force: true };
  $("replace-force-label").hidden = false;
  throw new Refusal(400, { message: `that is not JSON, so the id's program may not be able to load it: ${error}` });
}

submitted("replace", async () => {
  const { client, version } = edited;
  try {
    const body = { ...typedValue(), if_version: version };
    if (!body.value && !body.value_b64) return askRemove(client, version);
    await call(pathOf(client), { method: "PUT", body });
    say(`The state of ${asShown(client)} is replaced.`);
  } catch (err) {
    if (!(err instanceof Refusal && err.reason === "version_mismatch")) throw err;
    $("replace-reload").hidden = false;
    throw new Refusal(409, { message: "the state has changed since this dialog read it, so nothing is replaced" });
  }
});

/** @type {(client: string, version: string) => void} */
function askRemove(client, version) {
  if (version === NO_STATE) throw new Refusal(400, { message: "the text is empty" });
  const text = "The text is empty, so the id will have no state. Its jobs and schedules stay. This cannot be undone.";
  ask({ title: `Remove the state of ${asShown(client)}?`, text, button: "Remove" }, () =>
    change(pathOf(client), { method: "PUT", body: { value: "", if_version: version } }, () => `The state of ${asShown(client)} is removed.`),
  );
}

$("replace-reload").addEventListener("click", () => readState(edited.client).then(edit, sayFailure));

/** @param {string} client */
function askDelete(client) {
  const text = "This removes its state, its jobs and the schedules for it. What it has sent stays. This cannot be undone.";
  const done = (/** @type {{state?: boolean, jobs?: number, schedules?: number}} */ { state, jobs = 0, schedules = 0 }) =>
    `${asShown(client)} is deleted, with ${state ? "its state, " : ""}${plural(jobs, "job")} and ${plural(schedules, "schedule")}.`;
  ask({ title: `Delete ${asShown(client)}?`, text, button: "Delete" }, () =>
    change(`/v1/ids/${segment(client)}`, { method: "DELETE", signal: AbortSignal.timeout(LONG_CALL) }, done),
  );
}
