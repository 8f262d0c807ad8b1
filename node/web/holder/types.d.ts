// Types that the modules share. Those for applications are in index.d.ts.

import type { Gaps } from "./gaps.js";
import type { Holding } from "./holding.js";
import type { HolderConfig, Log } from "./index.js";
import type { SeenByIDs } from "./seen.js";
import type { Turns } from "./turns.js";
import type { Uplinks } from "./uplinks.js";

/** A frame of the protocol as JSON, but its payload may also be a Uint8Array. */
export interface Frame {
  type: string;
  [field: string]: any;
}

/** What a Connection uses of a WebSocket, besides its Form. */
export interface Socket {
  readonly readyState: number;
  readonly bufferedAmount: number;
  onopen: (() => void) | null;
  onmessage: ((event: { data: unknown }) => void) | null;
  onerror: ((event?: unknown) => void) | null;
  onclose: ((event: { code: number; reason: string }) => void) | null;
  close(code: number): void;
  /** Only in the package ws. */
  on?(event: "upgrade", listener: (response: import("node:http").IncomingMessage) => void): void;
}

/** What all ids of a holder share. */
export interface Context extends Pick<HolderConfig, "tenant" | "tokenSource" | "timeout" | "maxInFlight" | "queueBytes" | "resume"> {
  fenced: boolean;
  log: Log;
  uplinks: Uplinks;
  gaps: Gaps;
  seen: SeenByIDs;
  /** Only a fenced holder has them. */
  turns?: Turns;
  ended(holding: Holding): void;
}
