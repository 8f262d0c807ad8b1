// The code under test: the SDK, and the examples of its manual.

const assert = require("node:assert/strict");
const fs = require("node:fs");
const path = require("node:path");
const babel = require("@babel/core");

const SDK = path.join(__dirname, "../../node/web/imroute.js");
const MANUAL = path.join(__dirname, "../../docs/build/web-sdk.md");
const PRESETS = [["module:@react-native/babel-preset", { dev: false, unstable_transformProfile: "hermes-stable" }]];

/**
 * Transforms a module as Metro does for Hermes. The result is CommonJS without JSX.
 * @param {string} source
 * @param {string} filename
 * @returns {string}
 */
function transform(source, filename) {
  return babel.transformSync(source, { filename, presets: PRESETS, cwd: __dirname, babelrc: false, configFile: false }).code;
}

/** @returns {string} */
function sdkSource() {
  return fs.readFileSync(SDK, "utf8");
}

/**
 * Returns the manual's code blocks that define these functions, joined.
 * @param {string[]} names
 * @returns {string}
 */
function examples(names) {
  const blocks = Array.from(fs.readFileSync(MANUAL, "utf8").matchAll(/^```jsx?\n(.*?)^```$/gms), ([, code]) => code);
  const found = names.map((name) => blocks.find((code) => code.includes(`function ${name}(`)) ?? assert.fail(`the manual lacks ${name}`));
  return [...new Set(found)].join("\n");
}

module.exports = { examples, sdkSource, transform };
