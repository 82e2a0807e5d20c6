import { create } from "@bufbuild/protobuf";
import { type Canonical, canonical, projectMarkerIds } from "@ringwall/rendered";
import {
  EnforcementMode,
  Protocol,
  type WorkloadPolicy,
  WorkloadPolicySchema,
} from "@ringwall/wire";

/** Shorthand for a rule. */
export interface RuleText {
  readonly id?: string;
  /** Protocol and ports, such as `tcp 80,8000-8010`. Omitting the ports means all ports. */
  readonly to: string;
  readonly from: readonly string[];
}

/** Shorthand for a route. */
export interface RouteText {
  readonly outbound: string;
  readonly v4?: string;
  readonly v6?: string;
  readonly splits: readonly {
    readonly key: string;
    readonly weight: number;
    readonly endpoints: readonly string[];
  }[];
  readonly resetConnections?: boolean;
  readonly clusterService?: { addresses: string[]; ports: string[] };
}

const PROTOCOLS = { tcp: Protocol.TCP, udp: Protocol.UDP, icmp: Protocol.ICMP } as const;

/** Builds a canonical policy from shorthand rules and routes. */
export function policyOf(
  mode: EnforcementMode,
  rules: readonly RuleText[],
  routes: readonly RouteText[] = [],
): Canonical<WorkloadPolicy> {
  return canonical(
    create(WorkloadPolicySchema, {
      version: 1n,
      mode,
      inboundRules: rules.map(({ id, to, from }, index) => {
        const [name = "tcp", ports = ""] = to.split(" ");
        return {
          ruleId: id ?? `rule-${index}/${name}`,
          peerCidrs: [...from],
          protocol: PROTOCOLS[name as keyof typeof PROTOCOLS], // tests pass only these names
          ports: ports.split(",").filter(Boolean).map(rangeOf),
        };
      }),
      outboundRoutes: routes.map(
        ({ outbound, v4 = "", v6 = "", splits, clusterService, resetConnections = false }) => ({
          resetConnections,
          outbound,
          ...(clusterService && { clusterService }),
          virtualAddressV4: v4,
          virtualAddressV6: v6,
          splits: splits.map((split) => ({ ...split, endpoints: [...split.endpoints] })),
        }),
      ),
    }),
  );
}

/** Builds a policy in enforced mode. */
export function enforced(rules: readonly RuleText[], routes: readonly RouteText[] = []) {
  return policyOf(EnforcementMode.ENFORCED, rules, routes);
}

/** Adds the marker by which a host's policy admits an enforced project. */
export function admitting(policy: WorkloadPolicy): Canonical<WorkloadPolicy> {
  const ids = projectMarkerIds(new Map([["shop", { isEnforced: true }]]));
  const markers = enforced(ids.map((id) => ({ id: `${id}/tcp`, to: "tcp", from: [] })));
  return canonical({ ...policy, inboundRules: [...policy.inboundRules, ...markers.inboundRules] });
}

function rangeOf(text: string): { start: number; end: number } {
  const [start = 0, end = start] = text.split("-").map(Number);
  return { start, end };
}
