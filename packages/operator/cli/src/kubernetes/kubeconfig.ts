import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, dirname, join, resolve } from "node:path";
import { CoreV1Api, KubeConfig, type User } from "@kubernetes/client-node";
import { messageOf, OperatorError } from "@ringwall/basics";
import { proxyFor } from "@ringwall/installation";
import { throwApiError } from "./api-errors.ts";
import { withDeadline } from "./deadline.ts";
import { applyLogin } from "./login-plugin.ts";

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
  if (config.getCurrentCluster()) return connectingLikeKubectl(config);
  const missing = config.currentContext ? `context "${config.currentContext}"` : "current context";
  throw new OperatorError("usage", `the kubeconfig ${path} has no ${missing}`, {
    hint: "set KUBECONFIG, or select a cluster with `ringwall kubernetes connect --kube-context NAME`",
  });
}

/** Like `loadKubeConfig`, for the cluster whose namespace `kube-system` has this UID, if that is known. */
export async function loadVerifiedKubeConfig(
  context: string | undefined,
  uid: string | undefined,
): Promise<KubeConfig> {
  const config = loadKubeConfig(context);
  const { metadata } = await config
    .makeApiClient(CoreV1Api)
    .readNamespace({ name: "kube-system" }, withDeadline())
    .catch(throwApiError);
  if (uid === undefined || uid === metadata?.uid) return config;
  throw new OperatorError("usage", "the kubeconfig selects another cluster");
}

/** Adds the proxy of the environment, and replaces the library's way of running a login plugin. */
function connectingLikeKubectl(config: KubeConfig): KubeConfig {
  config.clusters = config.clusters.map((cluster) => {
    const proxyUrl =
      cluster.proxyUrl || (URL.canParse(cluster.server) && proxyFor(cluster.server, process.env));
    return proxyUrl ? { ...cluster, proxyUrl } : cluster;
  });
  const [cluster, user] = [config.getCurrentCluster(), config.getCurrentUser()];
  if (cluster === null || !user?.exec) return config;
  config.users = [{ ...user, exec: undefined }];
  config.addAuthenticator({
    isAuthProvider: () => true,
    applyAuthentication: (_user, request) => applyLogin(user.exec, cluster, request),
  });
  return config;
}

/** A plugin's relative path starts at the kubeconfig, unless it is a bare name. */
function withPluginPath(user: User, file: string): User {
  const command: unknown = user.exec?.command;
  if (typeof command !== "string" || !command.includes("/")) return user;
  return { ...user, exec: { ...user.exec, command: resolve(dirname(file), command) } };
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
  config.users = config.users.map((user) => withPluginPath(user, file));
  return config;
}
