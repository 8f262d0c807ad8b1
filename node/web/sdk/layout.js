// @ts-check
// The numbers of types and fields in the binary form. TestLayout writes this file from mesh/wire.

/** @type {Record<string, number>} */
export const FRAME_TYPES = {
  login: 1, welcome: 2, waiting: 3, send: 4, deliver: 5, ack: 6, result: 7, ping: 8,
  pong: 9, kick: 10, goaway: 11, bye: 12, join: 13, leave: 14, watch: 15, unwatch: 16,
  presence: 17, sync: 18, head: 19, fetch: 20, entry: 21, mark: 22, recall: 23, members: 24,
  renew: 25, reset: 26, block: 27, unblock: 28, blocked: 29, list: 30, edit: 31, append: 32,
  react: 33, unreact: 34, reactions: 35, room: 36, roster: 37, prefer: 40, unread: 41, data: 42,
  stop: 43, restart: 44, credit: 46, declare: 47, start: 48, resume: 49, status: 51,
};

/** @type {Record<string, number>} */
export const TEXT_KEYS = {
  ticket: 132, client: 1, to: 2, node: 11, token: 12, addrs: 14, text: 16, tenant: 19,
  groups: 21, ids: 26, missed_ids: 30, left: 45, traceparent: 46, addr: 48, description: 140, key: 73,
  data: 79, own_data: 88, stoppable_by: 103, claim: 104, schedule: 220, unschedule: 222,
};

/** @type {Record<string, number>} */
export const NUMBER_KEYS = {
  lease_ms: 123, credit: 124, age_ms: 127, timeout_ms: 8, code: 9, idle_ms: 13, retry_ms: 15, max_payload: 17,
  version: 18, count: 22, missed: 29, clock: 31, limit: 41, token_ms: 47, revision: 55, handover: 110,
  wait_ms: 111, offset: 74,
};

/** @type {Record<string, number>} */
export const NUMERAL_KEYS = {
  sent: 122, received: 133, id: 4, instance: 5, attempt: 6, epoch: 10, since: 28, seq: 34,
  at: 35, time: 36, refs_of: 38, before: 39, after: 40, read: 42, seen: 43, first: 44,
  revised: 71, edited: 72, order: 115, if_version: 116, room_at: 81, own_at: 89, last_seen: 92, author: 102,
  due: 221, digest: 230, former_key: 231,
};

/** @type {Record<string, number>} */
export const FLAG_KEYS = {
  slots: 120, fenced: 121, rebalance: 125, full: 128, hides_sender: 180, public: 181, bundles: 126, resume: 130,
  gap: 131, receipts: 134, online: 27, if_free: 32, keep: 33, replayed: 60, from_now: 61, recount: 112,
  background: 65, foreground: 66, progress: 70, open: 75, end: 76, incomplete: 77, all_history: 80, muted: 87,
  set_muted: 90, set_own_data: 91, imported: 93, exclusive: 100, stopped: 101,
};
