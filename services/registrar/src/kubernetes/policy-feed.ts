import type { Budgets } from "@ringwall/kubernetes";
import { PolicyModel } from "@ringwall/kubernetes/policies";
import type { Kind } from "./cluster.ts";
import { type Log, ModelFeed } from "./model-feed.ts";

const OPTIONAL_KINDS: readonly Kind[] = [
  "ClusterNetworkPolicy",
  "AdminNetworkPolicy",
  "BaselineAdminNetworkPolicy",
];

const POLICIES = {
  name: "network policies",
  kinds: ["Namespace", "NetworkPolicy", ...OPTIONAL_KINDS],
  optionalKinds: OPTIONAL_KINDS,
  denialLevel: "info",
} as const;

/** Keeps a model of a cluster's namespaces and policies. */
export class PolicyFeed extends ModelFeed<PolicyModel> {
  constructor(log: Log, budgets?: Budgets) {
    super(new PolicyModel(budgets), POLICIES, log);
  }

  /** True once NetworkPolicies were listed. Without that right, nobody means to follow them. */
  get wasGranted(): boolean {
    return this.wasListed("NetworkPolicy");
  }
}
