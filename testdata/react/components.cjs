// Renders the manual's components on a server, hydrates them, and uses them under StrictMode.

const assert = require("node:assert/strict");
const { mock } = require("node:test");
const { parseHTML } = require("linkedom");
const { createElement: h, StrictMode } = require("react");
const { renderToString } = require("react-dom/server");
const { address, ask, eventually, run } = require("./driver.cjs");
const { examples, sdkSource, transform } = require("./sources.cjs");

const NAMES = ["List", "Messages", "Outbox", "Members"];
const MANUAL = transform(`${examples(NAMES)}\nexport { ${NAMES} };`, "manual.jsx");
const DESK = { kind: "group", to: "desk" };

/** Returns a page with each of the manual's components in a section of its name. */
function page(client, { watchers = ["first", "second"] } = {}) {
  const { List, Messages, Outbox, Members } = componentsOf(client);
  const section = (id, type, props) => h("section", { id, key: id }, h(type, props));
  return h(StrictMode, null, [
    section("list", List),
    section("messages", Messages, { conversation: "bob" }),
    section("outbox", Outbox, { thread: client.inbox.thread("bob") }),
    section("desk", Messages, { conversation: DESK }),
    section("desk-outbox", Outbox, { thread: client.inbox.thread(DESK) }),
    ...watchers.map((id) => section(id, Members, { group: "room" })),
  ]);
}

const components = new Map();

/** The same functions for one client, or React would mount them again. */
function componentsOf(client) {
  if (!components.has(client)) {
    components.set(client, {});
    new Function("exports", "require", "client", MANUAL)(components.get(client), require, client);
  }
  return components.get(client);
}

/** Waits until the elements of a selector have these texts. */
function shows(selector, want) {
  return eventually(() => assert.deepEqual(Array.from(document.querySelectorAll(selector), (e) => e.textContent), want, selector));
}

function rendersOnServer(Client) {
  const environment = { WebSocket: mock.fn(class {}), setTimeout: mock.fn() };
  const html = renderToString(page(new Client({ addrs: [address], client: "ann", environment })));
  assert.match(html, /^(<section id="[\w-]+"><\/section>){7}$/);
  assert.deepEqual([environment.WebSocket.mock.callCount(), environment.setTimeout.mock.callCount()], [0, 0]);
  return html;
}

/** The client has loaded more than the server had, which must not count as a mismatch. */
async function hydrates(html, ann, { hydrateRoot }) {
  const thread = ann.inbox.thread("bob");
  const unsubscribe = thread.subscribe(() => {});
  await eventually(() => assert.equal(thread.getSnapshot().messages.length, 1));
  document.body.innerHTML = `<main>${html}</main>`;
  const root = hydrateRoot(document.querySelector("main"), page(ann), { onRecoverableError: console.error });
  await shows("#messages p", ["bob: hello"]);
  await shows("#list button", ["bob: hello "]); // without a count, because Messages has marked it as read
  root.unmount();
  unsubscribe();
}

async function sharesWatches(root, ann, bob) {
  const watchGroup = mock.method(ann, "watchGroup");
  await bob.join("room");
  root.render(page(ann));
  await shows("#first, #second", ["bob", "bob"]);
  const aborted = watchGroup.mock.calls.map((call) => call.arguments[2].signal.aborted);
  assert.deepEqual(aborted, [true, true, false, false], "StrictMode runs each effect twice");

  root.render(page(ann, { watchers: ["second"] }));
  await shows("#first", []);
  await bob.leave("room");
  await shows("#second", [""]);
  await bob.join("room");
  await shows("#second", ["bob"]);
}

async function sendsInOrderAfterOutage(ann) {
  const thread = ann.inbox.thread(DESK);
  const click = (selector) => document.querySelector(selector).click();
  for (const text of ["unwanted", "refused"]) thread.enqueue(text); // ann is no member yet
  await shows("#desk-outbox .failed", ["unwantedTry againDelete", "refusedTry againDelete"]);
  click("#desk-outbox button:last-child");
  await shows("#desk-outbox .failed", ["refusedTry againDelete"]);
  await ask("admit");

  await ask("kill");
  thread.enqueue("one");
  thread.enqueue("two");
  click("#desk-outbox .failed button");
  thread.enqueue("three");
  await shows("#desk-outbox .pending", ["one", "two", "refused", "three"]);

  await ask("start");
  await shows("#desk p", ["ann: one", "ann: two", "ann: refused", "ann: three"]);
  await shows("#desk-outbox p", []);
}

run(async () => {
  const complaints = mock.method(console, "error"); // of React, and of the manual's components
  const { Client } = await import(`data:text/javascript,${encodeURIComponent(sdkSource())}`);
  const html = rendersOnServer(Client);

  const [ann, bob] = ["ann", "bob"].map((client) => new Client({ addrs: [address], client }));
  await Promise.all([ann.connect(), bob.connect()]);
  await bob.send("ann", "hello", { keep: true });

  const { window, document } = parseHTML("<html><body></body></html>");
  Object.assign(globalThis, { window, document });
  const renderer = require("react-dom/client"); // looks for a window when it is loaded
  await hydrates(html, ann, renderer);
  await sharesWatches(renderer.createRoot(document.querySelector("main")), ann, bob);
  await sendsInOrderAfterOutage(ann);
  assert.equal(complaints.mock.callCount(), 0, "errors on the console");
});
