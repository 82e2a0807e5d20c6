import type { ReportWorkloadRequest } from "@ringwall/wire";
import { KubernetesModel, type KubernetesProblem } from "./kubernetes-model.ts";

/** The result of converting a document of Kubernetes objects. */
export interface KubernetesReports {
  /** One report for each workload, in byte order of the ids. */
  readonly reports: readonly ReportWorkloadRequest[];
  readonly problems: readonly KubernetesProblem[];
}

/**
 * Converts pods and services to workload reports. `document` is parsed JSON such as `kubectl get
 * pods,svc -A -o json` prints: a list, a typed list or one object. Other kinds are ignored.
 */
export function kubernetesReports(
  document: unknown,
  options: { readonly strict?: boolean } = {},
): KubernetesReports {
  const model = new KubernetesModel(options);
  model.put(document);
  return { reports: model.reports(), problems: model.problems };
}
