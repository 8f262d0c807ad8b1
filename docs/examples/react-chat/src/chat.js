// @ts-check
// The page's two connections: to the back end, and to imroute.

import { Client } from "imroute";

/**
 * Calls the back end. Rejects with its explanation if it refuses.
 * @param {string} user stands in for your session cookie
 * @param {string} path
 * @param {object} [body]
 * @returns {Promise<Record<string, string>>}
 */
export async function api(user, path, body = {}) {
  const headers = { "Content-Type": "application/json", "X-User": user };
  const response = await fetch(`/api/${path}`, { method: "POST", headers, body: JSON.stringify(body) });
  const answer = await response.json().catch(() => ({ error: "The back end does not answer." }));
  if (!response.ok) throw new Error(answer.error);
  return answer;
}

const addrs = import.meta.env.DEV
  ? ["127.0.0.1:7712", "127.0.0.1:7722", "127.0.0.1:7732"]
  : [`${location.origin.replace("http", "ws")}/chat/v1/ws`];

/**
 * Returns a client that stays connected. Call it once, outside React's components.
 * @param {string} user
 */
export function connect(user) {
  const client = new Client({
    addrs,
    client: user,
    autoDevice: true,
    background: true,
    tokenSource: async () => (await api(user, "token")).token,
  });
  client.connect().catch(console.error); // client.connection reports it too

  const report = () => client.setInBackground(document.hidden);
  document.addEventListener("visibilitychange", report);
  report();
  return client;
}
