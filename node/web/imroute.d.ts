/**
 * imroute for browsers, React Native and Node.js. This is the npm package "imroute". Every node also
 * serves it on its WebSocket port, as /v1/imroute.js and /v1/imroute.d.ts.
 *
 *     import { Client } from "imroute";
 *     const c = new Client({ addrs: ["127.0.0.1:7902"], client: "alice" });
 *     c.on("message", (m) => console.log(m.from, m.text));
 *     await c.connect();
 *     await c.send("bob", "hello", { ack: "client" });
 *     await c.watch(["bob"], (p) => console.log(p.client, p.online ? `online at ${p.node}` : "offline"));
 *     console.log((await c.request("clock", "now?", { kind: "service" })).text);
 *
 * A client stays connected. After a lost connection, an expired token, or the end of a node, it
 * logs in again after a random pause. The class of the code says where. Messages without a result
 * are sent again with their old ids, so that they are not delivered twice. All times are
 * milliseconds. 64-bit numbers are decimal strings.
 */

// codes begin: written from the table in mesh/wire/code.go by `go test ./node/web -run TestCodes -update`
export type Reason =
  | "none"
  | "delivered"
  | "offline"
  | "unavailable"
  | "timeout"
  | "unknown"
  | "overloaded"
  | "too_large"
  | "bad_request"
  | "out_of_order"
  | "forbidden"
  | "accepted"
  | "not_owner"
  | "rate_limited"
  | "stored"
  | "gone"
  | "full"
  | "not_author"
  | "stopped"
  | "joined"
  | "left"
  | "group_closed"
  | "version_mismatch"
  | "bye"
  | "replaced"
  | "superseded"
  | "kicked"
  | "idle_timeout"
  | "draining"
  | "lease_lost"
  | "bad_token"
  | "token_expired"
  | "slow_reader"
  | "protocol_error"
  | "busy"
  | "already_online"
  | "login_timeout"
  | "bad_version"
  | "shutting_down"
  | "connection_lost"
  | "no_quorum"
  | "ok"
  | "not_leader"
  | "not_member"
  | "bad_incarnation"
  | "not_ready"
  | "refused"
  | "internal"
  | `code_${number}`;
// codes end

export type CodeClass = "final" | "retry-here" | "retry-elsewhere";
/**
 * A message to a service goes to one instance and is never retried. If the connection ends first,
 * the result is `unknown`.
 */
export type Kind = "client" | "group" | "all" | "others" | "prefix" | "user" | "service";
export type Ack = "none" | "owner" | "client";

export const PROTOCOL_VERSION: number;
export const SUBPROTOCOL: string;
export const PATH: string;
/** Numbers by name: `codes.delivered`. */
export const codes: Readonly<Record<Reason, number>>;
export function codeName(code: number): string;
/** What to do about a code. An unknown code is `retry-elsewhere`. */
export function codeClass(code: number): CodeClass;

export interface Config {
  /** Client id to log in as, USER or USER/DEVICE, 1 to 255 bytes. A second login replaces the first. */
  client: string;
  /**
   * Logs in as a device of the user `client` that the SDK names, such as `ann/web-1k3x9`. No other tab
   * has that name, not even a duplicated one. A reload keeps it.
   */
  autoDevice?: boolean;
  /**
   * WebSocket addresses of nodes: `host:port`, `ws://…` or `wss://…`. The first login tries them in
   * this order, later logins in random order. Default: the host of the page.
   */
  addrs?: string[];
  /**
   * Whether to ask for the binary form of the protocol, which costs nodes least. If a proxy declines, the client
   * speaks JSON. Default: true, except in React Native, and with a class in `environment.WebSocket` that has its own
   * `send` but no `binaryType` of its own. With true, the class gets an array of subprotocols, and needs
   * `protocol` and `binaryType`. Set false to read the frames in a browser's tools.
   */
  binary?: boolean;
  /** Counts in development mode only. Otherwise the token names the tenant. */
  tenant?: string;
  /** Sent with every login, until `renew` replaces it. */
  token?: string;
  /**
   * Replaces token: it is called before every login, and before a token expires. The next token
   * then replaces that one on the open connection. If it throws or returns nothing, the client asks again.
   * After a logout, throw `new ImrouteError(codes.forbidden)`: a final code ends the client at its next login.
   */
  tokenSource?: (options: { signal: AbortSignal }) => string | Promise<string>;
  /** Joined with the first login. */
  groups?: string[];
  /**
   * After a lost connection of up to 30 s, the client gets the messages to groups, `all`, `others`
   * and prefixes that it has missed, once and in order. The event `resume` reports whether that worked.
   * A rejoin that fails for the moment is retried until it succeeds or is refused. Default true, unless
   * `reconnect` is false. Turn it off for messages that are worthless once they are late.
   */
  resume?: boolean;
  /**
   * Leaves acknowledgements to `Message.ack`. Otherwise a message is acknowledged when its
   * listeners and their promises have ended.
   */
  manualAck?: boolean;
  /** false: the client ends with its first session. A silent node ends that after 20 s, or 3 s while a send awaits its result. */
  reconnect?: boolean;
  /**
   * After its first session, the client logs in only if no other program holds its id, and otherwise ends
   * with `already_online`. Default true, except with `autoDevice`, whose names no other program has.
   * With false, it takes the id back, also from a login that is newer than its first.
   */
  returnIfFree?: boolean;
  /**
   * Uses a worker for timers while the page is hidden. Browsers run the timers of hidden pages once
   * a minute, which is too slow for a session. A Content-Security-Policy must allow `worker-src blob:`,
   * or `'self'` if the page imports imroute.js from its own origin. Without the worker, a hidden page
   * may have to log in again.
   */
  background?: boolean;
  /**
   * How long a send waits for its result, unless the call says otherwise. Default 5000, at most 60000.
   * It includes the upload, so a call with a payload over 64 KiB may name more.
   */
  timeout?: number;
  /**
   * Bounds the opening of one connection, while the next address is dialled after 250 ms already.
   * Default 3000. For a slow connection, this default and that of loginTimeout double whenever all addresses
   * have been too slow, or several logins have connected and got no answer, up to 24 s and a minute.
   */
  dialTimeout?: number;
  /**
   * Bounds one login. While untried addresses are left, half of it counts. A node that waits for a
   * fence gets the time that it names on top. Default 10000.
   */
  loginTimeout?: number;
  /** Bounds of the random, doubling pause between logins. Default 50 and 5000. */
  backoffMin?: number;
  backoffMax?: number;
  /**
   * Bounds the bytes of messages without a result. Above it sends are `overloaded`. Default 4 MiB.
   */
  queueBytes?: number;
  /** Bounds the sends without a result. Above it sends are `overloaded`. Default 4096. */
  maxInFlight?: number;
  /**
   * Asks for stored messages: at each login for those that this client has missed, and then for new
   * ones. Otherwise the client gets stored messages only while it is connected.
   */
  sync?: Sync;
  /**
   * Keeps the threads' outboxes and unsent read marks across restarts. With `autoDevice`, another tab sends
   * what a closed one has left. It starts `inbox`. Accounts may share a storage; pass `tenant` if two of them
   * may have the same id.
   */
  storage?: ClientStorage;
  /**
   * Also saves the first 50 conversations and the last page of 10 threads in `storage`, for a start without a
   * network. They are erased when the cluster or `tokenSource` ends the client with `kicked`, `forbidden` or
   * `bad_token`.
   */
  saveViews?: boolean;
  /**
   * An open thread that has missed more than a page shows only the newest one, and `loadMore` brings the
   * rest. Otherwise it first reads all that it has missed, up to 1000 messages.
   */
  newestFirst?: boolean;
  /** For runtimes without some of these functions. */
  environment?: Partial<Environment>;
}

