// @ts-check
// The binary form of the SDK: its codec against the frames of the Go tests, and a client against a played node.

/** @import { Frame } from "../sdk/types.js" */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Holder } from "../holder/index.js";
import { Client, codes } from "../imroute.js";
import { FrameStream, encodeFrame } from "../sdk/binary.js";
import { offerOf } from "../sdk/forms.js";
import { Malformed } from "../sdk/frames.js";
import { byteLength } from "../sdk/utf8.js";

/** @param {string} path below testdata in the project's root */
const read = (path) => readFileSync(new URL(`../../../testdata/${path}`, import.meta.url), "utf8");
/** @param {string} hex */
const bytesOf = (hex) => new Uint8Array(Buffer.from(hex.replaceAll(" ", ""), "hex"));

/** @type {{frame: Frame, bytes: Uint8Array}[]} */
const samples = [
  ...[...read("wire/frames.txt").matchAll(/^json (.*)\ntcp +(.*)$/gm)].map(([, json, hex]) => ({ frame: JSON.parse(json), bytes: bytesOf(hex) })),
  ...read("formats/10/client-frames.jsonl")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line))
    .map((s) => ({ frame: s.json, bytes: bytesOf(s.binary) })),
];

/**
 * Leaves out what the two forms may express differently.
 * @param {Frame | undefined} frame
 */
