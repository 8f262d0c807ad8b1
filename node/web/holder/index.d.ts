/**
 * Holds many ids over one connection, in Node.js: the users of your own WebSocket server, or rooms and
 * agents that start on demand.
 *
 *     import { Holder, signer } from "imroute/holder";
 *     const holder = new Holder({ addrs: ["n1:7902"], tokenSource: signer({ key }) });
 *     const bob = holder.hold("bob", { onMessage: (m) => socket.send(m.text) });
 *     bob.done.then(() => socket.close());
 *     await bob.send("ann", "hello");
 *
 * All times are milliseconds.
 */

import type { Client, Config, ImrouteError, Message, State } from "../imroute.js";

/**
 * Returns the login token for an id. It is called before each login, and before a token expires. With `slots`,
 * the token is for the holder's connection, and needs the claim `"slots": true`, by which nodes know a server.
 */
export type TokenSource = (id: string, options: { signal: AbortSignal; slots?: boolean }) => string | Promise<string>;

export interface SignerOptions {
  /** A secret in base64 (HS256), a private key in PEM (Ed25519, RSA or ECDSA), or the text of a file for `--client-keys`. */
  key: string;
  /** Names the key at the nodes, and selects it among several. Default: the first that can sign. */
  kid?: string;
  /** Of each token. Default 15 minutes. */
  lifetime?: number;
  /** Further claims, such as `tenant`, `join` or `declare`. They may replace `sub`, which is the id's user. */
  claims?: object | ((id: string) => object);
}

export interface FileSignerOptions extends Omit<SignerOptions, "key"> {
  /**
   * A file with what `key` takes, in UTF-8, or in UTF-16 with a byte order mark. A change is noticed within a second.
   * The former key signs for two more minutes if the file still has it, and for as long as the file cannot be used.
   */
  keyFile: string | URL;
  /** Learns that the file cannot be used any more. Default: `console`. */
  log?: Pick<Log, "warn">;
}

/**
 * Returns a token source that signs the tokens itself. Only the connection's token gets the claim `slots`, so
 * a function that wraps the source must forward its second argument. Throws if the key cannot be used.
 */
export function signer(options: SignerOptions | FileSignerOptions): (id: string, options?: unknown) => string;

export interface Log {
  warn(text: string): unknown;
  error(text: string, error: unknown): unknown;
}

/** `timeout`, `maxInFlight`, `queueBytes` and `resume` apply to each id. */
export interface HolderConfig extends Pick<Config, "tenant" | "binary" | "timeout" | "maxInFlight" | "queueBytes" | "resume"> {
  /** WebSocket addresses of nodes: `host:port`, `ws://…` or `wss://…`. */
  addrs: string[];
  /** Begins at a random one of `addrs`, so that servers with the same list spread over the nodes. */
  spread?: boolean;
  /**
   * Forgets the ids of live messages after so many milliseconds, at least 60,000. That saves memory, but a
   * later retry is delivered again. By default, only their number is limited.
   */
  forgetAfter?: number;
  /** The user under which the connection itself logs in, with a random device. No real user may have this name. Default `holder`. */
  name?: string;
  /** Is called with `name` for the connection, and with each id. Nodes in development mode need none. */
  tokenSource?: TokenSource;
  /**
   * Each id learns of its loss before a successor begins, and can finish its work before it moves. In
   * return, all ids are lost when the connection is, or when this process stalls for over 2 s.
   */
  fenced?: boolean;
  /** Default: Node.js's own. With the class of the package `ws`, a batch of frames takes one system call. */
  WebSocket?: new (url: string, protocol: string) => unknown;
  /** Gets failed and stuck handlers, lost leases, gaps that no listener handles, and the causes of failures to connect. Default: `console`. */
  log?: Log;
}

/**
 * Says that no retry can fix a job. If `onMessage` throws it, also as the `cause` of another error, the cluster sets the
 * job aside for an operator, and the id goes on with its next one. For any other message, it counts like any error.
 */
