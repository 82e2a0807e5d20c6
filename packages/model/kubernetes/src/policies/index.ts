export type { Dependency } from "./cluster-index.ts";
export {
  DEFAULT_ALLOW,
  type KubernetesRulesets,
  kubernetesRulesets,
} from "./kubernetes-rulesets.ts";
export { type ClusterTranslation, PolicyModel } from "./policy-model.ts";
export type { PolicyProblem, PolicyReference } from "./read-cluster.ts";
