// @ts-check
// Which nodes know which calls. A node ends the session over a frame that it does not know.

/** @import { Frame } from "./types.js" */
import { codes, READS } from "./codes.js";
import { ImrouteError } from "./errors.js";

/** The revision of the protocol that brought edits, reactions, streams, rooms' data and preferences. */
export const CHAT_REVISION = 2;

/** The one that brought the data of messages, and the authors and the stop of streams. */
export const STREAM_REVISION = 3;
export const HEARTBEAT_REVISION = 4; // the heartbeats of streams do not count against a rate
export const RECOUNT_REVISION = 5; // a sync may ask for the unread count after each recall
export const REQUEST_REVISION = 5;
export const TENANT_REVISION = 5; // a welcome names the tenant

/** @type {Record<string, [revision: number, what: string]>} by type of frame */
const LATER_CALLS = {
  list: [1, "list conversations"],
  block: [1, "block users"],
  unblock: [1, "block users"],
  blocked: [1, "block users"],
  edit: [CHAT_REVISION, "edit messages"],
  append: [CHAT_REVISION, "stream messages"],
  react: [CHAT_REVISION, "keep reactions"],
  unreact: [CHAT_REVISION, "keep reactions"],
  reactions: [CHAT_REVISION, "keep reactions"],
  roster: [CHAT_REVISION, "list the members of a group"],
  prefer: [CHAT_REVISION, "keep preferences"],
  unread: [CHAT_REVISION, "count all unread messages"],
  data: [STREAM_REVISION, "keep the data of messages"],
  stop: [STREAM_REVISION, "stop streams or give them an author"],
  once: [REQUEST_REVISION, "send at most once"],
  if_version: [STREAM_REVISION, "check the version of an edit"],
};

/**
 * Returns the error for a frame that the node of a session must not get.
 * @param {Frame} frame
 * @param {{node: string, revision: number}} session
 * @returns {ImrouteError | null}
 */
export function tooOldFor(frame, session) {
  const later = LATER_CALLS[callOf(frame)];
  if (!later || session.revision >= later[0]) return null;
  return new ImrouteError(codes.refused, `node ${session.node} is too old to ${later[1]}: upgrade the cluster`);
}

/**
 * A node ignores fields that it does not know, so a frame counts as the call that came with its newest one.
 * @param {Frame} frame
 * @returns {string}
 */
function callOf(frame) {
  if (frame.once) return "once";
  if (frame.if_version) return "if_version";
  if (frame.data) return "data";
  if (frame.exclusive || frame.stoppable_by || frame.incomplete) return "stop";
  return frame.open ? "append" : frame.type;
}

/**
 * Adds the number of its call to a frame that changes something, if the node knows such numbers.
 * @param {Frame} frame
 * @param {number | undefined} order
 * @param {{revision: number}} session
 * @returns {Frame}
 */
export function withOrder(frame, order, session) {
  return READS.has(frame.type) || session.revision < STREAM_REVISION ? frame : { ...frame, order: String(order) };
}
