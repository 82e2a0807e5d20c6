import type { Profile } from "../profile/profile.ts";
import { typeOf } from "../tree/mapping.ts";
import { folderAbove } from "../tree/path.ts";
import type { Tree } from "../tree/tree.ts";
import type { Unit } from "../tree/units.ts";

/** Counts of units and files. A unit present in both layers counts twice. */
export interface UnitCounts {
  readonly units: number;
  readonly files: number;
}

/** Keeps only the files that belong to a type. The others belong to the live system. */
export function typedFiles(tree: Tree): Tree {
  return new Map([...tree].filter(([path]) => typeOf(path) !== undefined));
}

/** Counts the units of some layers and their files. */
export function countUnits(...layers: readonly ReadonlyMap<string, Unit>[]): UnitCounts {
  let [units, files] = [0, 0];
  for (const layer of layers) {
    units += layer.size;
    for (const unit of layer.values()) files += unit.files.size;
  }
  return { units, files };
}

/** Counts the files in each folder that ships with the live system. */
export function countStockFiles(
  profile: Profile,
  ...layers: readonly ReadonlyMap<string, Unit>[]
): Map<string, number> {
  const stock = new Map<string, number>();
  for (const { key, files } of layers.flatMap((layer) => [...layer.values()])) {
    const folder = folderAbove(`${key}/`, profile.stock);
    if (folder !== undefined) stock.set(folder, (stock.get(folder) ?? 0) + files.size);
  }
  return stock;
}
