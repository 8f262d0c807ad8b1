// @ts-check
// The acknowledgements and the credit that many slots of a connection send in one frame.

/** @import { Frame } from "./types.js" */

const ACK_WITHIN = 10; // ms that a slot waits for the other recipients
const MAX_SLOTS = 4096; // of one frame

export class Receipts {
  #write;
  /** @type {Map<string, {frame: Frame, slots: number[], expected: number}>} by message */
  #acks = new Map();
  /** @type {Map<number, number[]>} slots by amount */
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
    const slots = this.#credit.get(credit);
    if (slots) slots.push(slot);
    else this.#credit.set(credit, [slot]);
  }

  flushAcks() {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    for (const { frame, slots } of this.#acks.values()) this.#send(frame, slots);
    this.#acks.clear();
  }

  #flushCredit() {
    for (const [credit, slots] of this.#credit) this.#send({ type: "credit", credit }, slots);
    this.#credit.clear();
  }

  /**
   * @param {string} instance
   * @param {string} id
   */
  #ackOf(instance, id) {
    const key = `${instance} ${id}`;
    let ack = this.#acks.get(key);
    if (!ack) this.#acks.set(key, (ack = { frame: { type: "ack", instance, id }, slots: [], expected: 0 }));
    this.#timer ??= setTimeout(() => this.flushAcks(), ACK_WITHIN);
    return ack;
  }

  /** @type {(frame: Frame, slots: number[]) => void} empties slots */
  #send(frame, slots) {
    while (slots.length > 0) this.#write({ ...frame, to_slots: [...new Set(slots.splice(0, MAX_SLOTS))] });
  }
}
