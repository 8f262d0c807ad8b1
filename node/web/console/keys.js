// @ts-check
// The API keys: their list, and the forms that create and revoke one.

import { drawPages, pageOf } from "./lists.js";
import { asShown, asTyped } from "./names.js";
import { $, ask, call, cells, change, field, moment, nameOf, openForm, rowButton, segment, show, submitted, write } from "./page.js";
import { chosenTenant, noteTenants } from "./tenant_choice.js";
import { inTenant, tenantLabel } from "./tenants.js";

/** @typedef {{id: string, name: string, scopes: string[], tenant?: string, expires?: string, expired: boolean}} Key */

/**
 * @param {unknown} _
 * @param {() => boolean} current
 */
export async function refreshKeys(_, current) {
  /** @type {Key[]} */
  const all = await call("/v1/api-keys");
  if (!current()) return;
  noteTenants(all.map((k) => k.tenant));
  const chosen = chosenTenant();
  const valid = all.filter((k) => chosen === undefined || k.tenant === undefined || k.tenant === chosen);
  const page = pageOf("keys", valid.sort((a, b) => a.name.localeCompare(b.name)));
  drawPages("keys", page, { where: chosen === undefined ? "" : `valid ${inTenant(chosen)}` });
  show($("key-list"), "tr", page.rows, (/** @type {Key} */ k) => k.id, (/** @type {HTMLElement} */ tr, /** @type {Key} */ k) => {
    const tenant = k.tenant === undefined ? "(all)" : tenantLabel(k.tenant);
    const expires = k.expired ? "has expired" : k.expires ? moment(k.expires) : "never";
    tr.dataset.kind = k.expired ? "bad" : "";
    cells(tr, [asShown(k.name), k.id, k.scopes.join(", "), tenant, expires, rowButton(tr, "Revoke…", () => revoke(k))], ["Name", "Id", "Scopes", "Tenant", "Expires"]);
  });
}

/** @param {Key} key */
function revoke({ id, name, scopes, tenant }) {
  const done = (/** @type {{unconfirmed: string[]}} */ { unconfirmed }) =>
    `The key ${name || id} is revoked.${unconfirmed.length > 0 ? ` Not confirmed yet by ${unconfirmed.join(", ")}.` : ""}`;
  const text = `The key ${id} has the scopes ${scopes.join(", ")} ${inTenant(tenant)}. Every call with it will be refused. This cannot be undone.`;
  ask({ title: `Revoke ${name || id}?`, text, button: "Revoke" }, () =>
    change(`/v1/api-keys/${segment(id)}`, { method: "DELETE" }, done),
  );
}

$("key-open").addEventListener("click", () => {
  /** @type {HTMLFormElement} */ ($("key-form")).reset();
  const chosen = chosenTenant();
  field("key-reach").value = chosen === undefined ? "all" : "one";
  field("key-tenant").value = asTyped(chosen ?? "");
  $("key-tenant-label").hidden = chosen === undefined;
  openForm("key");
});
$("key-reach").addEventListener("change", () => ($("key-tenant-label").hidden = field("key-reach").value !== "one"));

submitted("key", async () => {
  const body = {
    name: nameOf("key-name"),
    scopes: [...$("key-scopes").querySelectorAll("input")].filter((box) => box.checked).map((box) => box.value),
    tenant: field("key-reach").value === "one" ? nameOf("key-tenant") : undefined,
    ttl_seconds: Number(field("key-ttl").value),
  };
  const { key } = await call("/v1/api-keys", { method: "POST", body });
  write($("secret-key"), key);
  write($("secret-copy"), "Copy");
  /** @type {HTMLDialogElement} */ ($("secret")).showModal();
});

$("secret-copy").addEventListener("click", async () => {
  getSelection()?.selectAllChildren($("secret-key"));
  try {
    await navigator.clipboard.writeText($("secret-key").textContent);
    write($("secret-copy"), "Copied");
  } catch {
    write($("secret-copy"), "Selected: copy it by hand"); // a page without TLS has no clipboard
  }
});
$("secret-done").addEventListener("click", () => /** @type {HTMLDialogElement} */ ($("secret")).close());
$("secret").addEventListener("close", () => write($("secret-key"), ""));
