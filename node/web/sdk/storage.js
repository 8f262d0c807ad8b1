// @ts-check
// The application's storage, as JSON records. Each call has a deadline, and fails with an ImrouteError.

/** @import { ClientStorage, Environment } from "../imroute.js" */
import { codes } from "./codes.js";
import { withResolvers } from "./environment.js";
import { ImrouteError } from "./errors.js";
import { RECORD_VERSION } from "./records.js";

const STORAGE_TIMEOUT = 10_000;

/** @type {(what: string, cause: unknown) => ImrouteError} */
export const storageError = (what, cause) => new ImrouteError(codes.internal, `storage: ${what}: ${Object(cause).message ?? cause}`, { cause });

export class RecordStorage {
  #storage;
  #env;

  /**
   * @param {ClientStorage} storage
   * @param {Environment} env
   */
  constructor(storage, env) {
    this.#storage = storage;
    this.#env = env;
  }

  /** @type {(key: string) => Promise<string | null>} */
  async readText(key) {
    return (await this.#call(key, () => this.#storage.getItem(key))) ?? null;
  }

  /** @type {(key: string, value: string | null) => Promise<unknown>} null removes the record */
  write(key, value) {
    return this.#call(key, () => (value === null ? this.#storage.removeItem(key) : this.#storage.setItem(key, value)));
  }

  /** @returns {Promise<readonly string[]>} none, unless the storage can list them as localStorage or AsyncStorage do */
  keys() {
    const storage = Object(this.#storage);
    return this.#call("its keys", async () => {
      if (typeof storage.getAllKeys === "function") return Array.from(await storage.getAllKeys(), String);
      if (typeof storage.key !== "function" || typeof storage.length !== "number") return [];
      return Array.from({ length: storage.length }, (_, i) => String(storage.key(i)));
    });
  }

  /** @type {<T>(what: string, call: () => T | Promise<T>) => Promise<T>} */
  async #call(what, call) {
    const late = withResolvers();
    const timer = this.#env.setTimeout(() => late.reject(new Error("no answer in time")), STORAGE_TIMEOUT);
    try {
      return await Promise.race([call(), late.promise]);
    } catch (err) {
      throw storageError(what, err);
    } finally {
      this.#env.clearTimeout(timer);
    }
  }
}

/**
 * Throws a SyntaxError if the record is damaged, and an ImrouteError if it is of a later version.
 * @param {string | null} text
 */
export function parseRecord(text) {
  const record = JSON.parse(text ?? "null");
  if (record?.version > RECORD_VERSION) throw new ImrouteError(codes.internal, `version ${record.version} needs a newer SDK`);
  return record;
}
