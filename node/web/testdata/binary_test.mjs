// @ts-check
// The binary form of the SDK: its codec against the frames of the Go tests, and a client against a played node.

/** @import { Frame } from "../sdk/types.js" */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Client } from "../imroute.js";
import { FrameStream, encodeFrame } from "../sdk/binary.js";
import { Malformed } from "../sdk/frames.js";

/** @param {string} path below testdata in the project's root */
const read = (path) => readFileSync(new URL(`../../../testdata/${path}`, import.meta.url), "utf8");
/** @param {string} hex */
const bytesOf = (hex) => new Uint8Array(Buffer.from(hex.replaceAll(" ", ""), "hex"));

/** @type {{frame: Frame, bytes: Uint8Array}[]} all but the frames of slots, which only holders have */
const samples = [
  ...[...read("wire/frames.txt").matchAll(/^json (.*)\ntcp +(.*)$/gm)].map(([, json, hex]) => ({ frame: JSON.parse(json), bytes: bytesOf(hex) })),
  ...read("formats/8/client-frames.jsonl")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line))
    .map((s) => ({ frame: s.json, bytes: bytesOf(s.binary) })),
].filter(({ frame }) => !frame.slot && !frame.to_slots);

/**
 * Leaves out what the two forms may express differently.
 * @param {Frame | undefined} frame
 */
function normal(frame) {
  const f = JSON.parse(JSON.stringify(frame));
  if (f.payload) f.payload_b64 = Buffer.from(f.payload).toString("base64");
  if (!f.online) delete f.online;
  delete f.payload;
  delete f.reason;
  return f;
}

/** @param {...Uint8Array} messages */
function framesIn(...messages) {
  const stream = new FrameStream();
  const frames = [];
  for (const message of messages) {
    stream.add(message);
    for (let f = stream.next(); f; f = stream.next()) frames.push(f);
  }
  return frames;
}

test("frames are read as in the JSON form, wherever messages end", () => {
  assert.ok(samples.length > 200);
  const all = Buffer.concat(samples.map((s) => s.bytes));
  for (const size of [1, 3, 7, 100, all.length]) {
    const messages = [];
    for (let at = 0; at < all.length; at += size) messages.push(new Uint8Array(all.subarray(at, at + size)), new Uint8Array());
    assert.deepEqual(framesIn(...messages).map(normal), samples.map((s) => normal(s.frame)));
  }
});

test("frames of clients are written as the Go SDK writes them", () => {
  for (const { frame, bytes } of samples) {
    if (frame.type !== "result" && !frame.from) assert.deepEqual(encodeFrame(frame), bytes, JSON.stringify(frame));
  }
});

test("unknown types and fields are skipped", () => {
  const pong = "00000013 09 a3 18f0 82 42abcd f93c00 18f1 a1 01 20 181f 07";
  assert.deepEqual(framesIn(bytesOf(`00000003 f0ffff ${pong}`)), [{ type: "pong", clock: 7 }]);
});

test("damaged frames cause no other error than Malformed", () => {
  let refused = 0;
  for (const { bytes } of samples.slice(0, 60)) {
    for (let at = 0; at < bytes.length; at++) {
      for (const value of [0, 0x5b, 0x9b, 0xbf, 0xc0]) {
        try {
          framesIn(bytes.with(at, value));
        } catch (err) {
          if (!(err instanceof Malformed)) throw err;
          refused++;
        }
      }
    }
  }
  assert.ok(refused > 0);
});

/**
 * Connects a client to a node that has chosen this subprotocol.
 * @param {string} protocol
 */
async function connect(protocol) {
  /** @type {any[]} */
  const sockets = [];
  class WebSocket {
    protocol = protocol;
    readyState = 1;
    /** @type {(string | Uint8Array)[]} */
    sent = [];
    /** @type {any} */
    onopen;
    constructor(/** @type {string} */ _url, /** @type {unknown} */ offers) {
      assert.deepEqual(offers, ["imroute.v1.json", "imroute.v1.binary"]);
      sockets.push(this);
      queueMicrotask(() => this.onopen());
    }
    send(/** @type {string | Uint8Array} */ data) {
      this.sent.push(data);
    }
    close() {}
  }
  const client = new Client({ addrs: ["n1:1"], client: "bob", binary: true, reconnect: false, environment: { WebSocket } });
  /** @type {number[][]} */
  const received = [];
  client.on("message", (m) => received.push([...m.bytes]));
  const connected = client.connect();
  await new Promise((resolve) => setImmediate(resolve));
  return { client, socket: sockets[0], connected, received };
}

const welcome = { type: "welcome", epoch: "1", instance: "9", node: "n1", revision: 5, resume: true };
/** @param {string} id two digits */
const deliver = (id) => bytesOf(`00000023 0503000000010000000000000000${id} 0000000000000005 0000000000000001 61 00ff${id}`);

test("a client with binary sends and receives bytes as they are", async () => {
  const { client, socket, connected, received } = await connect("imroute.v1.binary");
  socket.onmessage({ data: new Uint8Array(Buffer.concat([encodeFrame(welcome), deliver("01"), deliver("02")])).buffer });
  await connected;
  assert.deepEqual(received, [[0, 255, 1], [0, 255, 2]]);
  await client.send("ann", Uint8Array.of(0, 254), { ack: "none" });
  assert.deepEqual([...socket.sent.at(-1).subarray(-5)], [...Buffer.from("ann"), 0, 254]);
  await assert.rejects(client.exchange({ type: "novelty" }), { reason: "bad_request" });
  assert.equal(client.state.kind, "connected");
  socket.onmessage({ data: "{}" });
  await client.done;
  assert.equal(client.error?.reason, "protocol_error");
});

test("it speaks JSON with a node that lacks the binary form", async () => {
  const { client, socket, connected } = await connect("imroute.v1.json");
  const payload = Uint8Array.of(0, 254);
  const sent = client.send("ann", payload, { ack: "none" });
  payload.fill(1); // the caller may reuse its buffer
  socket.onmessage({ data: JSON.stringify(welcome) });
  await Promise.all([connected, sent]);
  assert.equal(JSON.parse(socket.sent.at(-1)).payload_b64, "AP4=");
  socket.onclose({ code: 4100, reason: "" });
});
