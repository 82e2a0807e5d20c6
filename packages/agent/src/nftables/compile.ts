import { bodyDigest, type Canonical } from "@ringwall/rendered";
import { EnforcementMode, type WorkloadPolicy } from "@ringwall/wire";
import { type AlwaysAccept, baselineRules } from "./baseline.ts";
import {
  ADDRESSED_CHAIN,
  ADDRESSED_HERE,
  EVALUATED_CONNECTION_RULES,
  REDIRECTED_HERE,
  SET_EVALUATED_LABEL,
} from "./conntrack-labels.ts";
import { compileInbound, type PreviousCompilation } from "./inbound.ts";
import { checkPort, inexpressible } from "./inexpressible.ts";
import { L4 } from "./l4-protocol.ts";
import { memoize } from "./memoize.ts";
import { compileOutbound } from "./outbound.ts";
import { DIALLED_PORT } from "./published.ts";
import {
  ALLOW_CHAIN,
  ALLOW_PUBLISHED_CHAIN,
  BODY_CHAIN,
  type Chain,
  CUT_SETS,
  DENIED_SETS,
  INPUT_CHAIN,
  MODE_COMMENTS,
  type Ruleset,
} from "./ruleset.ts";
import { fullScript } from "./script.ts";

export type { AlwaysAccept } from "./baseline.ts";

export interface CompileOptions {
  /** Inbound ports that stay open under any policy, to prevent a lockout. Default: none. */
  readonly alwaysAccept?: readonly AlwaysAccept[];
  /** Log rate limit for packets that no rule allows, per second. Default: 1. 0 disables logging. */
  readonly logPerSecond?: number;
}

const LOG_PER_SECOND = 1;
const LOG_BURST = 5;
/** Capacity of each set of denied flows. An entry expires an hour after its last packet. */
const DENIED_SIZE = 4096;
/** Chain that evaluates a locally redirected connection by the port that the caller dialled. */
const REDIRECTED_CHAIN = "redirected";

const FLOW_SETS = [...deniedSets(), ...cutSets()];

const outboundOf = memoize(compileOutbound);
const chainsByMode = memoize((_: CompileOptions) => new Map<EnforcementMode, readonly Chain[]>());

/**
 * Compiles a policy. If `former` is given, surviving rules keep their set names. Throws AgentError
 * `policy-not-expressible` for a mode, peer, port, protocol or endpoint that can't be written as a
 * rule. Every policy value is parsed or sanitized before it reaches a script, which prevents
 * injection.
 */
export function compileRuleset(
  policy: Canonical<WorkloadPolicy>,
  options: CompileOptions,
  former?: PreviousCompilation,
): Ruleset {
  const inbound = compileInbound(policy.inboundRules, former);
  const outbound = outboundOf(policy.outboundRoutes);
  const body = bodyDigest(policy);
  return {
    body,
    addressSets: [...inbound.addressSets, ...outbound.addressSets],
    flowSets: FLOW_SETS,
    chains: [
      { name: `${BODY_CHAIN}${body}`, hook: "", rules: [] },
      ...inbound.chains,
      ...chainsOfMode(policy.mode, options),
      ...outbound.chains,
    ],
    allowed: inbound.allowed,
    ruleIds: inbound.ruleIds,
  };
}

/**
 * Returns the nft script that applies a policy by replacing the table `inet ringwall` in one
 * transaction. Throws the same errors as `compileRuleset`.
 */
export function compileNftables(
  policy: Canonical<WorkloadPolicy>,
  options: CompileOptions,
): string {
  return fullScript(compileRuleset(policy, options));
}

/** Returns the fixed chains around the allow rules. They depend only on mode and options. */
function chainsOfMode(mode: EnforcementMode, options: CompileOptions): readonly Chain[] {
  const known = chainsByMode(options);
  const chains = known.get(mode) ?? [
    redirectedChain(options),
    inputChain(mode, options),
    ...publishedChains(mode, options),
  ];
  known.set(mode, chains);
  return chains;
}

/** Builds the input base chain. Only its last rule depends on the mode. */
function inputChain(mode: EnforcementMode, options: CompileOptions): Chain {
  const [loopback = "", ...baseline] = baselineRules(options.alwaysAccept ?? []);
  return {
    name: INPUT_CHAIN,
    hook: "type filter hook input priority filter; policy accept;",
    rules: [
      loopback,
      ...(["ip", "ip6"] as const).map(
        (family) =>
          `ct state established ${family} saddr . meta l4proto . th sport . th dport @${CUT_SETS[family]} counter drop comment "cut off"`,
      ),
      ...baseline,
      `jump ${ALLOW_CHAIN} comment "rules"`,
      `${REDIRECTED_HERE} jump ${REDIRECTED_CHAIN} comment "redirected"`,
      ...recordDeniedRules("ipv4", "ip", DENIED_SETS.ports4, DENIED_SETS.other4),
      ...recordDeniedRules("ipv6", "ip6", DENIED_SETS.ports6, DENIED_SETS.other6),
      ...logRules(options),
      `meta l4proto != { ${Object.values(L4).join(", ")} } counter comment "other protocols"`,
      lastRule(mode),
    ],
  };
}

