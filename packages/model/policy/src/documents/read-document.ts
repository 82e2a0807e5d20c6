import {
  nameOddCharacters,
  parseYaml,
  repairWhitespace,
  type YamlDocument,
  type YamlProblem,
} from "@ringwall/text-formats";
import type { Finding, FindingRule } from "../finding.ts";
import { LIMITS } from "../limits.ts";
import { Cursor, type ParseState } from "./cursor.ts";
import { type Document, isDocumentKind } from "./document.ts";
import { adviseOnKind } from "./right-forms.ts";
import { readShape } from "./shapes.ts";

/** Maximum findings reported per document. One extra finding says how many were omitted. */
const FINDINGS_PER_DOCUMENT = 1_000;

const RULE_OF_PROBLEM: Readonly<Record<YamlProblem["code"], FindingRule>> = {
  syntax: "yaml",
  depth: "document-depth",
  size: "document-size",
};

/** A document with its source file and line numbers. */
export interface LocatedDocument {
  readonly document: Document;
  readonly file: string;
  /** Line of every path in it; the empty path is the document itself. */
  readonly lines: ReadonlyMap<string, number>;
}

/** The result of parsing one document: the document, or at least one finding. */
export interface DocumentResult {
  readonly document?: Document;
  readonly located?: LocatedDocument;
  readonly findings: readonly Finding[];
}

/** The result of parsing a file with any number of documents. */
export interface DocumentsResult {
  readonly documents: readonly LocatedDocument[];
  readonly findings: readonly Finding[];
}

/**
 * Strictly parses a file that must hold exactly one document. Unknown, missing or duplicate keys,
 * wrong types, unknown tags, and excessive size or depth are reported as findings with file, line
 * and path. Unless `isNew`, the text may come from a stored tree, and its whitespace is repaired.
 */
export function readDocument(text: string, file: string, { isNew = false } = {}): DocumentResult {
  const size = sizeOf(text);
  if (size > LIMITS.documentBytes) {
    const message = sizeMessage("document", size, LIMITS.documentBytes);
    return { findings: [{ file, line: 1, path: "", rule: "document-size", message }] };
  }
  const { documents, findings } = readDocuments(text, file, { isNew });
  const located = documents[0];
  if (findings.length > 0) return { findings };
  if (located === undefined || documents.length > 1) {
    const line = documents[1]?.lines.get("") ?? 1;
    const message = `a config tree file must contain exactly one document, but has ${documents.length}`;
    return { findings: [{ file, line, path: "", rule: "document-count", message }] };
  }
  return { document: located.document, located, findings };
}

/** Reads a file that may hold several documents, separated by `---`; empty ones are skipped. */
export function readDocuments(text: string, file: string, { isNew = false } = {}): DocumentsResult {
  if (sizeOf(text) > LIMITS.commitBytes) {
    const message = sizeMessage("file", sizeOf(text), LIMITS.commitBytes);
    return {
      documents: [],
      findings: [{ file, line: 1, path: "", rule: "document-size", message }],
    };
  }
  const read = readAll(text, file, !isNew);
  // A text that is valid as it is never changes its meaning.
  if (isNew || read.findings.length === 0) return read;
  const repaired = repairWhitespace(text);
  return repaired === text ? read : readAll(repaired, file, true);
}

function readAll(text: string, file: string, isStored: boolean): DocumentsResult {
  const { documents: parsed, counter, refusal } = parseYaml(text, { isStored });
  const documents: LocatedDocument[] = [];
  const problems = refusal === undefined ? [] : [toFinding(refusal, file)];
  for (const each of parsed) {
    const reading: ParseState = {
      file,
      counter,
      findings: [],
      lines: new Map(),
      pasted: { addedPrefixes: 0 },
    };
    const document = readParsed(each, text, reading);
    for (const finding of firstFindings(reading.findings)) problems.push(finding);
    if (document !== undefined && reading.findings.length === 0)
      documents.push({ document, file, lines: reading.lines });
  }
  return { documents, findings: nameOddCharacters(text, problems) };
}

function toFinding({ line, code, message }: YamlProblem, file: string): Finding {
  return { file, line, path: "", rule: RULE_OF_PROBLEM[code], message };
}

function firstFindings(findings: readonly Finding[]): readonly Finding[] {
  const next = findings[FINDINGS_PER_DOCUMENT];
  if (next === undefined) return findings;
  const message = `${findings.length - FINDINGS_PER_DOCUMENT} more findings are not shown`;
  return [...findings.slice(0, FINDINGS_PER_DOCUMENT), { ...next, message }];
}

function readParsed(
  { tree: parsed, problems }: YamlDocument,
  text: string,
  reading: ParseState,
): Document | undefined {
  const root = new Cursor(reading, parsed.contents, "", parsed.range[0]);
  const size = sizeOf(text.slice(parsed.range[0], parsed.range[1]));
  if (size > LIMITS.documentBytes) {
    return root.report("document-size", sizeMessage("document", size, LIMITS.documentBytes));
  }
  for (const problem of problems) reading.findings.push(toFinding(problem, reading.file));
  if (problems.length > 0) return undefined;
  const kind = readKind(root);
  return kind === undefined ? undefined : readShape(kind, root);
}

function readKind(root: Cursor) {
  const written = root.peekText("kind");
  if (written !== undefined && isDocumentKind(written)) return written;
  return root.report("kind", adviseOnKind(written), written === undefined ? "" : "kind");
}

function sizeOf(text: string): number {
  return new TextEncoder().encode(text).length;
}

function sizeMessage(what: string, actual: number, allowed: number): string {
  return `the ${what} has ${actual} bytes, but the limit is ${allowed}; split it`;
}
