import { count, type Operator, readClusterStatus, readConfiguration } from "@ringwall/client";
import { clusterHoldReason, folderOf, followsCluster } from "@ringwall/policy";
import { type Check, fail, ok, warn } from "./check.ts";

const SUBJECT = "network policies";

/** Checks the Kubernetes policies, if the tree with these files follows them. */
export async function checkClusterPolicies(
  operator: Operator,
  files: readonly { readonly path: string }[],
): Promise<Check[]> {
  if (!files.some(({ path }) => path.startsWith(`${folderOf("KubernetesPolicies")}/`))) return [];
  const { configuration } = await readConfiguration(operator);
  const status = await readClusterStatus(operator, {
    followsCluster: followsCluster(configuration),
    clusterHoldReason: clusterHoldReason(configuration) ?? "",
  });
  if (status === undefined) return [];
  const { heldReason, policies, problemCount } = status;
  if (heldReason !== "") {
    return [fail(SUBJECT, heldReason, "pods get no updates; see the registrar's log")];
  }
  return problemCount === 0
    ? [ok(SUBJECT, `${policies} followed`)]
    : [
        warn(
          SUBJECT,
          `${count(problemCount, "problem")} in translation`,
          "`ringwall status` lists them",
        ),
      ];
}
