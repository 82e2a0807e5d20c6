import { compareBytes } from "@ringwall/byte-order";
import type { Finding } from "../finding.ts";
import type { Configuration } from "../model.ts";
import { type DocumentKind, nameOf } from "./document.ts";
import type { LocatedDocument } from "./read-document.ts";

/** A configuration together with the source document of each of its parts. */
export interface AssembledConfiguration {
  readonly configuration: Configuration;
  /** Source documents, keyed by their path in the configuration, such as `rulesets[2]`. */
  readonly sources: Pick<ReadonlyMap<string, LocatedDocument>, "get" | "size">;
}

/** The source documents of each list of a configuration, in the same order. */
export type DocumentLists = Readonly<Record<ListName, readonly LocatedDocument[]>>;

/** An assembled configuration to which edits can be applied. */
export interface AssembledDocuments extends AssembledConfiguration {
  readonly documents: DocumentLists;
}

/**
 * Combines documents into one configuration. They are sorted by name in byte order, so the result
 * does not depend on the order in which files were read. Duplicate names are kept for admission to
 * reject.
 */
export function assembleConfiguration(
  documents: readonly LocatedDocument[],
): AssembledConfiguration {
  return replaceDocuments(NO_DOCUMENTS, [], documents);
}

/** Returns the result of an edit. The lists that it does not touch stay the same objects. */
export function replaceDocuments(
  base: AssembledDocuments,
  removed: readonly LocatedDocument[],
  added: readonly LocatedDocument[],
): AssembledDocuments {
  const listOf = ({ document }: LocatedDocument) => LISTS[document.kind];
  const gone = new Set(removed);
  const documents = { ...base.documents };
  const configuration = { ...base.configuration };
  for (const list of new Set([...removed, ...added].map(listOf))) {
    documents[list] = insertSorted(
      documents[list].filter((located) => !gone.has(located)),
      added.filter((located) => listOf(located) === list),
    );
    Object.assign(configuration, { [list]: documents[list].map(({ document }) => document.spec) });
  }
  return { configuration, documents, sources: sourcesOf(documents) };
}

/** The sort finds the run that is already in order, and merges the additions into it. */
function insertSorted(
  sorted: readonly LocatedDocument[],
  added: readonly LocatedDocument[],
): LocatedDocument[] {
  return sorted
    .concat(added)
    .sort(
      (a, b) =>
        compareBytes(nameOf(a.document), nameOf(b.document)) ||
        compareBytes(a.file, b.file) ||
        (a.lines.get("") ?? 0) - (b.lines.get("") ?? 0),
    );
}

function sourcesOf(documents: DocumentLists): AssembledConfiguration["sources"] {
  return {
    size: LIST_NAMES.reduce((sum, list) => sum + documents[list].length, 0),
    get: (path) => {
      const list = LIST_NAMES.find((name) => path.startsWith(`${name}[`));
      return list && documents[list][Number(path.slice(list.length + 1, -1))];
    },
  };
}

/** The lists of a `Configuration` that come from documents. */
type ListName = Exclude<keyof Configuration, "clusterServices">;

/** Maps each document kind to its list in a `Configuration`. */
const LISTS: Readonly<Record<DocumentKind, ListName>> = {
  Ruleset: "rulesets",
  Service: "services",
  AddressGroup: "addressGroups",
  TrafficRoute: "routes",
  Inventory: "inventory",
  Containers: "containers",
  KubernetesPolicies: "kubernetesPolicies",
  AlertSink: "alertSinks",
  ConnectionTests: "connectionTests",
};

export const LIST_NAMES: readonly ListName[] = Object.values(LISTS);

const EMPTY_LISTS: Readonly<Record<ListName, readonly never[]>> = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [],
  containers: [],
  kubernetesPolicies: [],
  alertSinks: [],
  connectionTests: [],
};

export const NO_DOCUMENTS: AssembledDocuments = {
  configuration: EMPTY_LISTS,
  documents: EMPTY_LISTS,
  sources: new Map(),
};

const DOCUMENT_PATH = /^([a-zA-Z]+\[\d+\])\.?(.*)$/s;

/**
 * Adds the source file and line to findings of `admit(…, { fullPaths: true })`, and makes their
 * paths relative to the document. A path without a line of its own uses its parent's line.
 */
export function locateFindings(
  findings: readonly Finding[],
  sources: AssembledConfiguration["sources"],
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
