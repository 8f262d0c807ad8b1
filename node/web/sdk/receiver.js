// @ts-check
// Takes each deliver: drops repeats, hands the rest over, and acknowledges what was handled.

/** @import { Core } from "./core.js" */
/** @import { AnySession, Encoded, Frame, Link, MessageKey } from "./types.js" */
import { FAILED, isPromise } from "./errors.js";
import { Malformed, isAfter, numeral, text } from "./frames.js";
import { Message } from "./message.js";
import { Receipts, isForListeners, wantsReceipt } from "./receipts.js";

const TO_MANY = new Set(["group", "all", "others", "prefix"]);

/** @type {WeakMap<Frame, MessageKey>} of the frames that a holder gives to many ids */
const checkedKeys = new WeakMap();

/** @type {(f: Frame) => MessageKey} */
function checkDeliver(f) {
  const key = { instance: numeral(f, "instance"), id: numeral(f, "id"), to: text(f.to), toMany: TO_MANY.has(f.kind) };
  if (!text(f.from) || !key.instance || !key.id || !numeral(f, "epoch")) throw new Malformed("deliver without from, instance, id or epoch");
  if (f.to_slots) checkedKeys.set(f, key);
  return key;
}

export class Receiver {
  #core;
  /** @type {(m: Message) => void} */
  #ack = ({ instance, id, to, kind }) => this.#acknowledge({ instance, id, to, toMany: TO_MANY.has(kind) });
  /** @type {(m: Message, payload: Encoded, fault: number) => void} */
  #reply = (m, payload, fault) => this.#core.sender.reply(m, payload, fault);

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
    this.receipts = new Receipts(core.sessions);
  }

  /** @type {(s: AnySession, f: Frame) => void} */
  deliver(s, f) {
    const core = this.#core;
    const key = checkedKeys.get(f) ?? checkDeliver(f);
    if (core.stopping()) return;
    if (f.epoch !== core.sessions.epoch) {
      if (isAfter(core.sessions.epoch, numeral(f, "epoch"))) return;
      core.sessions.epoch = numeral(f, "epoch");
    }
    const isStored = numeral(f, "at") !== "";
    if (key.toMany) core.resume?.count(isStored);
    if ((wantsReceipt(f) || f.ack === "client") && !core.isCourier) {
      const isDropped = isForListeners(f) && !isStored && !core.isHeard && !core.connector.seen.has(key);
      if (isDropped) return this.receipts.refuse(s, key);
      if (f.ack === "owner") this.receipts.confirm(s, key);
    }
    if (isStored) return core.stored.deliver(f);
    const before = core.connector.seen.add(key);
    if (before !== "new") {
      if (f.ack === "client" && before === "acknowledged") this.#acknowledge(key);
      return;
    }
    const isAnswer = numeral(f, "re") !== "";
    if (isAnswer || f.kind === "service") {
      if (f.ack === "client") this.#acknowledge(key);
      return isAnswer ? core.requests.answered(f) : core.services.given(f);
    }
    const m = this.message(f);
    const results = core.emit("message", m);
    if (!m.wantsAck || core.cfg.manualAck || results.length === 0 || results.includes(FAILED)) return;
    if (results.some(isPromise)) Promise.all(results).then(() => m.ack(), () => {});
    else m.ack();
  }

  /** @type {Link["message"]} */
  message(f) {
    return /** @type {import("../imroute.js").Message} */ (new Message(this.#ack, this.#reply, f, this.#core.user));
  }

  /** @param {MessageKey} key */
  #acknowledge(key) {
    const core = this.#core;
    core.connector.seen.acknowledge(key); // if the message arrives again over a new session, that session acknowledges it
    const s = core.session();
    if (!s || !core.sessions.takesAcks(s)) return;
    if (!s.collectAck?.(key)) core.write({ type: "ack", instance: key.instance, id: key.id });
  }
}
