import type { NameLearner } from "@ringwall/domain-names";
import type { ReadHostFile } from "@ringwall/host-network";
import type { ReadOwnAddresses } from "@ringwall/host-table";
import type { AlwaysAccept, Conntrack } from "@ringwall/nftables";
import type { DeadlineClock } from "@ringwall/rendered";
import type { Sender } from "../first-packets/first-packets.ts";

export interface NftablesGuestBackendOptions {
  /** The agent's state directory, for the boot rules. Temporary scripts go into a directory below it. */
  readonly directory: string;
  /** Command that runs nft; default `["nft"]`. */
  readonly nft?: readonly string[];
  /** The tracked connections. Default: those of the network namespace in which nft runs. */
  readonly conntrack?: Conntrack;
  /** Whether to end the open connections that a new policy denies. Default: true. */
  readonly cutEstablished?: boolean;
  /** Returns this host's addresses. Default: those of its interfaces. */
  readonly localAddresses?: () => readonly string[];
  /** Log rate limit for denied packets, per second. Default: 1. 0 disables logging. */
  readonly logPerSecond?: number;
  /** Reads /proc. Default: those of this process's network namespace. */
  readonly readHostFile?: ReadHostFile;
  /** Absent if the host serves nothing. */
  readonly ownAddresses?: ReadOwnAddresses | undefined;
  /** Returns the TCP ports on which this agent reaches NATS. */
  readonly natsPorts?: () => readonly number[];
  /** The host's ports that stay open. Default: none. */
  readonly alwaysAccept?: readonly AlwaysAccept[];
  /** The Kubernetes namespace in which Ringwall runs. */
  readonly ownNamespace?: string | undefined;
  /** Learns the addresses of domains. Without it, they keep the addresses that the kernel has. */
  readonly names?: NameLearner | undefined;
  /** The guests that skip the source checks, as the result of `parseAnySource`. Default: none. */
  readonly anySource?: readonly string[];
  /** The result of `parseRoutedPool`. Default: none. */
  readonly routedPool?: readonly string[];
  /** See `FirstPacketsOptions.unlisted`. */
  readonly unlisted?: (sender: Sender) => void;
  /** Tells when rules expire. Default: the system's clock. */
  readonly clock?: DeadlineClock | undefined;
  /** Reports a problem that does not stop an install. */
  readonly warn?: (message: string) => void;
}