export interface Sync {
  /**
   * `at` of the last message that the application has handled, in an earlier run. Everything after it
   * comes. Without it, the client begins with the latest 100 messages of each conversation.
   */
  since?: string;
  /** Without `since`: begins with the first login, and replays nothing from before. */
  fromNow?: boolean;
  /**
   * How many missed messages of each conversation come by themselves, 1 to 1000. `history` has
   * the others. Default: all of them, but 100 in the first sync without `since`.
   */
  limit?: number;
  /** Gets other news about conversations. */
  onChange?: (change: Change) => unknown;
  /**
   * Reports that the position is void, because the store was wiped, restored or recovered. Forget
   * the saved position and all cached conversations: they come again, as without `since`.
   *
   * Without onReset there is a `refused` event with the reason `gone`. The client then gets all new
   * messages, and receives old ones again only if its position was ahead of the store.
   */
  onReset?: () => unknown;
}

/** A stored conversation as this user sees it: by the other user, or by the group. */
export interface Conversation {
  kind: "client" | "group";
  to: string;
}

/** How a call names a conversation. A string is the other user, and `user` means the same as `client`. */
export type ConversationName = string | Conversation | { kind: "user"; to: string };

/** A stored message: its conversation, and its number there. */
export interface Ref extends Conversation {
  seq: string;
}

/** News about a stored conversation. Numbers are "" if there is none. */
export type Change =
  /** After a login, for each conversation that has changed; also for a group that was joined. */
  | {
      kind: "conversation";
      with: Conversation;
      /** Number of the last message. */
      seq: string;
      /** This user has read up to here, on any device. */
      read: string;
      /** The other user has read up to here. */
      seen: string;
      /** Messages of others behind `read`, at most 1000. */
      unread: number;
      /** The first of the messages that follow as events. `history` has earlier ones. */
      first: string;
    }
  /**
   * The client `from` has read up to message `seq`, or recalled it: this user on another device, or
   * the other user.
   */
  | {
      kind: "read" | "recalled" | "left";
      with: Conversation;
      from: string;
      seq: string;
      at: string;
      /** Of "recalled": `seq` and all earlier messages were deleted, by a retention rule or with a user. */
      all?: boolean;
      /** With `all`: a user of this direct conversation was deleted, so remove it from lists. */
      erased?: boolean;
    };

/** A key that users have set on a stored message. */
export interface Reaction {
  readonly key: string;
  readonly count: number;
  /** This user is among them. */
  readonly own: boolean;
}

/** A change to the stored message `seq`. Threads and the inbox apply it by themselves; otherwise see `Message.apply`. */
export interface Revision {
  /**
   * `append`: an open message has grown. `end`: it is complete. `restart`: another author has restarted it
   * with this text. `data`: its data was replaced. More kinds may be added.
   */
  readonly kind: "edit" | "append" | "end" | "react" | "unreact" | "restart" | "data";
  readonly with: Conversation;
  readonly seq: string;
  /** The client that made the change, and its user. */
  readonly from: string;
  readonly user: string;
  /** This user made it, on any device. */
  readonly mine: boolean;
  /** Number among all changes: see `Sync.since`. */
  readonly at: string;
  readonly time: Date;
  /** Of `edit` and `end`: the whole payload. Of `append`: the piece, which may split a character. */
  readonly text: string;
  readonly bytes: Uint8Array;
  /** Of `append`: bytes of the message before the piece. */
  readonly offset: number;
  /** Of `end`: the author fell silent or failed. */
  readonly incomplete: boolean;
  /** Of `end`: the message was stopped. */
  readonly stopped: boolean;
  /** Of `data`, `restart` and `end`: the data of the message. */
  readonly data: unknown;
  /** Of `react` and `unreact`: the key, and how many users have set it now. */
  readonly key: string;
  readonly count: number;
}

