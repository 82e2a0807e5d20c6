import { matches } from "@ringwall/labels";
import { mergeRequirements, readSelector } from "./policies/label-selector.ts";
import { asArray, asObject, asString, type Json, stringMap } from "./workloads/json.ts";
import { mapLabelKey, mapLabelValue } from "./workloads/pod-labels.ts";

/** An admission webhook that pods of the cluster serve. */
export interface Webhook {
  /** Its configuration, as `kubectl get` takes it. */
  readonly configuration: string;
  /** The namespace of its Service. */
  readonly namespace: string;
}

/**
 * Returns the webhooks without whose answer one of these pods, or pod templates, cannot be created
 * in the namespace. Match conditions are taken to match.
 */
export function blockingWebhooks(
  configurations: readonly unknown[],
  namespace: unknown,
  pods: readonly unknown[],
): Webhook[] {
  const blocks = (webhook: Json) =>
    webhook.failurePolicy !== "Ignore" &&
    asArray(webhook.rules).map(asObject).some(coversNewPods) &&
    selects(webhook.namespaceSelector, namespace) &&
    pods.some((pod) => selects(webhook.objectSelector, pod));
  return configurations.map(asObject).flatMap(({ kind, metadata, webhooks }) => {
    const configuration = `${asString(kind).toLowerCase()}/${asString(asObject(metadata).name)}`;
    const serving = asArray(webhooks)
      .map(asObject)
      .filter(blocks)
      .flatMap(
        ({ clientConfig }) => asString(asObject(asObject(clientConfig).service).namespace) || [],
      );
    return [...new Set(serving)].map((name) => ({ configuration, namespace: name }));
  });
}

function coversNewPods({ apiGroups, operations, resources, scope }: Json): boolean {
  const has = (list: unknown, ...wanted: readonly string[]) =>
    ["*", ...wanted].some((item) => asArray(list).includes(item));
  return (
    scope !== "Cluster" &&
    has(apiGroups, "") &&
    has(operations, "CREATE") &&
    has(resources, "pods", "pods/*", "pods/binding", "*/*")
  );
}

function selects(selector: unknown, object: unknown): boolean {
  const terms = mergeRequirements(readSelector(selector));
  const labels = Object.entries(stringMap(asObject(asObject(object).metadata).labels));
  const mapped = labels.map(([key, value]) => [mapLabelKey(key), mapLabelValue(value)]);
  // The wildcard lets a selector match that is empty or only excludes.
  return matches(terms && { "*": ["*"], ...terms }, Object.fromEntries(mapped));
}
