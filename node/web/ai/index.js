// @ts-check
// A transport for the AI SDK's useChat. index.d.ts documents it.

/** @import { ChatTransport, UIMessageChunk } from "ai" */
/** @import { Client, Conversation, Message } from "imroute" */
/** @import { ChatMessage, TransportOptions } from "./index.js" */
/** @import { RequestOptions } from "./questions.js" */
import { Chunker } from "./chunks.js";
import { fieldsOf, idOf, isRecord, toChatMessage, withoutReplaced } from "./messages.js";
import { isContinuation, partsOf } from "./parts.js";
import { attachmentsOf, textOf, withStorableMetadata } from "./questions.js";

const TIMEOUT = 60_000;
const MIN_LOADED = 6; // messages that are loaded even if continuations fill the latest page

/** @implements {ChatTransport<ChatMessage>} */
export class ImrouteTransport {
  resumeStreamIsReplay = true;
  #client;
  #assistant;
  #abortOnRestart;
  #storeMetadata;
  /** @type {Map<string, unknown>} the metadata that is not stored, by the id of its question */
  #localMetadata = new Map();
  #resumes = 0;
  #replacements = 0;
  /** @type {Set<string>} the questions whose answers this page has stopped */
  #stopped = new Set();
  /** @type {{question: ChatMessage, request: RequestOptions} | undefined} a question that could not be stored */
  #unsent;

  /**
   * @param {Client} client
   * @param {string | Conversation} conversation
   * @param {TransportOptions} [options]
   */
  constructor(client, conversation, { assistant, abortOnRestart = false, storeMetadata = false } = {}) {
    this.thread = client.inbox.thread(conversation);
    this.#client = client;
    this.#assistant = assistant ?? (this.#inRoom() ? "assistant" : this.thread.with.to);
    this.#abortOnRestart = abortOnRestart;
    this.#storeMetadata = storeMetadata;
  }

  messages() {
    const loaded = this.thread.getSnapshot().messages;
    const stored = this.#visible().map((m) => this.#withLocalMetadata(toChatMessage(m, loaded)));
    const unsent = this.#unsent?.question;
    return unsent && !stored.some((m) => m.id === unsent.id) ? [...stored, unsent] : stored;
  }

  load() {
    return this.#whileLoaded(async () => this.messages());
  }

  pendingQuestion() {
    if (this.thread.getSnapshot().loading) return undefined; // a kept page may lack the answer
    const question = this.#visible().findLast((m) => m.mine);
    return question && !this.#failure() && this.#isPending(question.seq) ? question.seq : undefined;
  }

  /** @param {{messages: ChatMessage[], messageId?: string, abortSignal?: AbortSignal} & RequestOptions} request */
  async sendMessages({ messages, messageId, abortSignal, body, metadata, headers }) {
    if (submitsToolResults(messages.at(-1), messageId)) throw errorNamed("AbortError", "The worker has these results already.");
    const question = messages.findLast((m) => m.role === "user");
    if (!question) throw new TypeError("there is no question to send");
    const text = textOf(question);
    const failed = this.#unsent?.question.id === question.id ? this.#unsent.request : {};
    const request = { body: body ?? failed.body, metadata: metadata ?? failed.metadata, headers };
    this.#unsent = { question, request };
    return this.#whileLoaded(async () => {
      abortSignal?.throwIfAborted();
      const seq = await this.#store(question, text, request);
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

  /**
   * @param {ChatMessage} question
   * @param {string} text
   * @param {RequestOptions} request
   * @returns {Promise<string>} its seq
   */
  async #store(question, text, request) {
    const own = this.#visible().filter((m) => m.mine);
    const first = own.findLastIndex((m) => idOf(m) === question.id);
    const replaced = first < 0 ? [] : own.slice(first);
    if (replaced.length > 0) this.#replacements++;
    const data = {
      id: question.id,
      replaces: replaced.at(0)?.seq,
      answer: this.#handedOver() ? false : undefined,
      ...attachmentsOf(question, request, replaced.at(0)),
    };
    if (!this.#storeMetadata && data.metadata !== undefined) {
      this.#localMetadata.set(question.id, data.metadata);
      data.metadata = undefined;
    }
    const { seq } = await this.thread.send(text, { data: withStorableMetadata(data), timeout: TIMEOUT });
    this.#unsent = undefined;
    for (const m of replaced) if (this.#isPending(m.seq)) this.#stop(m.seq);
    return seq;
  }

  /** @param {string} seq of a question */
  #isPending(seq) {
    if (this.#stopped.has(seq)) return false;
    return this.#answerTo(seq)?.open ?? (!this.#roomUnknown() && this.#expectsAnswer(seq));
  }

  #inRoom() {
    return this.thread.with.kind === "group";
  }

