import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PatchStrategy, setHeaderOptions, type V1Secret } from "@kubernetes/client-node";
import { messageOf } from "@ringwall/basics";
import { requireAccepted } from "@ringwall/changes";
import { type Operator, readLiveTree, submit } from "@ringwall/client";
import {
  folderSecret,
  initKeys,
  keysIn,
  kubernetesSecrets,
  SECRET_FOLDERS,
  writeSecretFolder,
} from "@ringwall/keys";
import type { ModeName } from "@ringwall/policy";
import { createToken } from "../commands/operate/create-token.ts";
import { connectOperator } from "../connection/bus-operator.ts";
import { formatClusterUrl } from "../connection/cluster-url.ts";
import { stopIfInterrupted } from "../connection/interruption.ts";
import { createStartUpRetry } from "../connection/start-up-retry.ts";
import { readSources } from "../input/read-sources.ts";
import type { Session } from "../session.ts";
import { throwApiError } from "./api-errors.ts";
import {
  AGENT_PODS,
  JOIN_SECRET,
  missingKeys,
  type Release,
  readKeySecrets,
  readSecret,
  SETUP_LABEL,
} from "./key-secrets.ts";

const POD_SECURITY = "pod-security.kubernetes.io/enforce";
const TOKEN_LIFETIME_MS = 3650 * 86_400_000;

/**
 * Creates the keys, the first commit and the join token. Each step only adds what is missing, so a
 * run can continue after another was killed. The join token comes last and marks the end: while it
 * exists, this changes nothing and returns false. An upgrade therefore never mistakes a control
 * plane that lost its store for a new one.
 */
export async function setUp(session: Session, release: Release, mode: ModeName): Promise<boolean> {
  const { out, globals, interrupted } = session;
  if ((await readSecret(release, JOIN_SECRET)) !== undefined) return false;
  await admitAgents(release).catch((error: unknown) =>
    out.warn(
      `the agents may need the namespace label ${POD_SECURITY}=privileged: ${messageOf(error)}`,
    ),
  );
  const directory = await mkdtemp(join(tmpdir(), "ringwall-keys-"));
  try {
    await provideKeys(release, directory, globals.prefix);
    const context = join(directory, "admin");
    const retry = createStartUpRetry({
      signal: interrupted,
      report: (text) => out.note(text),
      timeoutMs: globals.retry ? undefined : 0,
    });
    const line = await retry("the control plane", async () => {
      await stopIfInterrupted(interrupted);
      await using operator = await connectOperator({ ...globals, context }, out, interrupted);
      const isNew = await commitFirst(operator, mode);
      out.note(isNew ? `all pods are in ${mode} mode` : "kept the existing configuration");
      const token = {
        ids: ["*"],
        namespace: "nodes",
        serviceAccount: `${release.namespace}/agent`,
        expiresUnixMs: BigInt(Date.now() + TOKEN_LIFETIME_MS),
      };
      const url = `nats://nats.${release.namespace}.svc:4222`;
      const { authority } = keysIn(context, "control")();
      return await createToken(operator, token, { url, prefix: globals.prefix, authority });
    });
    const metadata = { name: JOIN_SECRET, labels: { [SETUP_LABEL]: "true" } };
    await createSecret(release, { metadata, data: { line: btoa(line) } });
    // A running pod would see the new Secret only after about a minute.
    await release.core
      .deleteCollectionNamespacedPod({ namespace: release.namespace, labelSelector: AGENT_PODS })
      .catch(() => out.note("the agents join within two minutes"));
    return true;
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** `helm install --create-namespace` cannot label the namespace. A level that is set is kept. */
async function admitAgents({ core, namespace: name }: Release): Promise<void> {
  const { metadata } = await core.readNamespace({ name }).catch(throwApiError);
  const level = metadata?.labels?.[POD_SECURITY];
  if (level === "privileged") return;
  if (level !== undefined) throw new Error(`it is set to ${level}`);
  const body = { metadata: { labels: { [POD_SECURITY]: "privileged" } } };
  await core
    .patchNamespace({ name, body }, setHeaderOptions("Content-Type", PatchStrategy.MergePatch))
    .catch(throwApiError);
}

/** Fills `directory` with the cluster's keys, and creates those that the cluster lacks. */
async function provideKeys(release: Release, directory: string, prefix: string): Promise<void> {
  const url = formatClusterUrl(release);
  const found = await readKeySecrets(release, SECRET_FOLDERS);
  for (const [name, data] of found) await writeSecretFolder(join(directory, name), data, url);
  const missing = SECRET_FOLDERS.filter((name) => !found.has(name));
  if (missing.every((name) => name === "root")) return;
  if (found.size > 0 && !found.has("root")) {
    const hint =
      "the root keys are offline; create the Secret from your keys directory, or delete the namespace to start again";
    throw missingKeys(release, missing.slice(1), hint);
  }
  // This also adds the route certificate to the folder `nats`.
  await kubernetesSecrets(directory, await initKeys(directory, { prefix, url, nowMs: Date.now() }));
  // The root keys come first. Of two concurrent runs, one fails there before it stores anything.
  for (const name of missing) await createSecret(release, await folderSecret(directory, name));
}

async function createSecret({ core, namespace }: Release, body: V1Secret): Promise<void> {
  await core.createNamespacedSecret({ namespace, body }).catch(throwApiError);
}

/** Returns false if there is a commit already. A concurrent commit makes this one conflict. */
async function commitFirst(operator: Operator, mode: ModeName): Promise<boolean> {
  const base = await readLiveTree(operator);
  if (base.head !== undefined) return false;
  const bytes = Buffer.from(`kind: KubernetesPolicies
name: cluster
scope: kubernetes.io/namespace=*
---
kind: Inventory
name: pods
selector: kubernetes.io/namespace=*
mode: ${mode}
`);
  const { environment } = base;
  const { puts, origins } = readSources([{ file: "setup.yaml", bytes }], {
    layer: "core",
    environment,
  });
  const message = "follow the cluster's policies";
  const change = { base, puts, removals: [], message, environment, dryRun: false };
  requireAccepted(await submit(operator, change), (file) => origins.get(file));
  return true;
}
