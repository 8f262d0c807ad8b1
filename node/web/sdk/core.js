// @ts-check
// What a client keeps across its logins.

/** @import { Environment, State } from "../imroute.js" */
/** @import { ImrouteError } from "./errors.js" */
/** @import { Settings } from "./settings.js" */
/** @import { Answered, AnySession, Connector, Frame, Link } from "./types.js" */
import { checkTo } from "./checks.js";
import { Events, NOTHING } from "./events.js";
import { Exchanges } from "./exchanges.js";
import { Malformed, loginGroups, number, numeral, text, userOf } from "./frames.js";
import { randomID } from "./ids.js";
import { MAX_GROUPS, MAX_PAYLOAD, PROTOCOL_VERSION } from "./limits.js";
import { Memberships } from "./memberships.js";
import { Receiver } from "./receiver.js";
import { Requests } from "./requests.js";
import { Resume } from "./resume.js";
import { Sender } from "./sender.js";
import { Services } from "./services.js";
import { Sessions } from "./sessions.js";
import { Stored } from "./stored.js";
import { renewToken, tokenLasts } from "./tokens.js";
import { Watches } from "./watches.js";

const EVENTS = new Set(["message", "revision", "room", "preferences", "state", "left", "unwatched", "refused", "frame"]); // events that no frame type can replace
const MISPLACED = new Set(["login", "welcome", "waiting", "send", "ack", "ping", "bye", "join", "watch", "unwatch", "sync", "fetch", "list", "renew"]); // from a node, after the login

/**
 * Connects the parts of a client, and gives each frame to the part that handles it. A holder has one Core
 * for each of its ids, most of which are idle, so most parts are made at their first use.
 * @implements {Link}
 */
export class Core {
  instance = randomID(); // of the logins; a secret
  publicInstance = "0"; // the one that recipients see
  tenant = "";
  grantedId = ""; // from the first welcome on; a token may change the id
  inBackground = false;
  isCourier = false; // even its first login is only for a free id, and nobody sees the messages that it gets
  wantsBacklog = false; // the application may listen for stored changes
  followsRevisions = false; // it has used the inbox, or listened for them
  events = new Events();
  /** @type {Sessions} */
  sessions = new Sessions(this);
  /** @type {Exchanges} */
  exchanges = new Exchanges(this);
  /** @type {Memberships} */
  groups = new Memberships(this, "group");
  /** @type {Sender | undefined} exists while messages are on their way */
  sending;
  /** @type {import("./inbox.js").InboxView | undefined} */
  inbox;
  /** @type {import("./saved.js").Saved | undefined} */
  saved;
  /** @type {Set<import("./stream.js").StreamWriter> | undefined} */
  streams;

  #maxPayload = MAX_PAYLOAD;
  /** @type {Receiver | undefined} */
  #receiver;
  /** @type {Requests | undefined} */
  #requests;
  /** @type {Services | undefined} */
  #services;
  /** @type {Watches | undefined} */
  #watches;
  /** @type {Stored | undefined} */
  #stored;

  /**
   * @param {Settings} cfg
   * @param {Environment & import("./types.js").HolderEnvironment} env
   * @param {(core: Core) => Connector} newConnector
   */
  constructor(cfg, env, newConnector) {
    this.cfg = cfg;
    this.env = env;
    this.user = userOf(cfg.client);
    /** @type {Connector} */
    this.connector = newConnector(this);
    /** @type {Resume | undefined} */
    this.resume = cfg.resume ? new Resume(this) : undefined;
    if (cfg.sync) this.#stored = new Stored(this, cfg.sync, cfg.maxInFlight);
    for (const name of cfg.groups ?? []) this.groups.want(checkTo("group", name));
    if (this.groups.size > MAX_GROUPS) throw new RangeError(`groups: a client may be in ${MAX_GROUPS} at most`);
  }

  /** @returns {Sender} */
  get sender() {
    return (this.sending ??= new Sender(this));
  }
  /** Whether the application gets the messages that arrive now. */
  get isHeard() {
    return this.connector.hasHandler || this.events.has("message");
  }

