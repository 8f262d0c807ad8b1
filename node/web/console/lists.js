// @ts-check
// The pages and the total of a list. A list NAME has the elements NAME-note and NAME-pages. Its page is part of the
// address: NAME-from is the number of rows before it, and NAME-after is the cursor of the API.

import { asTyped } from "./names.js";
import { $, addressParams, nameOf, number, show, withSilent, write } from "./page.js";
import { MAX_PAGE } from "./tenants.js";

/**
 * @template T
 * @typedef {{rows: T[], next?: string, total?: number, errors?: object[]}} Answer total only if the API reports one
 */
/**
 * @template T
 * @typedef {object} Page
 * @property {T[]} rows
 * @property {number} from the number of rows before these
 * @property {number} total
 * @property {boolean} [uncounted] there are more rows than total
 * @property {Map<number, string>} [cursors] of the pages that are known, by from; absent if the list needs none
 * @property {object[]} [errors] of nodes whose rows are missing
 */
/** @typedef {{total: number, uncounted?: boolean}} Count */

const ROWS = 50;
const MOST_COUNTED = 10; // requests for one count
const MIN_RECOUNT = 5_000; // milliseconds; a slow count is reused for longer

/** @type {Map<string, {address: string, cursors: Map<number, string>, count?: Count, recountAt: number}>} by name */
const lists = new Map();

export const forgetLists = () => lists.clear();

/** @type {(params: Record<string, string | undefined>) => string} */
const hashOf = (params) => `#${new URLSearchParams(/** @type {string[][]} */ (Object.entries(params).filter(([, v]) => v !== undefined)))}`;

/**
 * Returns the present address with other parameters, and with every list on its first page.
 * @param {Record<string, string | undefined>} changes undefined removes a parameter
 */
export function firstPageWith(changes) {
  const kept = Object.entries(addressParams()).filter(([name]) => !/-from$|-after$|^before$/.test(name));
  return hashOf({ ...Object.fromEntries(kept), ...changes });
}

const fromOf = (/** @type {string} */ name) => Math.max(0, Math.trunc(Number(addressParams()[`${name}-from`])) || 0);

/**
 * Returns the present page of a list that the API answers as a whole.
 * @template T
 * @param {string} name
 * @param {T[]} all
 * @returns {Page<T>}
 */
export function pageOf(name, all) {
  const lastPage = Math.max(0, Math.ceil(all.length / ROWS) - 1) * ROWS;
  const from = Math.min(fromOf(name), lastPage);
  return { rows: all.slice(from, from + ROWS), from, total: all.length };
}

/**
 * Reads the present page of a list that the API answers page by page.
 * @template T
 * @param {string} name
 * @param {(cursor: string, limit: number) => Promise<Answer<T>>} read
 * @param {() => Promise<Count>} [count] only called if the list has several pages and the API reports no total
 * @returns {Promise<Page<T>>}
 */
export async function readPage(name, read, count = () => countRows(read)) {
  const address = firstPageWith({});
  let list = lists.get(name);
  if (list?.address !== address) lists.set(name, (list = { address, cursors: new Map([[0, ""]]), recountAt: 0 }));
  const cursor = addressParams()[`${name}-after`] ?? "";
  const from = cursor ? fromOf(name) : 0;
  const { rows, next, total, errors } = await read(cursor, ROWS);
  const end = from + rows.length;
  list.cursors.set(from, cursor);
  if (next) list.cursors.set(end, next);
  // A total that was read apart from the rows may be too low to leave room for the next page.
  if (!next || (total ?? 0) > end) return { rows, from, total: total ?? end, cursors: list.cursors, errors };
  if (Date.now() >= list.recountAt) {
    const began = Date.now();
    list.count = await count().catch(() => undefined);
    list.recountAt = Date.now() + Math.max(MIN_RECOUNT, 20 * (Date.now() - began));
  }
  const counted = list.count && list.count.total >= end ? list.count : { total: end, uncounted: true };
  return { rows, from, ...counted, cursors: list.cursors, errors };
}

/** @type {(read: (cursor: string, limit: number) => Promise<Answer<unknown>>) => Promise<Count>} */
export async function countRows(read) {
  let [total, cursor, requests] = [0, "", 0];
  do {
    const { rows, next = "" } = await read(cursor, MAX_PAGE);
    total += rows.length;
    cursor = next;
  } while (cursor && ++requests < MOST_COUNTED);
  return { total, uncounted: cursor !== "" };
}

/**
 * Shows the total of a list, and the links to its other pages.
 * @param {string} name
 * @param {Page<unknown>} page
 * @param {{none?: string, where?: string}} [words] for an empty list, and after the total
 */
export function drawPages(name, { rows, from, total, uncounted, cursors, errors }, { none = "none", where = "" } = {}) {
  const end = from + rows.length;
  const hasNext = (uncounted || end < total) && (!cursors || cursors.has(end));
  let count = total === 0 ? none : number(total);
  if (from > 0 || hasNext) count = rows.length === 0 ? "no further rows" : `${number(from + 1)}–${number(end)} of ${uncounted ? "more than " : ""}${number(total)}`;
  write($(`${name}-note`), withSilent([count, where].filter(Boolean).join(" "), errors));

  const previous = cursors ? Math.max(0, ...[...cursors.keys()].filter((start) => start < from)) : from - ROWS;
  /** @type {[string, number, boolean][]} */
  const links = [["First page", 0, from > 0], ["Previous page", previous, previous > 0], ["Next page", end, hasNext]];
  /** @type {(start: number) => string} */
  const addressOf = (start) => hashOf({ ...addressParams(), [`${name}-from`]: start ? String(start) : undefined, [`${name}-after`]: cursors?.get(start) || undefined });
  drawLinks($(`${name}-pages`), links.filter(([, , shown]) => shown).map(([text, start]) => [text, addressOf(start)]));
}

/** @type {(parent: HTMLElement, links: string[][]) => void} each link is a text and an address */
export function drawLinks(parent, links) {
  show(parent, "a", links, (/** @type {string[]} */ [text]) => text, (/** @type {HTMLAnchorElement} */ a, /** @type {string[]} */ [text, href]) => {
    write(a, text);
    a.href = href;
  });
}

/**
 * Makes a search field narrow a list while the user types. The text becomes the parameter "search" of the address.
 * @param {string} id of the field
 * @param {string} view that has the field
 * @returns {{apply: () => void, restore: () => void}} apply searches at once; restore shows what the address says
 */
export function searchField(id, view) {
  const input = /** @type {HTMLInputElement} */ ($(id));
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  let typing;
  const apply = () => {
    clearTimeout(typing);
    typing = undefined;
    if (!$(view).hidden && nameOf(id) !== (addressParams().search ?? "")) location.replace(firstPageWith({ [view]: "", search: nameOf(id) || undefined }));
  };
  input.addEventListener("input", () => {
    clearTimeout(typing);
    typing = setTimeout(apply, 300);
  });
  const restore = () => {
    const search = addressParams().search ?? "";
    if (typing === undefined && nameOf(id) !== search) input.value = asTyped(search);
  };
  return { apply, restore };
}
