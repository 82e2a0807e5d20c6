import { create, toBinary } from "@bufbuild/protobuf";
import { type EnforcementMode, WorkloadPolicySchema } from "@ringwall/wire";
import type { OracleRule } from "./rendered-rule.ts";
import type { OracleRoute } from "./routes.ts";

/** Size limits of one policy. */
const MOST = {
  rulesPerPolicy: 8_192,
  peersPerRule: 65_536,
  peersPerPolicy: 2_000_000,
  domainsPerPolicy: 1_024,
  policyBytes: 32 * 1024 * 1024,
};
/** Upper bound on the encoded size of one peer or endpoint. */
const TEXT_BYTES = 100;

/** A limit that a policy exceeds. */
export interface ExceededLimit {
  readonly limit: keyof typeof MOST;
  readonly actual: number;
  readonly allowed: number;
}

/** Returns the first limit that the policy exceeds, or undefined. Quarantines, expired peers and followed routes do not count. */
export function refusalOf(
  mode: EnforcementMode,
  all: readonly OracleRule[],
  routes: readonly OracleRoute[],
): ExceededLimit | undefined {
  const rules = all.filter(({ isQuarantine, isExpiredPeers }) => !isQuarantine && !isExpiredPeers);
  const counts = rules.map(({ peerCidrs }) => peerCidrs.length);
  const total = counts.reduce((sum, count) => sum + count, 0);
  const endpoints = routes
    .flatMap(({ splits }) => splits)
    .reduce((sum, split) => sum + split.endpoints.length, 0);
  return (
    above("rulesPerPolicy", rules.length) ??
    above("peersPerRule", counts.find((count) => count > MOST.peersPerRule) ?? 0) ??
    above("peersPerPolicy", total) ??
    above(
      "domainsPerPolicy",
      new Set(rules.flatMap(({ ordered }) => ordered?.domains ?? [])).size,
    ) ??
    ((total + endpoints) * TEXT_BYTES > MOST.policyBytes
      ? above("policyBytes", policyBytes(mode, rules, routes.flatMap(withoutFollowed)))
      : undefined)
  );
}

function withoutFollowed(route: OracleRoute): OracleRoute[] {
  const { outbound, v4, v6 } = route;
  const splits = route.splits.filter(({ port }) => port === undefined);
  if (splits.length === route.splits.length) return [route];
  return splits.length === 0 ? [] : [{ outbound, provenance: "", v4, v6, splits }];
}

function above(limit: keyof typeof MOST, actual: number): ExceededLimit | undefined {
  return actual > MOST[limit] ? { limit, actual, allowed: MOST[limit] } : undefined;
}

function policyBytes(
  mode: EnforcementMode,
  rules: readonly OracleRule[],
  routes: readonly OracleRoute[],
): number {
  const match = ({ id, protocol, ports, peerCidrs }: OracleRule) => ({
    ruleId: id,
    protocol,
    ports: ports.map((range) => ({ ...range })),
    peerCidrs: [...peerCidrs],
  });
  const inboundRules = rules.flatMap((rule) => (rule.ordered ? [] : match(rule)));
  const orderedRules = rules.flatMap((rule) =>
    rule.ordered ? { match: match(rule), ...rule.ordered } : [],
  );
  const outboundRoutes = routes.map(({ outbound, provenance, v4, v6, splits, ...options }) => ({
    ...options,
    outbound,
    route: provenance,
    virtualAddressV4: v4,
    virtualAddressV6: v6,
    splits: splits.map(({ endpoints, ...rest }) => ({ ...rest, endpoints: [...endpoints] })),
  }));
  const policy = create(WorkloadPolicySchema, { mode, inboundRules, outboundRoutes, orderedRules });
  return toBinary(WorkloadPolicySchema, policy).length;
}
