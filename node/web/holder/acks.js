// @ts-check
// The acknowledgements and the credit that many slots of a connection send in one frame.

/** @import { Frame } from "./types.js" */

const ACK_WITHIN = 10; // ms that a slot waits for the other recipients
const MAX_SLOTS = 4096; // of one frame

/** @typedef {{frame: Frame, slots: number[], expected: number}} Ack */

export class Acks {
  #write;
  /** @type {Map<string, Ack>} by message */
  #acks = new Map();
  /** @type {Ack | undefined} the next slot most often acknowledges the same message */
  #last;
  /** @type {Map<number, number>} by slot */
  #credit = new Map();
  /** @type {NodeJS.Timeout | undefined} */
  #timer;

  /** @param {(frame: Frame) => void} write */
  constructor(write) {
    this.#write = write;
  }

  /** @type {(deliver: Frame, recipients: number) => void} lets the ack leave as soon as all have handled a message */
  expect({ instance, id }, recipients) {
    this.#ackOf(instance, id).expected += recipients;
  }

  /** @type {(message: {instance: string, id: string}, slot: number) => void} */
  acknowledge({ instance, id }, slot) {
    const ack = this.#ackOf(instance, id);
    ack.slots.push(slot);
    if (--ack.expected === 0) this.#send(ack.frame, ack.slots);
  }

  /** @type {(credit: number, slot: number) => void} */
  returnCredit(credit, slot) {
    if (this.#credit.size === 0) queueMicrotask(() => this.#flushCredit());
    this.#credit.set(slot, credit + (this.#credit.get(slot) ?? 0));
  }

  flushAcks() {
    clearTimeout(this.#timer);
    this.#timer = this.#last = undefined;
    for (const { frame, slots } of this.#acks.values()) this.#send(frame, slots);
    this.#acks.clear();
  }

  #flushCredit() {
    /** @type {Map<number, number[]>} */
    const byAmount = new Map();
    for (const [slot, credit] of this.#credit) {
      if (!byAmount.has(credit)) byAmount.set(credit, []);
      byAmount.get(credit)?.push(slot);
    }
    for (const [credit, slots] of byAmount) this.#send({ type: "credit", credit }, slots);
    this.#credit.clear();
  }

  /**
   * @param {string} instance
   * @param {string} id
   */
  #ackOf(instance, id) {
    if (this.#last?.frame.id === id && this.#last.frame.instance === instance) return this.#last;
    const key = `${instance} ${id}`;
    let ack = this.#acks.get(key);
    if (!ack) this.#acks.set(key, (ack = { frame: { type: "ack", instance, id }, slots: [], expected: 0 }));
    this.#timer ??= setTimeout(() => this.flushAcks(), ACK_WITHIN);
    return (this.#last = ack);
  }

  /** @type {(frame: Frame, slots: number[]) => void} empties slots */
  #send(frame, slots) {
    while (slots.length > 0) this.#write({ ...frame, to_slots: [...new Set(slots.splice(0, MAX_SLOTS))] });
  }
}
