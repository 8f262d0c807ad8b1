// @ts-check
// The story of TestRealClients, told with MQTT.js: node story.mjs LEVEL PREFIX URL URL

import assert from "node:assert/strict";
import { on, once } from "node:events";
import { createRequire } from "node:module";

/** @type {typeof import("mqtt")} */
const mqtt = createRequire(import.meta.url)("mqtt"); // unlike import, require looks in NODE_PATH

const [level, prefix, first, second] = process.argv.slice(2);
const v5 = level === "5";
const properties = { responseTopic: "reply", userProperties: { unit: "°C" } };

/**
 * Connects a client with a persistent session.
 * @param {string} url
 * @param {string} name
 * @param {import("mqtt").IClientOptions} [options]
 */
async function connect(url, name, options) {
  const client = mqtt.connect(url, {
    clientId: prefix + name,
    protocolVersion: v5 ? 5 : 4,
    clean: false,
    reconnectPeriod: 0,
    properties: { sessionExpiryInterval: 3600, topicAliasMaximum: 2 },
    ...options,
  });
  const emitter = /** @type {any} */ (client);
  const messages = on(emitter, "message");
  const [{ sessionPresent }] = await once(emitter, "connect");

  /**
   * @param {string} topic
   * @param {string} payload
   * @param {number} qos
   */
  async function expect(topic, payload, qos, retain = false) {
    const [gotTopic, gotPayload, packet] = (await messages.next()).value ?? assert.fail("no more messages");
    const got = [gotTopic, gotPayload.toString(), packet.qos, packet.retain];
    assert.deepEqual(got, [`${prefix}/${topic}`, payload, qos, retain]);
    if (v5 && topic !== "will") {
      assert.equal(packet.properties.responseTopic, "reply");
      assert.equal(packet.properties.userProperties.unit, "°C");
    }
  }
  return { client, sessionPresent, expect };
}

const { client: sender } = await connect(first, "sender", { will: { topic: `${prefix}/will`, payload: "gone", qos: 1 } });
await sender.publishAsync(`${prefix}/state`, "on", { qos: 1, retain: true, properties });
const phone = await connect(second, "phone");
await phone.client.subscribeAsync(`${prefix}/+`, { qos: 2 });
await phone.expect("state", "on", 1, true);
for (const qos of /** @type {const} */ ([0, 1, 2])) {
  await sender.publishAsync(`${prefix}/live`, "hello", { qos, properties });
  await phone.expect("live", "hello", qos);
}

let tablet = await connect(second, "tablet");
await tablet.client.subscribeAsync(`${prefix}/inbox/#`, { qos: 2 });
await tablet.client.endAsync();
await sender.publishAsync(`${prefix}/inbox/a`, "queued", { qos: 2, properties });
tablet = await connect(first, "tablet");
assert.ok(tablet.sessionPresent);
await tablet.expect("inbox/a", "queued", 2);
await tablet.client.endAsync();

await sender.endAsync(true); // without DISCONNECT
await phone.expect("will", "gone", 1);
await phone.client.endAsync();
console.log("ok");
