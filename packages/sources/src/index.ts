export {
  type KubernetesChanges,
  KubernetesModel,
  type KubernetesProblem,
} from "./kubernetes/kubernetes-model.ts";
export { type KubernetesReports, kubernetesReports } from "./kubernetes/kubernetes-reports.ts";
export { isOlder, namespaceUid } from "./kubernetes/meta.ts";
export {
  compareNodeLabelKeys,
  NODE_LABEL,
  NODE_LABEL_PREFIX,
  nodeAddresses,
  nodeReport,
} from "./kubernetes/node-report.ts";
export { isLivePod } from "./kubernetes/pod.ts";
export { NAMESPACE_LABEL, SERVICE_ACCOUNT_LABEL } from "./kubernetes/pod-labels.ts";
export { nodeWorkloadId, podWorkloadId } from "./kubernetes/workload-id.ts";