/**
 * Builds the chain that re-evaluates a redirected connection by its dialled port, after the input
 * chain has tried the delivered port. Packets that it does not accept return to the input chain.
 */
function redirectedChain(options: CompileOptions): Chain {
  return { name: REDIRECTED_CHAIN, hook: "", rules: dialledPortRules(options) };
}

/** Accepts a connection if its dialled port is an always-accept port or a rule allows that port. */
function dialledPortRules({ alwaysAccept = [] }: CompileOptions): string[] {
  return [
    ...alwaysAccept.map(
      ({ protocol, port }) =>
        `meta l4proto ${L4[protocol]} ${DIALLED_PORT} ${checkPort(port)} counter accept comment "baseline: always accept"`,
    ),
    `jump ${ALLOW_PUBLISHED_CHAIN} comment "rules"`,
  ];
}

/** The chains for ports that the host publishes for containers or other machines. */
function publishedChains(mode: EnforcementMode, options: CompileOptions): Chain[] {
  const each = (write: (family: "ip" | "ip6", protocol: "tcp" | "udp") => string) =>
    (["ip", "ip6"] as const).flatMap((family) =>
      (["tcp", "udp"] as const).map((protocol) => write(family, protocol)),
    );
  const nfproto = { ip: "ipv4", ip6: "ipv6" };
  const noted = { ip: DENIED_SETS.ports4, ip6: DENIED_SETS.ports6 };
  return [
    ADDRESSED_CHAIN,
    {
      name: "published",
      hook: "",
      rules: [
        ...EVALUATED_CONNECTION_RULES,
        ...dialledPortRules(options),
        ...each(
          (family, protocol) =>
            `meta nfproto ${nfproto[family]} meta l4proto ${L4[protocol]} update @${noted[family]} { ${family} saddr . meta l4proto . ${DIALLED_PORT} } comment "note ports"`,
        ),
        ...logRules(options),
        lastRule(mode),
      ],
    },
    {
      name: "forward",
      hook: "type filter hook forward priority filter; policy accept;",
      rules: [
        ...each(
          (family, protocol) =>
            `ct state established ct status dnat meta l4proto ${L4[protocol]} ${family} saddr . meta l4proto . th sport . ${DIALLED_PORT} @${CUT_SETS[family]} counter drop comment "cut off"`,
        ),
        `ct direction original ${ADDRESSED_HERE} jump published comment "published"`,
      ],
    },
  ];
}

/**
 * Returns the rules that record the source of packets that no rule allows. When a set is full,
 * packets still continue to the next rule.
 */
function recordDeniedRules(
  nfproto: string,
  family: string,
  ports: string,
  other: string,
): string[] {
  return [
    `meta nfproto ${nfproto} meta l4proto { ${L4.tcp}, ${L4.udp} } update @${ports} { ${family} saddr . meta l4proto . th dport } comment "note ports"`,
    `meta nfproto ${nfproto} meta l4proto != { ${L4.tcp}, ${L4.udp} } update @${other} { ${family} saddr . meta l4proto } comment "note others"`,
  ];
}

function logRules({ logPerSecond: logged = LOG_PER_SECOND }: CompileOptions): string[] {
  return logged === 0
    ? []
    : [
        `limit rate ${logged}/second burst ${LOG_BURST} packets log prefix "ringwall: not allowed " comment "log"`,
      ];
}

function deniedSets(): string[] {
  const declare = (name: string, fields: string) =>
    `set ${name} { typeof ${fields}; size ${DENIED_SIZE}; flags dynamic,timeout; timeout 1h; counter; }`;
  return [
    declare(DENIED_SETS.ports4, "ip saddr . meta l4proto . th dport"),
    declare(DENIED_SETS.other4, "ip saddr . meta l4proto"),
    declare(DENIED_SETS.ports6, "ip6 saddr . meta l4proto . th dport"),
    declare(DENIED_SETS.other6, "ip6 saddr . meta l4proto"),
  ];
}

function cutSets(): string[] {
  return (["ip", "ip6"] as const).map(
    (family) =>
      `set ${CUT_SETS[family]} { typeof ${family} saddr . meta l4proto . th sport . th dport; }`,
  );
}

/**
 * Returns the final rule, which handles packets that no rule allows. The non-enforcing modes also
 * label the connection as evaluated, so one that predates this table counts as admitted. That needs
 * room for labels in its conntrack entry, which entries created before any label rule was loaded
 * lack.
 *
 * No mode sets the packet mark or the conntrack mark: VPNs, policy routing and other firewalls
 * depend on both.
 */
function lastRule(mode: EnforcementMode): string {
  switch (mode) {
    case EnforcementMode.ENFORCED:
      return `counter drop comment "${MODE_COMMENTS.enforced}"`;
    case EnforcementMode.SIMULATION:
      return `${SET_EVALUATED_LABEL} counter accept comment "${MODE_COMMENTS.simulation}"`;
    case EnforcementMode.VISIBILITY:
      return `${SET_EVALUATED_LABEL} counter accept comment "${MODE_COMMENTS.visibility}"`;
    default:
      // Fail closed: a missing or unknown mode must not open the host.
      throw inexpressible(`mode ${String(mode)} is not known to this agent`);
  }
}
