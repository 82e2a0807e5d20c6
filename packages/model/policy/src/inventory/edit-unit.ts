import { type Document, isMap, stringify } from "yaml";
import { editYaml } from "../documents/edit-yaml.ts";
import type { Configuration, ModeName } from "../model.ts";

/** Changes to an inventory document (unit). */
export interface UnitEdit {
  readonly labels?: Readonly<Record<string, string>>;
  readonly removeLabels?: readonly string[];
  readonly mode?: ModeName;
  readonly removeMode?: boolean;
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

/** Returns the YAML of a new inventory document for a selector. */
export function newSelectorUnit(name: string, selector: string): string {
  return stringify({ kind: "Inventory", name, selector }, { lineWidth: 0 });
}

/** Returns the name of the inventory document that names a workload, or the name for a new one. */
export function ownUnitName({ inventory }: Configuration, workload: string): string {
  const own = inventory.find((unit) => unit.workload === workload);
  if (own !== undefined) return own.name;
  return inventory.some(({ name }) => name === workload) ? `workload-${workload}` : workload;
}