function normal(frame) {
  const f = { ...frame };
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

test("numbers of 64 bits stay exact", () => {
  for (let bits = 1n; bits <= 64n; bits++) {
    for (const n of [2n ** bits - 1n, 2n ** (bits - 1n), 0x9e3779b97f4a7c15n >> (64n - bits), 10n ** (bits % 20n)]) {
      const frame = { type: "edit", id: String(n), seq: String(n) };
      const bytes = encodeFrame(frame);
      assert.equal(Buffer.from(bytes).readBigUInt64BE(11), n);
      assert.deepEqual(framesIn(bytes), [frame]);
    }
  }
});

test("texts of any size are written as UTF-8, and no later frame changes them", () => {
  const texts = ["", "a", "é", "\ufeff€", "😀\n", "\ud83d", "\ude00a"].flatMap((s) => [1, 16, 17, 5000, 40_000].map((n) => s.repeat(n)));
  const frames = texts.map((payload) => encodeFrame({ type: "send", to: "größe", payload }));
  assert.deepEqual(texts.map(byteLength), texts.map((s) => Buffer.byteLength(s)));
  assert.deepEqual(framesIn(...frames).map(normal), texts.map((payload) => normal({ type: "send", to: "größe", payload })));
});

test("a value that its field cannot have is refused", () => {
  for (const fields of [{ to: 5 }, { id: "x" }, { timeout_ms: 2 ** 32 }, { limit: 1.5 }, { code: -1 }, { kind: "some" }, { ids: [1] }, { refs: "a" }]) {
    for (const type of ["send", "fetch"]) assert.throws(() => encodeFrame({ type, ...fields }), Malformed, JSON.stringify(fields));
  }
  assert.deepEqual(framesIn(encodeFrame({ type: "bye" })), [{ type: "bye" }]);
});

test("a class that may expect text is offered only JSON, unless the application decides", () => {
  const both = ["imroute.v1.json", "imroute.v1.binary"];
  class Logging extends WebSocket {
    send() {}
  }
  assert.deepEqual(offerOf(WebSocket), both);
  assert.deepEqual(offerOf(class extends WebSocket {}), both);
  assert.deepEqual(offerOf(Logging, true), both);
  for (const offer of [offerOf(Logging), offerOf(class {}), offerOf(WebSocket, false)]) assert.equal(offer, "imroute.v1.json");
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

const settle = () => new Promise((resolve) => setImmediate(resolve));

/**
 * Returns a class for connections to a node that chooses this subprotocol.
 * @param {string} protocol
 */
function playNode(protocol) {
  /** @type {any[]} */
  const sockets = [];
  class WebSocket {
    protocol = protocol;
    readyState = 1;
    /** @type {(string | Uint8Array)[]} */
    sent = [];
    /** @type {any} */
    onopen;
    /** @type {any} */
    onmessage;
    constructor(/** @type {string} */ _url, /** @type {unknown} */ offers) {
      assert.deepEqual(offers, ["imroute.v1.json", "imroute.v1.binary"]);
      sockets.push(this);
      queueMicrotask(() => this.onopen());
    }
    set binaryType(/** @type {string} */ type) {
      assert.equal(type, "arraybuffer");
    }
    send(/** @type {string | Uint8Array} */ data) {
      this.sent.push(data);
    }
    /** @param {Uint8Array[]} frames arrive in one message */
    say(...frames) {
      this.onmessage({ data: new Uint8Array(Buffer.concat(frames)).buffer });
    }
    close() {
      this.readyState = 2;
    }
  }
  return { WebSocket, sockets };
}

/** @param {string} protocol */
async function connect(protocol, environment = {}) {
  const { WebSocket, sockets } = playNode(protocol);
  const client = new Client({ addrs: ["n1:1"], client: "bob", reconnect: false, environment: { WebSocket, ...environment } });
  const connected = client.connect();
  await settle();
  return { client, socket: sockets[0], connected };
}

const welcome = { type: "welcome", epoch: "1", instance: "9", node: "n1", revision: 6, receipts: true, resume: true };
/** @param {string} id two digits */
const deliver = (id) => bytesOf(`00000023 0503000000010000000000000000${id} 0000000000000005 0000000000000001 61 00ff${id}`);

test("a client sends and receives bytes as they are", async () => {
  const { client, socket, connected } = await connect("imroute.v1.binary");
  /** @type {number[][]} */
  const received = [];
  client.on("message", (m) => received.push([...new Uint8Array(m.bytes.buffer)]));
  socket.say(encodeFrame(welcome), deliver("01"), deliver("02"));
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

test("a listener that is added after connect gets a message that came together with welcome", { timeout: 10_000 }, async () => {
  const { client, socket, connected } = await connect("imroute.v1.binary");
  socket.say(encodeFrame(welcome), deliver("01"));
  await connected;
  const message = await new Promise((resolve) => client.on("message", resolve));
  assert.equal(message.id, "1");
  socket.onclose({ code: 4100, reason: "" });
});

async function connectBinary(environment = {}) {
  const { client, socket, connected } = await connect("imroute.v1.binary", environment);
  socket.say(encodeFrame(welcome));
  await connected;
  return { client, socket };
}

/** @param {Partial<ConstructorParameters<typeof Holder>[0]>} [config] */
async function connectHolder(config) {
  const { WebSocket, sockets } = playNode("imroute.v1.binary");
  const holder = new Holder({ addrs: ["n1:1"], WebSocket, ...config });
  const connected = holder.connect();
  await settle();
  const [socket] = sockets;
  socket.say(encodeFrame({ ...welcome, slots: true, bundles: true }));
  await connected;
  return { holder, socket };
}

/** @param {Uint8Array[]} messages */
function framesOf(messages) {
  const stream = new FrameStream();
  stream.add(new Uint8Array(Buffer.concat(messages)));
  const frames = [];
  for (let f = stream.next(); f; f = stream.next()) frames.push(f);
  return frames;
}

test("a burst of frames shares messages, in order, and only its first frame leaves alone", async () => {
  const { client, socket } = await connectBinary();
  await settle();
  socket.sent.length = 0;
  const recipients = Array.from({ length: 201 }, (_, i) => `user${i}`);
  const written = recipients.map((to, i) => client.send(to, "x".repeat(i === 100 ? 20_000 : 10), { ack: "none" }));
  await Promise.all(written);
  assert.deepEqual(framesOf(socket.sent).map((f) => f.to), recipients);
  assert.deepEqual(socket.sent.map((/** @type {Uint8Array} */ message) => framesOf([message]).length), [1, 99, 1, 100]);
  client.abandon();
});

test("frames that wait for the end of their burst leave before the connection closes", async () => {
  const { client, socket } = await connectBinary();
  for (const to of ["ann", "carol"]) client.send(to, "hi", { ack: "none" }).catch(() => {});
  client.abandon();
  assert.equal(socket.readyState, 2);
  assert.deepEqual(framesOf(socket.sent).filter((f) => f.type === "send").map((f) => f.to), ["ann", "carol"]);

  const held = await connectHolder();
  await held.holder.close();
  assert.equal(framesOf(held.socket.sent).at(-1)?.type, "bye");
});

test("only a large frame that has arrived in part makes the client wait for a silent node", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  for (const [size, seconds] of [[100, 4], [9000, 46]]) {
    const { client, socket } = await connectBinary({ now: Date.now });
    socket.say(encodeFrame({ type: "deliver", payload: "x".repeat(size) }).subarray(0, 50));
    client.send("ann", "", { timeout: 60_000 }).catch(() => {});
    const start = Date.now();
    while (!client.error) t.mock.timers.tick(100);
    assert.deepEqual([client.error.reason, Math.ceil((Date.now() - start) / 1000)], ["idle_timeout", seconds]);
  }
});

test("the fields of a frame take 8 KiB, and 32 KiB with a token", () => {
  for (const [type, most] of Object.entries({ send: 8192, join: 8192, login: 32_768, renew: 32_768 })) {
    const frame = (/** @type {number} */ size) => ({ type, token: "x".repeat(size - 5), payload: "beside" });
    encodeFrame(frame(most));
    assert.throws(() => encodeFrame(frame(most + 1)), { message: `${type}: the fields take ${most + 1} bytes: want at most ${most}` });
  }
});

test("an overlong field fails only its call", async () => {
  const { client, socket } = await connectBinary();
  const long = "x".repeat(9000);
  await assert.rejects(client.stream("ann", { stoppableBy: long }), { reason: "bad_request", message: /stoppableBy/ });
  await assert.rejects(client.exchange({ type: "join", text: long }), { reason: "bad_request", message: /at most 8192/ });
  assert.deepEqual([client.state.kind, framesIn(...socket.sent).map((f) => f.type)], ["connected", ["login"]]);
  client.abandon();
});

test("an overlong token ends its client", { timeout: 10_000 }, async () => {
  const { WebSocket, sockets } = playNode("imroute.v1.binary");
  const client = new Client({ addrs: ["n1:1", "n2:1"], client: "bob", token: "x".repeat(24_577), environment: { WebSocket } });
  await assert.rejects(client.connect(), { reason: "bad_token", message: /at most 24576 bytes/ });
  assert.deepEqual(sockets.flatMap((s) => s.sent), []);
});

test("an overlong token fails only its held id", { timeout: 10_000 }, async () => {
  const { holder, socket } = await connectHolder({ tokenSource: (id) => "x".repeat(id === "ann" ? 24_577 : 24_576) });
  const [ann] = ["ann", "bob"].map((id) => holder.hold(id, { onMessage() {} }));
  await assert.rejects(ann.ready, { reason: "bad_token", message: /at most 24576 bytes/ });
  await settle();
  assert.deepEqual([holder.state.kind, framesIn(...socket.sent).filter((f) => f.slot).map((f) => f.client)], ["connected", ["bob"]]);
  await holder.close();
});

/** @param {number} id */
const joinResult = (id) => encodeFrame({ type: "result", id: String(id), code: codes.joined });

test("a listener that is added after a call or a message gets the messages that came together with it", { timeout: 10_000 }, async () => {
  const { client, socket } = await connectBinary();
  const nextID = () => new Promise((resolve) => {
    const off = client.on("message", (m) => {
      off();
      resolve(m.id);
    });
  });
  const joined = client.join("tea");
  socket.say(joinResult(1), deliver("01"), deliver("02"));
  await joined;
  assert.deepEqual([await nextID(), await nextID()], ["1", "2"]);
  client.abandon();
});

test("frames that wait for a listener keep their order, and outlast the connection", async () => {
  const { client, socket } = await connectBinary();
  /** @type {string[]} */
  const ids = [];
  socket.say(encodeFrame({ type: "pong" }), deliver("01"), deliver("02"));
  const off = client.on("message", (m) => ids.push(m.id));
  socket.say(deliver("03"));
  off();
  socket.say(encodeFrame({ type: "pong" }), deliver("04"));
  client.on("message", (m) => ids.push(m.id));
  socket.onclose({ code: 4100, reason: "" });
  assert.deepEqual(ids, ["1", "2", "3", "4"]);
});

test("results do not wait for a listener", async () => {
  const { client, socket } = await connectBinary();
  const sent = [client.send("ann", ""), client.send("ann", "")];
  socket.say(...["1", "2"].map((id) => encodeFrame({ type: "result", id, code: codes.delivered })));
  assert.equal(client.pending, 0);
  await Promise.all(sent);
  client.abandon();
});

test("a small payload does not keep the memory of its message", () => {
  const frames = [20, 8000].map((size) => encodeFrame({ type: "deliver", payload: "x".repeat(size) }));
  const message = new Uint8Array(Buffer.concat(frames));
  assert.deepEqual(framesIn(message).map((f) => f.payload.buffer.byteLength), [20, message.length]);
});

test("a holder speaks the binary form, and gives each id its own bytes of a bundle", async () => {
  const { holder, socket } = await connectHolder();
  /** @type {number[][]} */
  const received = [];
  for (const id of ["ann", "bob"]) holder.hold(id, { onMessage: ({ bytes }) => void (received.push([...bytes]), bytes.fill(0)) });
  await settle();
  assert.deepEqual(framesIn(...socket.sent).filter((f) => f.slot).map((f) => [f.type, f.slot, f.client]), [["login", 1, "ann"], ["login", 2, "bob"]]);
  const bundle = bytesOf("00000025 32 0002 00000001 00000002 05010002000100 0000000000000001 0000000000000005 61 00ff");
  socket.say(encodeFrame({ ...welcome, slot: 1 }), encodeFrame({ ...welcome, slot: 2 }), bundle.subarray(0, 9));
  socket.say(bundle.subarray(9));
  await settle();
  assert.deepEqual(received, [[0, 255], [0, 255]]);
  await holder.close();
});

test("a listener that is added after a call of a held id gets the message that came with the result", { timeout: 10_000 }, async () => {
  const { holder, socket } = await connectHolder();
  const ann = holder.hold("ann");
  await settle();
  socket.say(encodeFrame({ ...welcome, slot: 1 }));
  await ann.ready;
  await settle();
  const joined = ann.join("tea");
  const message = bytesOf("00000025 2d 00000001 05030000000100 0000000000000001 0000000000000005 0000000000000001 61");
  socket.say(encodeFrame({ type: "result", slot: 1, id: "1", code: codes.joined }), message);
  await joined;
  assert.equal(await new Promise((resolve) => ann.on("message", (m) => resolve(m.id))), "1");
  await holder.close();
});

test("a holder decodes a bundle once, when an id asks for the text", async (t) => {
  const { holder, socket } = await connectHolder();
  /** @type {{text: string}[]} */
  const received = [];
  for (const id of ["ann", "bob"]) holder.hold(id, { onMessage: (m) => void received.push(m) });
  await settle();
  const { mock } = t.mock.method(TextDecoder.prototype, "decode");
  const bundle = bytesOf("00000025 32 0002 00000001 00000002 05010002000100 0000000000000001 0000000000000005 61 c3a9");
  socket.say(encodeFrame({ ...welcome, slot: 1 }), encodeFrame({ ...welcome, slot: 2 }), bundle);
  await settle();
  assert.deepEqual([mock.callCount(), received.map((m) => m.text), mock.callCount()], [0, ["é", "é"], 1]);
  await holder.close();
});

test("it speaks JSON with a proxy that declines the binary form", async () => {
  const { client, socket, connected } = await connect("imroute.v1.json");
  const payload = Uint8Array.of(0, 254);
  const sent = client.send("ann", payload, { ack: "none" });
  payload.fill(1); // the caller may reuse its buffer
  socket.onmessage({ data: JSON.stringify(welcome) });
  await Promise.all([connected, sent]);
  assert.equal(JSON.parse(socket.sent.at(-1)).payload_b64, "AP4=");
  socket.onclose({ code: 4100, reason: "" });
});
