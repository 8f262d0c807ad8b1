// A back end that uses the types that openapi-typescript generates from openapi.yaml.
// node/internal/test/e2e/openapitest generates them, compiles this file, and describes what it must do.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";

import createClient from "openapi-fetch";
import type { components, operations, paths } from "./imroute.js";

type Schemas = components["schemas"];

const api = createClient<paths>({
  baseUrl: process.env.IMROUTE_URL,
  headers: { Authorization: `Bearer ${process.env.IMROUTE_KEY}` },
});

const CONVERSATION = "/v1/users/{user}/conversations/{kind}/{with}";
const MESSAGE = `${CONVERSATION}/{seq}` as const;

async function ok<T>(call: Promise<{ data?: T; error?: unknown }>): Promise<T> {
  const { data, error } = await call;
  assert.ok(data, JSON.stringify(error));
  return data;
}

async function chat() {
  const sent = await ok(
    api.POST("/v1/messages", { body: { from: "bot", kind: "user", to: "bob", payload: "It", open: true } }),
  );
  assert.equal(sent.result, "stored" satisfies Schemas["CodeName"]);
  assert.ok(sent.seq);

  const bots = { user: "bot", kind: "user", with: "bob", seq: sent.seq } as const;
  const bobs = { user: "bob", kind: "user", with: "bot", seq: sent.seq } as const;
  await ok(api.POST(`${MESSAGE}/append`, { params: { path: bots }, body: { offset: 2, payload: " is 41", end: true } }));
  await ok(api.PUT(MESSAGE, { params: { path: bots }, body: { payload: "It is 42" } }));
  for (const key of ["👍", "a/b"]) {
    await ok(api.PUT(`${MESSAGE}/reactions/{key}`, { params: { path: { ...bobs, key } } }));
  }
  await ok(api.DELETE(`${MESSAGE}/reactions/{key}`, { params: { path: { ...bobs, key: "a/b" } } }));

  const { messages } = await ok(api.GET(CONVERSATION, { params: { path: bobs, query: { limit: 10 } } }));
  assert.equal(messages.length, 1);
  assert.equal(messages[0].payload, "It is 42");
  assert.ok(messages[0].edited);
  assert.deepEqual(
    messages[0].reactions?.map((r) => [r.key, r.count, r.own]),
    [["👍", 1, true]],
  );
  const { reactions } = await ok(api.GET(`${MESSAGE}/reactions`, { params: { path: bots } }));
  assert.deepEqual(
    reactions.map((r) => r.user),
    ["bob"],
  );
}

async function readFeed() {
  const { changes } = await ok(api.GET("/v1/changes", { params: { query: { since: "0", wait: 0.5 } } }));
  // The comparison compiles only because the type allows values that openapi.yaml does not list.
  assert.ok(changes.some((change) => change.type === "pin"));
  assert.ok(changes.some((change) => change.type === ("edit" satisfies Schemas["ChangeType"])));
}

async function makeMistakes() {
  // @ts-expect-error The enum of a request is closed.
  const body: Schemas["SendRequest"] = { kind: "nobody", to: "bob", payload: "" };
  const { error } = await api.POST("/v1/messages", { body });
  assert.equal(error?.error.reason, "bad_request" satisfies Schemas["ErrorReason"]);
}

type Hook = "onEvents" | "onLogin" | "onFriends" | "onMessage" | "onJoin";
type Body<Of> = Of extends { content: { "application/json": infer T } } ? T : undefined;
type Responses<H extends Hook> = operations[H]["responses"];
type Answer<H extends Hook> = { [S in keyof Responses<H>]: [S, Body<Responses<H>[S]>] }[keyof Responses<H>];

const hooks: { [H in Hook]: (request: Body<operations[H]["requestBody"]>) => Answer<H> } = {
  onEvents({ events }) {
    for (const { event, client, text, change } of events) {
      console.log(`event ${event} ${change?.type ?? client} ${text ?? ""}`.trim());
    }
    return ["2XX", undefined];
  },
  onLogin: ({ login }) => (login.user === "eve" ? ["4XX", { error: "not eve" }] : [200, {}]),
  onFriends: ({ friends_of }) => [200, { friends: [`friend-of-${friends_of.user}`] }],
  onMessage: ({ message }) =>
    message.change === "react" ? ["4XX", { error: `no ${message.payload}` }] : [200, { payload: message.payload?.toUpperCase() }],
  onJoin: ({ join }) => (join.group === "staff" ? ["4XX", { error: "staff only" }] : [204, undefined]),
};

const server = createServer(async (request, response) => {
  const hook = hooks[request.url?.slice(1) as Hook];
  const [status, body] = hook((await json(request)) as never);
  response.statusCode = typeof status === "number" ? status : { "2XX": 204, "4XX": 403 }[status];
  response.end(JSON.stringify(body));
});
await once(server.listen(0, "127.0.0.1"), "listening");
console.log(`127.0.0.1:${(server.address() as AddressInfo).port}`);

await chat();
await readFeed();
await makeMistakes();
console.log("called");
await once(process.stdin.resume(), "end");
process.exit();
