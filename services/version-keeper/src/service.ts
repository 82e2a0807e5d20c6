import { journalFolder, type ServiceMain } from "@ringwall/bus";
import { HttpWebhooks } from "./edge/http-webhooks.ts";
import { createKeeper } from "./keeper.ts";
import type { KeeperOptions } from "./options.ts";
import { OWN_OPTIONS } from "./options.ts";

/** The version-keeper's service definition, run by its own process and by `ringwall serve`. */
export const keeperService: ServiceMain<KeeperOptions> = {
  service: "version-keeper",
  description: "Keeps the versions of the configuration and of every workload's policy",
  own: OWN_OPTIONS,
  createsStreams: true,
  keepsBallast: true,
  watchesServers: true,
  create: (env) =>
    createKeeper({ ...env, webhooks: new HttpWebhooks(env.options), journals: journalFolder(env) }),
};
