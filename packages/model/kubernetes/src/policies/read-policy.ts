/**
 * Reads the four policy kinds into one form. The APIs are described at
 * https://kubernetes.io/docs/reference/kubernetes-api/policy-resources/network-policy-v1/ and
 * https://network-policy-api.sigs.k8s.io/reference/spec/.
 */
import { type ActionName, LIMITS, type TierName } from "@ringwall/policy";
import { asArray, asObject, asString, type Json } from "../workloads/json.ts";
import {
  attempt,
  invalid,
  readFields,
  readInteger,
  readList,
  UntranslatableError,
} from "./fields.ts";
import { readSelector } from "./label-selector.ts";
import {
  EVERY_ADDRESS,
  inNamespace,
  type Peer,
  type PodSelection,
  readAdminPeer,
  readAdminPods,
  readNetworkPolicyPeer,
} from "./read-peers.ts";
import {
  ANY_PROTOCOL,
  type PortMatch,
  readAdminPort,
  readNetworkPolicyPort,
  readProtocolMatch,
} from "./read-ports.ts";

/** A direction, named as in a policy's spec. */
export type Direction = "ingress" | "egress";

/** One ingress or egress rule. It matches nothing if it has neither peers nor domains. */
export interface Rule {
  readonly description: string;
  readonly action: ActionName;
  readonly peers: readonly Peer[];
  /** Further destinations. Only in egress rules that allow, and that name no port. */
  readonly domains?: readonly string[];
  readonly ports: readonly PortMatch[];
}

/** A policy of any kind. A direction is present only if the policy affects it. */
export interface Policy extends Partial<Record<Direction, readonly Rule[]>> {
  /** Absent for a NetworkPolicy. */
  readonly rank?: { readonly tier: TierName; readonly priority: number };
  readonly subject: PodSelection;
}

/** Reports a part of a policy that was not translated exactly. */
export type Warn = (message: string) => void;

/** Replaces a cluster-wide rule that must fail closed. */
export const DENY_ALL: Rule = {
  description: "",
  action: "deny",
  peers: EVERY_ADDRESS,
  ports: [ANY_PROTOCOL],
};

const MATCH_NOTHING: Rule = { ...DENY_ALL, action: "allow", peers: [] };
const DIRECTIONS = ["ingress", "egress"] as const;
const PEER_KEYS = { ingress: "from", egress: "to" } as const;
const POLICY_TYPES = { ingress: "Ingress", egress: "Egress" } as const;
const ACTIONS: ReadonlyMap<unknown, ActionName> = new Map([
  ["Accept", "allow"],
  ["Allow", "allow"],
  ["Deny", "deny"],
  ["Pass", "pass"],
]);

/** Reads a NetworkPolicy's spec. If it is invalid, the policy isolates its whole namespace. */
export function readNetworkPolicy(
  value: unknown,
  namespace: string,
  report: (problem: string, effect: string) => void,
): Policy {
  const policy = attempt((): Policy => {
    const spec = readFields(value, "spec", ["podSelector", "policyTypes", ...DIRECTIONS]);
    const lists = affectedDirections(spec).map((direction) => {
      const rules = readList(spec[direction], direction).map((item, index) => {
        const rule = attempt(() => readNetworkPolicyRule(item, direction, namespace));
        if (!(rule instanceof UntranslatableError)) return rule;
        report(`${direction}[${index}]: ${rule.message}`, "the rule allows nothing");
        return MATCH_NOTHING;
      });
      return [direction, rules] as const;
    });
    const subject = { namespaces: inNamespace(namespace), pods: readSelector(spec.podSelector) };
    return { subject, ...Object.fromEntries(lists) };
  });
  if (!(policy instanceof UntranslatableError)) return policy;
  report(policy.message, "the policy isolates its whole namespace and allows nothing");
  return { subject: { namespaces: inNamespace(namespace), pods: [] }, ingress: [], egress: [] };
}

function affectedDirections(spec: Json): Direction[] {
  const types = readList(spec.policyTypes, "policyTypes");
  if (types.length === 0) {
    return readList(spec.egress, "egress").length > 0 ? [...DIRECTIONS] : ["ingress"];
  }
  if (types.some((type) => type !== "Ingress" && type !== "Egress")) {
    throw invalid("policyTypes", types);
  }
  return DIRECTIONS.filter((direction) => types.includes(POLICY_TYPES[direction]));
}

