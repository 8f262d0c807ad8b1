// Watches of who is online and who is in a group. They survive reconnects.

import { checkTo } from "./checks.js";
import { codes } from "./codes.js";
import { withResolvers } from "./environment.js";
import { ImrouteError, tell } from "./errors.js";
import { number, text, texts, u64, watchFrames } from "./frames.js";
import { MAX_WATCHES, WATCH_ASKS } from "./limits.js";

export class Watches {
  #link; // see types.d.ts
  #watches = new Set();
  #watchQueue = []; // [frame, answered]: frames that wait until earlier ones have results
  #watchAsks = 0; // frames without a result

  constructor(link) {
    this.#link = link;
  }

  async watch(ids, f) {
    const list = [...new Set(typeof ids === "string" ? [ids] : ids)];
    if (list.length === 0 || list.length > MAX_WATCHES) throw new ImrouteError(codes.bad_request, `watch: ${list.length} ids: want 1 to ${MAX_WATCHES}`);
    for (const id of list) checkTo("client", id);
    return this.#watch({ ids: new Set(list.sort()) }, f);
  }

  async watchFriends(f) {
    return this.#watch({ list: "friends" }, f);
  }

  async #watch(w, f) {
    if (typeof f !== "function") throw new TypeError("watch: want a function that gets the news");
    this.#link.checkAlive();
    w = { f, ids: new Set(), told: new Map(), begun: false, began: withResolvers(), ...w };
    this.#watches.add(w);
    if (this.#link.session()) this.#askWatch(w);
    await w.began.promise;
    return () => this.#unwatch(w, [...w.ids]);
  }

  async watchGroup(group, f) {
    checkTo("group", group);
    if (this.#watchOf(group)) throw new ImrouteError(codes.bad_request, "this client watches the group already");
    return this.#watch({ group, told: new Set(), next: null }, f);
  }

  #watchOf(group) {
    return [...this.#watches].find((w) => w.group === group);
  }

  /** Ends the watch of ids in all calls of watch. */
  unwatch(ids) {
    const list = typeof ids === "string" ? [ids] : [...ids];
    for (const w of [...this.#watches]) {
      const of = list.filter((id) => w.ids.has(id));
      if (of.length > 0) this.#unwatch(w, of);
    }
  }

  /** Sends the frames of a watch. The watch has begun when every frame has a result. */
  #askWatch(w) {
    const frames = w.group ? [{ kind: "group", to: w.group }] : w.list ? [{ to: w.list }] : watchFrames(w.ids);
    let due = frames.length;
    for (const frame of frames) {
      this.#askSoon({ type: "watch", ...frame }, (f) => {
        if (!this.#watches.has(w)) return;
        const code = number(f.code);
        if (code !== codes.ok) return this.#unwatchable(w, new ImrouteError(code, text(f.text)));
        if (--due > 0 || w.begun || w.group) return; // the watch of a group begins with the members
        w.begun = true;
        w.began.resolve();
      });
    }
  }

