import type { ServiceContext } from "@ringwall/bus";
import type { Checkpoints, ConfigReader, VersionLog } from "@ringwall/streams";
import type { KeeperOptions } from "./options.ts";
import type { KeeperPartition } from "./versions/keeper-partition.ts";

/** Dependencies shared by all parts of the keeper. */
export type KeeperContext = ServiceContext<KeeperOptions>;

/** The keeper's context plus this instance's in-memory view of the logs. */
export interface KeeperLogs extends KeeperContext {
  readonly config: ConfigReader;
  readonly versions: VersionLog<KeeperPartition>;
  readonly checkpoints: Checkpoints;
}