  /** @returns {Receiver} */
  get receiver() {
    return (this.#receiver ??= new Receiver(this));
  }
  /** @returns {Requests} */
  get requests() {
    return (this.#requests ??= new Requests(this));
  }
  /** @returns {Services} */
  get services() {
    return (this.#services ??= new Services(this));
  }
  /** @returns {Watches} */
  get watches() {
    return (this.#watches ??= new Watches(this));
  }
  /** @returns {Stored} */
  get stored() {
    return (this.#stored ??= new Stored(this, undefined, this.cfg.maxInFlight));
  }

  // ---- for the parts ----------------------------------------------------------------------------

  get id() {
    return this.cfg.client;
  }

  get connected() {
    return this.events.state.kind === "connected";
  }

  session() {
    return this.sessions.current;
  }

  maxPayload() {
    return this.#maxPayload;
  }

  stopping() {
    return this.sessions.error !== null;
  }

  checkAlive() {
    if (this.sessions.error) throw this.sessions.error;
  }

  /** @param {Frame} frame is dropped if there is no session */
  write(frame) {
    if (this.sessions.current) this.sessions.write(this.sessions.current, frame);
  }

  /** @type {(frame: Frame, answered: Answered) => void} */
  ask(frame, answered) {
    this.exchanges.ask(frame, answered);
  }

  /** @type {(frame: Frame, answered: Answered) => void} */
  askUrgently(frame, answered) {
    this.exchanges.askUrgently(frame, answered);
  }

  /** @type {(type: string, event: unknown) => readonly unknown[]} */
  emit(type, event) {
    this.connector.observe(type, event);
    return this.events.emit(type, event);
  }

  /** @param {State} state */
  report(state) {
    this.events.setState(Object.freeze(state));
    this.inbox?.stateChanged();
    this.emit("state", state);
  }

  followRevisions() {
    if (this.followsRevisions) return;
    this.followsRevisions = true;
    this.#stored?.syncAgain();
  }

  /** Whether the queries of views precede the session's sync, which has not been written yet. */
  get delaysSync() {
    return this.#stored?.delaysSync ?? false;
  }

  syncWritten() {
    this.resume?.ask();
  }

  flushReceipts() {
    this.#receiver?.receipts.flush();
  }

  /** @type {Link["message"]} */
  message(f) {
    return this.receiver.message(f);
  }

  /** Finds out which watches and conversations a new token allows. */
  permissionsChanged() {
    this.#watches?.askAgain();
    this.#stored?.readAgain();
  }

  // ---- for the sessions -------------------------------------------------------------------------

  /** @param {AnySession} s */
  loginOf(s) {
    /** @type {Frame} */
    const login = { type: "login", version: PROTOCOL_VERSION, client: this.id, instance: this.instance, attempt: String(s.attempt), progress: true, receipts: true };
    if (this.cfg.tenant) login.tenant = this.cfg.tenant;
    if (s.token) login.token = s.token;
    if (this.isCourier || (this.cfg.returnIfFree && this.sessions.isReturning)) login.if_free = true;
    s.groups = loginGroups(this.groups.names);
    if (s.groups.length) login.groups = s.groups;
    if (this.#stored?.syncs) login.keep = true;
    if (this.resume) login.resume = true;
    return login;
  }

  /** @type {(s: AnySession, welcome: Frame) => void} restores all that the former session had */
  welcomed(s, welcome) {
    this.#maxPayload = number(welcome.max_payload) || MAX_PAYLOAD;
    this.publicInstance = numeral(welcome, "instance") || "0";
    this.tenant = text(welcome.tenant);
    this.grantedId = text(welcome.client) || this.id;
    this.resume?.welcomed(welcome);
    if (this.inBackground) this.write({ type: "ping", background: true });
    this.exchanges.cancelAll();
    this.groups.restore(s.groups);
    s.groups = NOTHING;
    tokenLasts(this, s, welcome);
    const newer = this.cfg.tokenSource ? "" : this.cfg.token;
    if (newer && newer !== s.token) renewToken(this, newer).catch(() => {}); // renew came during the login
    this.#services?.memberships.restore(NOTHING);
    this.#watches?.welcomed();
    this.saved?.welcomed();
    // A session joins its persistent groups with its sync. During a move, their live messages must not pause.
    this.#stored?.welcomed({ mayDelaySync: !this.connected, firstStored: BigInt(numeral(welcome, "first")) });
    this.sending?.resendAll();
  }

  /** @type {(s: AnySession, f: Frame) => void} */
  handle(s, f) {
    const current = s === this.sessions.current;
    switch (f.type) {
      case "deliver":
        return this.receiver.deliver(s, f);
      case "result":
        return this.exchanges.result(s, f);
      case "resume":
        if (this.resume) return this.resume.answered(f);
        break;
      case "presence":
        if (current) this.#watches?.saw(f); // the next session reports all states again
        return;
      case "members":
        if (current) this.#watches?.sawMembers(f); // the next session begins with a new list
        return;
      case "leave":
        if (f.kind === "group") return this.stored.changed(f); // the user has left for good, perhaps long ago
        if (current) (f.kind === "service" ? this.#services?.memberships : this.groups)?.removed(f);
        return;
      case "head":
        if (!f.id) return this.stored.changed(f);
        if (current) this.stored.part(f); // of a list
        return;
      case "mark":
      case "recall":
        return this.stored.changed(f);
      case "edit":
      case "append":
      case "restart":
      case "data":
      case "react":
      case "unreact":
        return this.stored.revised(f);
      case "room":
        return this.stored.roomChanged(f);
      case "prefer":
        return this.stored.preferred(f);
      case "reset":
        return this.stored.reset(f);
      case "entry":
      case "blocked":
      case "reactions":
      case "roster":
        if (current) this.stored.part(f);
        return;
    }
    if (MISPLACED.has(f.type)) throw new Malformed(`${f.type} out of place`);
    if (!EVENTS.has(f.type)) this.emit(f.type, f);
    this.emit("frame", f);
  }

  /** @param {ImrouteError} error why the client has ended */
  end(error) {
    this.sending?.end(error);
    this.groups.end(error);
    this.#services?.end(error);
    this.#stored?.end(error);
    for (const writer of this.streams ?? []) writer.fail(error);
    this.saved?.end(error, this.sessions.isShutOut);
    this.#requests?.end(error);
    this.#watches?.end(error);
    this.connector.finish(error);
    const { state } = this.events;
    if (state.kind !== "closed" || state.retrying) this.sessions.reportClosed(error, false, 0);
  }
}
