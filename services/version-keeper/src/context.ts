import type { ServiceContext } from "@ringwall/bus";
import type { Checkpoints, ConfigReader, VersionReader } from "@ringwall/streams";
import type { KeeperOptions } from "./options.ts";
import type { KeeperLog } from "./versions/keeper-log.ts";

/** Dependencies shared by all parts of the keeper. */
export type KeeperContext = ServiceContext<KeeperOptions>;

/** The keeper's context plus this instance's in-memory view of the logs. */
export interface KeeperLogs extends KeeperContext {
  readonly config: ConfigReader;
  readonly versions: KeeperLog;
  readonly reader: Pick<VersionReader, "streamAtStart" | "former">;
  readonly checkpoints: Checkpoints;
}
