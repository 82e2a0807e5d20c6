import type { AgentTraffic, AlwaysAccept } from "@ringwall/nftables";
import type { ProtocolPorts } from "@ringwall/wire";
import type { EngineNetworks } from "../direct/engine-networks.ts";

/** The settings that follow the host's resolvers and its SSH server. */
export type Exemptions = Required<
  Pick<CompileOptions, "alwaysSend" | "fallback" | "formerFallback" | "fallbackSend">
>;

/** The host's own settings, which shape the script together with the policy. */
export interface CompileOptions {
  /** Inbound traffic that is accepted under any policy, to prevent a lockout. Default: none. */
  readonly alwaysAccept?: readonly AlwaysAccept[];
  /** Outbound traffic that any process may send under any policy. Default: DNS. */
  readonly alwaysSend?: readonly AlwaysAccept[];
  /** Inbound ports that are open after all rules, unless an allow rule lists them. Default: none. */
  readonly fallback?: readonly ProtocolPorts[];
  /** Ports that were a fallback. Only a deny rule ends the sessions that they still have. Default: none. */
  readonly formerFallback?: readonly ProtocolPorts[];
  /** Outbound traffic that only the admin tier can deny. Default: none. */
  readonly fallbackSend?: readonly ProtocolPorts[];
  /** The agent's own connections, which outbound rules never deny. Default: none. */
  readonly agent?: AgentTraffic;
  /** True if the agent enforces guests. The policy then leaves traffic to them and through Services alone. */
  readonly hasGuests?: boolean;
  /** True if the policy admits containers. The compiler sets it, together with `hasGuests`. */
  readonly hasContainers?: boolean;
  /** True on a Kubernetes node, where a quarantine spares the way to NATS inside tunnels. */
  readonly isNode?: boolean;
  /** The canonical addresses that the host reports, if it was told which. Default: all of its own. */
  readonly addresses?: readonly string[];
  /** The addresses at which the host can be an endpoint. Absent if it serves nothing. */
  readonly ownAddresses?: readonly string[];
  /** What the agent has seen of the containers' networks. Default: nothing. */
  readonly engineNetworks?: EngineNetworks;
  /** The prefixes of `--routed`, whose containers other machines may call directly. Default: none. */
  readonly routedPool?: readonly string[];
  /** Log rate limit for packets that no rule allows, per second. Default: 1. 0 disables logging. */
  readonly logPerSecond?: number;
}
