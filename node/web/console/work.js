// @ts-check
// The parts of an id's page that programs give it: its state, its jobs and its schedules.

import { may } from "./caller.js";
import { refreshJobs } from "./jobs.js";
import { $, Refusal, write } from "./page.js";
import { refreshSchedules } from "./schedules.js";
import { refreshState } from "./states.js";

/**
 * The id of a kind always shows its state and its jobs, also if there are none. Other ids show only what they have.
 * @param {Record<string, string>} params
 * @param {() => boolean} current
 * @param {Promise<{kind?: string} | undefined>} route of the id
 */
export async function refreshWork({ client, tenant }, current, route) {
  if (!may("history")) return;
  /** @type {import("./selection.js").Selection} */
  const selection = { view: "one", ids: { client, tenant } };
  const [found, ...results] = await Promise.allSettled([
    route,
    tenant === "" && refreshState(client, current),
    refreshJobs(selection, current),
    refreshSchedules(selection, current),
  ]);
  if (!current()) return;
  const hasKind = found.status === "fulfilled" && Boolean(found.value?.kind);
  ["one-saved", "one-jobs", "one-schedules"].forEach((name, i) => {
    const result = results[i];
    if (result.status === "fulfilled") {
      $(name).hidden = !result.value && !(hasKind && name !== "one-schedules");
    } else if (hasKind || !$(name).hidden) {
      $(name).hidden = false;
      write($(`${name}-note`), result.reason instanceof Refusal ? result.reason.message : "the node did not answer");
    }
  });
}
