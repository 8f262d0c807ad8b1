// @ts-check
// How a client leaves with its page, and what it leaves behind.

import assert from "node:assert/strict";
import { test } from "node:test";
import { browser } from "../sdk/environment.js";
import { openLocks } from "../sdk/locks.js";
import { followPage } from "../sdk/page.js";
import { TabChannel } from "../sdk/tab_channel.js";

for (const [persisted, last] of [[true, "suspend"], [false, "bye"]]) {
  for (const events of [["pagehide", "hidden"], ["hidden", "pagehide"]]) {
    test(`${last} follows the application's listener, at ${events.join(" and ")}`, () => {
      const window = new EventTarget();
      const document = Object.assign(new EventTarget(), { visibilityState: "visible" });
      Object.assign(globalThis, { document, addEventListener: window.addEventListener.bind(window), removeEventListener: window.removeEventListener.bind(window) });
      /** @type {string[]} */
      const calls = [];
      /** @type {any} */
      const core = { cfg: {}, sessions: { actIfDue() {}, sayBye: () => calls.push("bye") }, saved: { suspend: () => calls.push("suspend") } };
      const stop = followPage(core);
      window.addEventListener("pagehide", () => calls.push("application"));
      for (const event of events) {
        if (event === "pagehide") window.dispatchEvent(Object.assign(new Event("pagehide"), { persisted }));
        else Object.assign(document, { visibilityState: "hidden" }).dispatchEvent(new Event("visibilitychange"));
      }
      stop();
      assert.deepEqual(calls, ["application", last]);
    });
  }
}

for (const persisted of [true, false]) {
  test(`a page that is ${persisted ? "restored logs in anew" : "loaded keeps its login"}`, () => {
    const window = new EventTarget();
    const document = Object.assign(new EventTarget(), { visibilityState: "visible" });
    Object.assign(globalThis, { document, addEventListener: window.addEventListener.bind(window), removeEventListener: window.removeEventListener.bind(window) });
    let logins = 0;
    const stop = followPage(/** @type {any} */ ({ cfg: {}, sessions: { actIfDue() {}, logInAnew: () => logins++ } }));
    window.dispatchEvent(Object.assign(new Event("pageshow"), { persisted }));
    stop();
    assert.equal(logins, Number(persisted));
  });
}

test("closed locks no longer listen to the channel", (t) => {
  t.mock.getter(globalThis, "navigator", () => ({})); // without Web Locks
  const { mock } = t.mock.method(BroadcastChannel.prototype, "addEventListener");
  const channel = new TabChannel("locks");
  const open = () => openLocks(channel, browser(), { freed() {}, lost() {} });
  open().close();
  const locks = open();
  let hearers = 0;
  const data = { type: "free", get name() { return String(hearers++); } };
  Object(mock.calls[0].arguments[1])({ data });
  locks.close();
  channel.close();
  assert.equal(hearers, 1);
});
