/** What a table tells the `ConnectionEnder` about its rules. */
import type { AlwaysAccept, Connection, Direction } from "@ringwall/nftables";
import type { ProtocolPorts, WorkloadPolicy } from "@ringwall/wire";

/** A connection by its real ends, with the labels of its conntrack entry. */
export interface TrackedConnection extends Connection {
  readonly labels: number;
}

/** One workload's rules for one direction. Connections that share the object are evaluated together. */
export interface Filter {
  readonly workload: "host" | "guest";
  readonly direction: Direction;
  /** It is enforced. */
  readonly policy: WorkloadPolicy;
  /** True if the workload is closed for want of its policy. That denies no connection that is open. */
  readonly isStandIn?: boolean;
  /** True for the host's inbound rules as they apply to direct calls. */
  readonly isDirect?: boolean;
  /** The traffic that no rule denies. */
  readonly exempt: readonly AlwaysAccept[];
  /** The traffic that no rule denies to the agent's user. */
  readonly agentTraffic?: readonly AlwaysAccept[];
  readonly fallback?: readonly ProtocolPorts[];
  /** The traffic, besides `exempt`, that a quarantine does not cut. */
  readonly spared: readonly AlwaysAccept[];
}

/** A filter that a connection must pass. */
export interface Check {
  readonly filter: Filter;
  /** The port that the rules see. */
  readonly port: number;
  /** A second port by which they match, if this host has redirected the connection. */
  readonly dialledPort?: number | undefined;
  /** True if a container's own rules decide after the host's admin tier. */
  readonly isLeftToGuest?: boolean;
  /** Set if failing it means only that the kernel must track the connection again to see that it is allowed. */
  readonly needsNewEntry?: true;
}

/** Returns the checks of a connection: none, or one for each end that the table filters. */
export type Checker = (connection: TrackedConnection) => readonly Check[];

/** The rules of one table, as they apply to open connections. */
export interface ConnectionRules {
  /** False if the table can deny nothing. */
  readonly isEnforcing: boolean;
  /** `local` has the addresses that the host has now. */
  checker(local: ReadonlySet<string>): Checker;
}
