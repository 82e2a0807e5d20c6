/** The fixed chains around the inbound rules, for the host's own ports and for published ones. */

import {
  ADDRESSED_CHAIN,
  ADDRESSED_HERE,
  ALLOW_CHAIN,
  ALLOW_PUBLISHED_CHAIN,
  baselineRules,
  type Chain,
  CUT_SETS,
  DENIED_SETS,
  DIALLED_PORT,
  dialledAlwaysAcceptRules,
  EVALUATED_CONNECTION_RULES,
  FAMILIES,
  type FlowSet,
  INPUT_CHAIN,
  L4,
  MODE_COMMENTS,
  PATHS,
  PORT_L4,
  REDIRECTED_HERE,
  SET_EVALUATED_LABEL,
} from "@ringwall/nftables";
import type { EnforcementMode } from "@ringwall/wire";
import type { CompileOptions } from "./compile-options.ts";
import {
  declareDeniedSets,
  deniedSetsOf,
  logRules,
  modeRule,
  NFPROTO,
  recordRules,
} from "./denial-rules.ts";

/** Chain that evaluates a locally redirected connection by the port that the caller dialled. */
const REDIRECTED_CHAIN = "redirected";

/** The sets of denied and cut inbound flows. */
export const INBOUND_FLOW_SETS: readonly FlowSet[] = [
  ...declareDeniedSets(DENIED_SETS, "saddr"),
  ...FAMILIES.map((family) => ({
    name: CUT_SETS[family],
    declaration: `set ${CUT_SETS[family]} { typeof ${family} saddr . meta l4proto . th sport . th dport; }`,
    holdsDenied: false,
  })),
];

/**
 * Returns the fixed inbound chains. `hasTiers` is true for a policy with ordered inbound rules. Only
 * the rule for denied packets depends on the mode. It is the last rule of the input chain.
 */
export function inputChains(
  mode: EnforcementMode,
  options: CompileOptions,
  hasTiers: boolean,
): readonly Chain[] {
  const { alwaysAccept = [], logPerSecond } = options;
  const withPorts = hasTiers ? Object.values(PORT_L4) : [L4.tcp, L4.udp];
  const log = logRules("not allowed", logPerSecond);
  const last = modeRule(mode, MODE_COMMENTS, SET_EVALUATED_LABEL);
  const denial = [
    ...recordRules(DENIED_SETS, "saddr", withPorts),
    ...log,
    `meta l4proto != { ${Object.values(L4).join(", ")} } counter comment "other protocols"`,
    last,
  ];
  const publishedDenial = [...recordPublishedRules(withPorts, hasTiers), ...log, last];
  const dialledAlwaysAccept = dialledAlwaysAcceptRules(alwaysAccept);
  const dialledRules = [
    ...dialledAlwaysAccept,
    jump(hasTiers ? PATHS.published.rules : ALLOW_PUBLISHED_CHAIN),
  ];
  const redirected = `${REDIRECTED_HERE} jump ${REDIRECTED_CHAIN} comment "redirected"`;
  const [loopback = "", ...baseline] = baselineRules(alwaysAccept);
  return [
    ...(hasTiers
      ? [chain(PATHS.input.denied, denial), chain(PATHS.published.denied, publishedDenial)]
      : []),
    // Tiers match the dialled port themselves, and always-accept ports must precede their denials.
    chain(REDIRECTED_CHAIN, hasTiers ? dialledAlwaysAccept : dialledRules),
    {
      name: INPUT_CHAIN,
      hook: "type filter hook input priority filter; policy accept;",
      rules: [
        loopback,
        ...FAMILIES.map(
          (family) =>
            `ct state established ${family} saddr . meta l4proto . th sport . th dport @${CUT_SETS[family]} counter drop comment "cut off"`,
        ),
        ...baseline,
        ...(hasTiers ? [redirected, jump(PATHS.input.rules)] : [jump(ALLOW_CHAIN), redirected]),
        ...denial,
      ],
    },
    ADDRESSED_CHAIN,
    chain("published", [...EVALUATED_CONNECTION_RULES, ...dialledRules, ...publishedDenial]),
    forwardChain(withPorts),
  ];
}

/** Builds the base chain for ports that the host publishes for containers or other machines. */
function forwardChain(withPorts: readonly number[]): Chain {
  return {
    name: "forward",
    hook: "type filter hook forward priority filter; policy accept;",
    rules: [
      ...FAMILIES.flatMap((family) =>
        withPorts.map(
          (protocol) =>
            `ct state established ct status dnat meta l4proto ${protocol} ${family} saddr . meta l4proto . th sport . ${DIALLED_PORT} @${CUT_SETS[family]} counter drop comment "cut off"`,
        ),
      ),
      `ct direction original ${ADDRESSED_HERE} jump published comment "published"`,
    ],
  };
}

/** Returns the rules that record a denied connection to a published port, by the dialled port. */
function recordPublishedRules(withPorts: readonly number[], recordsOthers: boolean): string[] {
  return FAMILIES.flatMap((family) => {
    const { ports, other } = deniedSetsOf(DENIED_SETS, family);
    const match = `meta nfproto ${NFPROTO[family]} meta l4proto`;
    const others = `${match} != { ${withPorts.join(", ")} } update @${other} { ${family} saddr . meta l4proto } comment "note others"`;
    return [
      ...withPorts.map(
        (protocol) =>
          `${match} ${protocol} update @${ports} { ${family} saddr . meta l4proto . ${DIALLED_PORT} } comment "note ports"`,
      ),
      ...(recordsOthers ? [others] : []),
    ];
  });
}

function chain(name: string, rules: readonly string[]): Chain {
  return { name, hook: "", rules };
}

function jump(name: string): string {
  return `jump ${name} comment "rules"`;
}