export class PermanentError extends Error {}

/**
 * Says that the next attempt at a job must wait for `pause`, up to 30 days. `onMessage` throws it like a `PermanentError`,
 * and the id stays open. Its later jobs wait too, so schedule a new message to let them pass.
 */
export class RetryAfterError extends Error {
  constructor(pause: number, message?: string, options?: ErrorOptions);
  readonly pause: number;
}

export interface Handlers {
  /**
   * Gets the messages, one at a time and in order: the next one waits for the promise that it returns. Then
   * the message is acknowledged. If it throws or rejects, the id is lost without `onFinish`. To refuse
   * only this message, call `message.replyFault`.
   *
   * Requests that have timed out or been cancelled are skipped. `deadline` is the time-out by
   * `performance.now()`, and `Infinity` for other messages.
   *
   * A stored direct message to an id of a kind is a job. It opens the id, and is done when the handler returns. After a throw
   * or `replyFault`, it comes again after a growing pause, and later jobs wait: see `PermanentError` and `RetryAfterError`.
   * `attempt` counts from 1 for a job, and is otherwise 0. `schedule` is set if a program has scheduled the job.
   */
  onMessage?(message: Message, call: { deadline: number; attempt: number; schedule?: { key: string; due: Date } }): unknown;
  /**
   * Saves the state before an orderly move: a release, a takeover, a drain or `Holder.close`. By then
   * `onMessage` has handled all that was delivered, and the id can still send. It is not called after a
   * kick or a failure. `signal` aborts when the time is over or the id is lost. Needs `fenced`.
   */
  onFinish?(options: { signal: AbortSignal }): unknown;
  /**
   * Limits such a move. With `onFinish`, messages that have not started after four fifths of it go to the next holder.
   * Without it, a new holder gets the id within its `holdTimeout`, unless delivered messages wait for `onMessage`.
   * Default 5000, at most 60000.
   */
  finishTimeout?: number;
}

export interface HoldOptions extends Handlers, Pick<Config, "groups" | "sync" | "manualAck" | "resume"> {
  /** Fails with `already_online` instead of taking the id from its present holder. */
  ifFree?: boolean;
  /**
   * Says that the socket does not learn `from`. The id then gets direct messages only from back ends, servers,
   * MQTT devices, its own user, and clients whose token names it in the `send` list.
   */
  hidesSender?: boolean;
  /**
   * Lets every client send to an id of a fenced holder, so check `from` in the handler. Otherwise such an id gets direct
   * messages only from back ends, servers, and clients whose token or ACL names it. For an id of a kind, the kind decides.
   */
  public?: boolean;
  /** Limits the wait for the first login. Default 60000. */
  holdTimeout?: number;
  /** For this id, in place of the holder's. */
  tokenSource?: TokenSource;
}

/** An id that this process holds. It has the calls of a client, in the name of that id. */
export interface Held extends Omit<Client, "addrs" | "move" | "connect" | "abandon" | "close" | "done" | "error"> {
  /** Resolves when the id is held, or rejects with `error`. Calls need not wait for it. */
  readonly ready: Promise<void>;
  /**
   * Rises with each login of an id; "0" before the first. A fenced id has only one. Pass it with every
   * write to your storage, which must refuse an epoch below the highest that it has seen.
   */
  readonly epoch: string;
  /** Aborts when the id is lost or released. With `fenced`, that precedes a successor unless this process is paused. */
  readonly signal: AbortSignal;
  /** Resolves after that, when the id's session has ended. */
  readonly done: Promise<void>;
  /**
   * Why the id has ended: `bye` after a release, `replaced` after a takeover, `already_online` if it was taken
   * during an outage, `internal` after a failed handler, or the code of a refusal or of a lost connection.
   */
  readonly error: ImrouteError | null;
  /** The id has ended with messages that were not handled, or before `onFinish` had succeeded. */
  readonly unfinished: boolean;
  /**
   * Begins to give the id up. A fenced id first finishes its work; another one drops the messages that wait
   * for `onMessage`. It returns at once, so a handler may call it.
   */
  release(): void;
  /** `release`, and then `done`. A handler of this id that awaited it would wait for itself. */
  close(): Promise<void>;
}

