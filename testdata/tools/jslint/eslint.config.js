// "make lint-js" runs ESLint in the root of the repository, so paths begin there.

import js from "@eslint/js";
import globals from "globals";

export default [
  { ignores: ["node/web/imroute.js", "**/dist/", "node/web/testdata/client_test.mjs"] },
  js.configs.recommended,
  {
    languageOptions: { globals: { ...globals.browser, DedicatedWorkerGlobalScope: "readonly" } },
    rules: { eqeqeq: "error", "no-var": "error", "prefer-const": "error" },
  },
  { files: ["**/*.mjs", "node/web/holder/*.js"], languageOptions: { globals: globals.node } },
  { files: ["**/*.cjs"], languageOptions: { sourceType: "commonjs", globals: globals.node } },
  { files: ["**/*.jsx"], languageOptions: { parserOptions: { ecmaFeatures: { jsx: true } } } },
];
