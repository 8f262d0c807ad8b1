// @ts-check
// How every field of the console and the chat reads a name, such as an id, a topic, a tenant or a key, and how the pages show one.

// White space, and the invisible characters that come with text copied from a document.
const PADDING = /[\s\u200b\u200e\u200f\u202a-\u202e\u2060\u2066-\u2069]/u;
const QUOTED = /^["'`“”„‘’‚«»‹›「](.*)["'`“”‘’«»‹›」]$/su;

/**
 * Removes the spaces around a name, and then one pair of quotes. The text between the quotes stays as it is, so
 * "bob " reaches an id that really ends with a space.
 * @param {string} text
 */
export function nameIn(text) {
  let [start, end] = [0, text.length];
  while (start < end && PADDING.test(text[start])) start++;
  while (start < end && PADDING.test(text[end - 1])) end--;
  const trimmed = text.slice(start, end);
  return QUOTED.exec(trimmed)?.[1] ?? trimmed;
}

/** Returns the text for a field from which nameIn reads this name. @param {string} name */
export const asTyped = (name) => (nameIn(name) === name ? name : `"${name}"`);

// Characters that show nothing, or that look like a space. Emoji and some scripts need joiners and variation selectors.
const INVISIBLE = /(?! |(?<=\P{ASCII})(?:\u200c|\u200d|\ufe0f))[\p{Z}\p{Cc}\p{Default_Ignorable_Code_Point}]/gu;

/**
 * Returns the text by which a page shows a name, so that "bob " does not look like bob. Such a name stands in quotes,
 * and its invisible characters are escaped.
 * @param {string} name
 */
export function asShown(name) {
  const visible = name.replace(INVISIBLE, (c) => `\\u{${c.codePointAt(0)?.toString(16)}}`);
  return visible === name && nameIn(name) === name && !name.includes("  ") ? name : `"${visible}"`;
}
