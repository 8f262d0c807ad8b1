// Types that the modules share. Those for applications are in ../imroute.d.ts.

import type { Change, Conversation, Message, Payload, Preferences, Revision, Room } from "../imroute.js";

/** A frame of the protocol as JSON, but its payload may also be a Uint8Array. */
export interface Frame {
  type: string;
  [field: string]: any;
}

/** How an open WebSocket carries frames. Reading throws Malformed, or SyntaxError. */
export interface Form {
  /** Whether something has arrived that was not returned as a frame. */
  readonly hasRest?: boolean;
  /** Whether only a part has arrived of a frame that is too large for one message. */
  readonly isInsideLargeFrame?: boolean;
  /** Throws if this form cannot express a frame. */
  check?(frame: Frame): void;
  /** Returns the length of the encoded frame, which may wait for a microtask. */
  send(frame: Frame): number;
  /** Sends the frames that wait, before the WebSocket is closed. */
  flush?(): void;
  /** Takes a message, and returns the first frame that it completes. */
  read(data: any): Frame | undefined;
  /** Returns a further one. */
  next?(): Frame | undefined;
}

/** What imroute/holder adds to the environment of its own client. */
export interface HolderEnvironment {
  pingEvery?: number;
  /** Returns a WebSocket that is its own Form, and has only the frames of the client. */
  share?(ws: any, formOf: (ws: any) => Form): unknown;
}

/** What the parts of a client may use of it. */
export interface Link {
  readonly id: string;
  /** As far as it is known. */
  readonly tenant: string;
  /** The id as the cluster has it, or "" before the first login. */
  readonly grantedId: string;
  /** Of the logins, and as recipients see it. */
  readonly instance: string;
  readonly publicInstance: string;
  /** Whether the application may listen for stored changes. Views alone need none that they have missed. */
  readonly wantsBacklog: boolean;
  /** The present session. */
  session(): { node: string } | null;
  /** The largest payload of the cluster, as far as it is known. */
  maxPayload(): number;
  /** Whether the client has ended, or is about to. */
  stopping(): boolean;
  /** Throws the reason if that is so. */
  checkAlive(): void;
  /** Sends a frame over the present session. answered gets its result, or null if the session ends first. */
  ask(frame: Frame, answered: (result: Frame | null) => void): void;
  /** The same, but a node that stays silent is replaced as soon as for a message. */
  askUrgently(frame: Frame, answered: (result: Frame | null) => void): void;
  emit(type: string, event: unknown): void;
  /** Whether the application has used the inbox, or listened for revisions. */
  readonly followsRevisions: boolean;
  /** Follows each sync frame. */
  syncWritten(): void;
  message(f: Frame): Message;
}

export type Answered = (result: Frame | null) => void;
export type Ending = { code: number; text: string; told: boolean; final: boolean; here: boolean; retry: number; addrs: string[] };

/** One login and its session: a Session with a WebSocket, which explains the fields, or a holder's Slot. */
export interface AnySession {
  readonly addr: string;
  readonly open: boolean;
  readonly buffered: number;
  readonly heard: number;
  readonly suspect?: boolean;
  readonly form?: Form | null;
  phase: string;
  ended: Ending | null;
  up: boolean;
  attempt: number;
  deadline: number;
  since: number;
  token: string;
  tokenEnds: number;
  renewAt: number;
  groups: readonly string[];
  epoch: string;
  node: string;
  exchanged?: boolean;
  large?: string;
  write(frame: Frame): void;
  /** Reports whether it will acknowledge the message together with other sessions. */
  collectAck?(key: MessageKey): boolean;
}

/** Makes the sessions of a client: a Dialer, or the Logins of a held id. */
export interface Connector {
  readonly seen: Seen;
  /** The next login is due. */
  login(now: number): void;
  askTokenSource(s: AnySession): unknown;
  /** s is about to become the current session. */
  welcomed(s: AnySession, welcome: Frame): void;
  /** Passes on the frames that s has kept while it was arriving. */
  readHeld(s: AnySession): void;
  close(s: AnySession): void;
  /** Plans the next login, or stops the client. */
  ended(s: AnySession, e: Ending, wasCurrent: boolean): void;
  /** Warns of a gap that the application does not handle. */
  logGap(): void;
  /** The client has ended. */
  finish(error: Error): void;
  /** Gets each event before the application's listeners. */
  observe(type: string, event: unknown): void;
  /** It gives messages to the application, also without a listener. */
  readonly hasHandler?: boolean;
  readonly heartbeatAt?: number;
  heartbeat?(now: number): void;
  checkNow?(): void;
}

export type MessageKey = { instance: string; id: string; to: string; toMany: boolean };

/** Remembers live messages, so that their repeats are dropped. */
export interface Seen {
  /** Returns what the message was before. */
  add(key: MessageKey): "new" | "seen" | "acknowledged";
  has(key: MessageKey): boolean;
  acknowledge(key: MessageKey): void;
}

export type Encoded = { size: number; value: string | Uint8Array };

interface Caller {
  signal?: AbortSignal;
  resolve(outcome: object): void;
  reject(error: Error): void;
}

/** A message to send. */
export interface Post extends Caller {
  kind?: string;
  to: string;
  ack?: string;
  timeout?: number;
  payload: Encoded;
  /** Further fields of its frame. */
  more?: { data?: string; [field: string]: unknown };
  /** Learns its id before it is written. */
  numbered?(id: string): void;
  /** Learns that a further session has taken it. */
  onRepeat?(): void;
}

/** A message without a result. */
export interface Pending extends Caller {
  id: string;
  frame: Frame;
  size: number;
  cost: number;
  ack: string;
  once: boolean;
  over: AnySession | null;
  start: number;
  deadline: number;
  tries: number;
  onRepeat: (() => void) | undefined;
  onAbort: (() => void) | null;
}

/** A request without an answer. */
export type Ask = Caller & { id: string; kind: string; to: string; start: number; repeated: boolean; timer: unknown; onAbort: (() => void) | null };

export interface Membership {
  name: string;
  service?: Service;
  member: boolean;
  asking: boolean;
  waiter?: { promise: Promise<void>; resolve(): void; reject(error: Error): void };
  /** The timer of the next attempt to join. */
  retry: unknown;
}

export type ServiceCall = { service: string; from: string; instance: string; id: string; traceparent: string; text: string; bytes: Uint8Array };

export interface Service {
  name: string;
  handler(request: ServiceCall): Payload | undefined | Promise<Payload | undefined>;
  capacity: number;
  open: Set<{ cancel: AbortController; done: Promise<void> }>;
}

/** What an inbox learns about stored conversations. */
export type News =
  | Change
  | { kind: "message"; with: Conversation; message: Message }
  | { kind: "revision"; with: Conversation; revision: Revision }
  | { kind: "room"; with: Conversation; room: Room }
  | { kind: "preferences"; with: Conversation; preferences: Preferences }
  /** The unread count after a recall, for a conversation with this last message and read mark. */
  | { kind: "recount"; with: Conversation; seq: string; read: string; unread: number }
  /** This client has stored a message, or may have. A hook may have changed its text. */
  | { kind: "sent"; with: Conversation }
  /** A user was deleted, whose recalled messages have another author now. */
  | { kind: "renamed"; with: Conversation }
  /** Anything may have changed; with null, in any conversation. */
  | { kind: "stale"; with: Conversation | null };
