// @ts-check
// The options of a send that schedule its message, or remove a scheduled one.

import { codes } from "./codes.js";
import { ImrouteError } from "./errors.js";

/** @type {(frame: import("./types.js").Frame) => boolean} */
export const schedules = (frame) => "schedule" in frame || "unschedule" in frame;

/**
 * Returns the fields of the frame for these options, or null if there are none. The node checks their limits.
 * @param {import("../imroute.js").SendOptions} options
 */
export function schedulingFields({ schedule, unschedule }) {
  if (schedule === undefined && unschedule === undefined) return null;
  if (schedule !== undefined && unschedule !== undefined) throw new ImrouteError(codes.bad_request, "give either schedule or unschedule");
  const key = unschedule ?? schedule?.key;
  if (typeof key !== "string" || key === "") throw new ImrouteError(codes.bad_request, "the key of a scheduled message: want a text that is not empty");
  if (!schedule) return { unschedule: key };
  const due = Math.ceil(schedule.due instanceof Date ? schedule.due.getTime() : schedule.due);
  if (!Number.isSafeInteger(due)) throw new ImrouteError(codes.bad_request, "schedule.due: want a valid Date, or milliseconds since 1970");
  if (due <= 0) throw new ImrouteError(codes.bad_request, "schedule.due is zero, or before 1970: set it, or give the present time to send at once");
  return { schedule: key, due: String(due) };
}