export interface KindOptions {
  /**
   * Loads the state of an id, which is already held, and returns its handlers. Messages wait for that. If it
   * throws or takes 29 s, up to two other instances try the id. If they fail too, the messages fail with
   * `unavailable`, and the id is free again. Only servers and back ends get the error's text.
   */
  open(held: Held): Handlers | Promise<Handlers>;
  /**
   * Lets every client send to these ids, so check `from` in the handler. The messages of one user open at most a tenth of
   * `limit`. Otherwise the ids accept only back ends, servers, and clients whose token or ACL names them.
   */
  public?: boolean;
  /** The time without a message or a running handler after which an id is released. Default 5 minutes; may be `Infinity`. */
  idle?: number;
  /** The most ids of this kind in this process. Default 10000. */
  limit?: number;
  /** The most calls of `open` at a time. Further ids wait. Default: `limit`. */
  maxOpening?: number;
  /** Makes the other instances release their ids beyond the average, so that their next calls start them here. */
  rebalance?: boolean;
  /**
   * Makes the stored messages of an id's persistent groups count as jobs too, and makes live messages and requests wait for
   * the jobs that were stored before the id was opened. After `maxAttempts`, a job is set aside for an operator, and the next
   * one starts. By default there is no limit.
   */
  sync?: boolean | { maxAttempts?: number };
}

/** A kind in this process. The counts begin with its declaration. */
export interface KindStats {
  /** That are open or opening. */
  ids: number;
  /** Messages that those ids have received and not started to handle. */
  waiting: number;
  /** Calls of `open` that have succeeded. */
  starts: number;
  failedStarts: number;
  /** Calls of `onMessage` and `onFinish` that have thrown, and so have ended their id. */
  failures: number;
  /** Calls of `onMessage` that have ended. */
  handled: number;
  /** Of all those calls. */
  handlerTime: number;
}

/**
 * One connection to a cluster, which carries up to 100,000 ids. It moves to another node when its node
 * drains, dies or falls silent. Ids that are not fenced are then held again, unless somebody has taken them.
 * When the node is full, the holder opens a further connection at another node for its new ids.
 */
export class Holder {
  constructor(config: HolderConfig);
  /** Of the first connection. */
  readonly state: State;
  /** The number of ids that are held, or about to be. */
  readonly size: number;
  /** The declared kinds by their patterns, for your metrics. */
  readonly kinds: Record<string, KindStats>;
  /** Resolves when the holder and all its ids have ended. `error` says why. */
  readonly done: Promise<void>;
  readonly error: ImrouteError | null;

  on(type: "state", listener: (state: State) => unknown): () => void;
  /**
   * Resolves with the first login. Rejects, and ends the holder, when a node refuses permanently or is too old,
   * or when signal aborts. `hold` and `declare` connect by themselves.
   */
  connect(options?: { signal?: AbortSignal }): Promise<void>;
  /**
   * Begins to hold an id, and takes it from its present holder. Throws only for wrong arguments: all other
   * failures end the `Held`.
   */
  hold(id: string, options?: HoldOptions): Held;
  /**
   * Offers to open the ids that match a pattern such as `room-*`, until the holder closes. A message or
   * request to such an id that nobody holds then starts it in the instance with the fewest, in Go or in
   * JavaScript. Needs `fenced`, and the claim `"declare": ["kind:room-*"]` in the token for `name`.
   */
  declare(pattern: string, options: KindOptions): Promise<void>;
  /**
   * Gives up all ids and ends the holder. A fenced id first lets its running handler finish, until only its
   * `finishTimeout` is left of the timeout (10000). Its move then gets the rest, up to a minute. Resolves with the ids that are `unfinished`.
   */
  close(options?: { timeout?: number }): Promise<{ unfinished: string[] }>;
}
