import { compareBytes } from "@ringwall/byte-order";
import manifest from "../../package.json" with { type: "json" };
import type { Finding } from "../finding.ts";
import { LIMITS } from "../limits.ts";
import { type AssembledDocuments, NO_DOCUMENTS, replaceDocuments } from "./assemble.ts";
import { type Document, isDocumentPath, POLICY_MODULE, pathOf, readPath } from "./document.ts";
import { type LocatedDocument, readDocument } from "./read-document.ts";

/** Only programs of the same release may exchange the results of `PolicyTree.serialize`. */
export const PARSER_RELEASE: string = manifest.version;

/** Layer of the live tree; the environment's copy of a unit overrides core's. */
export type LayerName = "core" | "environment";

/** One file of the live tree. */
export interface TreeFile {
  readonly layer: LayerName;
  readonly path: string;
  readonly text: string;
}

/** The effective configuration of a tree, after its layers are merged. */
export interface ParsedTree extends AssembledDocuments {
  readonly findings: readonly Finding[];
  /** Paths of unreadable documents, so that admission does not also report them as missing. */
  readonly unreadable: ReadonlySet<string>;
}

type Serialized = readonly [Document, lines: readonly (readonly [path: string, line: number])[]];

interface TreeEntry {
  readonly located?: LocatedDocument;
  readonly findings: readonly Finding[];
}

/**
 * The parsed live config tree. It is kept across commits, so only changed files are parsed again.
 * Each document must be stored at its `pathOf` path.
 */
export class PolicyTree {
  readonly #layers: Record<LayerName, Map<string, TreeEntry>> = {
    core: new Map(),
    environment: new Map(),
  };
  /** The last effective configuration. `#previousDocuments` has its documents at paths changed since. */
  #last: AssembledDocuments = NO_DOCUMENTS;
  readonly #previousDocuments = new Map<string, LocatedDocument | undefined>();
  /** The effective files that have findings, by path. */
  readonly #withFindings = new Map<string, TreeEntry>();

  /** Number of files over both layers. */
  get size(): number {
    return this.#layers.core.size + this.#layers.environment.size;
  }

  /** Adds or replaces a file. Files that are not documents are counted but not parsed. */
  put(layer: LayerName, path: string, text: string): void {
    this.#touch(path);
    this.#layers[layer].set(path, readEntry(layer, path, text));
  }

  /** Like `put`, but reuses the parse result of a tree with the same bytes at the same path. */
  adopt(other: PolicyTree, layer: LayerName, path: string): void {
    const entry = other.#layers[layer].get(path);
    if (entry === undefined) throw new RangeError(`the other tree has no ${layer}/${path}`);
    this.#touch(path);
    this.#layers[layer].set(path, entry);
  }

  /** Returns a file's parsed document as text. Undefined unless the file is a document without findings. */
  serialize(layer: LayerName, path: string): string | undefined {
    const located = this.#layers[layer].get(path)?.located;
    return located && JSON.stringify([located.document, [...located.lines]] satisfies Serialized);
  }

  /** Like `put`, with what `serialize` returned for the same bytes at the same path. */
  putSerialized(layer: LayerName, path: string, text: string): void {
    const [document, lines]: Serialized = JSON.parse(text);
    const located = { document, file: `${layer}/${path}`, lines: new Map(lines) };
    this.#touch(path);
    this.#layers[layer].set(path, { located, findings: [] });
  }

  /** Removes a file, if present. */
  remove(layer: LayerName, path: string): void {
    this.#touch(path);
    this.#layers[layer].delete(path);
  }

  /** The effective configuration with the findings of every effective file. */
  effective(): ParsedTree {
    this.#applyChanges();
    const findings: Finding[] = [];
    const unreadable = new Set<string>();
    for (const [path, entry] of this.#withFindings) {
      for (const finding of entry.findings) findings.push(finding);
      if (entry.located === undefined) unreadable.add(path);
    }
    // The version-keeper lets only quarantines use their room: see `allowedTreeSize`.
    if (this.size > LIMITS.treeFiles + LIMITS.quarantineFiles) {
      const message = `the tree has ${this.size} files, but the limit is ${LIMITS.treeFiles}`;
      findings.push({ path: "", rule: "limit", message });
    }
    findings.sort((a, b) => compareBytes(a.file ?? "", b.file ?? ""));
    return { ...this.#last, findings, unreadable };
  }

  #touch(path: string): void {
    if (!this.#previousDocuments.has(path)) {
      this.#previousDocuments.set(path, this.#entryAt(path)?.located);
    }
  }

  #applyChanges(): void {
    if (this.#previousDocuments.size === 0) return;
    const removed: LocatedDocument[] = [];
    const added: LocatedDocument[] = [];
    for (const [path, previous] of this.#previousDocuments) {
      const entry = this.#entryAt(path);
      if (entry !== undefined && entry.findings.length > 0) this.#withFindings.set(path, entry);
      else this.#withFindings.delete(path);
      if (previous !== undefined) removed.push(previous);
      if (entry?.located !== undefined) added.push(entry.located);
    }
    this.#previousDocuments.clear();
    this.#last = replaceDocuments(this.#last, removed, added);
  }

  /** The effective file at a path. */
  #entryAt(path: string): TreeEntry | undefined {
    const { core, environment } = this.#layers;
    return environment.get(path) ?? core.get(path);
  }
}

/** Reads all files of a tree at once: the effective configuration and every finding. */
export function readTree(files: Iterable<TreeFile>): ParsedTree {
  const tree = new PolicyTree();
  for (const file of files) tree.put(file.layer, file.path, file.text);
  return tree.effective();
}

function readEntry(layer: LayerName, path: string, text: string): TreeEntry {
  const file = `${layer}/${path}`;
  const refuse = (rule: "path" | "path-kind", line: number, message: string): TreeEntry => ({
    findings: [{ file, line, path: "", rule, message }],
  });
  if (!isDocumentPath(path)) return { findings: [] };
  const place = readPath(path);
  if (place === undefined) {
    const wanted = `${POLICY_MODULE}/<type>/<name>/<type>.yaml`;
    return refuse("path", 1, `${path} is not a valid document path; use ${wanted}`);
  }
  const { located, findings } = readDocument(text, file);
  if (located === undefined) return { findings };
  const right = pathOf(located.document);
  if (right === path) return { located, findings };
  const line = located.lines.get("name") ?? 1;
  const { kind } = located.document;
  return refuse("path-kind", line, `this ${kind} belongs at ${right}, not at ${path}`);
}
