import type { Content } from "./content.ts";
import { lastOf, parentOf, sortPaths } from "./path.ts";
import type { Tree } from "./tree.ts";

const MARKERS: ReadonlySet<string> = new Set(["resource.json", "unary-resource.json"]);

/** A unit: the files of one folder that are applied, planned and pulled together. */
export interface Unit {
  /** Path of the folder. */
  readonly key: string;
  /** The unit's files, in byte order of their paths. */
  readonly files: ReadonlyMap<string, Content>;
}

/**
 * Maps each file of a layer to its unit key: the nearest ancestor folder that contains a
 * `resource.json` or `unary-resource.json`, or else the file's parent folder.
 */
export function unitKeys(paths: Iterable<string>): Map<string, string> {
  const all = [...paths];
  const marked = new Set(all.filter((path) => MARKERS.has(lastOf(path))).map(parentOf));
  const byFolder = new Map<string, string>();
  const keyOf = (folder: string): string => {
    const known = byFolder.get(folder);
    if (known !== undefined) return known;
    let above = folder;
    while (above !== "" && !marked.has(above)) above = parentOf(above);
    const key = above === "" ? folder : above;
    byFolder.set(folder, key);
    return key;
  };
  return new Map(all.map((path) => [path, keyOf(parentOf(path))]));
}

/** Groups the files of one layer into units, keys and files in byte order. */
export function unitsOf(tree: Tree): Map<string, Unit> {
  const files = new Map<string, Map<string, Content>>();
  for (const [path, key] of unitKeys(tree.keys())) {
    const content = tree.get(path);
    if (content === undefined) continue;
    const unit = files.get(key);
    if (unit === undefined) files.set(key, new Map([[path, content]]));
    else unit.set(path, content);
  }
  const units = new Map<string, Unit>();
  for (const key of sortPaths([...files.keys()])) {
    units.set(key, { key, files: files.get(key) ?? new Map() });
  }
  return units;
}

/** Returns the longest key that equals `path` or is one of its ancestors. */
export function keyAbove(path: string, keys: { has(key: string): boolean }): string | undefined {
  for (let above = path; above !== ""; above = parentOf(above)) {
    if (keys.has(above)) return above;
  }
  return undefined;
}
