// @ts-check
// Lays out valid JSON without parsing it. JSON.parse would round large numbers and reorder keys, and an operator who
// repairs one field of a state must not change another.

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g;
const MOST_LEVELS = 20; // of indentation, whose size would otherwise grow with the square of the depth

/** @type {(json: string) => string[]} */
const tokensOf = (json) => (json.match(TOKEN) ?? []).map((token) => (/^[{[]\s/.test(token) ? token[0] + token.at(-1) : token));

/** Removes the white space between tokens. @param {string} json */
export const compact = (json) => tokensOf(json).join("");

/** Puts each member and element on a line of its own. @param {string} json */
export function indent(json) {
  let depth = 0;
  const newLine = (/** @type {number} */ step) => `\n${"  ".repeat(Math.min((depth += step), MOST_LEVELS))}`;
  const laidOut = tokensOf(json).map((token) => {
    if (token === "{" || token === "[") return token + newLine(1);
    if (token === "}" || token === "]") return newLine(-1) + token;
    if (token === ",") return token + newLine(0);
    return token === ":" ? ": " : token;
  });
  return laidOut.join("");
}

/** Returns why a text is not JSON, or "". @param {string} text */
export function syntaxErrorOf(text) {
  try {
    JSON.parse(text);
    return "";
  } catch (err) {
    return /** @type {SyntaxError} */ (err).message;
  }
}
