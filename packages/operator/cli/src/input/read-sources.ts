import { type FindingLine, OperatorError } from "@ringwall/basics";
import type { LayerName, Put } from "@ringwall/client";
import { RINGWALL, relPathProblem, storedPath } from "@ringwall/declared";
import {
  authoredRules,
  type DocumentResult,
  documentCostFinding,
  expiresProblem,
  LIMITS,
  pathOf,
  readDocument,
} from "@ringwall/policy";
import { decodeText, toUtf8 } from "@ringwall/text-formats";
import { locateInRepo } from "./file-location.ts";
import type { InputFile } from "./find-files.ts";
import type { KubernetesManifests } from "./kubernetes-manifests.ts";
import { eachDocument, splitDocuments } from "./split-documents.ts";

/** The input file and position that a document was read from. */
export interface Origin {
  readonly file: string;
  readonly lineOffset: number;
  /** Line number within the document, by field path. */
  readonly lines: ReadonlyMap<string, number>;
}

/** The parsed input: files to write, their origins and validation findings. */
export interface Sources {
  readonly puts: readonly Put[];
  /** Origin of each put, keyed by `<layer>/<path>`. */
  readonly origins: ReadonlyMap<string, Origin>;
  readonly findings: readonly FindingLine[];
}

/** Options that determine a document's layer. */
export interface SourceOptions {
  /** Layer for documents outside a declared repo, or a function from their path to it. */
  readonly layer: LayerName | ((path: string) => LayerName);
  /** The only environment whose overlay files are accepted. */
  readonly environment: string;
  /** Takes the Kubernetes objects outside a declared repo. Without it, they are errors. */
  readonly manifests?: KubernetesManifests;
}

// A byte order mark is kept, so that the stored bytes are those of the file.
const UTF8 = new TextDecoder("utf-8", { ignoreBOM: true });

interface Collected {
  readonly puts: Map<string, Put>;
  readonly origins: Map<string, Origin>;
  readonly findings: FindingLine[];
}

/**
 * Parses the documents of all files, collecting every finding instead of stopping at the first.
 * Throws OperatorError `invalid` before parsing if there are more documents than a tree can hold.
 */
export function readSources(files: readonly InputFile[], options: SourceOptions): Sources {
  checkDocumentCount(files);
  const collected: Collected = { puts: new Map(), origins: new Map(), findings: [] };
  for (const file of files) readFileInto(file, options, collected);
  return { ...collected, puts: [...collected.puts.values()] };
}

function checkDocumentCount(files: readonly InputFile[]): void {
  let count = 0;
  for (const { bytes } of files) {
    const text = decodeText(bytes);
    for (const _document of eachDocument(text.ok ? text.value : "")) {
      count += 1;
      if (count > LIMITS.treeFiles) {
        const message = `the input has more than the ${LIMITS.treeFiles} documents that a tree can hold`;
        throw new OperatorError("invalid", message, { hint: "nothing was uploaded" });
      }
    }
  }
}

function readFileInto(input: InputFile, options: SourceOptions, collected: Collected): void {
  const { file } = input;
  const refuse = (rule: string, message: string, line = 0) =>
    collected.findings.push({ file, line, path: "", rule, message, warning: false });
  const converted = toUtf8(input.bytes);
  if (!converted.ok) {
    refuse("encoding", converted.reason, converted.line);
    return;
  }
  const bytes = converted.value;
  const text = UTF8.decode(bytes);
  const place =
    input.layer === undefined ? locateInRepo(file) : { layer: input.layer, path: input.path };
  if (place?.environment !== undefined && place.environment !== options.environment) {
    refuse(
      "environment",
      `belongs to environment "${place.environment}", the control plane serves ` +
        `"${options.environment}"; apply it there`,
    );
    return;
  }
  const documents = place === undefined ? splitDocuments(text) : [{ text, lineOffset: 0 }];
  for (const document of documents) {
    if (place === undefined && options.manifests?.take(file, document) === true) continue;
    const tooCostly = documentCostFinding(document.text, file);
    const found: DocumentResult =
      tooCostly === undefined
        ? readDocument(document.text, file, { isNew: place === undefined })
        : { findings: [tooCostly] };
    for (const { line, path, rule, message, warning } of found.findings) {
      const fileLine = line === undefined ? 0 : line + document.lineOffset;
      collected.findings.push({
        file,
        line: fileLine,
        path,
        rule,
        message,
        warning: warning === true,
      });
    }
    if (found.document === undefined) continue;
    const path = pathOf(found.document);
    const lines = found.located?.lines ?? new Map<string, number>();
    const origin = { file, lineOffset: document.lineOffset, lines };
    for (const { path: at, message } of invalidDeadlines(found.document)) {
      const line = document.lineOffset + (lines.get(at) ?? 1);
      collected.findings.push({ file, line, path: at, rule: "expires", message, warning: false });
    }
    const problem = relPathProblem(path);
    if (problem !== undefined) {
      const line = document.lineOffset + (lines.get("name") ?? 1);
      const message = `can't be stored under this name: ${problem}; choose another`;
      collected.findings.push({ file, line, path: "name", rule: "name", message, warning: false });
      continue;
    }
    if (place?.path !== undefined && storedPath(RINGWALL, place.path) !== path) {
      refuse(
        "path",
        `belongs at ${path}, but is at ${place.path}; rename the document or move the file`,
      );
      continue;
    }
    const wanted = place?.layer ?? options.layer;
    const layer = typeof wanted === "string" ? wanted : wanted(path);
    addUnlessDuplicate({ layer, path, bytes: Buffer.from(document.text) }, origin, collected);
  }
}

function addUnlessDuplicate(
  put: Put,
  origin: Origin,
  { puts, origins, findings }: Collected,
): void {
  const key = `${put.layer}/${put.path}`;
  const earlier = origins.get(key);
  if (earlier !== undefined) {
    findings.push({
      file: origin.file,
      line: origin.lineOffset + 1,
      path: "name",
      rule: "duplicate-name",
      message: `${put.path} is already defined at ${earlier.file}:${earlier.lineOffset + 1}; keep one`,
      warning: false,
    });
    return;
  }
  puts.set(key, put);
  origins.set(key, origin);
}

/** The control plane refuses these too, but does not turn a duration into the time to write. */
function invalidDeadlines(document: NonNullable<DocumentResult["document"]>) {
  if (document.kind !== "Ruleset") return [];
  return authoredRules(document.spec).flatMap(({ rule: { expires }, list, position }) => {
    const message = expires === undefined ? undefined : expiresProblem(expires, Date.now());
    return message === undefined ? [] : { path: `${list}[${position}].expires`, message };
  });
}
