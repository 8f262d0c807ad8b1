// @ts-check
// The events of a browser's page.

import { NEVER } from "./limits.js";
import { startTicker } from "./ticker.js";

/**
 * Checks all timers at once: the timers of hidden pages are slow, and a network may have come
 * back. Says bye when the page goes away.
 * @param {import("./core.js").Core} core
 * @returns {() => void} stops that
 */
export function followPage(core) {
  if (typeof globalThis.addEventListener !== "function" || !globalThis.document) return () => {};
  const { sessions } = core;
  let stopTicker = () => {};
  const tick = () => sessions.actIfDue();
  const visibility = () => {
    stopTicker();
    stopTicker = () => {};
    if (document.visibilityState === "hidden" && core.cfg.background) stopTicker = startTicker(tick);
    tick();
  };
  const online = () => {
    if (sessions.dueAt !== NEVER && !sessions.error) {
      sessions.dueAt = core.env.now();
      sessions.act();
    }
  };
  const shown = () => {
    if (document.visibilityState !== "visible") return;
    core.write({ type: "ping" });
    core.connector.checkNow?.();
  };
  // The client does not end, because the application would take that for a logout. A cached page may return, and resume.
  const leave = (/** @type {PageTransitionEvent} */ e) => e.persisted || sessions.sayBye();
  const hooks = new AbortController();
  // A listener that is added in the capture phase runs after those of the application, which may send a last message.
  const leaveLast = () => globalThis.addEventListener("pagehide", leave, { once: true, signal: hooks.signal });
  globalThis.addEventListener("pagehide", leaveLast, { capture: true, signal: hooks.signal });
  document.addEventListener("visibilitychange", visibility, { signal: hooks.signal });
  document.addEventListener("visibilitychange", shown, { signal: hooks.signal });
  globalThis.addEventListener("online", online, { signal: hooks.signal });
  visibility();
  return () => {
    stopTicker();
    hooks.abort();
  };
}
