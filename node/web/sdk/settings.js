// @ts-check
// What a client keeps of its configuration.

import { badClient, checkConfig, positive } from "./checks.js";
import { deviceName } from "./device.js";
import { MAX_TIMEOUT } from "./limits.js";

/** @typedef {ReturnType<typeof settingsOf>} Settings */

/**
 * Checks a configuration, and adds the defaults.
 * @param {import("../imroute.js").Config} cfg
 */
export function settingsOf(cfg) {
  checkConfig(cfg);
  const client = cfg.autoDevice ? `${cfg.client}/${deviceName(cfg.client)}` : cfg.client;
  if (cfg.autoDevice && badClient(client)) throw new TypeError("client: too long for autoDevice, which adds up to 18 bytes");
  const { tenant, token, tokenSource, groups, sync, manualAck, binary, background } = cfg;
  const reconnect = cfg.reconnect ?? true;
  return {
    client, tenant, token, tokenSource, groups, sync, manualAck, binary, background, reconnect,
    resume: cfg.resume ?? reconnect,
    returnIfFree: cfg.returnIfFree ?? !cfg.autoDevice, // only a courier can have taken a tab's name, and it must give way
    newestFirst: Boolean(cfg.newestFirst),
    timeout: positive(cfg, "timeout", 5_000, MAX_TIMEOUT),
    dialTimeout: positive(cfg, "dialTimeout", 3_000),
    loginTimeout: positive(cfg, "loginTimeout", 10_000),
    backoffMin: positive(cfg, "backoffMin", 50),
    backoffMax: positive(cfg, "backoffMax", 5_000),
    queueBytes: positive(cfg, "queueBytes", 4 << 20),
    maxInFlight: positive(cfg, "maxInFlight", 4096),
  };
}
