import { getBlob, type LiveFile, mapParallel, type Operator } from "@ringwall/client";
import { Content, type LiveTrees, orderedTree } from "@ringwall/declared";
import { toHex } from "@ringwall/wire";

/** Progress callback: files read so far, and the total. */
export type ObserveFiles = (read: number, all: number) => void;

/** Downloads file contents. Fetches each digest once, and skips digests that are in `known`. */
export async function readContents(
  operator: Operator,
  files: readonly LiveFile[],
  known: ReadonlyMap<string, Content>,
  observe?: ObserveFiles,
): Promise<LiveTrees> {
  const contents = new Map(known);
  const missing = new Map<string, Uint8Array>();
  for (const { sha256 } of files) {
    const name = toHex(sha256);
    if (!contents.has(name)) missing.set(name, sha256);
  }
  let read = 0;
  await mapParallel([...missing], async ([name, digest]) => {
    contents.set(name, new Content(await getBlob(operator, digest)));
    read += 1;
    observe?.(read, missing.size);
  });
  const layers = { core: new Map<string, Content>(), environment: new Map<string, Content>() };
  for (const { layer, path, sha256 } of files) {
    const content = contents.get(toHex(sha256));
    if (content !== undefined) layers[layer].set(path, content);
  }
  return { core: orderedTree(layers.core), environment: orderedTree(layers.environment) };
}
