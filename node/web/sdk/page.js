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
  const hooks = new AbortController();
  // The client does not end, because the application would take that for a logout. A cached page may return, and resume.
  const leave = (/** @type {PageTransitionEvent} */ { persisted }) => {
    const go = () => (persisted ? core.saved?.suspend() : sessions.sayBye());
    if (document.visibilityState === "hidden") go();
    else document.addEventListener("visibilitychange", go, { once: true, signal: hooks.signal });
  };
  // The application's listeners for pagehide may send a last message, so the client goes after them: with the page's change
  // to hidden if that follows, or else from a listener that this change has moved to the end.
  const leaveLast = () => {
    globalThis.removeEventListener("pagehide", leave);
    globalThis.addEventListener("pagehide", leave, { signal: hooks.signal });
  };
  leaveLast();
  document.addEventListener("visibilitychange", leaveLast, { signal: hooks.signal });
  const restore = (/** @type {PageTransitionEvent} */ { persisted }) => {
    core.saved?.resume();
    if (persisted) sessions.logInAnew();
  };
  globalThis.addEventListener("pageshow", restore, { capture: true, signal: hooks.signal });
  document.addEventListener("visibilitychange", visibility, { signal: hooks.signal });
  document.addEventListener("visibilitychange", shown, { signal: hooks.signal });
  globalThis.addEventListener("online", online, { signal: hooks.signal });
  visibility();
  return () => {
    stopTicker();
    hooks.abort();
  };
}
