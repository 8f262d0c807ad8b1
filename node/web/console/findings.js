// @ts-check
// The problems and hints of the cluster's health. Each is a text of the form "what is wrong: remedy". The nodes quote
// every name in it, and put the word "id", "ids" or "kind" before those that have a page.

import { asShown } from "./names.js";
import { address, element, withCode } from "./page.js";

const QUOTED = String.raw`"(?:[^"\\]|\\.)*"`;
const ESCAPE = /\\(?:(u[\da-f]{4}|U00(?:0[\da-f]|10)[\da-f]{4})|(.))/g;
const REMEDY = new RegExp(String.raw`^((?:${QUOTED}|[^"])*?)(?:: (?!\d|at least)|\. )(.*)$`, "s"); // a count is not the remedy
const NAMES = new RegExp(String.raw`\b(ids?|kind) (${QUOTED}(?:, ${QUOTED})*)|${QUOTED}`, "g");

/** @type {(li: HTMLElement, text: string) => void} */
export function drawFinding(li, text) {
  if (li.firstChild) return;
  const [, what = text, remedy = ""] = REMEDY.exec(text) ?? [];
  li.append(element("b"), element("span"));
  li.children[0].append(...withLinks(what));
  li.children[1].append(...withLinks(remedy));
}

/** @type {(text: string) => (string | Node)[]} */
function withLinks(text) {
  const parts = [];
  let done = 0;
  for (const { 0: match, 1: noun, 2: list, index } of text.matchAll(NAMES)) {
    parts.push(...withCode(text.slice(done, index)));
    done = index + match.length;
    if (!noun) {
      parts.push(match);
      continue;
    }
    const names = list.match(new RegExp(QUOTED, "g")) ?? [];
    parts.push(...names.flatMap((quoted, i) => [i ? ", " : `${noun} `, linkTo(noun, unquote(quoted))]));
  }
  return [...parts, ...withCode(text.slice(done))];
}

/** Reverses Go's %q for a name, which has no control characters. @param {string} quoted */
function unquote(quoted) {
  return quoted.slice(1, -1).replace(ESCAPE, (_, code, plain) => plain ?? String.fromCodePoint(parseInt(code.slice(1), 16)));
}

/** An id is written as TENANT:ID if it has a tenant, or a colon of its own. @type {(noun: string, name: string) => HTMLElement} */
function linkTo(noun, name) {
  if (noun === "kind") return element("a", asShown(name), { href: address({ pattern: name }) });
  const [, tenant = "", client = name] = /^([^:/]*):(.*)$/s.exec(name) ?? [];
  return element("a", asShown(client), { href: address({ client, tenant }), title: tenant && `in tenant ${tenant}` });
}
