// @ts-check
// Who is logged in to the console.

/** @typedef {{key?: string, name?: string, scopes: string[], tenant?: string}} Caller a tenant is the key's only one */

/** @type {Caller | null} */
export let caller = null;

export const setCaller = (/** @type {Caller | null} */ who) => (caller = who);

export const may = (/** @type {string} */ scope) => caller?.scopes.some((own) => own === "admin" || own === scope) ?? false;
