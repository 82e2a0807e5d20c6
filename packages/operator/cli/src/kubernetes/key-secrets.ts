import type { CoreV1Api, V1Secret } from "@kubernetes/client-node";
import { OperatorError } from "@ringwall/basics";
import { keysSecretName, type SecretData } from "@ringwall/keys";
import { ignoreNotFound } from "./api-errors.ts";

/** The namespace in which the chart is installed, and a client for it. */
export interface Release {
  readonly core: CoreV1Api;
  readonly namespace: string;
}

/** The label selector of the agents' pods. */
export const AGENT_PODS = "app.kubernetes.io/name=agent";
/** The Secret with the agents' join token. */
export const JOIN_SECRET = "ringwall-join";
/** The label of a join token that the setup created. */
export const SETUP_LABEL = "ringwall.io/setup";

/** Returns undefined if the Secret does not exist. Throws OperatorError. */
export function readSecret(
  { core, namespace }: Release,
  name: string,
): Promise<V1Secret | undefined> {
  return core.readNamespacedSecret({ namespace, name }).catch(ignoreNotFound);
}

/** Returns the files of those keys folders that the cluster has, by folder. */
export async function readKeySecrets(
  release: Release,
  folders: readonly string[],
): Promise<Map<string, SecretData>> {
  const found = new Map<string, SecretData>();
  for (const folder of folders) {
    const secret = await readSecret(release, keysSecretName(folder));
    if (secret !== undefined) found.set(folder, secret.data ?? {});
  }
  return found;
}

/** Returns the error for keys folders that the cluster lacks. */
export function missingKeys(
  { namespace }: Release,
  folders: readonly string[],
  hint: string,
): OperatorError {
  const names = folders.map(keysSecretName).join(", ");
  return new OperatorError("refused", `the namespace ${namespace} has no Secret ${names}`, {
    hint,
  });
}
