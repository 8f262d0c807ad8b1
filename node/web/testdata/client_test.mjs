// Tests of imroute.js in virtual time, against nodes that the test plays itself. They run in whatever JavaScript engine is
// there: run(module) resolves with [{name, error}].

class Clock {
  now = 1_000;
  timers = new Map();
  next = 1;
  set = (f, ms) => (this.timers.set(this.next, { f, at: this.now + ms }), this.next++);
  clear = (id) => this.timers.delete(id);
  async settle() {
    for (let i = 0; i < 20; i++) await Promise.resolve();
  }
  async advance(ms) {
    const end = this.now + ms;
    await this.settle();
    for (;;) {
      let due = null;
      for (const [id, t] of this.timers) if (t.at <= end && (!due || t.at < due.at)) due = { id, ...t };
      if (!due) break;
      this.timers.delete(due.id);
      this.now = Math.max(this.now, due.at);
      due.f();
      await this.settle();
    }
    this.now = end;
    await this.settle();
  }
}

/** World is a browser and all nodes: sockets are in the order they were opened. */
class World {
  clock = new Clock();
  sockets = [];
  random = 0;
  origin = undefined; // of the page, in a browser
  constructor() {
    const w = this;
    this.WebSocket = class {
      readyState = 0;
      bufferedAmount = 0;
      sent = [];
      constructor(url, protocol) {
        this.url = url;
        this.protocol = protocol;
        w.sockets.push(this);
      }
      send(text) {
        if (this.readyState !== 1) throw new Error("not open");
        this.sent.push(JSON.parse(text));
      }
      close() {
        this.readyState = 3;
      }
      // the node's side
      accept() {
        this.readyState = 1;
        this.onopen?.();
        return this;
      }
      say(frame) {
        this.onmessage?.({ data: typeof frame === "string" ? frame : JSON.stringify(frame) });
        return this;
      }
      welcome(more) {
        return this.say({ type: "welcome", epoch: "7", instance: "5", node: "n1", revision: 6, resume: true, receipts: true, idle_ms: 30000, max_payload: 1000, ...more });
      }
      drop(code = 1006, reason = "") {
        this.readyState = 3;
        this.onclose?.({ code, reason });
      }
      take(type) {
        const i = this.sent.findIndex((f) => f.type === type);
        return i < 0 ? undefined : this.sent.splice(i, 1)[0];
      }
    };
  }
  get last() {
    return this.sockets.at(-1);
  }
  client(module, config) {
    const c = new module.Client({
      client: "ann",
      addrs: ["n1:1", "n2:2", "n3:3"],
      environment: { probe: undefined, origin: this.origin, WebSocket: this.WebSocket, now: () => this.clock.now, setTimeout: this.clock.set, clearTimeout: this.clock.clear, random: () => this.random },
      ...config,
    });
    c.states = [];
    c.got = [];
    c.on("state", (s) => c.states.push(s));
    return c;
  }
  /** A client that is logged in at n1. */
  async up(module, config, welcome) {
    const c = this.client(module, config);
    c.on("message", (m) => void c.got.push(m.text));
    const up = c.connect();
    await this.clock.advance(0);
    this.last.accept().welcome(welcome);
    await up;
    return c;
  }
}

/** Firefox delays a WebSocket after each one that has failed. These are its longest delays. */
class Firefox {
  failedAt = -Infinity;
  delay = 0;
  constructor(w, nodeUp) {
    const firefox = Object.assign(this, { clock: w.clock, nodeUp });
    this.WebSocket = class extends w.WebSocket {
      constructor(...args) {
        super(...args);
        const dial = () => this.readyState === 0 && (firefox.nodeUp ? this.accept().welcome() : firefox.fail(this));
        w.clock.set(dial, Math.max(1, firefox.failedAt + firefox.delay - w.clock.now));
      }
    };
  }
  fail(socket) {
    const forgotten = this.clock.now >= this.failedAt + this.delay + 60_000;
    this.delay = forgotten ? 400 : Math.min(1.5 * this.delay, 60_000);
    this.failedAt = this.clock.now;
    socket.drop();
  }
}

const equal = (got, want, what = "value") => {
  const [g, w] = [JSON.stringify(got), JSON.stringify(want)];
  if (g !== w) throw new Error(`${what}: got ${g}, want ${w}`);
};
const ok = (v, what) => {
  if (!v) throw new Error(what);
};
const outcome = (p) => {
  const o = { settled: false };
  p.then((v) => Object.assign(o, { settled: true, value: v }), (e) => Object.assign(o, { settled: true, error: e }));
  return o;
};
const closed = (c) => c.states.findLast((s) => s.kind === "closed");
const deliver = (id, more) => ({ type: "deliver", from: "bob", instance: "9", id: String(id), epoch: "7", payload: `m${id}`, ...more });

/** An open thread with bob, and the store behind it. */
class Chat {
  stored = [];
  views = []; // each snapshot as "messages | outbox"
  static async open(m, w) {
    const chat = Object.assign(new Chat(), { m, w, client: await w.up(m) });
    chat.thread = chat.client.inbox.thread("bob");
    chat.close = chat.thread.subscribe(() => chat.views.at(-1) !== chat.view && chat.views.push(chat.view));
    await chat.answerReads();
    chat.views.length = 0;
    return chat;
  }
  get outbox() {
    return this.thread.getSnapshot().outbox;
  }
  get view() {
    const texts = this.thread.getSnapshot().messages.map((x) => x.text);
    return [...texts, "|", ...this.outbox.map((x) => (x.status === "failed" ? `${x.text}!` : x.text))].join(" ");
  }
  async answerReads() {
    for (;;) {
      await this.w.clock.advance(0);
      const node = this.w.last;
      const f = node.take("sync") ?? node.take("list") ?? node.take("fetch");
      if (!f) return;
      if (f.type === "fetch") for (const x of this.stored.slice(Number(f.after ?? 0))) node.say({ ...x, type: "entry" });
      node.say({ type: "result", id: f.id, code: this.m.codes.ok });
    }
  }
  /** Takes the only message that is on its way. */
  next(text) {
    const f = this.w.last.take("send");
    equal([f?.payload, this.w.last.take("send")], [text, undefined], "on the way");
    return f;
  }
  /** Stores a message without telling the client. */
  async store({ instance: key, payload }) {
    const instance = await instanceOfAnn(key);
    const seq = String(this.stored.length + 1);
    if (!this.stored.some((x) => x.instance === instance)) this.stored.push(deliver(1, { from: "ann", to: "bob", instance, payload, seq, at: seq }));
    return this.stored.find((x) => x.instance === instance);
  }
  async answer(f, reason = "stored") {
    this.w.last.say({ type: "result", id: f.id, code: this.m.codes[reason], seq: reason === "stored" ? (await this.store(f)).seq : undefined });
    await this.answerReads();
  }
}

/** The instance that recipients see for a number of ann's, in the default tenant. */
async function instanceOfAnn(number) {
  const bytes = Uint8Array.of(...new Uint8Array(8), 0xff, ...new TextEncoder().encode("ann"));
  new DataView(bytes.buffer).setBigUint64(0, BigInt(number));
  return String(new DataView(await crypto.subtle.digest("SHA-256", bytes)).getBigUint64(0));
}

/** Fails each dial for a while, and stops in a pause between two. */
async function outage(w, ms) {
  for (const end = w.clock.now + ms; ; await w.clock.advance(100)) {
    if (w.last.readyState === 3) continue;
    w.last.drop();
    if (w.clock.now >= end) return w.clock.settle();
  }
}

