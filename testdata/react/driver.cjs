// A script's side of node/internal/test/e2e/webtest/react_test.go. Requests and answers are lines of JSON.

const { once } = require("node:events");
const { setTimeout: pause } = require("node:timers/promises");

const PATIENCE = 60_000;
const POLL = 10;
const [address, scratch] = process.argv.slice(2); // a node's WebSocket port, and a temporary directory

/**
 * Has the Go test kill or start the node, admit ann to the private group "desk", or import 40 empty messages
 * from the bot to readsContinuations.
 * @param {"kill" | "start" | "admit" | "import"} request
 */
async function ask(request) {
  console.log(JSON.stringify(request));
  await once(process.stdin, "data");
}

/**
 * Repeats check until it no longer throws.
 * @param {() => void} check
 */
async function eventually(check) {
  const deadline = performance.now() + PATIENCE;
  for (;;) {
    await pause(POLL);
    try {
      return check();
    } catch (err) {
      if (performance.now() > deadline) throw err;
    }
  }
}

/** @param {() => Promise<void>} story */
function run(story) {
  story().then(() => process.stdout.write('"ok"\n', () => process.exit()));
}

module.exports = { address, ask, eventually, run, scratch };
