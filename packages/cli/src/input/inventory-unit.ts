import type { LayerName, LiveFile, LiveTree, Put } from "@ringwall/client";
import { effectiveFile, inventoryPath } from "@ringwall/client";
import type { Configuration, InventorySpec, ModeName } from "@ringwall/policy";
import { type Document, isMap } from "yaml";
import { editYaml } from "./edit-yaml.ts";

/** Changes to the inventory document (unit) that names a single workload. */
export interface UnitEdit {
  readonly labels?: Readonly<Record<string, string>>;
  readonly removeLabels?: readonly string[];
  readonly mode?: ModeName;
  readonly removeMode?: boolean;
}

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
  const spec = configuration.inventory.find((unit) => unit.workload === workload);
  const taken = new Set(configuration.inventory.map((unit) => unit.name));
  const free = taken.has(workload) ? `workload-${workload}` : workload;
  const name = spec?.name ?? free;
  const path = inventoryPath(name);
  const file = spec === undefined ? undefined : effectiveFile(tree, path);
  return { name, layer: file?.layer ?? "environment", path, file, spec };
}

/** Applies an edit to an inventory document's YAML, preserving comments and key order. */
export function editUnit(text: string, edit: UnitEdit): string {
  return editYaml(text, (document) => applyEdit(document, edit));
}

function applyEdit(document: Document, edit: UnitEdit): void {
  if (isMap(document.get("labels"))) {
    for (const key of edit.removeLabels ?? []) document.deleteIn(["labels", key]);
  }
  for (const [key, value] of Object.entries(edit.labels ?? {})) {
    if (!isMap(document.get("labels"))) document.set("labels", document.createNode({}));
    document.setIn(["labels", key], value);
  }
  if (edit.mode !== undefined) document.set("mode", edit.mode);
  if (edit.removeMode === true) document.delete("mode");
  dropEmptyLabels(document);
}

function dropEmptyLabels(document: Document): void {
  const labels = document.get("labels");
  if (isMap(labels) && labels.items.length === 0) document.delete("labels");
}

/** Returns the YAML of a new inventory document for one workload. */
export function newUnit(name: string, workload: string): string {
  return `kind: Inventory\nname: ${name}\nworkload: ${workload}\n`;
}

/** Returns the Put that writes `text` to the document's file. */
export function unitPut(unit: OwnUnit, text: string): Put {
  return { layer: unit.layer, path: unit.path, bytes: Buffer.from(text) };
}
