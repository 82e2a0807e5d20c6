import { OperatorError } from "@ringwall/basics";

/** Where the Helm chart is installed. */
export interface ClusterAddress {
  readonly namespace: string;
  /** The name of a context in the kubeconfig. Default: the current one. */
  readonly context?: string | undefined;
}

/** Returns the URL that stands for the chart's NATS servers, reached through the API server. */
export function formatClusterUrl({ namespace, context }: ClusterAddress): string {
  return `kubernetes:///${namespace}${context ? `?${new URLSearchParams({ context })}` : ""}`;
}

/** Returns undefined for a URL of another scheme. Throws OperatorError `usage` if it is malformed. */
export function parseClusterUrl(url: string): ClusterAddress | undefined {
  if (!url.startsWith("kubernetes:/")) return undefined;
  const [, namespace, query] = /^kubernetes:\/{3}([a-z0-9-]+)(\?context=[^&]+)?$/.exec(url) ?? [];
  if (namespace === undefined) {
    throw new OperatorError("usage", `"${url}" is not the URL of a cluster`, {
      hint: "write kubernetes:///NAMESPACE or kubernetes:///NAMESPACE?context=NAME",
    });
  }
  return { namespace, context: new URLSearchParams(query).get("context") ?? undefined };
}
