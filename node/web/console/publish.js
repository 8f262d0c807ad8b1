// @ts-check
// The dialog that publishes an MQTT message.

import { asTyped } from "./names.js";
import { $, call, field, nameOf, openForm, say, submitted, write } from "./page.js";
import { inTenant } from "./tenants.js";

/** @type {Record<string, string>} */
const MEANINGS = {
  delivered: "The message is delivered.",
  stored: "The message is stored.",
  accepted: "The message is sent. With QoS 0 nobody confirms it.",
  no_subscribers: "Nobody subscribes to this topic.",
};

let tenant = "";

/**
 * @param {string} chosen
 * @param {{topic: string, payload?: string, qos?: number}} [retained] the message to replace
 */
export function openPublish(chosen, retained) {
  tenant = chosen;
  write($("publish-title"), `Publish ${inTenant(tenant)}`);
  /** @type {HTMLFormElement} */ ($("publish-form")).reset(); // or the next message would be retained like the last one
  if (retained) {
    field("publish-topic").value = asTyped(retained.topic);
    field("publish-payload").value = retained.payload ?? "";
    field("publish-qos").value = String(retained.qos ?? 1);
    field("publish-retain").checked = true;
  }
  openForm("publish");
}

submitted("publish", async () => {
  const [topic, payload, qos] = [nameOf("publish-topic"), field("publish-payload").value, field("publish-qos").value];
  const body = { topic, payload, qos: Number(qos), retain: field("publish-retain").checked, tenant };
  /** @type {{result: string, dropped?: boolean}} */
  const { result, dropped } = await call("/v1/mqtt/publish", { method: "POST", body });
  say((MEANINGS[result] ?? result) + (dropped ? " A full queue has dropped it for at least one session." : ""), dropped);
  $("publish").dispatchEvent(new Event("published"));
});