/** What a back end has set for a group. It is always the whole state, and may arrive more than once. */
export interface Room {
  readonly group: string;
  /** The application's JSON value, such as title and picture. null: none. */
  readonly data: any;
  /** Members can read what was said before they joined. */
  readonly allHistory: boolean;
  /** Number among all changes: see `Sync.since`. */
  readonly at: string;
}

/** What this user has set for a conversation. It is always the whole state. */
export interface Preferences {
  readonly with: Conversation;
  readonly muted: boolean;
  readonly ownData: string;
  /** Number among all changes: see `Sync.since`. */
  readonly at: string;
}

/** A persistent member of a group. */
export interface Member {
  user: string;
  /** The member has read up to this message, or "". */
  read: string;
}

export interface StreamOptions extends Pick<SendOptions, "key" | "data" | "refs" | "traceparent"> {
  /**
   * One author at a time: of all devices of this user that open the stream with the same `key`, one wins, and
   * the others cannot write. Once the winner has been silent for some seconds, the next one that opens it
   * wins, and begins the text again.
   */
  exclusive?: boolean;
  /** The user who may `stop` it, or "*" for all its readers. */
  stoppableBy?: string;
  /** Bounds the wait until the empty message is stored. Default: the client's `timeout`. */
  timeout?: number;
  /** Gives the stream up at any time. Half a minute later, the cluster marks the message as incomplete. */
  signal?: AbortSignal;
}

/**
 * A stored message that grows, such as the answer of a language model. It survives reconnects, and stays
 * open until `end`, however long nothing is written. So call `fail` after an error of the model.
 */
export interface Stream {
  readonly with: Conversation;
  readonly seq: string;
  /**
   * Adds to the message, and does not wait for the cluster. Throws the error of an earlier piece, such as
   * `gone` after a recall, or `too_large` if the message would exceed the largest payload.
   */
  readonly write: (payload: Payload) => void;
  /** Ends the message, and resolves once all of it is stored. It may be called again. */
  readonly end: () => Promise<void>;
  /** Like `end`, but marks the message as incomplete. No successor begins it again. After `end` it changes nothing. */
  readonly fail: () => Promise<void>;
  /** `won`: this is the message's author. `held`: another one is writing under this `key`. `ended`: that has ended. */
  readonly claim: "won" | "held" | "ended";
  /** Whether `claim` is `won`. An exclusive stream that has not won needs no `end`. */
  readonly won: boolean;
  /**
   * Aborts when the stream cannot go on, so pass it to the model. Its reason is the error that `write` throws
   * from then on: `stopped` about a second after a stop, or `not_author` once a successor has taken over.
   */
  readonly signal: AbortSignal;
  /** `Client.setData` in the name of this author. */
  readonly setData: (data: unknown, options?: CallOptions) => Promise<void>;
}

/** Which users `reactors` and `roster` return. */
export interface UserPage extends CallOptions {
  /** The last user of the former page. Default: the first page. */
  after?: string;
  /** 1 to 100. Default 100. A shorter page is the last one. */
  limit?: number;
}

export interface CallOptions {
  /** Stops waiting, as a context does in Go. After `timeout` the call may still take effect. */
  signal?: AbortSignal;
}

export interface EditOptions extends CallOptions {
  /** The `version` of the message as you saw it. If its text has changed since, the edit rejects with `version_mismatch`. */
  ifVersion?: string;
}

/** Which conversations `conversations` returns. */
export interface ListPage extends CallOptions {
  /** `next` of the former page. Default: the first page. */
  before?: string;
  /** 1 to 100. Default 50. */
  limit?: number;
  /** Only this conversation, or none if the user is not in it. */
  only?: ConversationName;
}

export interface ConversationList {
  /** The conversation with the latest message comes first. */
  conversations: Summary[];
  /** `before` of the next page, or "" after the last one. Any page may be shorter than its limit. */
  next: string;
}

/** A conversation in a list. Numbers are "" if there is none. */
export interface Summary {
  /** Unique in the list, such as "client bob" or "group lobby". */
  readonly key: string;
  readonly with: Conversation;
  /** The last message that this user may read. It may be recalled. */
  readonly last: Message | null;
  /** Messages of others after `read` that are neither recalled nor imported, at most 1000. */
  readonly unread: number;
  /** Number of the last message. */
  readonly seq: string;
  /** This user has read up to here, on any device. */
  readonly read: string;
  /** The other user of a direct conversation has read up to here. */
  readonly seen: string;
  /** Orders the list: `at` of the last message, or of the join. */
  readonly at: string;
  /** Of a group: see `Room`. `roomAt` is the `at` of that state. */
  readonly data: any;
  readonly allHistory: boolean;
  readonly roomAt: string;
  /** See `Client.setMuted` and `Client.setOwnData`. `ownAt` is the `at` of that state. */
  readonly muted: boolean;
  readonly ownData: string;
  readonly ownAt: string;
}

/**
 * A value that changes, for React's `useSyncExternalStore` and its like. A snapshot is frozen, and
 * stays the same object until its content changes. No function of a store needs `this`.
 */