const tests = {
  async "an outbox sends in order after an outage, and shows each message once"(m, w) {
    const chat = await Chat.open(m, w);
    chat.thread.enqueue("a");
    const lost = chat.next("a");
    await chat.store(lost);
    await outage(w, 20_000);
    chat.thread.enqueue("b");
    chat.thread.enqueue("b");
    await outage(w, 600_000);
    equal(chat.outbox.map((x) => [x.status, x.error?.reason]), [["pending", "unavailable"], ["pending", undefined], ["pending", undefined]]);
    await w.clock.advance(2_500);
    w.last.accept().welcome({ epoch: "8" });
    await chat.answerReads();
    const repeat = chat.next("a");
    equal(repeat.instance, lost.instance, "the key");
    await chat.answer(repeat);
    const second = chat.next("b");
    w.last.say(await chat.store(second)); // the message overtakes its result
    await chat.answer(second);
    await chat.answer(chat.next("b"));
    equal(chat.views, ["| a", "| a b", "| a b b", "a | b b", "a b | b", "a b b |"]);
  },

  async "a passing refusal holds the outbox up, and a final one does not"(m, w) {
    const chat = await Chat.open(m, w);
    const [a] = ["a", "b", "c"].map((text) => chat.thread.enqueue(text));
    await chat.answer(chat.next("a"), "rate_limited");
    chat.next(undefined);
    await w.clock.advance(250);
    await chat.answer(chat.next("a"), "forbidden");
    equal([chat.view, chat.outbox[0].error.reason], ["| a! b c", "forbidden"]);
    await chat.answer(chat.next("b"));
    chat.thread.retry(a);
    equal([chat.view, chat.outbox[1].error], ["b | c a", null]);
    await chat.answer(chat.next("c"), "timeout");
    await w.clock.advance(250);
    await chat.answer(chat.next("c"), "forbidden");
    equal(chat.outbox[0].error.reason, "unknown", "the first attempt may be stored");
    chat.thread.discard(chat.outbox[0].key);
    await chat.answer(chat.next("a"));
    equal(chat.view, "b a |");
  },

  async "a discarded message is not repeated, and a closed thread goes on sending"(m, w) {
    const chat = await Chat.open(m, w);
    w.last.drop();
    const [a] = ["a", "b"].map((text) => chat.thread.enqueue(text));
    chat.thread.discard(a);
    chat.close();
    await w.clock.advance(100);
    w.last.accept().welcome({ epoch: "8" });
    await chat.answer(chat.next("b"));
    equal(chat.view, "|");
  },

  async "a message is scheduled and unscheduled"(m, w) {
    const c = await w.up(m);
    const later = { schedule: { key: "close", due: new Date(1_700_000_060_000) } };
    outcome(c.send("room-7", "hi", later));
    const sent = w.last.take("send");
    equal([sent.keep, sent.schedule, sent.due], [true, "close", "1700000060000"]);
    const removal = outcome(c.send("room-7", "", { unschedule: "close" }));
    const { id, keep, unschedule } = w.last.take("send");
    w.last.say({ type: "result", id, code: m.codes.stored, count: 1 });
    const wrong = [{ schedule: { key: "k" } }, { schedule: { due: 1 } }, { unschedule: "" }, { ...later, keep: false }, { ...later, unschedule: "k" }];
    const refusals = wrong.map((options) => outcome(c.send("room-7", "", options)));
    const zeros = [0, new Date(0)].map((due) => outcome(c.send("room-7", "", { schedule: { key: "k", due } })));
    await w.clock.settle();
    equal(zeros.map((o) => o.error?.message.includes("schedule.due is zero")), [true, true]);
    equal([keep, unschedule, removal.value.count], [true, "close", 1]);
    equal(refusals.map((o) => o.error?.reason), wrong.map(() => "bad_request"));
  },

  async "an outbox is bounded, copies its input, and fails with its client"(m, w) {
    const chat = await Chat.open(m, w);
    const refusal = (...args) => {
      try {
        chat.thread.enqueue(...args);
      } catch (err) {
        return err.reason;
      }
    };
    equal([refusal({}), refusal("x", { key: "" })], ["bad_request", "bad_request"]);
    chat.thread.enqueue("x".repeat(1001));
    await w.clock.settle();
    equal(chat.outbox[0].error.reason, "too_large");
    const bytes = new Uint8Array([1, 2]);
    equal([chat.thread.enqueue(bytes, { key: "k" }), chat.thread.enqueue("again", { key: "k" })], ["k", "k"]);
    bytes.fill(0);
    equal([chat.outbox.length, ...chat.outbox[1].bytes], [2, 1, 2]);
    await chat.answer(w.last.take("send"), "full");
    equal([refusal("x".repeat(8 << 20)), refusal("x")], ["overloaded", undefined]);
    chat.client.abandon();
    await w.clock.advance(0);
    await w.clock.advance(0);
    equal(chat.outbox.map((x) => [x.status, x.error?.reason]).slice(1), [["failed", "bye"], ["failed", "bye"]]);
    equal(w.clock.timers.size, 0, "timers left behind");
  },

  async "the send of a thread has no part in the outbox"(m, w) {
    const chat = await Chat.open(m, w);
    w.last.drop();
    const sent = outcome(chat.thread.send("a"));
    await outage(w, 6_000);
    equal([sent.error.reason, chat.views], ["unavailable", ["|"]]); // only stale has changed
  },

  async "an app that returns skips the pause between logins, unless a node asked for it"(m, w) {
    const c = await w.up(m, { addrs: ["n1:1"] });
    const dialsOnReturn = async () => {
      const before = w.sockets.length;
      c.setInBackground(true);
      c.setInBackground(false);
      await w.clock.advance(0);
      return w.sockets.length - before;
    };
    await outage(w, 60_000);
    equal(await dialsOnReturn(), 1, "in a pause");
    equal(await dialsOnReturn(), 0, "during a fresh dial");
    await w.clock.advance(2_500);
    equal(await dialsOnReturn(), 1, "during a stale dial");
    w.last.accept().say({ type: "kick", code: m.codes.busy, retry_ms: 4_000 });
    equal(await dialsOnReturn(), 0, "at a busy cluster");
  },

  async "an app that returns replaces a dead session, and keeps a living one"(m, w) {
    const wallClock = Date.now;
    const ways = {
      "a short absence": [() => (w.clock.now += 5_000), 2_250],
      "a suspension": [() => (w.clock.now += 3_600_000), 250],
      "a sleep that stops the monotonic clock": [() => (Date.now = () => wallClock() + 3_600_000), 250],
    };
    for (const [way, [stayAway, within]] of Object.entries(ways)) {
      for (const lives of [true, false]) {
        const c = await w.up(m);
        const old = w.last;
        c.setInBackground(true);
        old.say({ type: "pong" });
        stayAway();
        c.setInBackground(false);
        Date.now = wallClock;
        await w.clock.advance(100);
        if (lives) old.say({ type: "pong" });
        await w.clock.advance(lives ? 5_000 : within - 100);
        equal([w.last === old, w.last.url], [lives, old.url], way);
        if (!lives) w.last.accept().welcome({ epoch: "8" });
        equal([c.state.kind, c.state.epoch], ["connected", lives ? "7" : "8"], way);
        c.abandon();
      }
    }
  },

  async "watches share a group, and the last one ends it"(m, w) {
    const c = await w.up(m);
    const seen = [];
    const say = (more) => w.last.say({ type: "members", to: "lobby", ...more });
    const watch = (name) => outcome(c.watchGroup("lobby", (x) => void seen.push(`${name} +${x.joined} -${x.left}`)));
    const frames = () => w.last.sent.splice(0).filter((f) => f.to === "lobby");
    const first = watch("first");
    say({ seq: "1", ids: ["ann"], count: 1 });
    watch("second"); // in the middle of the list
    say({ ids: ["bob"] });
    const third = watch("third");
    await w.clock.settle();
    equal(seen.splice(0), ["first +ann,bob -", "second +ann,bob -", "third +ann,bob -"]);
    first.value();
    first.value();
    say({ left: ["bob"] });
    equal([seen.splice(0), frames().map((f) => f.type)], [["second + -bob", "third + -bob"], ["watch"]]);
    w.last.drop();
    await w.clock.advance(1);
    w.last.accept().welcome({ epoch: "8" });
    const [again, ...others] = frames();
    const unwatched = [];
    c.on("unwatched", (u) => unwatched.push(u.group));
    w.last.say({ type: "result", id: again.id, code: m.codes.forbidden });
    third.value();
    equal([others, unwatched, frames().map((f) => f.type)], [[], ["lobby"], ["unwatch"]]);
  },

  async "a signal ends a watch of any kind, before or after it has begun"(m, w) {
    const kinds = [
      [(c, ...rest) => c.watch("bob", ...rest), { type: "presence", client: "bob", online: true, epoch: "1" }],
      [(c, ...rest) => c.watchFriends(...rest), { type: "presence", to: "friends", client: "bob", online: true, epoch: "1" }],
      [(c, ...rest) => c.watchGroup("lobby", ...rest), { type: "members", to: "lobby", seq: "1", ids: ["bob"] }],
    ];
    for (const [watch, news] of kinds) {
      const c = await w.up(m);
      const [early, late] = [new AbortController(), new AbortController()];
      const seen = [];
      const cancelled = outcome(watch(c, () => seen.push("early"), { signal: early.signal }));
      early.abort();
      const tooLate = outcome(watch(c, () => seen.push("too late"), { signal: early.signal }));
      const began = outcome(watch(c, () => seen.push("late"), { signal: late.signal }));
      const frames = w.last.sent.splice(0).slice(2);
      equal(frames.map((f) => f.type), ["watch", "unwatch", "watch"]);
      w.last.say(news);
      for (const { id } of frames) w.last.say({ type: "result", id, code: m.codes.ok });
      await w.clock.settle();
      equal([cancelled.error.reason, tooLate.error.reason, typeof began.value], ["unavailable", "unavailable", "function"]);
      late.abort();
      w.last.say({ ...news, epoch: "2", ids: ["cat"] });
      equal([seen, w.last.sent.map((f) => f.type)], [["late"], ["unwatch"]]);
    }
  },

  async "a device in the background says so in each session"(m, w) {
    const c = await w.up(m);
    c.setInBackground(true);
    equal(w.last.take("ping"), { type: "ping", background: true });
    w.last.drop();
    await w.clock.advance(1_000);
    w.last.accept().welcome({ epoch: "8" });
    equal(w.last.take("ping"), { type: "ping", background: true });
    c.setInBackground(false);
    equal(w.last.take("ping"), { type: "ping", foreground: true });
  },

  async "a deletion names its range, and takes the texts from a page on its way"(m, w) {
    const changes = [];
    const c = await w.up(m, { sync: { onChange: (change) => changes.push(change) } });
    w.last.say({ type: "result", id: w.last.take("sync").id, code: m.codes.ok });
    const page = c.history("bob");
    const { id } = w.last.take("fetch");
    for (const seq of ["1", "2", "3"]) w.last.say({ ...deliver(seq), type: "entry", re: id, seq, at: seq });
    w.last.say({ type: "result", id, code: m.codes.ok });
    w.last.say({ type: "recall", to: "bob", seq: "2", first: "1", at: "4" });
    w.last.say({ type: "recall", to: "carol", seq: "3", first: "1", at: "5", code: m.codes.gone });
    equal((await page).map((e) => [e.text, e.recalled]), [["", true], ["", true], ["m3", false]]);
    equal(changes.map((e) => [e.kind, e.with.to, e.all, e.erased]), [["recalled", "bob", true, false], ["recalled", "carol", true, true]]);
  },

  async "a client that has only sent is no new device at its next login"(m, w) {
    await w.up(m, { sync: {} });
    for (const [at, want] of [[undefined, ["0", "1"]], ["9", ["9", undefined]]]) {
      w.last.say({ type: "result", id: w.last.sent.find((f) => f.type === "sync").id, code: m.codes.ok, at }).drop();
      await w.clock.advance(200);
      const sync = w.last.accept().welcome().sent.find((f) => f.type === "sync");
      equal([sync.at, sync.after], want);
    }
  },

  async "a socket that never opens names the origin as a likely cause"(m, w) {
    const environment = { probe: undefined, WebSocket: w.WebSocket, now: () => w.clock.now, setTimeout: w.clock.set, clearTimeout: w.clock.clear, origin: "https://app.example.com" };
    for (const opens of [false, true]) {
      const c = w.client(m, { environment, addrs: ["n1:1"], reconnect: false });
      outcome(c.connect());
      await w.clock.advance(0);
      (opens ? w.last.accept() : w.last).drop();
      await w.clock.advance(0);
      equal(/https:\/\/app\.example\.com.*--allowed-origins/.test(closed(c).text), !opens, closed(c).text);
    }
  },

  async "login says who, and numbers of 64 bits keep all their bits"(m, w) {
    const c = w.client(m, { groups: ["lobby"], tenant: "t", token: "secret" });
    const acks = [];
    c.on("message", (msg) => acks.push([msg.instance, msg.id, msg.epoch, msg.text, [...msg.bytes]]));
    const up = c.connect();
    await w.clock.advance(0);
    equal(w.last.url, "ws://n1:1/v1/ws");
    equal(w.last.protocol, "imroute.v1.json");
    w.last.accept();
    const login = w.last.take("login");
    ok(/^[1-9]\d*$/.test(login.instance), "instance");
    equal({ ...login, instance: 0 }, { type: "login", version: 1, client: "ann", instance: 0, attempt: "1", progress: true, receipts: true, tenant: "t", token: "secret", groups: ["lobby"], resume: true });
    w.last.welcome({ epoch: "18446744073709551614" });
    await up;
    w.last.say({ type: "deliver", from: "bob", instance: "18446744073709551615", id: "9007199254740993", epoch: "18446744073709551614", ack: "client", payload: "é" });
    equal(acks, [["18446744073709551615", "9007199254740993", "18446744073709551614", "é", [195, 169]]]);
    equal(w.last.take("ack"), { type: "ack", instance: "18446744073709551615", id: "9007199254740993" });
    // its neighbour, which a double could not tell from it, is another message
    w.last.say({ type: "deliver", from: "bob", instance: "18446744073709551615", id: "9007199254740992", epoch: "18446744073709551614", payload_b64: "/wA=" });
    equal(acks[1].slice(3), ["\ufffd\0", [255, 0]]);
  },

  async "a void position is forgotten, and conversations come again"(m, w) {
    let resets = 0;
    const c = await w.up(m, { sync: { since: "9007199254740993", onReset: () => resets++ } });
    const sync = w.last.take("sync");
    equal([sync.at, sync.keep, sync.first], ["9007199254740993", true, "1"]);
    w.last.say({ type: "reset" }).say(deliver(1, { at: "3", seq: "1" }));
    equal([resets, c.got], [1, ["m1"]]);
    w.last.drop();
    await w.clock.advance(1);
    equal(w.last.accept().welcome({ epoch: "8" }).take("sync").at, "3");
  },

  async "without onReset a void position is refused once, and new messages come"(m, w) {
    const c = await w.up(m, { sync: { since: "5000" } });
    const refused = [];
    c.on("refused", (r) => refused.push(r.reason));
    equal(w.last.take("sync").first, undefined);
    w.last.say({ type: "reset", at: "5000" }).say({ type: "reset", at: "5000" });
    w.last.say(deliver(1, { at: "4000" })).say(deliver(2, { at: "6000" }));
    equal([refused, c.got], [["gone"], ["m2"]]);
    w.last.say({ type: "reset" }).say(deliver(3, { at: "1" })); // it was ahead
    equal([refused, c.got], [["gone", "gone"], ["m2", "m3"]]);
  },

  async "the refusal of a repeat is unknown"(m, w) {
    const c = await w.up(m);
    const refusals = ["full", "rate_limited", "overloaded", "forbidden", "unavailable", "out_of_order", "gone"];
    const sends = refusals.map(() => outcome(c.send("bob", "hi", { keep: true })));
    const large = outcome(c.send("bob", "x".repeat(900), { keep: true }));
    const live = outcome(c.send("bob", "hi"));
    const join = outcome(c.joinForGood("lobby"));
    w.last.drop();
    await w.clock.advance(1);
    w.last.accept().welcome({ epoch: "8", max_payload: 100 });
    const refuse = (type, reason) => w.last.say({ type: "result", id: w.last.take(type).id, code: m.codes[reason] });
    const fresh = outcome(c.send("bob", "new", { keep: true }));
    for (const reason of [...refusals, "offline", "full"]) refuse("send", reason);
    refuse("join", "full");
    await w.clock.settle();
    for (const o of [...sends, large, join]) equal(o.error.reason, "unknown", o.error.message);
    ok(sends[0].error.text.includes("(full)"), "the text names the refusal");
    equal([live.error.reason, fresh.error.reason], ["unknown", "full"]);
  },

  async "malformed numbers cost the session"(m, w) {
    const c = await w.up(m);
    w.last.say({ ...deliver(1), instance: 9007199254740993 });
    equal(closed(c).reason, "protocol_error");
    await w.clock.advance(1);
    w.last.accept().welcome({ epoch: "8" });
    w.last.say({ ...deliver(1), epoch: "8", id: "18446744073709551616" });
    equal(closed(c).reason, "protocol_error");
  },

  async "a send resolves with its result, or rejects with its code"(m, w) {
    const c = await w.up(m);
    const a = outcome(c.send("bob", "hi", { ack: "client" }));
    const b = outcome(c.send("", new Uint8Array([1, 255]), { kind: "all", timeout: 800 }));
    equal(w.last.take("send"), { type: "send", id: "1", to: "bob", ack: "client", payload: "hi", timeout_ms: 4750 });
    equal(w.last.take("send"), { type: "send", id: "2", to: "", kind: "all", ack: "owner", payload_b64: "Af8=", timeout_ms: 700 });
    await w.clock.advance(40);
    w.last.say({ type: "result", id: "2", code: m.codes.offline });
    w.last.say({ type: "result", id: "1", code: 1, node: "n2", count: 3, missed: 2, missed_ids: ["bob", "eve/web"] });
    await w.clock.settle();
    equal(a.value, { code: 1, reason: "delivered", id: "1", node: "n2", count: 3, missed: 2, missedIds: ["bob", "eve/web"], seq: "", at: "", text: "", rtt: 40 });
    ok(b.error instanceof m.ImrouteError && b.error.reason === "offline" && b.error.class === "final" && b.error.result.id === "2", "offline");
    for (const [args, reason] of [
      [["", "x"], "bad_request"],
      [["bob", "x", { kind: "everyone" }], "bad_request"],
      [["bob", "x", { ack: "maybe" }], "bad_request"],
      [["bob", "x".repeat(1001)], "too_large"],
      [["bob", 5], "bad_request"],
      [["bob", null], "bad_request"],
    ]) {
      const o = outcome(c.send(...args));
      await w.clock.settle();
      equal(o.error?.reason, reason, JSON.stringify(args).slice(0, 50));
    }
  },

  async "what is pending goes to the next node under its old id"(m, w) {
    const c = await w.up(m);
    const first = w.last.take("login");
    const a = outcome(c.send("bob", "one"));
    const none = outcome(c.send("bob", "gone", { ack: "none" }));
    await w.clock.advance(1000);
    w.last.drop();
    equal(closed(c), { kind: "closed", code: m.codes.connection_lost, reason: "connection_lost", text: "the connection broke", retrying: true, afterMs: 0 });
    const b = outcome(c.send("bob", "two", { ack: "none" }));
    await w.clock.advance(1);
    equal(w.last.url, "ws://n2:2/v1/ws");
    w.last.accept().welcome({ epoch: "8", node: "n2" });
    const second = w.last.take("login");
    equal([second.instance, second.attempt], [first.instance, "2"]);
    ok(w.last.take("resume"), "it resumes");
    equal(w.last.sent.map((f) => [f.type, f.id, f.payload]), [["send", "1", "one"], ["send", "3", "two"]]);
    ok(w.last.sent[0].timeout_ms < 4000, "less time is left");
    w.last.say({ type: "result", id: "1", code: 1 });
    await w.clock.settle();
    ok(a.value.code === 1 && b.value.code === 0 && none.value.code === 0, "all settled");
    equal(c.pending, 0);
  },

  async "no message twice, over sessions too, and an acknowledged one is acknowledged again"(m, w) {
    const c = await w.up(m);
    w.last.say(deliver(1, { ack: "client" })).say(deliver(2)).say(deliver(1, { ack: "client" })).say(deliver(1, { instance: "10" }));
    equal(c.got, ["m1", "m2", "m1"]);
    equal(w.last.sent.filter((f) => f.type === "ack").length, 2);
    w.last.drop();
    await w.clock.advance(1);
    w.last.accept().welcome({ epoch: "8" });
    w.last.say(deliver(1, { epoch: "8", ack: "client" })).say(deliver(3, { epoch: "8" })).say(deliver(4));
    equal(c.got, ["m1", "m2", "m1", "m3"], "4 is of a past epoch");
    equal(w.last.take("ack"), { type: "ack", instance: "9", id: "1" });
    for (let i = 5; i < 4000; i++) w.last.say(deliver(i, { epoch: "8" }));
    w.last.say(deliver(3999, { epoch: "8" })).say(deliver(3000, { epoch: "8" }));
    equal(c.got.length, 4 + 3995);
    w.last.say(deliver(1, { epoch: "8" })); // beyond the window: losing it would be worse
    equal(c.got.length, 4 + 3996);
  },

  async "listeners that fail or are not done leave a message unacknowledged"(m, w) {
    const shown = [];
    const report = globalThis.reportError;
    const error = console.error;
    globalThis.reportError = (e) => shown.push(e.message);
    console.error = globalThis.reportError;
    try {
      const c = w.client(m);
      let done;
      c.on("message", (msg) => {
        if (msg.text === "m1") throw new Error("one");
        if (msg.text === "m2") return Promise.reject(new Error("two"));
        return new Promise((r) => (done = r));
      });
      c.connect();
      await w.clock.advance(0);
      w.last.accept().welcome();
      w.last.say(deliver(1, { ack: "client" })).say(deliver(2, { ack: "client" })).say(deliver(3, { ack: "client" }));
      await w.clock.settle();
      equal(shown, ["one", "two"]);
      equal(w.last.take("ack"), undefined);
      done();
      await w.clock.settle();
      equal(w.last.take("ack").id, "3");
    } finally {
      globalThis.reportError = report;
      console.error = error;
    }
  },

  async "a final code ends it, with everything that waits"(m, w) {
    const c = await w.up(m);
    const a = outcome(c.send("bob", "x"));
    const j = outcome(c.join("lobby"));
    w.last.say({ type: "kick", code: m.codes.replaced, text: "by another" });
    await c.done;
    await w.clock.settle();
    equal(c.error.reason, "replaced");
    equal(c.states.at(-1).retrying, false);
    equal([a.error.reason, j.error.reason], ["unknown", "replaced"]);
    await w.clock.advance(100_000);
    equal(w.sockets.length, 1);
    const b = outcome(c.send("bob", "x"));
    await w.clock.settle();
    equal(b.error.reason, "replaced");
  },

  async "retry-here comes back to the same node, retry-elsewhere to those it named first"(m, w) {
    const c = await w.up(m);
    w.last.say({ type: "kick", code: m.codes.slow_reader });
    await w.clock.advance(1);
    equal(w.last.url, "ws://n1:1/v1/ws");
    w.last.accept().welcome({ epoch: "8" });
    w.last.say({ type: "kick", code: m.codes.lease_lost, addrs: ["n9:9"] });
    await w.clock.advance(100);
    equal(w.last.url, "ws://n9:9/v1/ws");
    const seen = [];
    for (let i = 0; i < 4; i++) {
      w.last.drop();
      await w.clock.advance(100);
      seen.push(w.last.url.slice(5, 9));
    }
    equal(seen, ["n2:2", "n3:3", "n1:1", "n1:1"], "round, then the configured ones again");
  },

  async "former nodes delay no return to a configured or a restarted one"(m) {
    const former = Array.from({ length: 10 }, (_, i) => `gone${i}:1`);
    for (const [addrs, next, upAfter] of [[["n1:1", "n2:2"], "n2:2", 0], [["n1:1"], "n1:1", 900]]) {
      const w = new World();
      const c = await w.up(m, { addrs }, { addr: "n1:1", addrs: former });
      const crashed = w.clock.now;
      w.last.drop();
      while (w.last.readyState !== 1 && w.clock.now < crashed + upAfter + 300) {
        await w.clock.advance(10);
        if (w.last.readyState !== 0) continue;
        if (w.last.url.includes(next) && w.clock.now >= crashed + upAfter) w.last.accept();
        else if (w.last.url.includes("n1:1")) w.last.drop();
      }
      w.last.welcome({ epoch: "8" });
      equal([c.states.at(-1).kind, c.states.at(-1).addr], ["connected", `ws://${next}/v1/ws`]);
      equal(w.sockets.filter((s) => s.readyState !== 3).length, 1, "open sockets");
      equal(c.addrs.length, addrs.length, "addresses that are remembered");
    }
  },

  async "a slow node gets its turn after a quick one has refused the token"(m, w) {
    const c = w.client(m, { addrs: ["good:1", "keyless:1"] });
    const up = c.connect();
    await w.clock.advance(250);
    w.last.accept().say({ type: "kick", code: m.codes.bad_token });
    await w.clock.advance(300);
    equal(w.sockets.map((s) => s.url.slice(5, 9)), ["good", "keyl", "good"]);
    w.last.accept().welcome();
    await up;
  },

  async "a refused token is final once a silent address has had its turn"(m, w) {
    const up = outcome(w.client(m, { addrs: ["gone:1", "n1:1"] }).connect());
    for (let age = 0; age < 5_000; age += 50) {
      await w.clock.advance(50);
      if (w.last.readyState === 0 && w.last.url.includes("n1:1")) w.last.accept().say({ type: "kick", code: m.codes.bad_token });
    }
    equal([up.error?.reason, w.sockets.length], ["bad_token", 5]);
  },

  async "a browser doubles the pause between dials of its last node"(m, w) {
    w.origin = "https://app.test";
    await w.up(m, { addrs: ["n1:1"] }, { addr: "n1:1", addrs: ["gone1:1", "gone2:1", "gone3:1"] });
    w.last.drop();
    const dials = [];
    for (let age = 50; age < 3_000; age += 50) {
      await w.clock.advance(50);
      const dial = w.sockets.find((s) => s.readyState === 0 && s.url.includes("n1:1"));
      if (dial) dials.push(age);
      dial?.drop();
    }
    equal(dials, [250, 750, 1_750]);
  },

  async "a client dials in turn while 256 others of its process dial"(m, w) {
    const dialsOf = async (name) => {
      const c = w.client(m, { addrs: [`${name}1:1`, `${name}2:1`] });
      outcome(c.connect());
      await w.clock.advance(250);
      return w.sockets.filter((s) => s.url.includes(name)).length;
    };
    const others = Array.from({ length: 256 }, () => w.client(m, { addrs: ["gone:1"] }));
    for (const c of others) outcome(c.connect());
    await w.clock.advance(0);
    equal(await dialsOf("crowded"), 1);
    await Promise.all(others.map((c) => c.close()));
    equal(await dialsOf("alone"), 2);
  },

  async "a silent address does not hide why another has failed"(m, w) {
    const c = w.client(m, { addrs: ["n1:1", "gone:1"] });
    c.connect();
    await w.clock.advance(0);
    w.last.drop(1006, "wrong certificate");
    await w.clock.advance(3_000);
    equal(closed(c).text, "wrong certificate");
  },

  async "slow nodes get three handshakes at once, with one token, and only the first to open logs in"(m, w) {
    let tokens = 0;
    const tokenSource = () => new Promise((resolve) => w.clock.set(() => resolve(`token ${++tokens}`), 1_000));
    const c = w.client(m, { addrs: ["n1:1", "n2:2", "n3:3", "n4:4", "n5:5"], tokenSource });
    c.connect();
    await w.clock.advance(1_200);
    equal(w.sockets.length, 1, "dials before the first is overdue");
    await w.clock.advance(2_700);
    equal([w.sockets.length, tokens], [3, 1]);
    w.sockets[1].accept();
    equal(w.sockets.map((s) => s.readyState), [3, 1, 3]);
    equal(w.sockets.map((s) => s.accept().sent.length), [0, 1, 0]);
  },

  async "pauses grow, have a limit, and heed what the node asks for"(m, w) {
    w.random = 0.5;
    const c = w.client(m, { addrs: ["n1"] });
    c.connect().catch(() => {});
    const pauses = [];
    for (let i = 0; i < 12; i++) {
      await w.clock.advance(0);
      const before = w.sockets.length;
      w.last.drop();
      const at = w.clock.now;
      while (w.sockets.length === before) await w.clock.advance(1);
      pauses.push(w.clock.now - at);
    }
    equal(pauses.slice(0, 4), [25, 38, 75, 150]);
    equal(pauses.at(-1), 3750);
    w.last.accept().say({ type: "kick", code: m.codes.busy, retry_ms: 8000 });
    equal(c.states.at(-1).afterMs, 9000);
  },

  async "an expired token is replaced by the callback"(m, w) {
    const tokens = ["one", new Error("identity provider is down"), "two"];
    const c = w.client(m, {
      tokenSource: async () => {
        const t = tokens.shift();
        if (t instanceof Error) throw t;
        return t;
      },
    });
    c.connect();
    await w.clock.advance(0);
    w.last.accept();
    equal(w.last.take("login").token, "one");
    w.last.welcome().say({ type: "kick", code: m.codes.token_expired });
    await w.clock.advance(0);
    equal(c.states.at(-1).text, "asking tokenSource: identity provider is down");
    await w.clock.advance(200);
    w.last.accept();
    equal(w.last.take("login").token, "two");
    equal(w.last.url, "ws://n1:1/v1/ws");

    const fixed = w.client(m, { token: "old" });
    const up = outcome(fixed.connect());
    await w.clock.advance(0);
    w.last.accept().say({ type: "kick", code: m.codes.token_expired });
    await w.clock.settle();
    equal(up.error.reason, "token_expired", "there is no other token");
    const refusing = w.client(m, { tokenSource: () => { throw new m.ImrouteError(m.codes.forbidden, "locked out"); } });
    const no = outcome(refusing.connect());
    await w.clock.advance(0);
    equal(no.error.reason, "forbidden");
  },

  async "goaway: the next session is there before the former one ends, and nothing overtakes"(m, w) {
    const c = await w.up(m);
    const old = w.last;
    old.say({ type: "goaway", code: m.codes.draining, addrs: ["n3:3"] });
    await w.clock.advance(50);
    equal(w.last.url, "ws://n3:3/v1/ws");
    const a = outcome(c.send("bob", "meanwhile"));
    equal(old.take("send").payload, "meanwhile");
    w.last.accept().welcome({ epoch: "8", node: "n3" });
    w.last.say(deliver(2, { epoch: "8" }));
    old.say(deliver(1)); // the cluster delivered it before
    old.say({ type: "result", id: "1", code: m.codes.unavailable }); // says nothing about the repetition
    equal(c.got, ["m1"]);
    old.say({ type: "kick", code: m.codes.superseded });
    equal(c.got, ["m1", "m2"]);
    equal(w.last.take("send").id, "1");
    w.last.say({ type: "result", id: "1", code: 1 });
    await w.clock.settle();
    equal(a.value.code, 1);
    equal(c.states.filter((s) => s.kind === "closed"), []);
    // one that does not end is not waited for for long
    w.last.say({ type: "goaway", code: m.codes.draining, addrs: ["n2:2"] });
    await w.clock.advance(50);
    w.last.accept().welcome({ epoch: "9", node: "n2" }).say(deliver(3, { epoch: "9" }));
    equal(c.got.length, 2);
    await w.clock.advance(2001);
    equal(c.got, ["m1", "m2", "m3"]);
  },

  async "a move that fails leaves the session alone, one that works takes over"(m, w) {
    const c = await w.up(m);
    const first = w.last;
    const bad = outcome(c.move("n7:7"));
    await w.clock.advance(0);
    equal(w.last.url, "ws://n7:7/v1/ws");
    w.last.drop();
    await w.clock.advance(10_000);
    equal([bad.error.reason, c.state.kind, w.sockets.length], ["connection_lost", "connected", 2]);
    const good = outcome(c.move("n2:2"));
    await w.clock.advance(0);
    w.last.accept().welcome({ epoch: "8", node: "n2" });
    await w.clock.settle();
    equal([good.value, c.state.node, first.readyState], ["n2", "n2", 1]);
    const silly = outcome(c.move("http://x"));
    await w.clock.settle();
    equal(silly.error.reason, "bad_request");
  },

  async "the node keeps open messages back until the application follows revisions"(m, w) {
    const c = await w.up(m, { sync: { since: "5" } });
    const first = w.last.take("sync");
    w.last.say({ type: "result", id: first.id, code: m.codes.ok }).say(deliver(1, { to: "ann", seq: "1", at: "6" }));
    c.on("revision", () => {});
    const second = w.last.take("sync");
    equal([first.end, second.end, second.at], [true, undefined, "6"]);
  },

  async "only a new device's interrupted first sync has a limit that the application has not set"(m) {
    const limitAfter = async (sync, replayed) => {
      const w = new World();
      await w.up(m, { sync });
      equal(w.last.take("sync").limit, sync.limit);
      w.last.say(deliver(1, { to: "ann", seq: "1", at: "6", replayed })).drop();
      await w.clock.advance(0);
      return w.last.accept().welcome({ epoch: "8" }).take("sync").limit;
    };
    equal(await limitAfter({}, true), 100);
    equal(await limitAfter({}, false), undefined);
    equal(await limitAfter({ since: "5" }, true), undefined);
    equal(await limitAfter({ fromNow: true }, true), undefined);
    equal(await limitAfter({ limit: 7 }, true), 7);
  },

  async "a receipt precedes the listener, and further messages of that read share one"(m, w) {
    const c = await w.up(m);
    const acks = () => w.last.sent.filter((f) => f.type === "ack").map((f) => f.id);
    let atFirst;
    c.on("message", () => void (atFirst ??= acks()));
    for (const id of [1, 2, 3]) w.last.say(deliver(id, { ack: "owner" }));
    w.last.say(deliver(4)).say(deliver(5, { ack: "owner", kind: "group", to: "lobby" })).say(deliver(6, { ack: "owner", epoch: "6" }));
    await w.clock.settle();
    equal([atFirst, acks()], [["1"], ["1", "3"]]);
  },

  async "a receipt precedes bye, and a closing client confirms nothing"(m, w) {
    const c = await w.up(m);
    w.last.sent.length = 0;
    w.last.say(deliver(1, { ack: "owner" })).say(deliver(2, { ack: "owner" }));
    c.close();
    w.last.say(deliver(3, { ack: "owner" }));
    await w.clock.settle();
    equal(w.last.sent.map((f) => f.id ?? f.type), ["1", "2", "bye"]);
  },

  async "a receipt uses the connection of its message"(m, w) {
    const c = await w.up(m);
    const first = w.last;
    c.move("n2:2");
    await w.clock.advance(0);
    w.last.accept().welcome({ epoch: "8" });
    first.say(deliver(1, { ack: "owner" })).say({ type: "kick", code: m.codes.superseded });
    w.last.say(deliver(2, { ack: "owner", epoch: "8" }));
    await w.clock.settle();
    equal([first.take("ack").id, w.last.take("ack").id, c.got], ["1", "2", ["m1", "m2"]]);
  },

  async "a node of 0.9.0 is too old, and the refusal names the remedy"(m, w) {
    const c = await w.up(m);
    outcome(c.move("n2:2"));
    await w.clock.advance(0);
    w.last.accept().welcome({ epoch: "8", node: "n2", revision: 5 });
    await w.clock.advance(5000);
    equal([c.error.code, c.error.text], [m.codes.refused, "node n2 is too old for this SDK: upgrade the cluster to 0.10.0 or later"]);
  },

  async "close says bye although its time for the queued messages is over"(m, w) {
    const c = await w.up(m);
    w.last.bufferedAmount = 1 << 20;
    outcome(c.send("bob", "stuck"));
    c.close({ timeout: 100 });
    await w.clock.advance(100);
    equal([w.last.take("send"), w.last.take("bye")], [undefined, { type: "bye" }]);
  },

  async "a client resumes and returns only to a free id, unless its options say otherwise"(m) {
    const secondLogin = async (config) => {
      const w = new World();
      await w.up(m, config);
      w.last.drop();
      await w.clock.advance(0);
      const login = w.last.accept().take("login");
      return [Boolean(login.resume), Boolean(login.if_free)];
    };
    equal(await secondLogin({}), [true, true]);
    equal(await secondLogin({ resume: false, returnIfFree: false }), [false, false]);
    equal(await secondLogin({ autoDevice: true }), [true, false]);
  },

  async "a gap is logged unless the application handles it, or has only views"(m) {
    const warningsOf = async (prepare) => {
      const w = new World();
      const c = w.client(m);
      prepare(c);
      c.connect();
      await w.clock.advance(0);
      const [warn, warnings] = [console.warn, []];
      console.warn = (text) => warnings.push(text);
      w.last.accept().welcome().say({ type: "resume", ticket: "a" }).say({ type: "resume", ticket: "b", gap: true });
      console.warn = warn;
      return warnings.length;
    };
    equal(await warningsOf(() => {}), 1);
    equal(await warningsOf((c) => c.on("resume", () => {})), 0);
    equal(await warningsOf((c) => c.inbox), 0);
    equal(await warningsOf((c) => c.inbox && c.on("message", () => {})), 1);
  },

  async "each option of a message or a request takes effect, or causes a warning"(m, w) {
    const c = await w.up(m);
    const traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    const [warn, warnings] = [console.warn, []];
    console.warn = (text) => warnings.push(text);
    const sent = (call, options) => {
      outcome(c[call]("bob", "hi", options));
      return w.last.take("send");
    };
    try {
      const toUser = sent("send", { kind: "user", once: true });
      equal([toUser.kind, toUser.once], [undefined, true]);
      for (const kind of ["client", "service"]) equal(sent("request", { kind, traceparent }).traceparent, traceparent);
      equal(warnings, []);
      sent("send", { keep: true, once: true, ack: "client" });
      sent("request", { keep: true, refs: [] });
      equal(warnings.map((text) => /ignores (?:the unknown option ")?(\w+)/.exec(text)[1]).filter((name) => name !== "ack"), ["once", "keep", "refs"]);
    } finally {
      console.warn = warn;
    }
  },

  async "no number of empty answers from tokenSource ends a client"(m, w) {
    let calls = 0;
    const c = await w.up(m, { tokenSource: () => (calls++ === 0 ? "good" : [undefined, null, "", "\n"][calls % 4]) });
    w.last.drop();
    for (let i = 0; i < 40; i++) {
      while (w.last.readyState !== 0 && !c.error) await w.clock.advance(100);
      w.last.accept().say({ type: "kick", code: i % 3 ? m.codes.bad_token : m.codes.forbidden });
    }
    equal([c.error, calls > 40], [null, true]);
  },

  async "silence: a ping after a third of idle, the end after one and a half times"(m, w) {
    const c = await w.up(m);
    const first = w.last;
    await w.clock.advance(9_999);
    equal(first.take("ping"), undefined);
    await w.clock.advance(2);
    ok(first.take("ping"), "ping");
    first.say({ type: "pong" });
    await w.clock.advance(10_001);
    ok(first.take("ping"), "ping again");
    await w.clock.advance(34_900);
    equal([c.state.kind, first.readyState], ["connected", 1]);
    await w.clock.advance(400);
    equal([closed(c).reason, first.readyState], ["idle_timeout", 3]);
  },

  async "an idle client leaves a silent node within 15 s"(m, w) {
    w.random = 0.999;
    const c = await w.up(m);
    await w.clock.advance(13_300);
    equal([w.sockets.length, closed(c)], [2, undefined]);
    w.last.accept().welcome({ epoch: "8" }).say(deliver(1, { epoch: "8" }));
    equal([c.got, closed(c).reason, w.sockets[0].readyState], [["m1"], "idle_timeout", 3]);
  },

  async "a client is patient with a node that says it is busy"(m, w) {
    const c = await w.up(m, { addrs: ["n1:1"] });
    outcome(c.send("bob", "hi", { ack: "owner", timeout: 60_000 }));
    w.last.say({ type: "pong", retry_ms: 9_000 });
    await w.clock.advance(8_000);
    equal([w.sockets.length, Boolean(w.last.take("ping"))], [1, false]);
    w.last.say({ type: "pong", retry_ms: 9_000 }).say({ type: "pong" });
    await w.clock.advance(3_500);
    equal(w.sockets.length, 2);
  },

  async "an idle client learns its round trip"(m, w) {
    const c = await w.up(m, { addrs: ["n1:1"] });
    for (let i = 0; i < 10; i++) {
      while (!w.sockets[0].take("ping")) await w.clock.advance(500);
      await w.clock.advance(4_000);
      w.sockets[0].say({ type: "pong" });
    }
    equal([w.sockets.length, closed(c)], [2, undefined]);
  },

  async "a session outlasts the refusal of a login beside it"(m, w) {
    const c = await w.up(m, { addrs: ["n1:1"] });
    await w.clock.advance(13_000);
    w.sockets[1].accept().say({ type: "kick", code: m.codes.bad_token });
    w.sockets[0].say(deliver(1));
    equal([c.got, closed(c)], [["m1"], undefined]);
  },

  async "without reconnect, silence ends the client after 20 s, or 3 s with an answer due"(m) {
    for (const awaits of [false, true]) {
      const w = new World();
      const c = await w.up(m, { reconnect: false });
      if (awaits) outcome(c.send("bob", "x"));
      await w.clock.advance(awaits ? 2_900 : 19_900);
      equal(closed(c), undefined);
      await w.clock.advance(400);
      equal([c.error.reason, w.sockets.length], ["idle_timeout", 1]);
    }
  },

  async "time-outs keep the backoff"(m, w) {
    const c = await w.up(m);
    await w.clock.advance(600_000);
    const pauses = c.states.filter((s) => s.reason === "login_timeout").map((s) => s.afterMs);
    ok(pauses.length > 10 && pauses.slice(3).every((pause) => pause >= 1_000), `pauses of ${pauses}`);
  },

  async "silence with an answer due: another node takes over within seconds"(m, w) {
    const c = await w.up(m);
    const first = w.last;
    const a = outcome(c.send("bob", "x", { timeout: 20_000 }));
    await w.clock.advance(1_001);
    ok(first.take("ping"), "asks");
    await w.clock.advance(2_300);
    equal(w.last.url, "ws://n2:2/v1/ws", "and goes elsewhere");
    w.last.accept().welcome({ epoch: "8" }).say({ type: "result", id: w.last.take("send").id, code: 1 });
    await w.clock.settle();
    equal([a.value.code, first.readyState, closed(c).reason, c.state.kind], [1, 3, "idle_timeout", "connected"]);
  },

  async "a line that stalls for 20 s keeps its session, whenever the stall begins"(m) {
    for (const awaits of [false, true]) {
      for (const after of [0, 5_000, 9_999]) {
        const w = new World();
        const c = await w.up(m);
        const first = w.last;
        await w.clock.advance(after);
        const a = outcome(c.send("bob", "x", { timeout: 60_000, ack: awaits ? "owner" : "none" }));
        await w.clock.advance(33_000); // TCP repeats its packets ever more rarely
        first.say({ type: "pong" }).say({ type: "result", id: "1", code: 1 });
        const dials = w.sockets.length;
        await w.clock.advance(9_000);
        equal([closed(c), a.settled, a.error], [undefined, true, undefined]);
        equal(w.sockets.map((s) => s.readyState), [1, ...Array(dials - 1).fill(3)], "only the first connection is left");
      }
    }
  },

  async "a login beside a silent session that has left is seen through"(m) {
    for (const welcomed of [true, false]) {
      const w = new World();
      const c = await w.up(m);
      const first = w.last;
      outcome(c.send("bob", "x", { timeout: 60_000 }));
      await w.clock.advance(3_300);
      const second = w.last.accept();
      first.say({ type: "result", id: "1", code: 1 });
      if (welcomed) second.welcome({ epoch: "8" }).say(deliver(2, { epoch: "8" }));
      else second.say({ type: "kick", code: m.codes.busy });
      first.say(deliver(1));
      await w.clock.advance(9_000);
      equal([c.got, c.state.epoch, w.sockets.length], welcomed ? [["m1", "m2"], "8", 2] : [["m1"], "7", 2]);
    }
  },

  async "a frame in parts may take any time, but must not stop"(m, w) {
    const c = w.client(m);
    c.on("message", (message) => void c.got.push(message.text));
    c.connect();
    await w.clock.advance(0);
    ok(w.last.accept().take("login").progress, "asks for progress");
    w.last.welcome({ max_payload: 1 << 20 });
    outcome(c.send("bob", "x".repeat(70_000), { timeout: 3_600_000 }));
    const parts = [...JSON.stringify(deliver(1))];
    w.last.say({ type: "pong", progress: true, count: parts.length });
    for (const part of parts) {
      await w.clock.advance(20_000);
      w.last.say(part);
    }
    w.last.say(deliver(2));
    equal([c.got, w.sockets.length], [["m1", "m2"], 1]);
    w.last.say({ type: "pong", progress: true, count: 2 }).say("{");
    await w.clock.advance(45_300);
    equal(w.sockets[0].readyState, 3);
  },

  async "a time-out above the limit is refused"(m, w) {
    const c = await w.up(m);
    const calls = [outcome(c.send("bob", "x", { timeout: 60_001 })), outcome(c.request("bob", "x", { timeout: 90_000 }))];
    await w.clock.settle();
    for (const call of calls) ok(call.error.reason === "bad_request" && call.error.message.includes("60000"), call.error.message);
  },

  async "parts that make no frame cost the session"(m, w) {
    const c = await w.up(m);
    w.last.say({ type: "pong", progress: true, count: 2 }).say("{").say("]");
    equal(closed(c).reason, "protocol_error");
  },

  async "an upload may take any time while the node reports its bytes"(m, w) {
    const c = await w.up(m, {}, { max_payload: 1 << 20 });
    const a = outcome(c.send("bob", "x".repeat(500_000), { timeout: 600_000 }));
    for (let i = 0; i < 250; i++) {
      await w.clock.advance(i === 100 ? 42_000 : 2_000); // the line stalls once
      w.last.say({ type: "pong" });
    }
    w.last.say({ type: "result", id: "1", code: 1 });
    await w.clock.settle();
    equal([a.value.code, w.sockets.length], [1, 1]);
  },

  async "a superseded session is read for as long as it brings something"(m, w) {
    const c = await w.up(m);
    const first = w.last.say({ type: "goaway", code: m.codes.draining });
    await w.clock.advance(100);
    w.last.accept().welcome({ epoch: "8" }).say(deliver(9, { epoch: "8" }));
    for (const id of [1, 2, 3]) {
      await w.clock.advance(1_500);
      first.say(deliver(id));
    }
    await w.clock.advance(2_100);
    equal(c.got, ["m1", "m2", "m3", "m9"]);
  },

  async "in Firefox, an outage costs few failed connections, so the client is back soon"(m) {
    const cases = [
      { probes: true, wasUp: true, within: 10_000 },
      { probes: true, wasUp: false, within: 10_000 },
      { probes: false, wasUp: true, within: 70_000 },
      { probes: false, wasUp: false, within: 80_000 },
    ];
    for (const { probes, wasUp, within } of cases) {
      for (const outage of [5_000, 20_000, 45_000, 75_000, 125_000, 180_000, 900_000]) {
        const w = new World();
        w.random = 0.9;
        const firefox = new Firefox(w, wasUp);
        const { now, set, clear } = w.clock;
        const environment = { WebSocket: firefox.WebSocket, now: () => w.clock.now, setTimeout: set, clearTimeout: clear, random: () => w.random };
        const c = w.client(m, { addrs: ["n1:1"], environment: { ...environment, probe: async () => probes && firefox.nodeUp } });
        outcome(c.connect());
        await w.clock.advance(100);
        firefox.nodeUp = false;
        if (wasUp) firefox.fail(w.last);
        await w.clock.advance(outage);
        firefox.nodeUp = true;
        while (c.state.kind !== "connected" && w.clock.now < now + outage + within) await w.clock.advance(1_000);
        equal(c.state.kind, "connected", JSON.stringify({ probes, wasUp, outage }));
      }
    }
  },

  async "a large frame on its way is no silence"(m, w) {
    const c = await w.up(m, {}, { max_payload: 100_000 });
    const a = outcome(c.send("bob", "x", { timeout: 60_000 }));
    w.last.say({ type: "pong", count: 320_000 }); // at the slowest, 10 s
    await w.clock.advance(12_900);
    equal(w.sockets.length, 1);
    w.last.say({ type: "deliver", from: "bob", instance: "9", id: "1", epoch: "7", payload: "large" });
    w.last.say({ type: "result", id: "1", code: 1 });
    await w.clock.settle();
    equal(a.value.code, 1);
    // it came: from now on silence counts as before
    outcome(c.send("bob", "y", { timeout: 60_000 }));
    await w.clock.advance(3_300);
    equal(w.sockets.length, 2);
    // and nobody can announce more than a frame can hold
    w.last.accept().welcome({ epoch: "8" }).say({ type: "pong", count: 2 ** 31 });
    await w.clock.advance(4_000);
    ok(w.sockets.length > 2, "no further login");
  },

  async "a large frame that the system took from the browser is still on its way"(m, w) {
    const c = await w.up(m, {}, { max_payload: 1 << 20 });
    const a = outcome(c.send("bob", "x".repeat(640_000), { timeout: 60_000 })); // at the slowest, 20 s; bufferedAmount stays 0
    await w.clock.advance(20_000);
    equal(c.state.kind, "connected");
    w.last.say({ type: "pong" }).say({ type: "result", id: "1", code: 1 });
    await w.clock.settle();
    equal([a.value.code, w.sockets.length], [1, 1]);
    // it arrived: from now on silence counts as before
    outcome(c.send("bob", "y", { timeout: 60_000 }));
    await w.clock.advance(3_300);
    equal(w.sockets.length, 2);
  },

  async "a page that stood still does not blame the node"(m, w) {
    const c = await w.up(m);
    await w.clock.advance(10_001);
    ok(w.last.take("ping"), "ping");
    // the page freezes: timers are late, and what came is read behind them
    w.clock.now += 60_000;
    await w.clock.advance(0);
    equal(c.state.kind, "connected");
    await w.clock.advance(100);
    w.last.say({ type: "pong" });
    await w.clock.advance(5_000);
    equal(c.state.kind, "connected");
    equal(w.sockets.length, 1);
    // and again, but now nothing came
    await w.clock.advance(5_001);
    ok(w.last.take("ping"), "ping");
    w.clock.now += 60_000;
    await w.clock.advance(300);
    equal(w.sockets.length, 2);
  },

  async "time-outs say whether anything left; what a node says later is no news"(m, w) {
    const c = await w.up(m);
    const refused = [];
    c.on("refused", (r) => refused.push([r.id, r.reason]));
    const a = outcome(c.send("bob", "a", { timeout: 500 }));
    await w.clock.advance(600);
    equal(a.error.reason, "timeout");
    w.last.say({ type: "result", id: "1", code: m.codes.offline });
    w.last.drop();
    const b = outcome(c.send("bob", "b", { timeout: 500 }));
    const n = outcome(c.send("bob", "n", { timeout: 500, ack: "none" }));
    const controller = new AbortController();
    const d = outcome(c.send("bob", "d", { signal: controller.signal }));
    controller.abort(new Error("enough"));
    await w.clock.advance(600);
    equal([b.error.reason, n.value.code, d.error.reason, d.error.cause.message], ["unavailable", 0, "unavailable", "enough"]);
    equal(refused, [["3", "unavailable"]]);
    equal(c.pending, 0);
  },

  async "groups: named by the login, joined behind it, kept over reconnects"(m, w) {
    const c = w.client(m, { groups: ["a"] });
    const left = [];
    c.on("left", (l) => left.push([l.group, l.error.reason]));
    const early = outcome(c.join("b"));
    c.connect();
    await w.clock.advance(0);
    w.last.accept();
    equal(w.last.take("login").groups, ["b", "a"].sort());
    const later = outcome(c.join("c"));
    w.last.welcome();
    await w.clock.settle();
    ok(early.settled, "b holds with welcome");
    const join = w.last.take("join");
    equal(join, { type: "join", to: "c", id: "1" });
    ok(!later.settled, "not before the cluster knows");
    w.last.say({ type: "result", id: "1", code: m.codes.joined });
    await w.clock.settle();
    ok(later.settled && !later.error, "joined");
    const no = outcome(c.join("d"));
    w.last.say({ type: "result", id: w.last.take("join").id, code: m.codes.forbidden });
    await w.clock.settle();
    equal(no.error.reason, "forbidden");
    w.last.say({ type: "leave", kind: "group", to: "c", code: m.codes.left }); // news of an old lasting leave
    w.last.say({ type: "leave", to: "a", code: m.codes.group_closed });
    equal(left, [["a", "group_closed"]]);
    const leave = outcome(c.leave("b"));
    w.last.say({ type: "result", id: w.last.take("leave").id, code: m.codes.left });
    await w.clock.settle();
    ok(leave.settled && !leave.error, "left");
    w.last.drop();
    await w.clock.advance(1);
    w.last.accept();
    equal(w.last.take("login").groups, ["c"]);
    equal(c.groups, ["c"]);
    const many = w.client(m, { groups: Array.from({ length: 70 }, (_, i) => `g${i}`) });
    many.connect();
    await w.clock.advance(0);
    w.last.accept();
    equal(w.last.take("login").groups.length, 64);
    w.last.welcome();
    equal(w.last.sent.filter((f) => f.type === "join").length, 6);
  },

  async "bounds: bytes, answers that are due, and what the browser holds"(m, w) {
    const c = await w.up(m, { queueBytes: 1000, maxInFlight: 3 });
    const sock = w.last;
    sock.bufferedAmount = 1 << 20;
    const a = outcome(c.send("bob", "x".repeat(500), { ack: "none", timeout: 60_000 }));
    equal(sock.take("send"), undefined, "it waits here while the network is slow");
    const b = outcome(c.send("bob", "x".repeat(500)));
    await w.clock.settle();
    equal([a.value.code, b.error.reason], [0, "overloaded"]);
    sock.bufferedAmount = 0;
    await w.clock.advance(50);
    ok(sock.take("send"), "now it left");
    equal(c.pending, 0);
    for (let i = 0; i < 3; i++) c.send("bob", "x").catch(() => {});
    const d = outcome(c.send("bob", "x"));
    await w.clock.settle();
    equal(d.error.reason, "overloaded");
  },

  async "frames of later versions are events, and an exchange hears its result"(m, w) {
    const c = await w.up(m);
    const seen = [];
    c.on("weather", (f) => seen.push(["weather", f.client]));
    c.on("frame", (f) => seen.push(["frame", f.type]));
    w.last.say({ type: "weather", client: "bob" });
    equal(seen, [["weather", "bob"], ["frame", "weather"]]);
    w.last.say({ type: "state", kind: "closed" });
    equal([seen.at(-1), c.states.length], [["frame", "state"], 2], "no frame poses as an event of ours");
    const r = outcome(c.exchange({ type: "forecast", to: "bob" }));
    const sent = w.last.take("forecast");
    equal(sent, { type: "forecast", to: "bob", id: "1" });
    w.last.say({ type: "result", id: "1", code: 1, count: 4 });
    await w.clock.settle();
    equal([r.value.reason, r.value.count], ["delivered", 4]);
    const lost = outcome(c.exchange({ type: "forecast", to: "eve" }));
    w.last.drop();
    await w.clock.settle();
    equal(lost.error.reason, "connection_lost");
  },

  async "close lets what was queued leave and says bye"(m, w) {
    const c = await w.up(m);
    const a = outcome(c.send("bob", "last words"));
    const done = outcome(c.close());
    equal(w.last.sent.slice(-2).map((f) => f.type), ["send", "bye"]);
    w.last.say({ type: "result", id: "1", code: 1 });
    w.last.say({ type: "kick", code: m.codes.bye });
    await w.clock.settle();
    ok(done.settled && a.value?.code === 1, "closed");
    equal([c.error.reason, c.state.kind], ["bye", "closed"]);
    equal(w.clock.timers.size, 0, "timers left behind");
    const silent = await w.up(m);
    const waits = outcome(silent.close());
    await w.clock.advance(1_100);
    ok(waits.settled, "a node that does not answer is not waited for");
  },

  async "a cluster that was set back is refused"(m, w) {
    const c = await w.up(m, {}, { epoch: "70" });
    w.last.drop();
    await w.clock.advance(1);
    w.last.accept().welcome({ epoch: "3" });
    ok(c.states.at(-1).text.includes("another cluster"), c.states.at(-1).text);
  },

  async "waiting extends the login, silence ends it"(m, w) {
    const c = w.client(m, { addrs: ["n1:1"] });
    c.connect().catch(() => {});
    await w.clock.advance(0);
    const first = w.last;
    first.accept().say({ type: "waiting", timeout_ms: 15_000 });
    equal(c.states.at(-1), { kind: "waiting", addr: "ws://n1:1/v1/ws", leftMs: 15_000 });
    await w.clock.advance(24_000);
    equal(w.sockets.length, 1);
    await w.clock.advance(2_000);
    equal(w.sockets.length, 2);
    await w.clock.advance(6_100); // never accepted, within a time-out that has doubled
    equal(w.sockets.length, 3);
    const up = outcome(c.connect());
    c.close();
    await w.clock.settle();
    equal(up.error?.reason, "bye");
  },

  async "connect gives up when its signal says so"(m, w) {
    const c = w.client(m, { addrs: ["n1:1"] });
    const controller = new AbortController();
    const up = outcome(c.connect({ signal: controller.signal }));
    await w.clock.advance(0);
    w.last.drop();
    controller.abort();
    await w.clock.settle();
    ok(up.error.text.includes("connection_lost"), up.error.text);
    await w.clock.advance(60_000);
    equal(w.clock.timers.size, 0, "timers left behind");
  },

  async "what was secure never becomes plain"(m, w) {
    const c = w.client(m, { addrs: ["wss://n1"] });
    c.connect();
    await w.clock.advance(0);
    w.last.accept().welcome({ addrs: ["n2:2", "ws://n3:3", "wss://n4/other"] });
    equal(c.addrs, ["wss://n1/v1/ws", "wss://n2:2/v1/ws", "wss://n4/other"]);
  },

  async "configuration at fault is named"(m, w) {
    for (const [cfg, word] of [
      [{ client: "" }, "client"],
      [{ addrs: [] }, "addrs"],
      [{ addrs: ["http://x"] }, "addrs"],
      [{ addrs: ["ws://user@x"] }, "addrs"],
      [{ timeout: -1 }, "timeout"],
      [{ queueBytes: 0 }, "queueBytes"],
      [{ groups: [""] }, "recipient"],
    ]) {
      let err;
      try {
        w.client(m, cfg);
      } catch (e) {
        err = e;
      }
      ok(err?.message.includes(word), `${JSON.stringify(cfg)}: ${err?.message}`);
    }
  },

  async "text that escapes blow up travels as bytes; what is no payload is refused"(m, w) {
    const c = await w.up(m);
    const sent = () => {
      const { payload, payload_b64 } = w.last.take("send");
      return payload_b64 === undefined ? payload : `b64 ${payload_b64}`;
    };
    const send = (payload) => (c.send("bob", payload, { ack: "none" }), sent());
    equal(send("\u0001".repeat(1000)), `b64 ${btoa("\u0001".repeat(1000))}`, "6000 bytes in JSON");
    equal(send('"'.repeat(999)), `b64 ${btoa('"'.repeat(999))}`);
    equal(send('say "hello"\nto \u00e9\u{1f600}, and to everybody else who listens'), 'say "hello"\nto \u00e9\u{1f600}, and to everybody else who listens', "a few escapes are nothing");
    equal([send("\ud800x"), send("x\udc00")], ["\ufffdx", "x\ufffd"], "half a surrogate pair");
    equal([send(""), send(new Uint8Array())], ["", "b64 "]);
    const big = outcome(c.send("bob", "\u0001".repeat(1001)));
    const missing = outcome(c.send("bob"));
    await w.clock.settle();
    equal(big.error.reason, "too_large");
    ok(missing.error instanceof TypeError && missing.error.message.includes("payload is missing"), String(missing.error));
    for (const to of ["a\u0001b", "a*", "\ud800", "a\u0085", "x".repeat(256), ""]) {
      const o = outcome(c.send(to, "x"));
      await w.clock.settle();
      equal(o.error?.reason, "bad_request", JSON.stringify(to));
    }
    equal(c.state.kind, "connected");
    let got;
    c.on("message", (msg) => (got = [msg.text, msg.bytes.length]));
    w.last.say({ ...deliver(1), payload: undefined });
    equal(got, ["", 0], "an empty payload has no field");
    w.last.say({ ...deliver(2), payload: undefined, payload_b64: "77u/w78=" });
    equal(got, ["\ufeff\u00ff", 5], "a byte order mark is text like any other");
  },

  async "sha256 and the instance of a service's requests"(m) {
    const hex = (s) => [...m.sha256(new TextEncoder().encode(s))].map((b) => b.toString(16).padStart(2, "0")).join("");
    for (const [s, want] of [
      ["", "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"],
      ["abc", "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"],
      ["abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq", "248d6a61d20638b8e5c026930c3e6039a33ce45964ff2167f6ecedd419db06c1"],
      ["a".repeat(1000), "41edece42d63e8d9bf515a9ba6932e1c20cbc9f5a5d134645adb5db1b9737ea3"],
    ]) equal(hex(s), want, s.slice(0, 10));
    for (let n = 0; n < 200; n++) {
      const b = crypto.getRandomValues(new Uint8Array(n));
      if (crypto.subtle) equal([...m.sha256(b)], [...new Uint8Array(await crypto.subtle.digest("SHA-256", b))], `${n} bytes`);
    }
  },

  async "presence: first the present state, then changes, never an older one"(m, w) {
    const c = await w.up(m);
    const seen = [];
    const say = (client, online, epoch, more) => w.last.say({ type: "presence", client, online, ...(epoch && { epoch: String(epoch) }), ...(online && { node: "n2" }), ...more });
    const began = outcome(c.watch(["bob", "carol/phone", "bob"], (p) => void seen.push([p.client, p.online, p.node, p.epoch, p.since?.getTime() ?? null])));
    equal(w.last.take("watch"), { type: "watch", ids: ["bob", "carol/phone"], id: "1" });
    say("bob", true, 8, { since: "1700000000000" });
    say("carol/phone", false);
    await w.clock.settle();
    ok(!began.settled, "not before all was told");
    w.last.say({ type: "result", id: "1", code: m.codes.ok });
    await w.clock.settle();
    ok(typeof began.value === "function", "what ends it");
    equal(seen.splice(0), [["bob", true, "n2", "8", 1700000000000], ["carol/phone", false, "", "0", null]]);
    say("bob", true, 7); // of a node that is behind
    say("bob", true, 8, { since: "1700000000000" }); // known
    say("bob", false, 7);
    equal(seen.splice(0), []);
    say("bob", false, 8);
    say("bob", true, 8); // that session has ended
    say("bob", false, 8);
    say("bob", true, "18446744073709551615");
    say("bob", false); // of a session that the node does not know
    say("eve", true, 9);
    equal(seen.splice(0), [["bob", false, "", "8", null], ["bob", true, "n2", "18446744073709551615", null], ["bob", false, "", "18446744073709551615", null]]);
    // after a reconnect it is asked for again, and only news is told
    w.last.drop();
    await w.clock.advance(1);
    w.last.accept().welcome({ epoch: "8" });
    const again = w.last.take("watch");
    equal(again.ids, ["bob", "carol/phone"]);
    say("bob", false, "18446744073709551615");
    say("carol/phone", true, 3);
    w.last.say({ type: "result", id: again.id, code: m.codes.ok });
    equal(seen.splice(0), [["carol/phone", true, "n2", "3", null]]);
    // two watches of one id; each is told, and the node is told of the end of the last only
    const other = [];
    const stop = c.watch("bob", (p) => void other.push(p.online));
    const ask = w.last.take("watch");
    say("bob", false, "18446744073709551615");
    w.last.say({ type: "result", id: ask.id, code: m.codes.ok });
    equal([other, seen], [[false], []]);
    (await stop)();
    equal(w.last.take("unwatch"), undefined);
    c.unwatch(["bob"]);
    equal(w.last.take("unwatch").ids, ["bob"]);
    say("carol/phone", false, 3);
    say("bob", true, "18446744073709551615");
    equal([other.length, seen.splice(0).length], [1, 1]);
    began.value();
    equal(w.last.take("unwatch").ids, ["carol/phone"]);
    say("carol/phone", true, 4);
    equal(seen, []);
  },

  async "presence: single watches leave together, as many as every node accepts"(m, w) {
    const c = await w.up(m);
    for (let i = 0; i < 100; i++) outcome(c.watch(`user${i}`, () => {}));
    const sent = () => w.last.sent.filter((f) => f.type === "watch");
    equal(sent().length, 60);
    w.last.say({ type: "result", id: sent()[0].id, code: m.codes.ok });
    await w.clock.settle();
    equal(sent().length, 61);
  },

  async "presence: many ids, friends, refusals"(m, w) {
    const c = await w.up(m);
    const ids = Array.from({ length: 1000 }, (_, i) => `user${i}`);
    const all = outcome(c.watch(ids, () => {}));
    const asked = [];
    equal(w.last.sent.filter((f) => f.type === "watch").length, 16, "all frames leave at once");
    for (let f; (f = w.last.take("watch")); ) {
      asked.push(f);
      w.last.say({ type: "result", id: f.id, code: m.codes.ok });
      await w.clock.settle();
    }
    equal([asked.length, Math.max(...asked.map((f) => f.ids.length)), asked.flatMap((f) => f.ids).length, typeof all.value], [16, 64, 1000, "function"]);
    const long = outcome(c.watch(Array.from({ length: 30 }, (_, i) => `${"x".repeat(250)}${i}`), () => {}));
    const first = w.last.take("watch");
    ok(first.ids.length === 12, `${first.ids.length} long ids in a frame`);
    w.last.say({ type: "result", id: first.id, code: m.codes.refused, text: "too many" });
    await w.clock.settle();
    equal([long.error.reason, long.error.text], ["refused", "too many"]);
    for (const bad of [[], Array.from({ length: 1001 }, (_, i) => String(i)), ["a*"]]) {
      const o = outcome(c.watch(bad, () => {}));
      await w.clock.settle();
      equal(o.error?.reason, "bad_request");
    }
    c.unwatch(ids);
    w.last.sent = [];
    w.last.drop();
    await w.clock.advance(1);
    w.last.accept().welcome({ epoch: "8" });
    equal(w.last.take("watch"), undefined);
    const seen = [];
    const unwatched = [];
    c.on("unwatched", (u) => unwatched.push([u.ids, u.friends, u.error.reason]));
    const friends = outcome(c.watchFriends((p) => void seen.push(p.client)));
    const byName = outcome(c.watch(["dan"], (p) => void seen.push(`${p.client} by name`)));
    const f = w.last.take("watch");
    equal([f.to, f.ids], ["friends", undefined]);
    w.last.say({ type: "presence", client: "dan", online: true, node: "n1", epoch: "3", to: "friends" });
    w.last.say({ type: "presence", client: "flo", online: false });
    w.last.say({ type: "result", id: f.id, code: m.codes.ok }).say({ type: "result", id: w.last.take("watch").id, code: m.codes.ok });
    await w.clock.settle();
    equal(seen, ["dan", "dan by name"]);
    friends.value();
    equal(w.last.take("unwatch").to, "friends");
    equal(w.last.take("watch").ids, ["dan"], "he went with the list");
    ok(byName.value, "began");
    w.last.drop();
    await w.clock.advance(100);
    w.last.accept().welcome({ epoch: "9" });
    w.last.say({ type: "result", id: w.last.take("watch").id, code: m.codes.forbidden });
    equal(unwatched, [[["dan"], false, "forbidden"]]);
    const never = outcome(c.watch("zoe", () => {}));
    await Promise.all([c.close(), w.clock.advance(2_000)]);
    equal(never.error.reason, "bye");
  },

  async "members of a group"(m, w) {
    const c = await w.up(m);
    const seen = [];
    const say = (more) => w.last.say({ type: "members", to: "lobby", ...more });
    const list = (more) => say({ seq: "1", ...more });
    const watch = () => outcome(c.watchGroup("lobby", (x) => void seen.push([x.joined, x.left])));
    const began = watch();
    equal(w.last.take("watch"), { type: "watch", kind: "group", to: "lobby", id: "1" });
    w.last.say({ type: "result", id: "1", code: m.codes.ok });
    list({ ids: ["ann", "bob"], count: 1 });
    await w.clock.settle();
    equal([seen, began.settled], [[], false], "the list is not complete");
    say({ ids: ["cat"] });
    await w.clock.settle();
    ok(typeof began.value === "function", "what ends it");
    say({ ids: ["dan"], left: ["bob"] });
    say({ ids: ["dan"], left: ["eve"] }); // known
    w.last.say({ type: "members", to: "elsewhere", seq: "1", ids: ["eve"] });
    equal(seen.splice(0), [[["ann", "bob", "cat"], []], [["dan"], ["bob"]]]);
    // a new list at any time, and after a reconnect: only the difference is told
    list({ ids: ["ann"], count: 9 });
    say({ ids: ["cat", "flo"] });
    equal(seen.splice(0), [[["flo"], ["dan"]]]);
    w.last.drop();
    await w.clock.advance(1);
    w.last.accept().welcome({ epoch: "8" });
    const again = w.last.take("watch");
    equal(again.to, "lobby");
    list({});
    equal(seen.splice(0), [[[], ["ann", "cat", "flo"]]]);
    // a refusal ends the watch, and so does the application
    const unwatched = [];
    c.on("unwatched", (u) => unwatched.push([u.group, u.error.reason]));
    w.last.say({ type: "result", id: again.id, code: m.codes.forbidden });
    equal([unwatched, w.last.take("unwatch").to], [[["lobby", "forbidden"]], "lobby"]);
    const last = watch();
    say({ ids: ["from the last watch"] });
    list({});
    await w.clock.settle();
    last.value();
    equal([seen, w.last.take("unwatch").to], [[[[], []]], "lobby"]);
    const never = watch();
    await Promise.all([c.close(), w.clock.advance(2_000)]);
    equal(never.error.reason, "bye");
  },

  async "a request to a client: only its own answer counts"(m, w) {
    const c = await w.up(m, {}, { instance: "55" });
    let answers = 100;
    const answer = (more) => w.last.say({ ...deliver(answers++), re: "1", re_instance: "55", ...more });
    const a = outcome(c.request("bob", "now?"));
    const sent = w.last.take("send");
    equal(sent, { type: "send", id: "1", to: "bob", ack: "owner", request: true, payload: "now?", timeout_ms: 4750 });
    w.last.say({ type: "result", id: "1", code: 1 });
    answer({ from: "eve", payload: "forged" });
    answer({ from: "bobby", payload: "forged" });
    answer({ from: "bob", re_instance: "56" });
    answer({ from: "bob", re: "2" });
    await w.clock.advance(10);
    ok(!a.settled, "nobody answered yet");
    answer({ from: "bob/phone", payload: "noon" });
    answer({ from: "bob/web", payload: "one" });
    await w.clock.settle();
    equal([a.value.from, a.value.text, a.value.id, a.value.rtt], ["bob/phone", "noon", "1", 10]);
    equal(c.got, [], "answers are no messages");
    // a device's answer is its own, and faults are errors
    const b = outcome(c.request("bob/web", new Uint8Array([1])));
    answer({ from: "bob", re: "2", payload: "forged" });
    answer({ from: "bob/web", re: "2", fault: 404, payload: "no such room" });
    await w.clock.settle();
    ok(b.error instanceof m.Fault && b.error.code === 404 && b.error.text === "no such room", String(b.error));
    // how it ends otherwise
    const off = outcome(c.request("bob", ""));
    w.last.say({ type: "result", id: "3", code: m.codes.offline });
    const late = outcome(c.request("bob", "", { timeout: 500 }));
    w.last.say({ type: "result", id: "4", code: 1 });
    const lost = outcome(c.request("bob", "", { timeout: 500 }));
    const abort = new AbortController();
    const gone = outcome(c.request("bob", "", { signal: abort.signal }));
    w.last.say({ type: "result", id: "6", code: 1 });
    await w.clock.settle();
    abort.abort(new Error("enough"));
    await w.clock.advance(501);
    equal([off, late, lost, gone].map((o) => o.error?.reason), ["offline", "timeout", "timeout", "timeout"]);
    ok(late.error.text.includes("handed over") && gone.error.cause.message === "enough", "they say which");
    answer({ from: "bob", re: "4" }); // nobody waits
    for (const [args, want] of [[["g", "", { kind: "group" }], "bad_request"], [["bob"], "TypeError"]]) {
      const o = outcome(c.request(...args));
      await w.clock.settle();
      equal(o.error.reason ?? o.error.name, want);
    }
    const unknown = outcome(c.request("bob", ""));
    const had = outcome(c.request("bob", ""));
    w.last.say({ type: "result", id: "8", code: 1 });
    await w.clock.settle();
    await Promise.all([c.close({ timeout: 10 }), w.clock.advance(2000)]);
    await w.clock.settle();
    equal([unknown.error.reason, had.error.reason, w.clock.timers.size], ["unknown", "unknown", 0]);
  },

  async "a request to a service: under a secret instance, and never twice"(m, w) {
    const c = await w.up(m, {}, { instance: "55" });
    const secret = w.last.take("login").instance;
    const instance = (of) => {
      const b = new Uint8Array(9 + 5);
      new DataView(b.buffer).setBigUint64(0, BigInt(of));
      b[8] = 6;
      b.set(new TextEncoder().encode("clock"), 9);
      return new DataView(m.sha256(b).buffer).getBigUint64(0).toString();
    };
    let answers = 100;
    const answer = (more) => w.last.say({ ...deliver(answers++), from: "clock/1", re_instance: instance(secret), ...more });
    const a = outcome(c.request("clock", "now?", { kind: "service", timeout: 3000 }));
    equal(w.last.take("send"), { type: "send", id: "1", to: "clock", kind: "service", ack: "owner", payload: "now?", timeout_ms: 2750 });
    answer({ re: "1", re_instance: instance("55"), payload: "forged by one who knows what everybody sees" });
    answer({ re: "1", re_instance: "55", payload: "forged" });
    await w.clock.settle();
    ok(!a.settled, "not yet");
    answer({ re: "1", payload_b64: "/wA=", epoch: "7" });
    w.last.say({ type: "result", id: "1", code: 1 });
    await w.clock.settle();
    equal([a.value.from, [...a.value.bytes]], ["clock/1", [255, 0]]);
    // one that was given to a session goes to no other
    const lost = outcome(c.request("clock", "", { kind: "service" }));
    w.last.drop();
    const waits = outcome(c.request("clock", "", { kind: "service" }));
    await w.clock.advance(1);
    equal([lost.error?.reason, waits.settled], ["unknown", false]);
    w.last.accept().welcome({ epoch: "8", instance: "55" });
    equal(w.last.sent.filter((f) => f.type === "send").map((f) => f.id), ["3"]);
    answer({ re: "3", epoch: "8", payload: "noon" });
    await w.clock.settle();
    equal([waits.value.text, c.pending], ["noon", 0], "who has the answer needs no result");
    // the session that has it still answers, should another one have taken over
    const old = w.last;
    const given = outcome(c.request("clock", "", { kind: "service" }));
    const moved = outcome(c.move("n3:3"));
    await w.clock.advance(0);
    w.last.accept().welcome({ epoch: "9", instance: "55" });
    old.say({ type: "result", id: "4", code: m.codes.overloaded });
    await w.clock.settle();
    equal([given.error?.reason, moved.settled, w.last.take("send")], ["overloaded", true, undefined]);
  },

  async "a client that is asked answers"(m, w) {
    const c = await w.up(m);
    c.on("message", (msg) => {
      if (msg.text === "m1") msg.reply("yes");
      else if (msg.text === "m2") msg.replyFault(7, "no");
      else if (msg.text === "m3") msg.reply("x".repeat(1001));
      else if (msg.text === "m5") msg.replyFault(8, "x".repeat(1001));
      else
        try {
          msg.reply();
        } catch (err) {
          c.got.push(err.name);
        }
    });
    w.last.say(deliver(1)).say(deliver(2)).say(deliver(3)).say(deliver(4));
    const sent = w.last.sent.filter((f) => f.type === "send").map(({ id, timeout_ms, ...f }) => f);
    equal(sent.slice(0, 2), [
      { type: "send", to: "bob", ack: "owner", re: "1", re_instance: "9", payload: "yes" },
      { type: "send", to: "bob", ack: "owner", re: "2", re_instance: "9", fault: 7, payload: "no" },
    ]);
    equal([sent.length, sent[2].re, sent[2].fault], [3, "3", m.faults.internal], "too large: the requester hears of it");
    equal(c.got.at(-1), "TypeError");
    w.last.sent = [];
    w.last.say(deliver(5));
    equal(w.last.take("send").fault, 8);
  },

  async "serving: requests have handlers of their own, and it is one again after a reconnect"(m, w) {
    const c = await w.up(m);
    const left = [];
    c.on("left", (l) => left.push([l.group, l.service, l.error.reason]));
    const open = [];
    const handler = (q) => {
      if (q.text === "fault") throw new m.Fault(9, "no");
      if (q.text === "fast") return `${q.service} for ${q.from}`;
      return new Promise((resolve, reject) => open.push({ q, resolve, reject }));
    };
    const began = outcome(c.serve("clock", handler, { capacity: 2 }));
    const join = w.last.take("join");
    equal(join, { type: "join", kind: "service", to: "clock", count: 2, id: "1" });
    w.last.say({ type: "result", id: "1", code: m.codes.joined });
    await w.clock.settle();
    const stop = began.value;
    ok(typeof stop === "function", "what ends it");
    const ask = (id, payload) => w.last.say({ ...deliver(id), from: "ann", instance: "77", kind: "service", to: "clock", timeout_ms: 4000, payload });
    const answers = async () => {
      await w.clock.settle();
      const out = [];
      for (let f; (f = w.last.take("send")); w.last.say({ type: "result", id: f.id, code: 1 })) out.push([f.to, f.re_instance, f.re, f.fault ?? 0, f.payload]);
      return out;
    };
    ask(1, "fast");
    ask(2, "fault");
    equal((await answers()).sort(), [["ann", "77", "1", 0, "clock for ann"], ["ann", "77", "2", 9, "no"]]);
    ask(3, "a");
    ask(4, "b");
    ask(5, "c");
    ask(4, "b"); // known
    equal(await answers(), [["ann", "77", "5", m.faults.busy, "this instance has as many requests as it takes"]]);
    equal(open.length, 2);
    open[1].resolve(undefined);
    equal(await answers(), [["ann", "77", "4", 0, ""]]);
    await w.clock.advance(4001);
    ok(open[0].q.signal.aborted, "the requester waits no longer");
    // it is one again, without having been asked
    w.last.drop();
    await w.clock.advance(1);
    w.last.accept().welcome({ epoch: "7" });
    const again = w.last.take("join");
    equal([again.kind, again.to, again.count], ["service", "clock", 2]);
    w.last.say({ type: "result", id: again.id, code: m.codes.joined });
    open[0].resolve(new Uint8Array([255]));
    await w.clock.settle();
    equal(w.last.take("send").payload_b64, "/w==", "an answer goes over the session that there is");
    const twice = outcome(c.serve("clock", handler));
    const silly = outcome(c.serve("other", handler, { capacity: 0 }));
    const no = outcome(c.serve("secret", handler));
    w.last.say({ type: "result", id: w.last.take("join").id, code: m.codes.forbidden });
    await w.clock.settle();
    equal([twice, silly, no].map((o) => o.error?.reason), ["refused", "bad_request", "forbidden"]);
    // the end: what is being handled is waited for
    ask(6, "slow");
    const ended = outcome(stop());
    const leave = w.last.take("leave");
    equal([leave.kind, leave.to], ["service", "clock"]);
    w.last.say({ type: "result", id: leave.id, code: m.codes.left });
    ask(7, "fast");
    equal(await answers(), [["ann", "77", "7", m.faults.gone, "this instance does not serve clock any more"]]);
    ok(!ended.settled, "one is open");
    open[2].resolve("done");
    equal(await answers(), [["ann", "77", "6", 0, "done"]]);
    ok(ended.settled, "ended");
    // the cluster ends it
    const b = outcome(c.serve("clock", handler));
    w.last.say({ type: "result", id: w.last.take("join").id, code: m.codes.joined });
    await w.clock.settle();
    w.last.say({ type: "leave", kind: "service", to: "clock", code: m.codes.forbidden });
    equal(left, [["", "clock", "forbidden"]]);
    ok(b.value, "served");
  },

  async "a message carries the trace context of its sender"(m, w) {
    const got = [];
    const c = await w.up(m);
    c.on("message", (x) => void got.push(x.traceparent));
    outcome(c.send("bob", "hi", { ack: "none", traceparent: "00-aa-bb-01" }));
    outcome(c.send("bob", "hi", { ack: "none" }));
    equal([w.last.take("send").traceparent, w.last.take("send").traceparent], ["00-aa-bb-01", undefined]);
    outcome(c.send("bob", "x", { ack: "none", traceparent: "x".repeat(129) }));
    equal(w.last.take("send").traceparent, undefined);
    const message = { type: "deliver", from: "bob", instance: "9", epoch: "7", payload: "x" };
    w.last.say({ ...message, id: "1", traceparent: "00-cc-dd-01" }).say({ ...message, id: "2" });
    await w.clock.settle();
    equal(got, ["00-cc-dd-01", ""]);
  },

  async "a stored message has the numbers that the cluster gave it"(m, w) {
    const c = await w.up(m);
    equal(w.last.take("sync"), undefined, "without the option there is no sync");
    const a = outcome(c.send("lobby", "hi", { kind: "group", keep: true, ack: "none", refs: [{ to: "bob", seq: "3" }] }));
    const f = w.last.take("send");
    equal([f.keep, f.refs], [true, [{ kind: "client", to: "bob", seq: "3" }]]);
    w.last.say({ type: "result", id: f.id, code: m.codes.stored, seq: "281474976710657", at: "281474976710700" });
    await w.clock.settle();
    equal([a.value.reason, a.value.seq, a.value.at], ["stored", "281474976710657", "281474976710700"]);
    for (const call of [
      () => c.send("bob", "x", { refs: [{ to: "eve", seq: "1" }] }),
      () => c.send("bob", "x", { keep: true, refs: Array(101).fill({ to: "eve", seq: "1" }) }),
      () => c.history({ kind: "all", to: "" }),
      () => c.history("bob", { limit: 1001 }),
      () => c.history("bob", { before: "first" }),
      () => c.markRead("bob", ""),
      () => c.recall("bob", 1.5),
    ]) {
      const o = outcome(call());
      await w.clock.settle();
      equal(o.error?.reason, "bad_request", String(call));
    }
  },

  async "sync: a new session continues behind the last stored message"(m, w) {
    const changes = [];
    const c = w.client(m, { sync: { since: "9007199254740993", limit: 20, onChange: (x) => void changes.push(x) } });
    c.on("message", (x) => void c.got.push(x.text));
    const up = c.connect();
    await w.clock.advance(0);
    const page = outcome(c.history("bob", { before: "8", limit: 2 }));
    w.last.accept();
    equal(w.last.take("login").keep, true);
    w.last.welcome();
    await up;
    const sync = w.last.take("sync");
    equal([sync.at, sync.limit, w.last.take("fetch")], ["9007199254740993", 20, undefined], "one of them at a time");
    w.last.say({ type: "head", to: "bob", seq: "9", read: "7", count: 2, first: "8" });
    for (const [at, id] of [["9007199254740994", 5], ["9007199254740995", 4], ["9007199254740994", 6]]) w.last.say(deliver(id, { at, seq: "8", time: "1000", to: "ann" }));
    equal(c.got, ["m5", "m4"], "at tells what is new, not the id");
    w.last.say({ type: "result", id: sync.id, code: m.codes.ok, at: "9007199254740999" });
    w.last.say({ type: "mark", to: "bob", client: "bob/web", seq: "9", at: "9007199254741000" });
    w.last.say({ type: "recall", kind: "group", to: "lobby", client: "eve", seq: "2", at: "9007199254741001" });
    equal(changes, [
      { kind: "conversation", with: { kind: "client", to: "bob" }, seq: "9", read: "7", seen: "", unread: 2, first: "8" },
      { kind: "read", with: { kind: "client", to: "bob" }, seq: "9", from: "bob/web", at: "9007199254741000" },
      { kind: "recalled", with: { kind: "group", to: "lobby" }, seq: "2", from: "eve", at: "9007199254741001" },
    ]);
    // The session ends within a page: the next one begins with sync, and gives the whole page.
    const entry = (seq, more) => ({ type: "entry", from: "bob", instance: "9", id: "1", to: "ann", seq, at: seq, time: "1000", payload: `m${seq}`, ...more });
    equal(w.last.take("fetch").before, "8");
    w.last.say(entry("6"));
    w.last.drop();
    await w.clock.advance(50);
    w.last.accept().welcome({ epoch: "8" });
    const again = w.last.take("sync");
    equal([again.at, w.last.take("fetch")], ["9007199254740995", undefined]);
    w.last.say({ type: "result", id: again.id, code: m.codes.ok });
    const fetch = w.last.take("fetch");
    w.last.say(entry("6", { refs: [{ kind: "group", to: "lobby", seq: "2" }] })).say(entry("7", { code: m.codes.gone, payload: undefined }));
    w.last.say({ type: "result", id: fetch.id, code: m.codes.ok });
    await w.clock.settle();
    equal(page.value.map((x) => [x.text, x.seq, x.time.getTime(), x.recalled, x.refs]), [
      ["m6", "6", 1000, false, [{ kind: "group", to: "lobby", seq: "2" }]],
      ["", "7", 1000, true, []],
    ]);
    // A refusal has its code, and the next call follows.
    const [no, yes] = [outcome(c.recall("bob", "6")), outcome(c.joinForGood("lobby"))];
    w.last.say({ type: "result", id: w.last.take("recall").id, code: m.codes.forbidden });
    const join = w.last.take("join");
    equal([join.kind, join.keep], ["group", true]);
    w.last.say({ type: "result", id: join.id, code: m.codes.joined });
    const open = outcome(c.markRead("bob", "9"));
    c.close();
    w.last.drop();
    await w.clock.advance(5000);
    equal([no.error?.reason, yes.settled && !yes.error, open.error?.reason], ["forbidden", true, "bye"]);
  },

  async "without sync, the signal of joinForGood also ends the wait for the session's own join"(m, w) {
    const c = await w.up(m);
    const call = new AbortController();
    const joined = outcome(c.joinForGood("lobby", { signal: call.signal }));
    w.last.say({ type: "result", id: w.last.take("join").id, code: m.codes.joined });
    await w.clock.settle();
    w.last.drop();
    call.abort();
    await w.clock.advance(1);
    equal(joined.error?.reason, "timeout");
    w.last.accept();
    await w.clock.settle();
    equal(w.last.take("login").groups, ["lobby"]);
  },

  async "a token is renewed before it expires, also from a source that caches or fails"(m, w) {
    const answers = ["first", "first", new Error("the issuer is away"), "second"];
    const tokenSource = () => {
      const next = answers.shift();
      if (next instanceof Error) throw next;
      return next;
    };
    const c = await w.up(m, { tokenSource }, { token_ms: 9000, idle_ms: 900_000 });
    await w.clock.advance(8500);
    equal([answers.length, w.last.take("renew")], [1, undefined]);
    await w.clock.advance(400);
    const renew = w.last.take("renew");
    equal(renew.token, "second");
    w.last.say({ type: "result", id: renew.id, code: m.codes.ok, token_ms: 60_000 });
    answers.push("third");
    await w.clock.advance(39_000);
    equal(answers.length, 1);
    await w.clock.advance(1000);
    equal([w.last.take("renew").token, w.sockets.length, closed(c)], ["third", 1, undefined]);
  },

  async "a node that names no token_ms gets no renew frame"(m, w) {
    const c = await w.up(m, { token: "first" });
    await c.renew("second");
    equal(w.last.take("renew"), undefined);
    w.last.say({ type: "kick", code: m.codes.token_expired });
    await w.clock.advance(1);
    equal(w.last.accept().take("login").token, "second");
  },

  async "renew keeps the former token after a refusal, and checks watches after new permissions"(m, w) {
    const c = await w.up(m, { token: "first" }, { token_ms: 60_000 });
    const ended = [];
    c.on("unwatched", (e) => ended.push(e.error.reason));
    const watching = c.watch(["bob"], () => {});
    w.last.say({ type: "result", id: w.last.take("watch").id, code: m.codes.ok });
    await watching;
    const narrow = c.renew("narrow");
    w.last.say({ type: "result", id: w.last.take("renew").id, code: m.codes.ok, count: 1, token_ms: 60_000 });
    await narrow;
    w.last.say({ type: "result", id: w.last.take("watch").id, code: m.codes.forbidden });
    const wrong = outcome(c.renew("wrong"));
    w.last.say({ type: "result", id: w.last.take("renew").id, code: m.codes.bad_token });
    await w.clock.settle();
    w.last.drop();
    await w.clock.advance(1);
    equal([ended, wrong.error?.reason, w.last.accept().take("login").token], [["forbidden"], "bad_token", "narrow"]);
  },

  async "a client behind a balancer moves through it, and returns to it after a loss"(m) {
    for (const [addr, addrs] of [["lb:1", ["lb:1"]], ["pod1:1", ["pod2:1", "pod3:1"]], [undefined, ["pod2:1"]]]) {
      const w = new World();
      const c = await w.up(m, { addrs: ["lb:1"] }, { addr, addrs });
      const old = w.last.say({ type: "goaway", code: m.codes.draining, timeout_ms: 10_000, addrs });
      await w.clock.advance(1);
      equal(w.last.accept().take("login").node, "n1");
      w.last.say({ type: "kick", code: m.codes.draining, addrs }); // the balancer chose that node again
      await w.clock.advance(50);
      equal([old.readyState, w.sockets.length], [1, 3]);
      w.last.accept().welcome({ epoch: "8", node: "n2", addr, addrs });
      equal([c.state.node, closed(c)], ["n2", undefined]);
      old.say({ type: "kick", code: m.codes.superseded });
      w.last.drop();
      await w.clock.advance(100);
      equal(w.sockets.map((s) => s.url), Array(4).fill("ws://lb:1/v1/ws"));
    }
  },

  async "a login avoids a draining node only while the old connection lasts"(m, w) {
    await w.up(m, { addrs: ["lb:1"] }, { addr: "lb:1", addrs: ["lb:1"] });
    const old = w.last.say({ type: "goaway", code: m.codes.draining, timeout_ms: 10_000, addrs: ["lb:1"] });
    await w.clock.advance(1);
    equal(w.sockets.length, 2);
    old.say({ type: "kick", code: m.codes.draining });
    equal(w.last.accept().take("login").node, undefined);
  },

  async "a client that has dialed its node directly moves to the address that it is told"(m, w) {
    await w.up(m, { addrs: ["n1:1"] }, { addr: "n1:1", addrs: ["n2:2"] });
    w.last.say({ type: "goaway", code: m.codes.draining, timeout_ms: 10_000, addrs: ["n2:2"] });
    await w.clock.advance(1);
    equal(w.last.url, "ws://n2:2/v1/ws");
  },

  async "login: the default time-outs grow for a modem that needs 13 s"(m) {
    for (const [config, attempts] of [[{}, 4], [{ dialTimeout: 3000 }, undefined]]) {
      const w = new World();
      const c = w.client(m, { addrs: ["n1:1"], ...config });
      c.connect().catch(() => {});
      let slowEnough;
      for (let second = 0; second < 120 && !slowEnough; second++) {
        await w.clock.advance(1000);
        w.last.waited = (w.last.waited ?? 0) + 1;
        if (w.last.waited > 13 && w.last.readyState === 0) slowEnough = w.sockets.length;
      }
      equal(slowEnough, attempts, "the attempt that waits long enough");
    }
  },

  async "connection: it works through a Proxy and survives a spread"(m, w) {
    const c = await w.up(m);
    for (const view of [new Proxy(c, {}), { ...c }]) equal(view.connection.getSnapshot().kind, "connected");
  },

  async "codes: what is not known yet is tried elsewhere"(m) {
    equal([m.codeName(1), m.codeClass(1), m.codeName(9999), m.codeClass(9999)], ["delivered", "final", "code_9999", "retry-elsewhere"]);
    equal(m.codes.replaced, 101);
  },
};

export async function run(module) {
  const results = [];
  for (const [name, test] of Object.entries(tests)) {
    let error = "";
    try {
      await test(module, new World());
    } catch (e) {
      error = String(e?.stack ?? e);
    }
    results.push({ name, error });
  }
  return results;
}
