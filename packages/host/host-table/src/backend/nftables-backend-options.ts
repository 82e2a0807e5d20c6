import type { NameLearner } from "@ringwall/domain-names";
import type { AcceptedSocket } from "@ringwall/flow-recorder";
import type { Conntrack } from "@ringwall/nftables";
import type { CompileOptions } from "../table/compile-options.ts";
import type { ReadOwnAddresses } from "../table/own-endpoints.ts";
import type { OwnHostCalls } from "./own-host-calls.ts";

export interface NftablesBackendOptions {
  /** Directory for temporary scripts, the boot script and the outbound service names file. */
  readonly directory: string;
  /** A hosts file in which to keep those names too. Default: none. */
  readonly hostsFile?: string | undefined;
  readonly compile: CompileOptions;
  /** Command that runs nft; default `["nft"]`. */
  readonly nft?: readonly string[];
  /** Whether to cut off established flows that a new policy does not allow. Default: false. */
  readonly cutEstablished?: boolean;
  /** The tracked connections. Default: those of the network namespace in which nft runs. */
  readonly conntrack?: Conntrack;
  /** Returns this host's addresses. Default: those of its interfaces. */
  readonly localAddresses?: () => readonly string[];
  /** Returns the addresses of this host's guests. Default: none. */
  readonly guestAddresses?: (() => Iterable<string>) | undefined;
  /** Absent if the host serves nothing. */
  readonly ownAddresses?: ReadOwnAddresses | undefined;
  /** Returns what knows the guests' routed calls to this host, if it has guests. */
  readonly ownHostCalls?: (() => OwnHostCalls | undefined) | undefined;
  /** Returns the listening TCP ports. Default: those of this network namespace. */
  readonly listening?: () => Promise<ReadonlySet<number>>;
  /** Lists the host's sockets, to end those that were opened while it had no rules. Default: none. */
  readonly sockets?: () => Promise<readonly AcceptedSocket[]>;
  /** Learns the addresses of domains. Without it, they keep the addresses that the kernel has. */
  readonly names?: NameLearner | undefined;
  /** Logs each of `problems` when it begins. */
  readonly warn?: (message: string) => void;
}
