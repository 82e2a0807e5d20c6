import type { Change } from "../change/change.ts";
import type { LiveFile } from "./live-file.ts";

type Place = Pick<LiveFile, "layer" | "path">;
type Files = Pick<Change, "puts" | "removals">;

/**
 * Returns the paths, sorted, at which a change writes or deletes a core file that the environment
 * layer hides afterwards. Those edits have no effect in this environment.
 */
export function findHiddenChanges(filesBefore: readonly Place[], change: Files): string[] {
  const overlays = pathsAfter("environment", filesBefore, change);
  const edited = pathsIn("core", [...change.puts, ...change.removals]);
  return edited.filter((path) => overlays.has(path)).sort();
}

/** Returns the paths, sorted, at which a change deletes an overlay and so brings a core file into force. */
export function findUncoveredFiles(filesBefore: readonly Place[], change: Files): string[] {
  const core = pathsAfter("core", filesBefore, change);
  return pathsIn("environment", change.removals)
    .filter((path) => core.has(path))
    .sort();
}

function pathsAfter(layer: Place["layer"], before: readonly Place[], change: Files): Set<string> {
  const paths = new Set(pathsIn(layer, [...before, ...change.puts]));
  for (const path of pathsIn(layer, change.removals)) paths.delete(path);
  return paths;
}

function pathsIn(wanted: Place["layer"], files: readonly Place[]): string[] {
  return files.filter(({ layer }) => layer === wanted).map(({ path }) => path);
}