  /**
   * Handles a refusal: the pending call of watch rejects. Without one there is an "unwatched"
   * event.
   */
  #unwatchable(w, error) {
    const ids = [...w.ids];
    this.#unwatch(w, ids, error);
    if (w.begun) this.#link.emit("unwatched", { ids, friends: Boolean(w.list), group: w.group ?? "", error });
  }

  /**
   * Queues a frame: a node accepts few of them without a result. answered gets the result, unless
   * the session ends first.
   */
  #askSoon(frame, answered) {
    this.#watchQueue.push([frame, answered]);
    this.#askNext();
  }

  #askNext() {
    const s = this.#link.session();
    while (s && this.#link.session() === s && this.#watchAsks < WATCH_ASKS && this.#watchQueue.length > 0) {
      const [frame, answered] = this.#watchQueue.shift();
      this.#watchAsks++;
      this.#link.ask(frame, (f) => {
        if (!f) return;
        this.#watchAsks--;
        answered(f);
        this.#askNext();
      });
    }
  }

  /** Repeats all watches on a new session. */
  welcomed() {
    this.#watchQueue = [];
    this.#watchAsks = 0;
    this.askAgain();
  }

  /**
   * Removes ids from w, which ends without ids. Tells the node which ids nobody watches any more.
   */
  #unwatch(w, ids, why = new ImrouteError(codes.left, "ended before it began")) {
    if (!this.#watches.has(w)) return;
    for (const id of ids) {
      w.ids.delete(id);
      w.told.delete(id);
    }
    if (w.ids.size === 0) {
      this.#watches.delete(w);
      w.began.reject(why);
    }
    if (!this.#link.session() || this.#link.stopping()) return;
    const left = [...this.#watches];
    const tell = (frame) => this.#askSoon(frame, () => {});
    if (w.group) return tell({ type: "unwatch", kind: "group", to: w.group });
    const lists = left.some((o) => o.list);
    if (w.list && !lists) {
      tell({ type: "unwatch", to: w.list });
      // That ended the watches of friends by name as well.
      for (const frame of watchFrames(new Set(left.flatMap((o) => [...o.ids])))) tell({ type: "watch", ...frame });
    } else if (!lists) { // otherwise a friend may be among the ids; the others stay watched until the session ends
      for (const frame of watchFrames(ids.filter((id) => !left.some((o) => o.ids.has(id))))) tell({ type: "unwatch", ...frame });
    }
  }

  saw(f) {
    const since = Number(u64(f, "since"));
    const p = { client: text(f.client), online: f.online === true, node: text(f.node), epoch: u64(f, "epoch"), since };
    for (const w of [...this.#watches]) {
      if (!this.#watches.has(w) || !(w.list ? text(f.to) !== "" : w.ids.has(p.client))) continue; // a listener may have ended w
      if (f.first && !w.told.get(p.client)?.online) w.told.delete(p.client); // a block has ended
      this.#tell(w, p);
    }
  }

  /** Reports a state that adds something to the last one. The epochs of an id only rise. */
  #tell(w, p) {
    const last = w.told.get(p.client);
    if (last && p.online) {
      if (p.epoch < last.epoch || (p.epoch === last.epoch && !last.online)) return; // from a node that lags behind
      if (last.online && p.epoch === last.epoch && p.node === last.node && (p.since === 0 || last.since !== 0)) return;
    } else if (last) {
      if (!last.online || (p.epoch !== 0n && p.epoch < last.epoch)) return;
      if (last.epoch > p.epoch) p = { ...p, epoch: last.epoch };
    }
    w.told.set(p.client, p);
    tell(w.f, Object.freeze({ ...p, epoch: p.epoch.toString(), since: p.since ? new Date(p.since) : null }));
  }

  /** Handles news about a group. A new list begins with seq 1, and counts once it is complete. */
  sawMembers(f) {
    const w = this.#watchOf(text(f.to));
    if (!w) return;
    if (number(f.code)) return this.#unwatchable(w, new ImrouteError(f.code, text(f.text))); // the node has ended the watch
    if (u64(f, "seq") === 1n) w.next = new Set();
    if (!w.next && !w.begun) return; // from an earlier watch
    w.next ??= new Set(w.told);
    for (const user of texts(f.ids)) w.next.add(user);
    for (const user of texts(f.left)) w.next.delete(user);
    if (number(f.count)) return;
    const [now, told] = [w.next, w.told];
    const news = { joined: [...now].filter((user) => !told.has(user)), left: [...told].filter((user) => !now.has(user)) };
    [w.told, w.next] = [now, null];
    if (!w.begun || news.joined.length + news.left.length > 0) tell(w.f, news);
    w.begun = true;
    w.began.resolve();
  }

  /** Asks for all watches again, over the same session. */
  askAgain() {
    for (const w of [...this.#watches]) this.#askWatch(w);
  }

  /** Ends all watches with the client. */
  end(error) {
    for (const w of this.#watches) w.began.reject(error);
    this.#watches.clear();
  }
}