export interface Store<T> {
  readonly subscribe: (listener: () => void) => () => void;
  readonly getSnapshot: () => T;
}

/** The stores of a client, which a server can render too. */
export interface ClientStore<T> extends Store<T> {
  /** The snapshot before anything was loaded. It never changes, so hydration finds what the server rendered. */
  readonly getServerSnapshot: () => T;
}

export interface Loading {
  /** The first page has neither come nor failed. The view may show a kept or saved copy meanwhile. */
  readonly loading: boolean;
  /** The content may be outdated: there is no connection, or it has not been read since the login. Always set. */
  readonly stale?: boolean;
  /** `loadMore` may bring more. */
  readonly more: boolean;
  /** Why the last read failed. The SDK tries again by itself; after a `final` error, with the next news or login. */
  readonly error: ImrouteError | null;
}

/** Such as `localStorage`, or React Native's `AsyncStorage`. The client makes one call at a time, and awaits it. */
export interface ClientStorage {
  getItem(key: string): string | null | undefined | Promise<string | null | undefined>;
  setItem(key: string, value: string): unknown;
  removeItem(key: string): unknown;
}

export interface InboxSnapshot extends Loading {
  /** The conversation with the latest message comes first. */
  readonly conversations: readonly Summary[];
  /** As `Client.unread`: it includes conversations that are not loaded. */
  readonly unread: number;
}

/** The conversations of this user, kept current across tabs, devices and reconnects. It begins with 50. */
export interface Inbox extends ClientStore<InboxSnapshot> {
  /**
   * The pending and failed messages of all threads, also of conversations that are not listed. To retry or
   * discard one, use `inbox.thread(message.with)`. Always set.
   */
  readonly unsent?: ClientStore<readonly Outgoing[]>;
  /** Adds the next 50 conversations. */
  readonly loadMore: () => Promise<void>;
  /** Returns the same object for the same conversation, so a component may call it while it renders. */
  readonly thread: (conversation: ConversationName) => Thread;
}

export interface ThreadSnapshot extends Loading, Pick<Summary, "data" | "muted" | "ownData"> {
  /** The latest messages in their order, without gaps. Recalled ones stay, and deleted ones go. */
  readonly messages: readonly Message[];
  /** After `openAt`: `loadNewer` may bring more. New messages are added only once this is false. Always set. */
  readonly moreNewer?: boolean;
  /** Messages of `enqueue` that `messages` does not have yet, in the order of sending. Show them below it. */
  readonly outbox: readonly Outgoing[];
  readonly unread: number;
  /** The other user of a direct conversation has read up to here. */
  readonly seen: string;
}

/** A message of this client that is not stored yet. */
export interface Outgoing {
  /** Unique in the outbox. */
  readonly key: string;
  /** Its conversation. Always set. */
  readonly with?: Conversation;
  readonly text: string;
  readonly bytes: Uint8Array;
  /** When it was enqueued. */
  readonly time: Date;
  /** `pending`: the SDK keeps trying. `failed`: it was refused permanently, or the client has ended. */
  readonly status: "pending" | "failed";
  /** Why a pending message waits: `offline` without a connection, or else the `error` of the first pending one. Always set. */
  readonly waiting?: ImrouteError | null;
  /** Why the last attempt failed. After `timeout` or `unknown`, the message may be stored. */
  readonly error: ImrouteError | null;
}

/** `key` is random by default. A key that is in the outbox already adds nothing. */
export type EnqueueOptions = Pick<SendOptions, "key" | "data" | "refs" | "traceparent">;

/**
 * One conversation. It loads its latest 30 messages and stays current while it has subscribers. For a
 * group without a persistent membership, it has no messages and the error `forbidden`. The 10 threads
 * that lost their subscribers last keep their last page for the next subscriber. Without `saveViews`, they
 * show it only if there is no connection, or if loading takes over a second.
 */
export interface Thread extends ClientStore<ThreadSnapshot> {
  readonly with: Conversation;
  /**
   * Shows the 30 messages up to `seq` and the 30 after it. "" is the beginning, so `Summary.read` leads to the first
   * unread message. Without subscribers, it resolves at once, and applies to the next subscription.
   */
  readonly openAt: (seq: string) => Promise<void>;
  /** Returns to the latest messages, as the end of the last subscription does. */
  readonly openAtEnd: () => Promise<void>;
  /** Adds 30 later messages. */
  readonly loadNewer: () => Promise<void>;
  /** Adds 30 earlier messages. */
  readonly loadMore: () => Promise<void>;
  /**
   * Puts a message into `outbox`, and returns its key. The outbox stores its messages in their order
   * and once each, however long an outage lasts, and also while the thread has no subscribers. It lives
   * in memory, and in `Config.storage`. Beyond about 8 MiB, or 64 MiB in all threads, this throws `overloaded`.
   */
  readonly enqueue: (payload: Payload, options?: EnqueueOptions) => string;
  /** Makes a failed message pending again, at the end of the outbox. */
  readonly retry: (key: string) => void;
  /** Takes a message out of the outbox. One that is on its way may still be stored. */
  readonly discard: (key: string) => void;
  /** Like `discard`. Returns true if the message is certain never to be stored. */
  readonly cancel: (key: string) => boolean;
  /** Stores a message without the outbox. Resolves once `messages` has it, or rejects after its time-out. */
  readonly send: (payload: Payload, options?: Omit<SendOptions, "kind" | "keep" | "ack">) => Promise<Result>;
  /**
   * Marks `messages` as read, or without subscribers the whole conversation. It sends nothing if
   * nothing is unread. The SDK never calls it: only the application knows what the user has seen. It stops
   * before the last messages while they are being streamed, so call it again when `messages` changes.
   * After an error that is not final, the SDK retries the mark by itself.
   */
  readonly markRead: () => Promise<void>;
  readonly recall: (seq: string) => Promise<void>;
  /** The client's calls of these names, for this conversation. The snapshot shows the change once it is stored. */
  readonly edit: (seq: string, payload: Payload, options?: EditOptions) => Promise<void>;
  readonly react: (seq: string, key: string, options?: CallOptions) => Promise<void>;
  readonly unreact: (seq: string, key: string, options?: CallOptions) => Promise<void>;
  readonly stream: (options?: StreamOptions) => Promise<Stream>;
  readonly stop: (seq: string, options?: CallOptions) => Promise<void>;
  readonly setData: (seq: string, data: unknown, options?: CallOptions) => Promise<void>;
  readonly setMuted: (muted: boolean, options?: CallOptions) => Promise<void>;
  readonly setOwnData: (data: string, options?: CallOptions) => Promise<void>;
}

