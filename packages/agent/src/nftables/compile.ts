import { BODY_CHAIN, type Chain, fullScript, type Ruleset } from "@ringwall/nftables";
import { bodyDigest, type Canonical } from "@ringwall/rendered";
import {
  type EnforcementMode,
  memoize,
  RuleAction,
  RuleDirection,
  type WorkloadPolicy,
} from "@ringwall/wire";
import type { CompileOptions } from "./compile-options.ts";
import { INBOUND_FLOW_SETS, inputChains } from "./input-chains.ts";
import { OUTBOUND_FLOW_SETS, outputChains } from "./output-chains.ts";
import { policyRules } from "./policy-rules.ts";
import { compileOutbound } from "./routes.ts";
import { compileRuleChains, type Layout, type PreviousCompilation } from "./rule-chains.ts";

export type { AlwaysAccept } from "@ringwall/nftables";
export type { CompileOptions };

const ALL_FLOW_SETS = [...INBOUND_FLOW_SETS, ...OUTBOUND_FLOW_SETS];

const routesOf = memoize(compileOutbound);
const fixedChainCache = memoize((_: CompileOptions) => new Map<string, readonly Chain[]>());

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
  const { orderedRules } = policy;
  const layout = {
    hasInboundTiers: orderedRules.some((rule) => rule.direction === RuleDirection.INBOUND),
    hasOutbound: orderedRules.some((rule) => rule.direction === RuleDirection.OUTBOUND),
    hasDenyOrPass: orderedRules.some((rule) => rule.action !== RuleAction.ALLOW),
  };
  const compiled = compileRuleChains(policyRules(policy), layout, former);
  const routes = routesOf(policy.outboundRoutes);
  const body = bodyDigest(policy);
  return {
    body,
    addressSets: [...compiled.addressSets, ...routes.addressSets],
    flowSets: layout.hasOutbound ? ALL_FLOW_SETS : INBOUND_FLOW_SETS,
    chains: [
      { name: `${BODY_CHAIN}${body}`, hook: "", rules: [] },
      ...compiled.chains,
      ...fixedChains(policy.mode, layout, options),
      ...routes.chains,
    ],
    hasDenyOrPass: layout.hasDenyOrPass,
    rules: compiled.rules,
    ruleIds: compiled.ruleIds,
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

/** Returns the chains around the policy's rules. They depend only on the arguments. */
function fixedChains(
  mode: EnforcementMode,
  { hasInboundTiers, hasOutbound }: Layout,
  options: CompileOptions,
): readonly Chain[] {
  const known = fixedChainCache(options);
  const key = `${mode} ${hasInboundTiers} ${hasOutbound}`;
  const chains = known.get(key) ?? [
    ...inputChains(mode, options, hasInboundTiers),
    ...(hasOutbound ? outputChains(mode, options) : []),
  ];
  known.set(key, chains);
  return chains;
}
