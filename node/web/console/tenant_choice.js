// @ts-check
// The choice of a tenant, which applies to the whole console. It is part of the address, so links and reloads keep it.

import { caller, may } from "./caller.js";
import { firstPageWith } from "./lists.js";
import { asShown, asTyped } from "./names.js";
import { $, addressParams, call, element, field, nameOf, query, show, write } from "./page.js";
import { MAX_PAGE, inTenantsOf, tenantsOf } from "./tenants.js";

const MOST_OPTIONS = 200;
const MOST_LINKS = 8;
const [ALL, OTHER] = ["all", "other"]; // values of options; that of a tenant begins with "="

/** The cluster has no list of tenants. These are the ones that the page has seen. @type {Set<string>} */
let known = new Set();
let showsOneTenant = false;

/** @returns {string | undefined} undefined for all tenants */
export const chosenTenant = () => caller?.tenant ?? addressParams().tenant;

/**
 * Shows the choice for a view that has just been opened.
 * @param {boolean} oneTenant the view cannot show all tenants, and shows the default one instead
 */
export function showTenantChoice(oneTenant) {
  showsOneTenant = oneTenant;
  if (!caller) known = new Set();
  noteTenants([chosenTenant()]);
  if (caller && caller.tenant === undefined) discover();
}

/** @param {(string | undefined)[]} tenants are offered from now on */
export function noteTenants(tenants) {
  for (const tenant of tenants) if (tenant && known.size < MOST_OPTIONS) known.add(tenant);
  draw();
}

/** Looks for tenants with clients or stored messages. Routes are listed by hash, so the first page is a fair sample. */
function discover() {
  const asker = caller;
  /** @type {(path: string, list: string) => Promise<void>} */
  const note = (path, list) =>
    call(path).then(
      (answer) => void (caller === asker && noteTenants(answer[list].map((/** @type {{tenant: string}} */ row) => row.tenant))),
      () => {}, // the view reports a node that fails
    );
  if (may("read")) note(query("/v1/routes", { limit: MAX_PAGE }), "routes");
  if (may("admin")) note("/v1/store/quotas", "tenants");
}

function draw() {
  const chosen = chosenTenant();
  const names = [...new Set([...known, chosen ?? ""])].filter(Boolean).sort();
  const options = [[ALL, "All tenants"], ["=", "Default tenant"], ...names.map((name) => [`=${name}`, `Tenant ${asShown(name)}`]), [OTHER, "Another tenant…"]];
  const select = field("tenant");
  const value = chosen === undefined ? ALL : `=${chosen}`;
  show(select, "option", options, (/** @type {string[]} */ [key]) => key, (/** @type {HTMLOptionElement} */ option, /** @type {string[]} */ [key, text]) => {
    option.value = key;
    write(option, text);
  });
  if (select.value !== value) select.value = value;
  select.hidden = !caller;
  select.disabled = caller?.tenant !== undefined;

  $("other-tenants").hidden = !caller || !showsOneTenant || chosen !== undefined || names.length === 0;
  $("other-tenant-links").replaceChildren(...names.slice(0, MOST_LINKS).map((name) => element("a", asShown(name), { href: firstPageWith({ tenant: name }) })));
}

/**
 * Returns the tenant that a typed name means: the chosen one, or the only one where that id is connected. Otherwise the
 * user is asked, because the cluster has no list of the ids that are offline.
 * @param {string} name
 * @param {import("./tenants.js").Session[]} sessions of that name
 * @returns {Promise<string | undefined>} undefined if the user cancels
 */
export async function tenantOfName(name, sessions) {
  const connected = tenantsOf(sessions);
  const tenant = chosenTenant() ?? (connected.length === 1 ? connected[0] : undefined);
  if (tenant !== undefined) return tenant;
  let why = `Nobody is connected as ${asShown(name)}, and each tenant has its own names.`;
  if (connected.length > 0) why = `${asShown(name)} is connected ${inTenantsOf(sessions)}.`;
  else if (!may("read")) why = "Each tenant has its own names, and this key may not search them.";
  return askTenant(`In which tenant is ${asShown(name)}?`, why, connected.length > 0 ? connected : [...known].sort());
}

/** @type {(title: string, text: string, offers: string[]) => Promise<string | undefined>} */
async function askTenant(title, text, offers) {
  const dialog = /** @type {HTMLDialogElement} */ ($("tenant-dialog"));
  const form = /** @type {HTMLFormElement} */ ($("tenant-dialog-form"));
  if (dialog.open) return undefined;
  write($("tenant-title"), title);
  write($("tenant-text"), text);
  form.reset();
  const choose = (/** @type {string} */ name) => {
    field("tenant-name").value = asTyped(name);
    form.requestSubmit();
  };
  const offer = (/** @type {string} */ name) => element("button", asShown(name), { className: "quiet", type: "button", onclick: () => choose(name) });
  $("tenant-offers").replaceChildren(...offers.filter(Boolean).slice(0, MOST_LINKS).map(offer));
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.onclose = () => dialog.open || resolve(undefined); // the event may be a late one of the former question
    form.onsubmit = (e) => {
      e.preventDefault();
      resolve(nameOf("tenant-name"));
      dialog.close();
    };
  });
}

$("tenant-dialog-no").addEventListener("click", () => /** @type {HTMLDialogElement} */ ($("tenant-dialog")).close());
$("tenant").addEventListener("focus", discover);
$("tenant").addEventListener("change", async () => {
  const { value } = field("tenant");
  if (value !== OTHER) return void (location.hash = firstPageWith({ tenant: value === ALL ? undefined : value.slice(1) }));
  draw(); // the former choice stays if the dialog is cancelled
  const tenant = await askTenant("Show another tenant", "", []);
  if (tenant !== undefined) location.hash = firstPageWith({ tenant });
});