/** Which messages `history` returns. */
export interface Page extends CallOptions {
  /** Lower numbers, the highest of them. Default: the end. */
  before?: string;
  /** Or higher numbers, the lowest of them. "0" is the beginning. */
  after?: string;
  /** 1 to 1000. Default 100. */
  limit?: number;
  /** Asks for the messages that the message with this number forwards. */
  passedOn?: string;
}

export interface Environment {
  WebSocket: new (url: string, protocol: string) => unknown;
  /** Monotonic milliseconds. */
  now(): number;
  setTimeout(f: () => void, ms: number): unknown;
  clearTimeout(timer: unknown): void;
  /** In [0, 1). */
  random(): number;
  /** The origin of the page, for error messages. A client with an origin redials at the slower pace that browsers need. Default: `location.origin`. */
  origin?: string;
  /**
   * Whether a node answers at a WebSocket URL. After a failed connection, the client asks before it
   * opens the next one. Default: an HTTP request in Firefox, which delays connections after each
   * failure, and nothing elsewhere.
   */
  probe?(url: string, signal: AbortSignal): Promise<boolean>;
}

export interface SendOptions {
  /** The kind of `to`. Default `client`. */
  kind?: Kind;
  /**
   * What to wait for: nothing, the write to the recipient's connection, or the recipient's
   * acknowledgement. Default `owner`.
   */
  ack?: Ack;
  /**
   * Stores a message to a user or a group, so that recipients who are away get it later. `send`
   * then waits until the message is on the disks of a majority. `ack` and `once` then only cause a warning.
   */
  keep?: boolean;
  /**
   * Names one stored message of this client id, and implies `keep`. A message with the same key is
   * not stored again, also after a reload. It comes back like a message from another device: see `hasKey`.
   */
  key?: string;
  /** Up to 100 stored messages that this one forwards. Needs `keep`. */
  refs?: Ref[];
  /** Any value of up to 4 KiB in JSON, stored beside the payload. It implies `keep`, and excludes `refs`. */
  data?: unknown;
  /**
   * Stores the message now, and sends it at `due` by the cluster's clock: never earlier, and once. A number is in
   * milliseconds since 1970. The message replaces a waiting one with the same `key` and recipient.
   */
  schedule?: { key: string; due: Date | number };
  /** Removes the waiting message with this key instead of sending one. Give "" as the payload. `count` is 1 if there was one. */
  unschedule?: string;
  /** The trace context of the caller, as W3C defines it. The recipient gets it, too, unless it is invalid. */
  traceparent?: string;
  /**
   * Never retries a live message to a client or user. If a failure leaves its outcome open, the error is `unknown`.
   * Without it, the next holder of the id may get the message too.
   */
  once?: boolean;
  timeout?: number;
  /** Stops waiting. The message may still arrive. */
  signal?: AbortSignal;
}

export interface Result {
  code: number;
  reason: Reason;
  /** The message id, unique for this client. */
  id: string;
  /** The node that delivered the message; may be empty. */
  node: string;
  /** Of a broadcast: recipients reached. */
  count: number;
  /**
   * Of a broadcast: recipients that refused it, ended first, or did not acknowledge it in
   * time.
   */
  missed: number;
  /** Up to 16 of them. */
  missedIds: string[];
  /**
   * Of a stored message: its number in the conversation, and among all changes. Otherwise "". A server's job for an id of a
   * kind is in no conversation, so it has only `at`.
   */
  seq: string;
  at: string;
  text: string;
  rtt: number;
}

/** A failure. Compare `code` or `reason`, never texts. */
export class ImrouteError extends Error {
  constructor(code: number, text?: string, options?: ErrorOptions);
  readonly code: number;
  readonly reason: Reason;
  readonly class: CodeClass;
  readonly text: string;
  /** The result of a send. */
  result: Result | undefined;
}

/** The answer to a request whose handler failed. */
export class Fault extends Error {
  constructor(code: number, text?: string, options?: ErrorOptions);
  /**
   * 1 to 4294967295. Requester and handler agree on the meaning. Codes below 100 belong to the
   * SDKs.
   */
  readonly code: number;
  readonly text: string;
}

/**
 * Codes of faults that this client answers with: the handler failed, too many requests, not served
 * any more. After the last two, nothing was done.
 */
export const faults: Readonly<{ internal: 1; busy: 2; gone: 3 }>;

