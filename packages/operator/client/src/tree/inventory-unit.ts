import { type Configuration, type InventorySpec, ownUnitName } from "@ringwall/policy";
import type { Put } from "../change/change.ts";
import { bytesOf } from "../text/bytes.ts";
import type { LayerName, LiveFile } from "./live-file.ts";
import type { LiveTree } from "./tree.ts";
import { effectiveFile, inventoryPath } from "./tree.ts";

/** A workload's own inventory document: the effective copy, or the one to be created. */
export interface OwnUnit {
  readonly name: string;
  readonly layer: LayerName;
  readonly path: string;
  /** The document's file in the live tree; undefined if it does not exist yet. */
  readonly file: LiveFile | undefined;
  readonly spec: InventorySpec | undefined;
}

/**
 * Finds the inventory document that names a workload. A new one is named after the workload and
 * goes into the environment layer, because a workload belongs to one environment.
 */
export function ownUnit(tree: LiveTree, configuration: Configuration, workload: string): OwnUnit {
  return namedUnit(tree, configuration, ownUnitName(configuration, workload));
}

/** Finds an inventory document by its name. A new one goes into the environment layer. */
export function namedUnit(tree: LiveTree, configuration: Configuration, name: string): OwnUnit {
  const spec = configuration.inventory.find((unit) => unit.name === name);
  const path = inventoryPath(name);
  const file = spec === undefined ? undefined : effectiveFile(tree, path);
  return { name, layer: file?.layer ?? "environment", path, file, spec };
}

/** Returns the Put that writes `text` to the document's file. */
export function unitPut(unit: OwnUnit, text: string): Put {
  return { layer: unit.layer, path: unit.path, bytes: bytesOf(text) };
}