function readNetworkPolicyRule(value: unknown, direction: Direction, namespace: string): Rule {
  const key = PEER_KEYS[direction];
  const rule = readFields(value, "the rule", [key, "ports"]);
  const peers = readList(rule[key], key).map((peer) => readNetworkPolicyPeer(peer, namespace));
  const ports = readList(rule.ports, "ports").map(readNetworkPolicyPort);
  return {
    description: "",
    action: "allow",
    peers: peers.length > 0 ? peers : EVERY_ADDRESS,
    ports: ports.length > 0 ? ports : [ANY_PROTOCOL],
  };
}

/** Reads the spec of a cluster-wide policy. If it is invalid, the policy denies everything. */
export function readAdminPolicy(value: unknown, kind: string, warn: Warn): Policy {
  const spec = asObject(value);
  const rank = attempt(() => readRank(spec, kind));
  const subject = attempt(() => readAdminPods(spec.subject, "subject"));
  const policy = attempt((): Policy => {
    if (rank instanceof UntranslatableError) throw rank;
    if (subject instanceof UntranslatableError) throw subject;
    readFields(value, "spec", ["tier", "priority", "subject", ...DIRECTIONS]);
    const lists = DIRECTIONS.map((direction) => {
      const rules = readList(spec[direction], direction).map((item, index) =>
        readAdminRule(item, direction, (message) => warn(`${direction}[${index}]: ${message}`)),
      );
      return [direction, rules] as const;
    });
    return { rank, subject, ...Object.fromEntries(lists.filter(([, rules]) => rules.length > 0)) };
  });
  if (!(policy instanceof UntranslatableError)) return policy;
  const isEveryPod = subject instanceof UntranslatableError;
  warn(`${policy.message}; the policy denies everything for ${isEveryPod ? "all" : "its"} pods`);
  return {
    rank: rank instanceof UntranslatableError ? { tier: "admin", priority: 0 } : rank,
    subject: isEveryPod ? { namespaces: [], pods: [] } : subject,
    ingress: [DENY_ALL],
    egress: [DENY_ALL],
  };
}

function readRank(spec: Json, kind: string): NonNullable<Policy["rank"]> {
  // This kind has no priority. It comes after every other baseline policy.
  if (kind === "BaselineAdminNetworkPolicy") {
    return { tier: "baseline", priority: LIMITS.priority + 1 };
  }
  const tier = kind === "AdminNetworkPolicy" ? "Admin" : spec.tier;
  if (tier !== "Admin" && tier !== "Baseline") throw invalid("tier", tier);
  return {
    tier: tier === "Admin" ? "admin" : "baseline",
    priority: readInteger(spec.priority, "priority", 0, LIMITS.priority),
  };
}

/** Fails closed as the API prescribes: Accept matches nothing; Deny and Pass deny everything. */
function readAdminRule(value: unknown, direction: Direction, warn: Warn): Rule {
  const action = ACTIONS.get(asObject(value).action);
  const rule = attempt((): Rule => {
    const key = PEER_KEYS[direction];
    const fields = readFields(value, "the rule", ["name", "action", key, "ports", "protocols"]);
    if (action === undefined) throw invalid("action", fields.action);
    if (asArray(fields[key]).length === 0) throw invalid(key, fields[key]);
    const ports = [
      ...readList(fields.ports, "ports").map(readAdminPort),
      ...readList(fields.protocols, "protocols").map(readProtocolMatch),
    ];
    const peers = asArray(fields[key]).flatMap(readAdminPeer);
    const domains = [...new Set(peers.flatMap((peer) => ("domain" in peer ? peer.domain : [])))];
    if (domains.length > 0 && (direction !== "egress" || action !== "allow")) {
      throw new UntranslatableError("only egress rules that allow can have domainNames");
    }
    if (domains.length > 0 && ports.some((match) => "name" in match)) {
      throw new UntranslatableError("domainNames need port numbers, not names");
    }
    return {
      description: asString(fields.name),
      action,
      peers: peers.flatMap((peer) => ("domain" in peer ? [] : peer)),
      domains,
      ports: ports.length > 0 ? ports : [ANY_PROTOCOL],
    };
  });
  if (!(rule instanceof UntranslatableError)) return rule;
  warn(`${rule.message}; the rule ${action === "allow" ? "allows nothing" : "denies everything"}`);
  return action === "allow" ? MATCH_NOTHING : DENY_ALL;
}
