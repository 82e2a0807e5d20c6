import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import { KubeConfig } from "@kubernetes/client-node";
import { messageOf, OperatorError } from "@ringwall/client";

/**
 * Loads KUBECONFIG, ~/.kube/config or the pod's service account, and selects `context` or else the
 * current one. Throws OperatorError `usage`.
 */
export function loadKubeConfig(context?: string): KubeConfig {
  const path = process.env.KUBECONFIG || join(homedir(), ".kube", "config");
  const files = path.split(delimiter).filter(existsSync).map(readKubeConfig);
  const config = new KubeConfig();
  // As with kubectl, the first definition wins. The library's own merge refuses repeated names.
  config.loadFromOptions({
    clusters: files.flatMap(({ clusters }) => clusters),
    users: files.flatMap(({ users }) => users),
    contexts: files.flatMap(({ contexts }) => contexts),
    currentContext: files.find(({ currentContext }) => currentContext)?.currentContext ?? "",
  });
  if (files.length === 0 && process.env.KUBERNETES_SERVICE_HOST) config.loadFromCluster();
  if (context !== undefined) config.setCurrentContext(context);
  if (config.getCurrentCluster()) return config;
  const missing = config.currentContext ? `context "${config.currentContext}"` : "current context";
  throw new OperatorError("usage", `the kubeconfig ${path} has no ${missing}`, {
    hint: "set KUBECONFIG, or select a cluster with `ringwall kubernetes connect --kube-context NAME`",
  });
}

function readKubeConfig(file: string): KubeConfig {
  const config = new KubeConfig();
  try {
    config.loadFromFile(file, { onInvalidEntry: "filter" });
  } catch (error) {
    // The further lines of a YAML error quote the file, which holds secrets.
    const [reason] = messageOf(error).split("\n");
    throw new OperatorError("usage", `cannot read the kubeconfig ${file}: ${reason}`);
  }
  return config;
}
