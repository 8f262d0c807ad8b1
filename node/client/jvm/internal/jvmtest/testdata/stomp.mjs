// @ts-check
// Clients of StompApp. Arguments: "frames" or "stream", and the addresses of three instances.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { createRequire } from "node:module";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const require = createRequire(new URL("../../../../../../testdata/tools/jslint/", import.meta.url));
/** @type {typeof import("@stomp/stompjs")} */
const { Client } = require("@stomp/stompjs");
const SockJS = require("sockjs-client");
const { WebSocket: Socket } = require("ws");

/** @typedef {import("@stomp/stompjs").IMessage} Message */
/** @typedef {import("@stomp/stompjs").Client} StompClient */

const [mode, ...apps] = process.argv.slice(2);
const INBOX = "/person/queue/inbox";

/** @param {string} what @param {() => boolean} condition */
async function until(what, condition) {
  for (const deadline = Date.now() + 120_000; !condition(); await sleep(10)) {
    assert(Date.now() < deadline, `no ${what}`);
  }
}

/** Waits until the app has handled the client's frames. @param {StompClient} client */
async function settle(client) {
  let ready = false;
  client.subscribe("/app/ready", () => (ready = true));
  await until("answer", () => ready);
}

/**
 * @param {{app: number, login?: string, sockJS?: boolean, selector?: string}} options
 * @param {string[]} destinations
 * @param {(message: Message) => void} onMessage
 */
async function connect({ app, login, sockJS, selector }, destinations, onMessage) {
  const client = new Client({
    connectHeaders: login ? { login } : {},
    reconnectDelay: 0,
    webSocketFactory: () =>
      sockJS
        ? new SockJS(`http://${apps[app]}/sockjs`, null, { transports: ["xhr-streaming"], timeout: 120_000 })
        : new Socket(`ws://${apps[app]}/ws`),
  });
  client.activate();
  await until("connection", () => client.connected);
  for (const destination of destinations) client.subscribe(destination, onMessage, selector ? { selector } : {});
  await settle(client);
  return client;
}

/** Sends in every way that Spring has, checks who gets each message, and prints all frames. */
async function frames() {
  const odd = "a/b*{ü} " + "😀".repeat(100);
  /** @type {{name: string, message: Message}[]} */
  const got = [];
  const as = (/** @type {string} */ name) => (/** @type {Message} */ message) => got.push({ name, message });
  const ann = await connect({ app: 0, login: "ann" }, [INBOX, "/topic/greetings"], as("ann"));
  await connect({ app: 1, login: "ann", sockJS: true }, [INBOX, "/topic/greetings"], as("tab"));
  await connect({ app: 1, login: odd }, [INBOX, "/topic/**"], as("odd"));
  await connect({ app: 2, login: "server" }, [INBOX, "/feed/*"], as("server"));
  await connect({ app: 2, selector: "headers.nativeHeaders['color'][0] == 'red'" }, ["/topic/cars"], as("red"));
  const guest = await connect({ app: 2 }, [INBOX, "/person/carl/queue/inbox"], as("guest"));

  /** @param {string} what @param {string[]} names */
  async function expect(what, ...names) {
    await until(what, () => got.length >= names.length);
    const all = got.splice(0).sort((a, b) => a.name.localeCompare(b.name));
    assert.deepEqual(all.map(({ name }) => name), names, what);
    for (const { name, message } of all) {
      const headers = Object.entries(message.headers).filter(([key]) => key !== "message-id");
      console.log(what, name, JSON.stringify(headers), createHash("sha256").update(message.binaryBody).digest("hex"));
    }
  }

  ann.publish({ destination: "/app/greet", body: "grüß dich" });
  await expect("@SendTo", "ann", "odd", "tab");
  ann.publish({ destination: "/app/all-tabs", body: "all" });
  await expect("@SendToUser", "ann", "tab");
  ann.publish({ destination: "/app/this-tab", body: "one" });
  await expect("one session", "ann");
  guest.publish({ destination: "/app/all-tabs", body: "anonymous" });
  await expect("no user", "guest");
  for (const [to, name] of [[odd, "odd"], ["server", "server"], ["carl", "guest"]]) {
    ann.publish({ destination: "/app/tell", body: "psst", headers: { to } });
    await expect("convertAndSendToUser", name);
  }
  guest.publish({ destination: "/person/ann/queue/inbox", body: "direct" });
  await expect("SEND to a user", "ann", "tab");
  const denied = await connect({ app: 0, login: "eve" }, [], as("eve"));
  denied.publish({ destination: "/topic/secret", body: "forbidden" });
  await until("refusal", () => !denied.connected);
  ann.publish({ destination: "/topic/cars", headers: { color: "blue", note: "a:line\nbreak\\", empty: "" } });
  await expect("headers", "odd");
  ann.publish({ destination: "/topic/cars", body: "{}", headers: { color: "red", "content-type": "application/json" } });
  await expect("selector", "odd", "red");
  const binaryBody = Uint8Array.from({ length: 256 }, (_, i) => i);
  ann.publish({ destination: `/topic/${odd}`, binaryBody, headers: { "content-type": "application/octet-stream" } });
  await expect("binary", "odd");
  await fetch(`http://${apps[0]}/publish?bytes=1500000`);
  await expect("above the nodes' limit", "server");
}

/**
 * Each instance sends numbered messages to a topic and to the next one's user. For each line of
 * input, a new user comes to each instance, and "ok" follows once all messages so far have arrived.
 */
async function stream() {
  /** @type {Map<string, number>} the last number for each receiver and sender */
  const last = new Map();
  const clients = await Promise.all(
    apps.map((_, app) =>
      connect({ app, login: `u${app}` }, [INBOX, "/topic/numbers"], (message) => {
        const [sender, number] = message.body.split(" ");
        const key = `${message.headers.destination} from ${sender} at ${app}`;
        assert.equal(Number(number), (last.get(key) ?? 0) + 1, key);
        last.set(key, Number(number));
      }),
    ),
  );
  let sent = 0;
  const arrived = () => (last.size === 12 ? Math.min(...last.values()) : 0);
  process.on("exit", (code) => code && console.error(`sent ${sent}, received`, last));
  setInterval(() => {
    if (sent - arrived() >= 50) return; // a busy machine must not fall behind without end
    sent++;
    clients.forEach((client, app) => {
      client.publish({ destination: "/topic/numbers", body: `${app} ${sent}` });
      client.publish({ destination: "/app/tell", body: `${app} ${sent}`, headers: { to: `u${(app + 1) % 3}` } });
    });
  }, 50);
  for await (const step of createInterface({ input: process.stdin })) {
    let welcomed = 0;
    for (const app of apps.keys()) {
      const login = `${step} ${app}`;
      await connect({ app, login }, [INBOX], () => assert(++welcomed <= 3));
      clients[(app + 1) % 3].publish({ destination: "/app/tell", body: "welcome", headers: { to: login } });
    }
    const goal = sent + 20;
    await until(`welcome ${step}`, () => welcomed === 3);
    await until(`messages ${step}`, () => arrived() >= goal);
    console.log(`ok: ${goal} messages in each of 12 streams`);
  }
}

await (mode === "frames" ? frames() : stream());
process.stdout.write("", () => process.exit(0));
