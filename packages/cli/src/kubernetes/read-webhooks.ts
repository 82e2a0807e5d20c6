import {
  AdmissionregistrationV1Api,
  AppsV1Api,
  CoreV1Api,
  Observable,
  type ObservableMiddleware,
} from "@kubernetes/client-node";
import { OperatorError } from "@ringwall/client";
import { blockingWebhooks, type Webhook } from "@ringwall/kubernetes";
import type { ClusterAddress } from "../connection/cluster-url.ts";
import { throwApiError } from "./api-errors.ts";
import { loadKubeConfig } from "./kubeconfig.ts";

const TIMEOUT_MS = 20_000;

/** The webhooks that the chart's pods depend on. */
export interface ReleaseWebhooks {
  readonly webhooks: readonly Webhook[];
  /** The namespaces whose new pods the agents never close. */
  readonly exemptNamespaces: readonly string[];
}

/**
 * Reads them through the kubeconfig, so that it works while the control plane is down. `uid`, if
 * known, is that of the namespace `kube-system` in the right cluster. Throws OperatorError.
 */
export async function readWebhooks(
  { namespace, context }: ClusterAddress,
  uid: string | undefined,
): Promise<ReleaseWebhooks> {
  const config = loadKubeConfig(context);
  const core = config.makeApiClient(CoreV1Api);
  const apps = config.makeApiClient(AppsV1Api);
  const admission = config.makeApiClient(AdmissionregistrationV1Api);
  const options = { middleware: [deadline()], middlewareMergeStrategy: "append" as const };
  const [system, own, validating, mutating, ...owners] = await Promise.all([
    core.readNamespace({ name: "kube-system" }, options),
    core.readNamespace({ name: namespace }, options),
    admission.listValidatingWebhookConfiguration({}, options),
    admission.listMutatingWebhookConfiguration({}, options),
    apps.listNamespacedStatefulSet({ namespace }, options),
    apps.listNamespacedDeployment({ namespace }, options),
    apps.listNamespacedDaemonSet({ namespace }, options),
  ]).catch(throwApiError);
  if (uid !== undefined && uid !== system.metadata?.uid) {
    throw new OperatorError("usage", "the kubeconfig selects another cluster");
  }
  const configurations = [
    ...validating.items.map((item) => ({ ...item, kind: "ValidatingWebhookConfiguration" })),
    ...mutating.items.map((item) => ({ ...item, kind: "MutatingWebhookConfiguration" })),
  ];
  const templates = owners.flatMap(({ items }) => items.map(({ spec }) => spec?.template));
  const exempt = templates
    .flatMap((template) => template?.spec?.containers[0]?.env ?? [])
    .find(({ name }) => name === "RINGWALL_EXEMPT_NAMESPACES");
  return {
    webhooks: blockingWebhooks(configurations, own, templates),
    exemptNamespaces: exempt?.value?.split(/[\s,]+/) ?? [],
  };
}

function deadline(): ObservableMiddleware {
  return {
    pre: (request) => {
      request.setSignal(AbortSignal.timeout(TIMEOUT_MS));
      return new Observable(Promise.resolve(request));
    },
    post: (response) => new Observable(Promise.resolve(response)),
  };
}
