import { join } from "node:path";
import { AgentError } from "@ringwall/basics";
import type { NameLearner } from "@ringwall/domain-names";
import { acceptedSockets } from "@ringwall/host-network";
import type { AgentTraffic, AlwaysAccept } from "@ringwall/nftables";
import type { CompileOptions } from "../table/compile-options.ts";
import type { EnforcementBackend } from "./backend.ts";
import { FileBackend, SCRIPT_FILE } from "./file-backend.ts";
import type { NftChecker } from "./nft-check.ts";
import { NftablesBackend } from "./nftables-backend.ts";
import type { NftablesBackendOptions } from "./nftables-backend-options.ts";

/** Names of the backends that a process can be started with. */
export const BACKENDS = ["nftables", "file"] as const;

/** Options and dependencies of `createBackend`. */
export interface BackendDeps
  extends Pick<
      NftablesBackendOptions,
      "ownAddresses" | "ownHostCalls" | "exemptCalls" | "engines" | "clock"
    >,
    Pick<CompileOptions, "fallback" | "formerFallback" | "fallbackSend"> {
  /** The workload's state directory. */
  readonly stateDir: string;
  readonly alwaysAccept: readonly AlwaysAccept[];
  /** Outbound traffic that any process may send under any policy. Default: DNS. */
  readonly alwaysSend?: readonly AlwaysAccept[];
  /** The agent's own connections, which outbound rules never deny. Default: none. */
  readonly agent?: AgentTraffic;
  /** True if the agent enforces guests. Outbound rules then never deny traffic to them. */
  readonly hasGuests?: boolean;
  /** Returns the addresses of those guests. */
  readonly guestAddresses?: () => Iterable<string>;
  /** True on a Kubernetes node, where a quarantine spares the way to NATS inside tunnels. */
  readonly isNode?: boolean;
  /** The canonical addresses that the host reports, if it was told which. */
  readonly addresses?: readonly string[];
  /** A hosts file in which the nftables backend keeps the names of outbound services. */
  readonly hostsFile?: string;
  /** Checks scripts with the host's nft, for the file backend. */
  readonly checker: NftChecker;
  /** The nft binary, for the nftables backend. */
  readonly nft: string;
  /** Log rate limit for packets that no rule allows, per second. 0 disables logging. */
  readonly logPerSecond: number;
  /** Whether the nftables backend ends the open connections that a new policy denies. */
  readonly cutEstablished: boolean;
  /** Learns the addresses of domains. Without it, they keep the addresses that the kernel has. */
  readonly names?: NameLearner | undefined;
  /** Reports a problem that does not stop an install. */
  readonly warn?: (message: string) => void;
}

/** Creates a backend by name. Throws AgentError `option-invalid` for an unknown name. */
export function createBackend(name: string, deps: BackendDeps): EnforcementBackend {
  const { stateDir, alwaysAccept, alwaysSend, agent, hasGuests, logPerSecond } = deps;
  const compile = {
    alwaysAccept,
    logPerSecond,
    ...(alwaysSend && { alwaysSend }),
    ...(deps.fallback && { fallback: deps.fallback }),
    ...(deps.formerFallback && { formerFallback: deps.formerFallback }),
    ...(deps.fallbackSend && { fallbackSend: deps.fallbackSend }),
    ...(agent && { agent }),
    ...(hasGuests && { hasGuests }),
    ...(deps.isNode && { isNode: true }),
    ...(deps.engines && { routedPool: deps.engines.pool }),
    ...(deps.addresses && { addresses: deps.addresses }),
  };
  switch (name) {
    case "nftables":
      return new NftablesBackend({
        directory: stateDir,
        hostsFile: deps.hostsFile,
        compile,
        nft: [deps.nft],
        names: deps.names,
        guestAddresses: deps.guestAddresses,
        ownAddresses: deps.ownAddresses,
        ownHostCalls: deps.ownHostCalls,
        exemptCalls: deps.exemptCalls,
        engines: deps.engines,
        clock: deps.clock,
        cutEstablished: deps.cutEstablished,
        sockets: acceptedSockets,
        ...(deps.warn && { warn: deps.warn }),
      });
    case "file":
      return new FileBackend({
        path: join(stateDir, SCRIPT_FILE),
        compile,
        checker: deps.checker,
        clock: deps.clock,
      });
    default:
      throw new AgentError(
        "option-invalid",
        `unknown backend "${name}"; use one of: ${BACKENDS.join(", ")}`,
      );
  }
}
