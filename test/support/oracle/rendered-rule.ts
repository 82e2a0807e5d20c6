import type { Protocol, RuleAction, RuleDirection, RuleTier } from "@ringwall/wire";
import type { Ports } from "./protocols.ts";

/** A rendered rule. */
export interface OracleRule {
  readonly id: string;
  readonly protocol: Protocol;
  readonly ports: readonly Ports[];
  readonly peerCidrs: readonly string[];
  /** The other fields of an `OrderedRule`. Undefined for a rule of `inbound_rules`. */
  readonly ordered: OracleOrdering | undefined;
  /** Set for a quarantine's rule. */
  readonly isQuarantine?: true;
  /** Set for the marker that lists an allow rule's expired peers. */
  readonly isExpiredPeers?: true;
}

/** The fields of an `OrderedRule` other than its match. */
export interface OracleOrdering {
  readonly direction: RuleDirection;
  readonly action: RuleAction;
  readonly tier: RuleTier;
  readonly order: number;
  readonly icmpTypes: number[];
  readonly icmpv6Types: number[];
  readonly interfaces: string[];
  readonly domains: string[];
  readonly expiresUnixS: number;
}
