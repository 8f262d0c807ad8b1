// Types that the modules share. Those for applications are in index.d.ts.

import type { Holding } from "./holding.js";
import type { HolderConfig, Log } from "./index.js";
import type { Slot } from "./slot.js";

/** A frame of the protocol as JSON. */
export interface Frame {
  type: string;
  [field: string]: any;
}

/** What a Client uses of a WebSocket. */
export interface Socket {
  readonly readyState: number;
  readonly bufferedAmount: number;
  onopen: (() => void) | null;
  onmessage: ((event: { data: unknown }) => void) | null;
  onerror: (() => void) | null;
  onclose: ((event: { code: number; reason: string }) => void) | null;
  send(text: string): void;
  close(code: number): void;
}

/** What all ids of a holder share. */
export interface Context extends Pick<HolderConfig, "tenant" | "tokenSource" | "timeout" | "maxInFlight" | "queueBytes"> {
  fenced: boolean;
  log: Log;
  /** The slots that wait for a connection, in their order. */
  queue: Set<Slot>;
  admit(): void;
  ended(holding: Holding): void;
}