/** SHA-256, for pages on plain http, which have no `crypto.subtle`. */
export function sha256(bytes: Uint8Array): Uint8Array;

export type Payload = string | Uint8Array | ArrayBuffer;

export interface RequestOptions {
  /** What `to` names. Default `client`. */
  kind?: "client" | "service";
  /** As for `send`. A request to a service is never retried anyway. */
  once?: boolean;
  /** As for `send`. The answer continues the trace. */
  traceparent?: string;
  /** How long to wait for the answer. Default: the client's `timeout`. */
  timeout?: number;
  /** Stops waiting. A holder then does not begin the request, but may have done so already. */
  signal?: AbortSignal;
}

/** The answer to a request. */
export interface Reply {
  readonly from: string;
  /** The id of the request, unique for this client. */
  readonly id: string;
  readonly text: string;
  readonly bytes: Uint8Array;
  /** From the call to the answer. */
  readonly rtt: number;
}

/** A request to a service. */
export interface Request {
  readonly service: string;
  readonly from: string;
  /** Unique for ever, together with id. */
  readonly instance: string;
  readonly id: string;
  readonly text: string;
  readonly bytes: Uint8Array;
  /** The caller's trace context, or "". */
  readonly traceparent: string;
  /** Aborts with the requester's time-out, and when the service or the client ends. */
  readonly signal: AbortSignal;
}

/**
 * Answers a request. undefined is an empty answer. If the handler throws a Fault, the requester
 * gets it. Another exception becomes fault 1 with its text, and is shown.
 */
export type Handler = (request: Request) => Payload | void | Promise<Payload | void>;

/** Whether a client is online. */
export interface Presence {
  readonly client: string;
  readonly online: boolean;
  /** Where, if online. */
  readonly node: string;
  /** Rises with each session. Offline: of the last session, "0" if not known. Compare as BigInt. */
  readonly epoch: string;
  /** When the session began, if online; null if not known. */
  readonly since: Date | null;
  /** When an offline user was last connected, if the nodes run with `--last-seen`. It may follow in a second report. */
  readonly lastSeen?: Date;
}

export interface WatchOptions {
  /** Ends the watch, also before it has started. The pending call then rejects with `unavailable`. */
  signal?: AbortSignal;
}

/** Users who are in a group now, and users who are no longer. One user may have several devices. */
export interface Members {
  readonly joined: string[];
  readonly left: string[];
}

export interface Message {
  /** The sender's client id, perhaps with a device. */
  readonly from: string;
  /** The sender without the device. */
  readonly user: string;
  /** This user sent it, on any device. */
  readonly mine: boolean;
  /**
   * This stored message came by catching up, and not as it was sent. The `unread` of its conversation
   * includes it already.
   */
  readonly replayed: boolean;
  /** A back end has imported this stored message, with its original `time`. It never counts as unread. */
  readonly imported: boolean;
  readonly kind: Kind;
  /**
   * The recipient. For a stored message to a user, this is perhaps not this client: the user may
   * have sent the message on another device.
   */
  readonly to: string;
  /** For a message to a group. */
  readonly group: string;
  /** Unique for ever, together with id. */
  readonly instance: string;
  readonly id: string;
  readonly epoch: string;
  readonly wantsAck: boolean;
  /** Number of a stored message in its conversation. Compare as BigInt. It is "" for a live one, and for a job that is no chat message. */
  readonly seq: string;
  /** Number of a stored message among all changes: see `Sync.since`. Otherwise "". */
  readonly at: string;
  /** When a stored message was sent, otherwise null. */
  readonly time: Date | null;
  /** The payload of this stored message is gone. */
  readonly recalled: boolean;
  /** When this stored message was last edited, otherwise null. */
  readonly edited: Date | null;
  /** This stored message is still being streamed. `text` has its whole characters so far. */
  readonly open: boolean;
  /** Its stream ended because the author fell silent or failed. */
  readonly incomplete: boolean;
  /** Its stream was stopped. */
  readonly stopped: boolean;
  /** What its author has stored beside the payload, otherwise undefined. */
  readonly data: unknown;
  /** Sorted by key. */
  readonly reactions: readonly Reaction[];
  /** `at` of the last revision that this message includes, otherwise "". */
  readonly revised: string;
  /** The last change that a stored message includes, for `ifVersion`. */
  readonly version: string;
  /** Stored messages that this one forwards: see `Page.passedOn`. */
  readonly refs: readonly Ref[];
  /** The trace context that the sender gave, otherwise "". */
  readonly traceparent: string;
  readonly text: string;
  readonly bytes: Uint8Array;
  /**
   * Returns this message as it is after a revision from its conversation. Returns the same object if the
   * revision is for another message, or is included already.
   */
  apply(revision: Revision): Message;
  /** Tells the sender that the message was handled, if it asked. Only `manualAck` needs this. */
  ack(): void;
  /** Answers a message that was sent with `request`. The outcome is not reported. */
  reply(payload: Payload): void;
  /**
   * Answers such a message with a failure: the requester's promise rejects with this Fault. Any other message is
   * refused if it is not acknowledged yet, so a sender with the ack `client` gets `refused` with this text.
   */
  replyFault(code: number, text?: string): void;
}

export type State =
  | { kind: "connecting"; addr: string }
  /** A login waits until the former owner of the client id is fenced. */
  | { kind: "waiting"; addr: string; leftMs: number }
  | { kind: "connected"; addr: string; node: string; epoch: string }
  /** code says why. With retrying, another login follows in about afterMs. */
  | { kind: "closed"; code: number; reason: Reason; text: string; retrying: boolean; afterMs: number };

