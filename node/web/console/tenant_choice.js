// @ts-check
// The choice of a tenant, which applies to the whole console. It is part of the address, so links and reloads keep it.

import { caller, may } from "./caller.js";
import { firstPageWith } from "./lists.js";
import { $, addressParams, call, element, field, nameOf, openForm, query, show, submitted, write } from "./page.js";
import { MAX_PAGE } from "./tenants.js";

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
  const options = [[ALL, "All tenants"], ["=", "Default tenant"], ...names.map((name) => [`=${name}`, `Tenant ${name}`]), [OTHER, "Another tenant…"]];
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
  $("other-tenant-links").replaceChildren(...names.slice(0, MOST_LINKS).map((name) => element("a", name, { href: firstPageWith({ tenant: name }) })));
}

$("tenant").addEventListener("focus", discover);
$("tenant").addEventListener("change", () => {
  const { value } = field("tenant");
  if (value === OTHER) {
    draw(); // the former choice stays if the dialog is cancelled
    field("tenant-name").value = "";
    return openForm("tenant-dialog");
  }
  location.hash = firstPageWith({ tenant: value === ALL ? undefined : value.slice(1) });
});

submitted("tenant-dialog", async () => {
  location.hash = firstPageWith({ tenant: nameOf("tenant-name") });
});
