/**
 * Up to 0.8.0, node-baseline.yaml had rules for ports that every node accepted anyway, so their peers leave out
 * kubectl and joining nodes. Stored trees and policies still have these rules, which must not end a fallback.
 */
import type { DecisionRule } from "./decide.ts";

/** Each rule's ports, by the id that follows from the names of its ruleset and of the rule. */
const OLD_RULES: ReadonlyMap<string, readonly [start: number, end: number]> = new Map([
  // kubernetes-nodes, api-server
  ["860c36cb-0f10-89ec-b7a4-5416cfe91a05/tcp", [6443, 6443]],
  // kubernetes-nodes, kubelet
  ["dfc79420-5272-8a98-9e46-e7c276f2fc7a/tcp", [10_250, 10_250]],
  // kubernetes-etcd, etcd
  ["2d651a10-2a0e-8d41-9618-3bb412eaaf81/tcp", [2379, 2380]],
]);

/** True for one of those rules, unless someone has changed its ports. */
export function isOldBaselineRule({ id, ports }: Pick<DecisionRule, "id" | "ports">): boolean {
  const old = OLD_RULES.get(id);
  if (old === undefined || ports.length !== 1) return false;
  return ports.every(({ start, end }) => start === old[0] && end === old[1]);
}