export interface Events {
  /** In order, and no message twice. */
  message: Message;
  /** With `sync` or the inbox: a stored message has changed, also by this client, or while it was away. */
  revision: Revision;
  /** Likewise: a back end has changed a group that this client is in. */
  room: Room;
  /** Likewise: this user has changed `muted` or `ownData`, on any device. */
  preferences: Preferences;
  state: State;
  /**
   * After a reconnect, the client is back in its groups, and what it has missed follows. true is a
   * gap: messages may be lost, so reload what they would have changed. A gap can also come without a reconnect.
   * Without a listener, it is logged as a warning.
   */
  resume: boolean;
  /**
   * The cluster removed this client from a group or a service, or refused it after a reconnect. The
   * other name is "".
   */
  left: { group: string; service: string; error: ImrouteError };
  /** The cluster ended a watch, or refused it after a reconnect. */
  unwatched: { ids: string[]; friends: boolean; group: string; error: ImrouteError };
  /** A message with ack `none` that failed. Without an id: see Sync.onReset. */
  refused: Result;
  /**
   * A frame of an unknown type. It is also an event with the name of that type. The binary form skips the types and
   * fields that this SDK does not know: set `binary: false` to get them.
   */
  frame: { type: string; [field: string]: unknown };
}

/** Connects one client id to a cluster. */
export class Client {
  constructor(config: Config);
  /** With `autoDevice`, it includes the device. */
  readonly id: string;
  /** `id` without the device. */
  readonly user: string;
  readonly state: State;
  /** `state` as a store. */
  readonly connection: ClientStore<State>;
  /** Its first use starts it. A client without `sync` then behaves as with `{ fromNow: true }`. */
  readonly inbox: Inbox;
  readonly groups: string[];
  /** WebSocket URLs: the configured ones, then those that nodes named. */
  readonly addrs: string[];
  /** Messages without a result. */
  readonly pending: number;
  /** Resolves when the client has ended. `error` says why. */
  readonly done: Promise<void>;
  readonly error: ImrouteError | null;

  on<T extends keyof Events>(type: T, listener: (event: Events[T]) => unknown): () => void;
  on(type: string, listener: (frame: Events["frame"]) => unknown): () => void;

  /**
   * Resolves with the first login. Rejects, and ends the client, when a node refuses permanently or
   * signal aborts. A client that has ended rejects: make a new one.
   */
  connect(options?: { signal?: AbortSignal }): Promise<void>;
  /**
   * Sends a message. Rejects with an ImrouteError unless the message was delivered. With ack `none`
   * it resolves when the message is queued. An empty payload is "": a missing one is a TypeError.
   * Text travels as UTF-8, and half a surrogate pair becomes U+FFFD.
   */
  send(to: string, payload: Payload, options?: SendOptions): Promise<Result>;
  /**
   * Joins a group and resolves when the cluster knows. The membership survives reconnects and lasts
   * until `leave`.
   */
  join(group: string): Promise<void>;
  /** With `sync`, this does not end a persistent membership: use `leaveForGood`. */
  leave(group: string): Promise<void>;
  /**
   * Reports to listener which of ids are online: first the present states, then every change. The
   * states of one id come in order, and their epochs never fall. Resolves after the present states,
   * with a function that ends the watch. Rejects with an ImrouteError if the cluster refuses. An id
   * without "/" is online while any device of that user is. The watch survives reconnects. All
   * watches together may have 1000 ids.
   */
  watch(ids: string | Iterable<string>, listener: (p: Presence) => unknown, options?: WatchOptions): Promise<() => void>;
  /**
   * `watch` for the friends of this client. The cluster asks its friend source now and after each
   * reconnect.
   */
  watchFriends(listener: (p: Presence) => unknown, options?: WatchOptions): Promise<() => void>;
  /**
   * Reports to listener who is in a group: first all members, perhaps none, then who joins and
   * leaves. Resolves after the first report, with a function that ends the watch. Rejects with an
   * ImrouteError if the cluster refuses. After a reconnect, listener gets the difference. Several
   * calls may watch one group: each gets all members first, and ends by itself.
   */
  watchGroup(group: string, listener: (m: Members) => unknown, options?: WatchOptions): Promise<() => void>;
  /** Ends the watch of ids in all calls of `watch`. */
  unwatch(ids: string | Iterable<string>): void;

