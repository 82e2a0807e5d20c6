import {
  AdmissionregistrationV1Api,
  AppsV1Api,
  CoreV1Api,
  type KubeConfig,
} from "@kubernetes/client-node";
import { blockingWebhooks, type Webhook } from "@ringwall/kubernetes";
import { throwApiError } from "./api-errors.ts";
import { withDeadline } from "./deadline.ts";

/** The webhooks that the chart's pods depend on. */
export interface ReleaseWebhooks {
  readonly webhooks: readonly Webhook[];
  /** The namespaces whose new pods the agents never close. */
  readonly exemptNamespaces: readonly string[];
}

/** Reads them through the kubeconfig, so that it works while the control plane is down. Throws OperatorError. */
export async function readWebhooks(
  config: KubeConfig,
  namespace: string,
): Promise<ReleaseWebhooks> {
  const core = config.makeApiClient(CoreV1Api);
  const apps = config.makeApiClient(AppsV1Api);
  const admission = config.makeApiClient(AdmissionregistrationV1Api);
  const options = withDeadline();
  const [own, validating, mutating, ...owners] = await Promise.all([
    core.readNamespace({ name: namespace }, options),
    admission.listValidatingWebhookConfiguration({}, options),
    admission.listMutatingWebhookConfiguration({}, options),
    apps.listNamespacedStatefulSet({ namespace }, options),
    apps.listNamespacedDeployment({ namespace }, options),
    apps.listNamespacedDaemonSet({ namespace }, options),
  ]).catch(throwApiError);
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
