import type { DeclaredRepo } from "@ringwall/changes";
import type { Host } from "@ringwall/host-import";
import { documentPath, editUnit, ownUnitName } from "@ringwall/policy";
import { stringify } from "yaml";
import type { NewDocument } from "../declared/add-documents.ts";

/** Ringwall sets these labels itself, for example to mark a quarantine. */
const OWN_LABEL_PREFIX = "ringwall/";

/** An Inventory document has no field for addresses, so they are a comment for the reviewer. */
export function hostDocumentText({ id, addresses, labels }: Host, name: string = id): string {
  const hasLabels = Object.keys(labels).length > 0;
  const document = { kind: "Inventory", name, workload: id, ...(hasLabels && { labels }) };
  // Also quote what YAML 1.1 tools would read as a boolean or number, such as `no`.
  const text = stringify(document, { compat: "yaml-1.1" });
  return addresses.length > 0 ? `# ${addresses.join(" ")}\n${text}` : text;
}

/**
 * Returns each host's Inventory document for a repo. In one that the repo already has, only the
 * labels change, so the host keeps its mode.
 */
export function hostDocuments(
  { documents, rendered }: DeclaredRepo,
  hosts: readonly Host[],
): NewDocument[] {
  const { configuration } = documents;
  const units = new Map(configuration.inventory.map((unit) => [unit.workload, unit]));
  return hosts.map((host) => {
    const unit = units.get(host.id);
    const name = unit?.name ?? ownUnitName(configuration, host.id);
    const path = documentPath("Inventory", name);
    if (unit === undefined) return { path, text: hostDocumentText(host, name) };
    const text = rendered.tree.get(path)?.text() ?? "";
    const { labels = {} } = unit;
    const removeLabels = Object.keys(labels).filter(
      (key) => !Object.hasOwn(host.labels, key) && !key.startsWith(OWN_LABEL_PREFIX),
    );
    const set = Object.entries(host.labels).filter(([key, value]) => labels[key] !== value);
    if (set.length + removeLabels.length === 0) return { path, text };
    return { path, text: editUnit(text, { labels: Object.fromEntries(set), removeLabels }) };
  });
}