  #visible() {
    /** @param {Message} m without data, it may be any imported message */
    const continues = (m) => isContinuation(m) && (m.user === this.#assistant || m.data !== undefined);
    return withoutReplaced(this.thread.getSnapshot().messages, this.#assistant).filter((m) => !m.recalled && !continues(m));
  }

  /**
   * @param {ChatMessage} m
   * @returns {ChatMessage}
   */
  #withLocalMetadata(m) {
    const local = this.#localMetadata.get(m.id);
    return isRecord(local) && m.metadata ? { ...m, metadata: { ...local, ...m.metadata } } : m;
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
   * A thread is current only while somebody subscribes to it.
   * @template T
   * @param {() => Promise<T>} use
   */
  async #whileLoaded(use) {
    const unsubscribe = this.thread.subscribe(() => {});
    const isLoaded = () => !this.thread.getSnapshot().loading && !this.thread.getSnapshot().error;
    try {
      await this.#until(() => isLoaded() || this.#failure());
      if (!isLoaded()) throw this.thread.getSnapshot().error ?? new Error("the conversation cannot be loaded");
      while (lacksMessages(this.thread.getSnapshot())) await this.thread.loadMore();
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
    const replacements = this.#replacements;
    let unsubscribe = () => {};
    /** @param {ReadableStreamDefaultController<UIMessageChunk>} out */
    const update = (out) => {
      const answer = this.#answerTo(seq);
      const parts = answer ? partsOf(answer, this.thread.getSnapshot().messages) : [];
      const replaced = replacements === this.#replacements ? null : errorNamed("AbortError", "The question was replaced.");
      const error = signal?.reason ?? replaced ?? this.#failure() ?? (chunker.isVoidedBy(answer, parts) && this.#restartError());
      if (error) {
        out.error(error);
        return unsubscribe();
      }
      for (const chunk of answer ? chunker.chunks(answer, parts) : []) out.enqueue(chunk);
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
    const name = this.#abortOnRestart ? "AbortError" : "RestartError";
    return errorNamed(name, "The answer was begun again or recalled: load the messages, and resume the stream.");
  }
}

/**
 * @param {string} name
 * @param {string} message
 */
function errorNamed(name, message) {
  return Object.assign(new Error(message), { name });
}

/**
 * `sendAutomaticallyWhen` takes the worker's results for the page's own, and would repeat the question endlessly.
 * @param {ChatMessage | undefined} last
 * @param {string | undefined} messageId of the request
 */
function submitsToolResults(last, messageId) {
  if (!last || last.id !== messageId || last.metadata?.incomplete) return false;
  return last.parts.some((part) => "toolCallId" in part);
}

/** @param {{messages: readonly Message[], more: boolean}} snapshot of a thread */
function lacksMessages({ messages, more }) {
  return more && messages.some(isContinuation) && messages.filter((m) => !isContinuation(m)).length < MIN_LOADED;
}

/**
 * @param {AbortSignal | undefined} signal
 * @param {() => unknown} react
 */
function onAbort(signal, react) {
  if (signal?.aborted) react();
  else signal?.addEventListener("abort", react, { once: true });
}
