import { compareBytes } from "@ringwall/byte-order";
import type { Finding } from "../finding.ts";
import type { Configuration } from "../model.ts";
import { type DocumentKind, nameOf } from "./document.ts";
import type { LocatedDocument } from "./read-document.ts";

/** A configuration together with the source document of each of its parts. */
export interface AssembledConfiguration {
  readonly configuration: Configuration;
  /** Source documents, keyed by their path in the configuration, such as `rulesets[2]`. */
  readonly sources: ReadonlyMap<string, LocatedDocument>;
}

/**
 * Combines documents into one configuration. They are sorted by name in byte order, so the result
 * does not depend on the order in which files were read. Duplicate names are kept for admission to
 * reject.
 */
export function assembleConfiguration(
  documents: readonly LocatedDocument[],
): AssembledConfiguration {
  const sorted = [...documents].sort(
    (a, b) =>
      compareBytes(nameOf(a.document), nameOf(b.document)) ||
      compareBytes(a.file, b.file) ||
      (a.lines.get("") ?? 0) - (b.lines.get("") ?? 0),
  );
  const lists: Record<string, unknown[]> = Object.fromEntries(
    Object.values(LISTS).map((name) => [name, []]),
  );
  const sources = new Map<string, LocatedDocument>();
  for (const located of sorted) {
    const name = LISTS[located.document.kind];
    sources.set(`${name}[${lists[name]?.length}]`, located);
    lists[name]?.push(located.document.spec);
  }
  // The cast is safe because `LISTS` puts each spec in the list for its kind.
  return { configuration: lists as unknown as Configuration, sources };
}

/** Maps each document kind to its list in a `Configuration`. */
const LISTS: Readonly<Record<DocumentKind, keyof Configuration>> = {
  Ruleset: "rulesets",
  Service: "services",
  AddressGroup: "addressGroups",
  TrafficRoute: "routes",
  Inventory: "inventory",
  KubernetesPolicies: "kubernetesPolicies",
  AlertSink: "alertSinks",
  ConnectionTests: "connectionTests",
};

const DOCUMENT_PATH = /^([a-zA-Z]+\[\d+\])\.?(.*)$/s;

/**
 * Adds the source file and line to findings of `admit(…, { fullPaths: true })`, and makes their
 * paths relative to the document. A path without a line of its own uses its parent's line.
 */
export function locateFindings(
  findings: readonly Finding[],
  sources: ReadonlyMap<string, LocatedDocument>,
): Finding[] {
  return findings.map((finding) => {
    const match = DOCUMENT_PATH.exec(finding.path);
    const located = match === null ? undefined : sources.get(match[1] ?? "");
    if (match === null || located === undefined) return finding;
    const path = match[2] ?? "";
    return { ...finding, file: located.file, line: lineOf(located.lines, path), path };
  });
}

function lineOf(lines: ReadonlyMap<string, number>, path: string): number {
  for (let at = path; at !== ""; at = parentOf(at)) {
    const line = lines.get(at);
    if (line !== undefined) return line;
  }
  return lines.get("") ?? 1;
}

function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf("."), path.lastIndexOf("[")));
}
