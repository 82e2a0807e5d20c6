import { OperatorError } from "@ringwall/basics";
import { allowedTreeSize, isQuarantineChange, LIMITS, type TreeSize } from "@ringwall/policy";
import type { LiveFile } from "../tree/live-file.ts";

type Place = Pick<LiveFile, "layer" | "path">;

/** The parts of a change that decide its size. */
interface SizedChange {
  readonly base: { readonly files: readonly LiveFile[] };
  readonly puts: readonly (Place & { readonly bytes: Uint8Array })[];
  readonly removals: readonly Place[];
}

/** Returns the refusal of a change that is too large for the control plane, so that no file is uploaded. */
export function changeLimitError({ base, puts, removals }: SizedChange): OperatorError | undefined {
  const sizes = new Map(base.files.map(({ layer, path, size }) => [`${layer}/${path}`, size]));
  const isQuarantine = isQuarantineChange([...puts, ...removals].map(({ path }) => path));
  const allowed = allowedTreeSize(sizeOf(sizes), isQuarantine);
  for (const { layer, path } of removals) sizes.delete(`${layer}/${path}`);
  let commitBytes = 0;
  for (const { layer, path, bytes } of puts) {
    // A file of unchanged size may be unchanged, and then does not count. The control plane decides.
    if (sizes.get(`${layer}/${path}`) !== bytes.length) commitBytes += bytes.length;
    const error = excess(`file ${path} has`, bytes.length, "bytes", LIMITS.treeFileBytes);
    if (error !== undefined) return error;
    sizes.set(`${layer}/${path}`, bytes.length);
  }
  const { files, bytes } = sizeOf(sizes);
  return (
    excess("the commit has", commitBytes, "bytes in files", LIMITS.commitBytes) ??
    excess("the tree would have", files, "files", allowed.files) ??
    excess("the tree would have", bytes, "bytes", allowed.bytes)
  );
}

function sizeOf(sizes: ReadonlyMap<string, number>): TreeSize {
  return { files: sizes.size, bytes: [...sizes.values()].reduce((sum, size) => sum + size, 0) };
}

function excess(
  subject: string,
  actual: number,
  unit: string,
  allowed: number,
): OperatorError | undefined {
  if (actual <= allowed) return undefined;
  return new OperatorError("invalid", `${subject} ${actual} ${unit}; the limit is ${allowed}`, {
    hint: "nothing was uploaded; make the change smaller, or split it into several commits",
  });
}
