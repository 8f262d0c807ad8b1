// @ts-check
// A transport for the AI SDK's useChat. index.d.ts documents it.

/** @import { ChatTransport, UIMessage, UIMessageChunk } from "ai" */
/** @import { Client, Conversation } from "imroute" */
/** @import { ChatMessage, TransportOptions } from "./index.js" */
import { Chunker } from "./chunks.js";
import { fieldsOf, idOf, toChatMessage, withoutReplaced } from "./messages.js";

const TIMEOUT = 60_000;

/** @implements {ChatTransport<ChatMessage>} */
export class ImrouteTransport {
  #client;
  #assistant;
  #abortOnRestart;
  #resumes = 0;
  /** @type {Set<string>} the questions whose answers this page has stopped */
  #stopped = new Set();
  /** @type {ChatMessage | undefined} a question that could not be stored */
  #unsent;

  /**
   * @param {Client} client
   * @param {string | Conversation} conversation
   * @param {TransportOptions} [options]
   */
  constructor(client, conversation, { assistant, abortOnRestart = false } = {}) {
    this.thread = client.inbox.thread(conversation);
    this.#client = client;
    this.#assistant = assistant ?? (this.#inRoom() ? "assistant" : this.thread.with.to);
    this.#abortOnRestart = abortOnRestart;
  }

  messages() {
    const stored = this.#visible().map(toChatMessage);
    const unsent = this.#unsent;
    return unsent && !stored.some((m) => m.id === unsent.id) ? [...stored, unsent] : stored;
  }

  load() {
    return this.#whileLoaded(async () => this.messages());
  }

  pendingQuestion() {
    const question = this.#visible().findLast((m) => m.mine);
    if (!question || this.#stopped.has(question.seq) || this.#failure()) return undefined;
    const answer = this.#answerTo(question.seq);
    if (answer) return answer.open ? question.seq : undefined;
    return !this.#roomUnknown() && this.#expectsAnswer(question.seq) ? question.seq : undefined;
  }

  /** @param {{messages: ChatMessage[], abortSignal?: AbortSignal, body?: object}} request */
  async sendMessages({ messages, abortSignal, body }) {
    const question = messages.findLast((m) => m.role === "user");
    if (!question) throw new TypeError("there is no question to send");
    const text = textOf(question);
    this.#unsent = question;
    return this.#whileLoaded(async () => {
      abortSignal?.throwIfAborted();
      const data = {
        id: question.id,
        replaces: this.#visible().findLast((m) => m.mine && idOf(m) === question.id)?.seq,
        answer: this.#handedOver() ? false : undefined,
        body,
      };
      const { seq } = await this.thread.send(text, { data, timeout: TIMEOUT });
      this.#unsent = undefined;
      onAbort(abortSignal, () => this.#stop(seq));
      return this.#follow(seq, abortSignal);
    });
  }

