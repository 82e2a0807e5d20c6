import type { Mutation } from "../simulation/mutations/mutation.ts";

/** A bug in rule evaluation. Only real packets can show one in the nft compiler or the fleet model. */
export interface RuleMutation extends Mutation {
  /** The flags of run.ts that choose the comparison. */
  readonly flags: readonly string[];
}

const DECIDE = "packages/rendered/src/decide/decide.ts";
const COMPILER = "packages/model/policy/src/compile-ruleset.ts";
const NFT_RULES = "packages/host/nftables/src/rules/";
const NFTABLES = "packages/host/host-table/src/table/";
const ADDRESSES = "packages/addresses/src/";
const FLEET = "packages/model/analysis/src/fleet/";

function mutation(
  name: string,
  description: string,
  file: string,
  find: string,
  replace: string,
): RuleMutation {
  return {
    name,
    description,
    patches: [{ file, find, replace }],
    flags: /\/(fleet|guests|guest-tables)\//.test(file)
      ? ["--cluster"]
      : /\/(nftables|host-table)\//.test(file)
        ? ["--kernel"]
        : [],
  };
}

export const MUTATIONS: readonly RuleMutation[] = [
  mutation(
    "decide-tier-order",
    "decide tries the baseline tier first",
    DECIDE,
    "tierRank(a.tier) - tierRank(b.tier)",
    "tierRank(b.tier) - tierRank(a.tier)",
  ),
  mutation(
    "decide-rule-order",
    "decide ignores priority and position",
    DECIDE,
    "a.order - b.order ||",
    "",
  ),
  mutation(
    "decide-ties",
    "an allow rule wins a tie",
    DECIDE,
    "actionRank(a.action) - actionRank(b.action)",
    "actionRank(b.action) - actionRank(a.action)",
  ),
  mutation("decide-pass-denies", "pass denies", DECIDE, "passed |= matched", "passed |= 0n"),
  mutation(
    "decide-pass-stays",
    "pass does not leave its tier",
    DECIDE,
    "passed |= matched",
    "pending |= matched",
  ),
  mutation(
    "decide-protocol",
    "decide ignores the protocol",
    DECIDE,
    "rule.protocol === protocol &&",
    "",
  ),
  mutation(
    "compile-tier-order",
    "baseline rules join the admin tier",
    COMPILER,
    "baseline: RuleTier.BASELINE",
    "baseline: RuleTier.ADMIN",
  ),
  mutation(
    "compile-priority",
    "the compiler ignores priority",
    COMPILER,
    "ORDERS_PER_PRIORITY * priority + position",
    "position",
  ),
  mutation(
    "compile-pass",
    "pass compiles to allow",
    COMPILER,
    "pass: RuleAction.PASS",
    "pass: RuleAction.ALLOW",
  ),
  mutation(
    "compile-closed-out",
    "`outbound` closes nothing",
    COMPILER,
    "compiled.push(CLOSED_OUT)",
    "void 0",
  ),
  mutation(
    "compile-except",
    "`except` is ignored",
    COMPILER,
    "withoutExcept(addressed, context)",
    "addressed",
  ),
  mutation(
    "except-upper-half",
    "`except` also removes higher addresses",
    "packages/model/policy/src/except.ts",
    "subtract(blockOf(block.last, block.length + 1, block.bits), overlapping);",
    "",
  ),
  mutation(
    "compile-icmp-types",
    "ICMP types are ignored",
    "packages/model/policy/src/entry-ports.ts",
    "types.length === 0",
    "true",
  ),
  mutation(
    "engine-closed-in",
    "a closed host reaches the baseline tier",
    "packages/model/engine/src/rules/ruleset.ts",
    "rules.push(closedIn)",
    "void 0",
  ),
  mutation(
    "engine-expired",
    "expiry lifts a denial",
    "packages/model/engine/src/rules/ruleset.ts",
    "action !== RuleAction.ALLOW",
    "false",
  ),
  mutation(
    "nft-tier-order",
    "the tier chains are called in reverse",
    `${NFTABLES}rule-chains.ts`,
    "[...tiers.keys()]",
    "[...tiers.keys()].reverse()",
  ),
  mutation(
    "nft-rule-order",
    "rules are written in the order of their ids",
    `${NFTABLES}policy-rules.ts`,
    ".map(toPolicyRule)",
    ".map(toPolicyRule).sort((a, b) => a.tier - b.tier || (a.id < b.id ? -1 : 1))",
  ),
  mutation("nft-pass-accepts", "pass accepts", `${NFTABLES}rule-chains.ts`, '"return"', '"accept"'),
  mutation(
    "nft-pass-stays",
    "pass does not leave its tier",
    `${NFTABLES}rule-chains.ts`,
    '"return"',
    '"continue"',
  ),
  mutation(
    "nft-except",
    "the small prefixes that `except` leaves are lost",
    `${NFTABLES}rule-chains.ts`,
    "peerCover(peers,",
    "peerCover(peers.filter((peer) => !/.(30|31|126|127)$/.test(peer)),",
  ),
  mutation(
    "nft-protocol",
    "a protocol without ports matches every protocol",
    `${NFT_RULES}protocol-match.ts`,
    "if (number !== undefined) return",
    'if (number !== undefined) return protocol > 1000 ? "" :',
  ),
  mutation(
    "nft-icmp-family",
    "ICMPv6 rules use the types of IPv4",
    `${NFT_RULES}protocol-match.ts`,
    '["icmpv6", icmpv6Types]',
    '["icmpv6", icmpTypes]',
  ),
  mutation(
    "fleet-host-network",
    "a host-network pod is judged by its own rules",
    `${FLEET}fleet-model.ts`,
    "this.records.has(node) ? node : id",
    "id",
  ),
  mutation(
    "fleet-own-host",
    "rules apply between a host and its guests",
    `${FLEET}end-verdict.ts`,
    "source === host &&",
    "false &&",
  ),
  mutation(
    "fleet-target-port",
    "a Service's port is judged instead of its target port",
    `${FLEET}connection-verdict.ts`,
    "      port: target.port,\n",
    "",
  ),
  {
    name: "fleet-zero-weight",
    description: "a split without weight counts as a destination",
    patches: [
      {
        file: "packages/routes/src/splits.ts",
        find: "fallback, port } of split) {",
        replace:
          "fallback, port } of split.map((each) => ({ ...each, weight: each.weight || 1 }))) {",
      },
    ],
    flags: ["--cluster"],
  },
  mutation(
    "guest-to-host",
    "a guest's outbound rules skip traffic to its host",
    "packages/host/guest-tables/src/table/fixed-chains.ts",
    'guestChain("to_host", dispatchRules("outbound", bridges, checks("to_host"), toHost))',
    'guestChain("to_host", [])',
  ),
  mutation(
    "decide-interface",
    "decide ignores interfaces",
    DECIDE,
    "!coversInterface(rule, traffic.interface)",
    "false",
  ),
  mutation(
    "interface-prefix",
    "an interface's name matches longer names",
    `${ADDRESSES}interface-names.ts`,
    "name === pattern",
    "name.startsWith(pattern)",
  ),
  mutation(
    "domain-apex",
    "a wildcard matches its parent domain",
    `${ADDRESSES}domain-names.ts`,
    "name.endsWith(pattern.slice(1))",
    "name.endsWith(pattern.slice(2))",
  ),
  mutation(
    "domain-suffix",
    "an exact name matches its subdomains",
    `${ADDRESSES}domain-names.ts`,
    "name === pattern",
    "name.endsWith(pattern)",
  ),
  mutation(
    "compile-plain-interface",
    "a rule by interface is rendered as a plain rule",
    COMPILER,
    "interfaces === undefined &&",
    "",
  ),
  mutation(
    "compile-domain-peers",
    "a domain replaces the rule's other peers",
    COMPILER,
    "({ domain }) => domain === undefined",
    "() => false",
  ),
  {
    name: "nft-interface",
    description: "IPv6 rules match on every interface",
    // The rule checks the interface of a connection's first packet, and other chains check each packet.
    patches: [
      {
        file: `${NFTABLES}policy-rules.ts`,
        find: 'through("iifname", of("ip6"))',
        replace: 'of("ip6")',
      },
      {
        file: `${NFTABLES}compile.ts`,
        find: "bindsConnections = layout.hasInterfaces",
        replace: "bindsConnections = false",
      },
    ],
    flags: ["--kernel"],
  },
  mutation(
    "nft-domains",
    "only a rule's first domain is matched",
    `${NFTABLES}rule-chains.ts`,
    "...rule.nameSets",
    "...rule.nameSets.slice(0, 2)",
  ),
  mutation(
    "explain-guest-interface",
    "explain lets an interface match for a guest",
    "packages/model/analysis/src/explain/explain-connection.ts",
    "local.workload.host === undefined ? arrival : undefined",
    "arrival",
  ),
  mutation(
    "matrix-name",
    "a name's column ignores the rules by domain",
    "packages/model/analysis/src/connections/connection-matrix.ts",
    "reach.outOf(at, name)",
    "reach.outOf(at)",
  ),
];
