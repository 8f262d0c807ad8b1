// Types that the modules share. Those for applications are in ../imroute.d.ts.

import type { Change, Conversation, Message, Preferences, Revision, Room } from "../imroute.js";

/** A frame of the protocol as JSON. */
export interface Frame {
  type: string;
  [field: string]: any;
}

/** What the parts of a client may use of it. */
export interface Link {
  readonly id: string;
  /** The present session. */
  session(): { node: string; revision: number } | null;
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
  /** Whether the application uses the inbox, or listens for revisions. */
  followsRevisions(): boolean;
  message(f: Frame): Message;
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
  /** Anything may have changed; with null, in any conversation. */
  | { kind: "stale"; with: Conversation | null };
