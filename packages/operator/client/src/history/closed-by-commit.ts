import { connectionChanges } from "@ringwall/analysis";
import { effectiveWorkloads, PolicyTree, workloadSpec } from "@ringwall/policy";
import { type Inputs, toHex } from "@ringwall/wire";
import { mergeBeforeAfter } from "../before-after.ts";
import { readConfigTree } from "../config-tree.ts";
import { type ConnectionEffect, withSizeLimitError } from "../connection-effect.ts";
import type { LiveFile } from "../live-file.ts";
import { type Operator, unwrapResponse } from "../operator.ts";
import { listWorkloads } from "../registry.ts";
import { readTexts } from "../tree.ts";

/** The part of a change's effect that says what it closes. */
export type ClosedConnections = Pick<ConnectionEffect, "closes" | "outbound" | "guests">;

/**
 * Computes what a stored commit has closed. Unlike a preview, this does not delay the commit. `base` is
 * the head that it was made on, if there was one.
 */
export async function closedByCommit(
  operator: Operator,
  base: Inputs | undefined,
  commit: Inputs,
): Promise<ClosedConnections> {
  // A commit needs no registrar, so do not wait for one that is down.
  unwrapResponse(
    "workload.list",
    await operator.call("workload.list", { limit: 1 }, { once: true }),
  );
  const filesAt = async (inputs: Inputs | undefined): Promise<readonly LiveFile[]> =>
    inputs === undefined ? [] : (await readConfigTree(operator, inputs.commitId)).files;
  const [older, newer, registry] = await Promise.all([
    filesAt(base),
    filesAt(commit),
    listWorkloads(operator),
  ]);
  const documents = new PolicyTree();
  const put = async (files: readonly LiveFile[]): Promise<void> => {
    for (const { layer, path, text } of await readTexts(operator, files))
      documents.put(layer, path, text);
  };
  await put(older);
  const former = documents.effective().configuration;
  for (const { layer, path } of without(older, newer)) documents.remove(layer, path);
  await put(without(newer, older));
  const tree = documents.effective();
  const { before, after } = await mergeBeforeAfter(operator, {
    before: former,
    after: tree.configuration,
    tree,
  });
  const specs = registry.workloads.filter(({ hostNetwork }) => !hostNetwork).map(workloadSpec);
  // The registry may already mark the workloads that this commit enforces.
  const workloads = effectiveWorkloads(after, specs).map(({ workload, declaredMode }) =>
    declaredMode === "enforced" ? { ...workload, enforced: false } : workload,
  );
  const changes = withSizeLimitError(() => connectionChanges(before, after, workloads));
  return { ...changes, guests: specs.flatMap(({ id, host }) => (host ? id : [])) };
}

function without(files: readonly LiveFile[], others: readonly LiveFile[]): LiveFile[] {
  const keyOf = ({ layer, path, sha256 }: LiveFile): string => `${layer}/${path} ${toHex(sha256)}`;
  const keys = new Set(others.map(keyOf));
  return files.filter((file) => !keys.has(keyOf(file)));
}
