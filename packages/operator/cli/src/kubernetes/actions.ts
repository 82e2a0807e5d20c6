import { existsSync, readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { AppsV1Api, CoreV1Api, type KubeConfig, type V1Pod } from "@kubernetes/client-node";
import { messageOf, OperatorError } from "@ringwall/basics";
import { count } from "@ringwall/client";
import { setDefaultKeys, userDirectory } from "@ringwall/installation";
import { readRoot, SECRET_FOLDERS, writeSecretFolder } from "@ringwall/keys";
import { withdrawStatuses } from "@ringwall/kubernetes/routes";
import type { ModeName } from "@ringwall/policy";
import { connectOperator } from "../connection/bus-operator.ts";
import { formatClusterUrl } from "../connection/cluster-url.ts";
import { findContext } from "../connection/context.ts";
import { type Globals, localGlobals } from "../globals.ts";
import type { Session } from "../session.ts";
import { missingKeys, type Release, readKeySecrets } from "./key-secrets.ts";
import { loadKubeConfig } from "./kubeconfig.ts";
import { NodeCleanup } from "./node-cleanup.ts";
import { routeAccess } from "./route-access.ts";
import { setUp } from "./setup.ts";

/** The options of every `ringwall kubernetes` command. */
export interface ClusterOptions {
  readonly namespace: string;
  readonly kubeContext?: string;
}

function openRelease({
  namespace,
  kubeContext,
}: ClusterOptions): Release & { config: KubeConfig; url: string } {
  const config = loadKubeConfig(kubeContext);
  // Name the context, so that `kubectl config use-context` does not redirect later commands.
  const url = formatClusterUrl({ namespace, context: config.currentContext });
  return { core: config.makeApiClient(CoreV1Api), namespace, config, url };
}

/** `ringwall kubernetes connect`. */
export async function connect(
  { out, globals, interrupted }: Session,
  options: ClusterOptions & { readonly out?: string },
): Promise<void> {
  if (options.out !== undefined) requireEmpty(options.out);
  const release = openRelease(options);
  const { url, namespace, config } = release;
  const admin = (await readKeySecrets(release, ["admin"])).get("admin");
  if (admin === undefined) {
    const hint = `check --namespace, and that the setup Job has run; with offline keys, use --context KEYS/admin --nats-url ${formatClusterUrl({ namespace })}`;
    throw missingKeys(release, ["admin"], hint);
  }
  const keys = join(userDirectory(), "kubernetes");
  const folder = resolve(options.out ?? join(keys, "admin"));
  await writeSecretFolder(folder, admin, url);
  await using _operator = await connectOperator(localGlobals(globals, folder), out, interrupted);
  if (options.out === undefined) await setDefaultKeys(keys);
  const isDefault = selectedUrl(globals) === url;
  out.result({ folder, url, isDefault }, () => [
    `connected to the namespace ${namespace} of ${config.currentContext} as admin`,
    isDefault
      ? "next: ringwall status"
      : `this is not your default control plane; to use it: ringwall --context ${folder} status`,
  ]);
}

function selectedUrl(globals: Globals): string | undefined {
  try {
    return findContext(globals).url;
  } catch (error) {
    if (error instanceof OperatorError) return undefined;
    throw error;
  }
}

function requireEmpty(directory: string): void {
  if (!existsSync(directory) || readdirSync(directory).length === 0) return;
  throw new OperatorError("usage", `${directory} is not empty`, {
    hint: "name a new directory, so that no keys are overwritten",
  });
}

/** `ringwall kubernetes export-keys`. */
export async function exportKeys(
  { out }: Session,
  directory: string,
  options: ClusterOptions,
): Promise<void> {
  requireEmpty(directory);
  const release = openRelease(options);
  const found = await readKeySecrets(release, SECRET_FOLDERS);
  if (!found.has("root"))
    throw missingKeys(release, ["root"], "check --namespace; the root keys may be offline already");
  for (const [name, data] of found)
    await writeSecretFolder(join(directory, name), data, release.url);
  // Fail on a damaged copy, before the user deletes the original.
  await readRoot(directory);
  out.result({ directory }, () => [
    `keys are in ${directory}; back up ${directory}/root, then remove it from the cluster:`,
    `kubectl -n ${release.namespace} delete secret ringwall-keys-root`,
  ]);
}

/** `ringwall kubernetes setup`. */
export async function setup(
  session: Session,
  options: ClusterOptions & { readonly mode: ModeName },
): Promise<void> {
  const changed = await setUp(session, openRelease(options), options.mode);
  session.out.result({ changed }, () => [
    changed ? "the nodes can join now" : "Ringwall is set up already; nothing was changed",
  ]);
}

/** `ringwall kubernetes clean-nodes`. */
export async function cleanNodes(
  { out, interrupted }: Session,
  options: ClusterOptions & { readonly pod: V1Pod; readonly timeout: number },
): Promise<void> {
  const release = openRelease(options);
  const cleanup = new NodeCleanup(release, release.config.makeApiClient(AppsV1Api), options.pod);
  const endMs = performance.now() + options.timeout * 1000;
  const result = await cleanup.run(() => interrupted.aborted || performance.now() > endMs);
  if (result === undefined) {
    out.result({ cleaned: [], unreached: [] }, () => [
      "the agents are still installed; nothing was removed",
    ]);
    return;
  }
  const routeFailure = await withdrawRouteStatuses(release.config);
  const { cleaned, unreached } = result;
  const summary = `removed Ringwall's rules from ${count(cleaned.length, "node")}`;
  if (unreached.length > 0) {
    if (routeFailure !== undefined) out.warn(routeFailure);
    // Helm 4 prints a hook's line breaks as escapes, so the nodes share one line.
    const nodes = unreached.map(({ node, reason }) => `${node} (${reason})`).join(", ");
    throw new OperatorError("not-converged", `${summary}, but not from ${nodes}`, {
      hint: "new pods may have no network there; reboot these nodes, or repeat the cleanup as in docs/kubernetes/install.md",
      data: { cleaned, unreached },
    });
  }
  if (routeFailure !== undefined) {
    throw new OperatorError("not-converged", `${summary}, but ${routeFailure}`, {
      hint: "a rollout tool would take those routes for accepted; repeat the cleanup as in docs/kubernetes/install.md",
      data: { cleaned, unreached },
    });
  }
  out.result({ cleaned, unreached }, () => [summary]);
}

/** Returns what went wrong, if anything. */
function withdrawRouteStatuses(config: KubeConfig): Promise<string | undefined> {
  return withdrawStatuses(routeAccess(config)).then(
    () => undefined,
    (error: unknown) => `routes may still have Ringwall's status: ${messageOf(error)}`,
  );
}