  /** @param {{abortSignal?: AbortSignal}} request */
  reconnectToStream({ abortSignal }) {
    const resume = ++this.#resumes;
    return this.#whileLoaded(async () => {
      const seq = this.pendingQuestion();
      if (!seq) return null;
      onAbort(abortSignal, async () => {
        await null; // the AI SDK also aborts a resume just before it starts the next, which is no stop
        if (resume === this.#resumes) await this.#stop(seq);
      });
      return this.#follow(seq, abortSignal);
    });
  }

  #inRoom() {
    return this.thread.with.kind === "group";
  }

  #visible() {
    return withoutReplaced(this.thread.getSnapshot().messages, this.#assistant).filter((m) => !m.recalled);
  }

  /** The thread retries after any other error. */
  #failure() {
    const { error } = this.thread.getSnapshot();
    return error?.class === "final" ? error : null;
  }

  /** A thread lacks data both while that is loading and if its room has none. */
  #roomUnknown() {
    if (!this.#inRoom() || this.thread.getSnapshot().data) return false;
    const { conversations } = this.#client.inbox.getSnapshot();
    return !conversations.some((c) => c.with.kind === "group" && c.with.to === this.thread.with.to);
  }

  #handedOver() {
    return this.#inRoom() && !this.#roomUnknown() && fieldsOf(this.thread.getSnapshot()).assistant !== this.#assistant;
  }

  /** @param {string} seq */
  #answerTo(seq) {
    return this.thread.getSnapshot().messages.find((m) => m.user === this.#assistant && fieldsOf(m).question === seq);
  }

  /** @param {string} seq of a question for which the thread has no answer */
  #expectsAnswer(seq) {
    const { messages } = this.thread.getSnapshot();
    const i = messages.findIndex((m) => m.seq === seq);
    if (this.#handedOver()) return false;
    if (i < 0) return true; // the thread lags
    // A recalled answer no longer names its question.
    if (messages.slice(i).some((m) => m.user === this.#assistant && m.recalled)) return false;
    return !messages[i].recalled && !messages[i].imported && fieldsOf(messages[i]).answer !== false;
  }

  /**
   * Waits for a state of the thread, at most for TIMEOUT.
   * @param {() => unknown} reached
   * @returns {Promise<void>}
   */
  #until(reached) {
    return new Promise((resolve) => {
      let unsubscribe = () => {};
      const finish = () => {
        clearTimeout(timer);
        unsubscribe();
        resolve();
      };
      const timer = setTimeout(finish, TIMEOUT);
      unsubscribe = this.thread.subscribe(() => reached() && finish());
      if (reached()) finish();
    });
  }

  /**
   * A thread has messages only while somebody subscribes to it.
   * @template T
   * @param {() => Promise<T>} use
   */
  async #whileLoaded(use) {
    const unsubscribe = this.thread.subscribe(() => {});
    const isLoaded = () => !this.thread.getSnapshot().loading && !this.thread.getSnapshot().error;
    try {
      await this.#until(() => isLoaded() || this.#failure());
      if (!isLoaded()) throw this.thread.getSnapshot().error ?? new Error("the conversation cannot be loaded");
      return await use();
    } finally {
      unsubscribe();
    }
  }

  /** @param {string} seq of the question */
  async #stop(seq) {
    this.#stopped.add(seq);
    try {
      await this.#whileLoaded(async () => {
        if (!this.#answerTo(seq)) await this.#withdraw(seq);
        const answer = this.#answerTo(seq);
        if (answer) await this.#client.stop(this.thread.with, answer.seq);
      });
    } catch (err) {
      this.#stopped.delete(seq); // the answer goes on, so it can be resumed and stopped again
      console.warn("imroute: the answer could not be stopped:", err);
    }
  }

  /**
   * Tells the workers to skip a question, and waits for one that has read it already.
   * @param {string} seq
   */
  async #withdraw(seq) {
    const question = this.thread.getSnapshot().messages.find((m) => m.seq === seq);
    const data = { ...fieldsOf(question ?? {}), answer: false, withdrawn: true };
    this.#client.setData(this.thread.with, seq, data).catch(() => {}); // then an answer comes, and is stopped
    await this.#until(() => this.#answerTo(seq) || this.#failure());
  }

  /**
   * @param {string} seq of the question
   * @param {AbortSignal} [signal]
   * @returns {ReadableStream<UIMessageChunk>}
   */
  #follow(seq, signal) {
    const chunker = new Chunker();
    let unsubscribe = () => {};
    /** @param {ReadableStreamDefaultController<UIMessageChunk>} out */
    const update = (out) => {
      const answer = this.#answerTo(seq);
      const error = signal?.reason ?? this.#failure() ?? (chunker.isVoidedBy(answer) && this.#restartError());
      if (error) {
        out.error(error);
        return unsubscribe();
      }
      for (const chunk of answer ? chunker.chunks(answer) : []) out.enqueue(chunk);
      if (answer ? answer.open : this.#expectsAnswer(seq)) return;
      out.close();
      unsubscribe();
    };
    return new ReadableStream({
      start: (out) => {
        unsubscribe = this.thread.subscribe(() => update(out));
        if (!signal?.aborted) update(out);
        onAbort(signal, () => update(out));
      },
      cancel: () => unsubscribe(),
    });
  }

  #restartError() {
    const error = new Error("The answer was begun again or recalled: load the messages, and resume the stream.");
    error.name = this.#abortOnRestart ? "AbortError" : "RestartError";
    return error;
  }
}

/**
 * @param {AbortSignal | undefined} signal
 * @param {() => unknown} react
 */
function onAbort(signal, react) {
  if (signal?.aborted) react();
  else signal?.addEventListener("abort", react, { once: true });
}

/** @param {UIMessage} message */
function textOf({ parts }) {
  const texts = parts.filter((part) => part.type === "text");
  if (texts.length < parts.length) throw new TypeError("a question can only have text: upload a file, and send its URL");
  return texts.map((part) => part.text).join("\n");
}