  /**
   * Sends a request and resolves with the answer. The request goes to a client, which answers with
   * `Message.reply`, or to one instance of a service. Nobody else can answer. Rejects with
   *   - a Fault: the handler failed;
   *   - an ImrouteError `offline`, `overloaded` or `unavailable`: no handler has started the request;
   *   - `timeout` or `unknown`: the request may have been handled, or still may be. A request to a
   *     service is never handled twice, nor is one with `once`.
   */
  request(to: string, payload: Payload, options?: RequestOptions): Promise<Reply>;
  /**
   * Makes this client an instance of a service, for up to capacity (64) requests at a time.
   * Resolves when the cluster knows, with a function that ends the service. That function waits up
   * to timeout (3000) for the requests in handlers. The service survives reconnects. Outside
   * development mode, a client may serve the services in its token's join list. A server may also
   * serve the one that is named like its user id.
   */
  serve(service: string, handler: Handler, options?: { capacity?: number }): Promise<(options?: { timeout?: number }) => Promise<void>>;
  /**
   * Resolves with one page of this user's conversations. `inbox` keeps such a list current.
   */
  conversations(page?: ListPage): Promise<ConversationList>;
  /**
   * Resolves with stored messages of a conversation, in their order. The conversation is the name
   * of a user, or `{ kind: "group", to: "lobby" }`. All calls about stored conversations wait
   * for a connection and survive reconnects.
   */
  history(conversation: ConversationName, page?: Page): Promise<Message[]>;
  /**
   * Whether this client id has sent a stored message with that `key`, also in an earlier run. It is false for
   * exclusive streams, and before the first login.
   */
  hasKey(message: Message, key: string): boolean;
  /**
   * Notes that this user has read a conversation up to message seq. All devices of this user are
   * notified, and so is the other user of a direct conversation.
   */
  markRead(conversation: ConversationName, seq: string, options?: CallOptions): Promise<void>;
  /** Deletes the payload of a message that this user sent. Its number stays. */
  recall(conversation: ConversationName, seq: string, options?: CallOptions): Promise<void>;
  /**
   * Replaces the payload of a message that this user sent. The former one is deleted.
   */
  edit(conversation: ConversationName, seq: string, payload: Payload, options?: EditOptions): Promise<void>;
  /** Sets a key of 1 to 64 bytes, such as an emoji, on a stored message. A message has up to 32 different keys. */
  react(conversation: ConversationName, seq: string, key: string, options?: CallOptions): Promise<void>;
  unreact(conversation: ConversationName, seq: string, key: string, options?: CallOptions): Promise<void>;
  /** Resolves with one page of the users who have set a key, sorted. */
  reactors(conversation: ConversationName, seq: string, key: string, page?: UserPage): Promise<string[]>;
  /**
   * Stores an empty message that stays open. Recipients get what is written to the stream as it comes,
   * and count it as one message.
   */
  stream(conversation: ConversationName, options?: StreamOptions): Promise<Stream>;
  /**
   * Ends an open message with its text so far. This user must have sent it, or be allowed by `stoppableBy`.
   * A message that has ended stays as it is.
   */
  stop(conversation: ConversationName, seq: string, options?: CallOptions): Promise<void>;
  /** Replaces the data of a message that this user sent. null removes it. */
  setData(conversation: ConversationName, seq: string, data: unknown, options?: CallOptions): Promise<void>;
  /**
   * Stops or resumes this user's pushes for a conversation. A muted one keeps its own unread count, but is
   * left out of the total. Rejects with `forbidden` unless the conversation is in the user's list.
   */
  setMuted(conversation: ConversationName, muted: boolean, options?: CallOptions): Promise<void>;
  /** Keeps up to 1024 bytes that only this user's devices see, such as whether a conversation is pinned. "" removes them. */
  setOwnData(conversation: ConversationName, data: string, options?: CallOptions): Promise<void>;
  /** The unread messages of all conversations that are not muted, as in the badge of a push. */
  unread(options?: CallOptions): Promise<number>;
  /** Resolves with one page of a group's persistent members, sorted. Only they may ask. */
  roster(group: string, page?: UserPage): Promise<Member[]>;
  /**
   * Makes this user a member of a group until `leaveForGood`, on all devices. With `sync`, members
   * also get what was said while they were away. In a private group, the membership counts only
   * for sessions that have a grant.
   */
  joinForGood(group: string, options?: CallOptions): Promise<void>;
  leaveForGood(group: string, options?: CallOptions): Promise<void>;
  /**
   * Makes this user block another user, with all devices of both. Resolves once that holds on every
   * node. From then on this user gets no direct message of the other one, who sees this user as
   * away. A user may block 1,000 others; beyond that the call rejects with `refused`.
   */
  block(user: string, options?: CallOptions): Promise<void>;
  /** Ends a block, if there is one. Messages that were sent meanwhile never arrive. */
  unblock(user: string, options?: CallOptions): Promise<void>;
  /** The users whom this user blocks, sorted. */
  blocked(options?: CallOptions): Promise<string[]>;
  /**
   * Sends a frame of any type and resolves with its result frame. The frame is not retried after a
   * reconnect: `exchange` rejects with `connection_lost`.
   */
  exchange(frame: { type: string; [field: string]: unknown }, options?: { timeout?: number }): Promise<{ code: number; reason: Reason; [field: string]: unknown }>;
  /**
   * Logs in at another node, whose session then replaces the present one. Resolves with the name of
   * that node. If the login fails, the present session stays.
   */
  move(addr: string): Promise<string>;
  /**
   * Replaces the token of the open session, and resolves when its permissions are in force. Without
   * a tokenSource, later logins use the token too. Without a session, the token waits
   * for the next login. After a rejection the former token stays in force.
   */
  renew(token: string): Promise<void>;
  /**
   * Says whether the application is out of its user's sight, for example `document.hidden`. Messages
   * still arrive. But if all connected devices of a user are in the background, the back end gets the
   * event `kept` and can wake the phone. The setting survives reconnects.
   *
   * On the return to the foreground, a client without a session logs in at once. One with a session
   * checks it, and replaces it if the node stays silent. A page that becomes visible does that by itself.
   */
  setInBackground(background: boolean): void;
  /**
   * Removes this account's views and unsent messages from `Config.storage`, under every device name, for a
   * logout. This client saves nothing afterwards, and those of other tabs save only what is enqueued later. All
   * of them still send what they have in memory, until `close`. It also works offline, and after `close`.
   */
  eraseSaved(): Promise<void>;
  /**
   * Writes the queued messages, says bye, and resolves when the client has ended. Pending calls
   * reject.
   */
  close(options?: { timeout?: number }): Promise<void>;
  /** `close` without waiting. A page that goes away need not call it. */
  abandon(): void;
}
