export { type Budgets, DEFAULT_BUDGETS } from "./policies/budget/budgets.ts";
export { blockingWebhooks, type Webhook } from "./webhooks.ts";
export { asObject } from "./workloads/json.ts";
export {
  type KubernetesChanges,
  KubernetesModel,
  type KubernetesProblem,
} from "./workloads/kubernetes-model.ts";
export { type KubernetesReports, kubernetesReports } from "./workloads/kubernetes-reports.ts";
export { isOlder, namespaceUid } from "./workloads/meta.ts";
export {
  type ClusterNode,
  compareNodeLabelKeys,
  NODE_LABEL,
  NODE_LABEL_PREFIX,
  nodeReport,
  readNode,
} from "./workloads/node-report.ts";
export { isLivePod, type Pod, readPod, shareWithReplicas } from "./workloads/pod.ts";
export { NAMESPACE_LABEL, podIdentity, SERVICE_ACCOUNT_LABEL } from "./workloads/pod-labels.ts";
export type { Service } from "./workloads/service.ts";
export { nodeWorkloadId, podWorkloadId } from "./workloads/workload-id.ts";
