import type { NameLearner } from "@ringwall/domain-names";
import type { AcceptedSocket } from "@ringwall/host-network";
import type { Conntrack } from "@ringwall/nftables";
import type { DeadlineClock } from "@ringwall/rendered";
import type { HostGuests } from "../connections/host-rules.ts";
import type { CompileOptions } from "../table/compile-options.ts";
import type { ReadOwnAddresses } from "../table/own-endpoints.ts";

export interface NftablesBackendOptions extends HostGuests {
  /** Directory for temporary scripts, the boot script and the outbound service names file. */
  readonly directory: string;
  /** A hosts file in which to keep those names too. Default: none. */
  readonly hostsFile?: string | undefined;
  readonly compile: CompileOptions;
  /** Command that runs nft; default `["nft"]`. */
  readonly nft?: readonly string[];
  /** Whether to end the open connections that a new policy denies. Default: true. */
  readonly cutEstablished?: boolean;
  /** The tracked connections. Default: those of the network namespace in which nft runs. */
  readonly conntrack?: Conntrack;
  /** Returns this host's addresses. Default: those of its interfaces. */
  readonly localAddresses?: () => readonly string[];
  /** Absent if the host serves nothing. */
  readonly ownAddresses?: ReadOwnAddresses | undefined;
  /** Lists the host's accepted sockets, to find those that are older than its rules. Default: none. */
  readonly sockets?: () => Promise<readonly AcceptedSocket[]>;
  /** Learns the addresses of domains. Without it, they keep the addresses that the kernel has. */
  readonly names?: NameLearner | undefined;
  /** Tells when rules expire. Default: the system's clock. */
  readonly clock?: DeadlineClock | undefined;
  /** Logs each of `problems` when it begins. */
  readonly warn?: (message: string) => void;
}
