// @ts-check
// What is stored of a user: conversations with their messages, and the users whom that user blocks.

import { may } from "./caller.js";
import { drawLinks, drawPages, firstPageWith, pageOf } from "./lists.js";
import { asShown } from "./names.js";
import { $, address, bytes, call, cells, moment, number, query, rowLink, segment, show, write } from "./page.js";
import { inTenant, userOf } from "./tenants.js";

/**
 * @typedef {Record<string, string>} Params those of the address
 * @typedef {{kind: string, with: string, unread: number}} Conversation
 * @typedef {{seq: string, time: string, from: string, payload?: string, payload_b64?: string, recalled: boolean}} Message
 */

const MOST = 50; // messages of a page
const MOST_CHARACTERS = 2000; // of a message
const MOST_UNREAD = 1000; // the store counts no further

/** @param {string} client */
const userPath = (client) => `/v1/users/${segment(userOf(client))}`;

/**
 * Fills the parts of a client's page that belong to its user. Each may fail alone.
 * @param {Params} params
 * @param {() => boolean} current
 */
export async function refreshUser({ client, tenant }, current) {
  $("talks").hidden = !may("history");
  const [talks, blocks] = await Promise.allSettled([
    may("history") && call(query(`${userPath(client)}/conversations`, { tenant }), { needsQuorum: true }),
    may("kick") && call(query(`${userPath(client)}/blocks`, { tenant }), { needsQuorum: true }),
  ]);
  if (!current()) return;
  if (talks.status === "rejected") write($("talks-note"), talks.reason.message);
  else if (talks.value) drawConversations(userOf(client), tenant, talks.value.conversations);

  /** @type {string[]} */
  const blocked = (blocks.status === "fulfilled" && blocks.value?.blocked) || [];
  $("blocks").hidden = blocked.length === 0;
  const page = pageOf("blocks", blocked);
  drawPages("blocks", page);
  show($("block-list"), "tr", page.rows, String, (/** @type {HTMLElement} */ tr, /** @type {string} */ other) => {
    cells(tr, [rowLink(tr, other, address({ client: other, tenant }))]);
  });
}

/**
 * @param {string} user
 * @param {string} tenant
 * @param {Conversation[]} all
 */
function drawConversations(user, tenant, all) {
  const page = pageOf("talks", all.toSorted((a, b) => b.unread - a.unread || a.with.localeCompare(b.with)));
  drawPages("talks", page, { none: "none is stored" });
  const keyOf = (/** @type {Conversation} */ c) => `${c.kind} ${c.with}`;
  show($("talk-list"), "tr", page.rows, keyOf, (/** @type {HTMLElement} */ tr, /** @type {Conversation} */ c) => {
    const link = rowLink(tr, c.with, address({ client: user, tenant, kind: c.kind, with: c.with }));
    cells(tr, [link, c.kind === "group" ? "group" : "direct", number(c.unread) + (c.unread >= MOST_UNREAD ? "+" : "")]);
  });
}

/**
 * Shows one page of a conversation as its user sees it, the latest message first.
 * @param {Params} params
 * @param {() => boolean} current
 */
export async function refreshConversation(params, current) {
  const { client, tenant, before } = params;
  const kind = params.kind === "group" ? "group" : "user";
  write($("conversation-user"), asShown(userOf(client)));
  $("conversation-user").setAttribute("href", address({ client: userOf(client), tenant }));
  write($("conversation-with"), `${kind === "group" ? "in" : "with"} ${asShown(params.with)}`);
  const path = `${userPath(client)}/conversations/${kind}/${segment(params.with)}`;
  /** @type {{messages: Message[]}} */
  const { messages } = await call(query(path, { tenant, before, limit: MOST }), { needsQuorum: true });
  if (!current()) return;
  write($("conversation-note"), `${inTenant(tenant)}, ${messages.length === 0 ? `no ${before ? "earlier " : ""}messages` : "the latest first"}`);
  show($("message-list"), "tr", messages.toReversed(), (/** @type {Message} */ m) => m.seq, (/** @type {HTMLElement} */ tr, /** @type {Message} */ m) => {
    tr.dataset.kind = m.payload === undefined ? "note" : "";
    cells(tr, [m.seq, moment(m.time), asShown(m.from), textOf(m)], ["No.", "Time", "From", "Text"]);
    tr.children[2].setAttribute("title", m.from); // a long name is cut short
  });
  // A page of large messages is shorter, so only the first message shows that no other one is left.
  const first = messages[0]?.seq ?? "1";
  const latest = before ? [["Latest messages", firstPageWith({})]] : [];
  drawLinks($("messages-pages"), first === "1" ? latest : [...latest, ["Earlier messages", firstPageWith({ before: first })]]);
}

/** @param {Message} m */
function textOf({ recalled, payload = "", payload_b64: binary }) {
  if (recalled) return "recalled";
  if (binary !== undefined) return `${bytes(atob(binary).length)} of binary data`;
  return payload.length > MOST_CHARACTERS ? `${payload.slice(0, MOST_CHARACTERS)}…` : payload;
}
