import { Composer, type CST, LineCounter, type Document as YamlDocument } from "yaml";
import type { Finding, FindingRule } from "../finding.ts";
import { LIMITS } from "../limits.ts";
import { Cursor, type ParseState } from "./cursor.ts";
import { DOCUMENT_TYPES, type Document, isDocumentKind } from "./document.ts";
import { readShape } from "./shapes.ts";
import { DEPTH_MESSAGE, parseShallow } from "./yaml-cost.ts";

/** Maximum findings reported per document. One extra finding says how many were omitted. */
const FINDINGS_PER_DOCUMENT = 1_000;

/**
 * Matches a Git merge conflict marker. The YAML parser's own error would not mention the conflict.
 */
const CONFLICT = /^<{7}(?=[ \r\n])/m;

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
 * wrong types, aliases, tags, and excessive size or depth are reported as findings with file, line
 * and path.
 */
export function readDocument(text: string, file: string): DocumentResult {
  const size = sizeOf(text);
  if (size > LIMITS.documentBytes) {
    const message = sizeMessage("document", size, LIMITS.documentBytes);
    return { findings: [{ file, line: 1, path: "", rule: "document-size", message }] };
  }
  const { documents, findings } = readDocuments(text, file);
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
export function readDocuments(text: string, file: string): DocumentsResult {
  const refuse = (rule: FindingRule, message: string, line = 1): DocumentsResult => ({
    documents: [],
    findings: [{ file, line, path: "", rule, message }],
  });
  if (sizeOf(text) > LIMITS.commitBytes) {
    return refuse("document-size", sizeMessage("file", sizeOf(text), LIMITS.commitBytes));
  }
  const conflict = text.search(CONFLICT);
  if (conflict >= 0) {
    const line = text.slice(0, conflict).split("\n").length;
    return refuse("yaml", "unresolved merge conflict; resolve it", line);
  }
  const counter = new LineCounter();
  const tokens = parseShallow(text, counter.addNewLine);
  if (!Array.isArray(tokens)) {
    return refuse("document-depth", DEPTH_MESSAGE, counter.linePos(tokens.tooDeepAt).line);
  }
  const deep = tokens.find((token) => depthOf(token) > LIMITS.documentDepth);
  if (deep !== undefined) {
    return refuse("document-depth", DEPTH_MESSAGE, counter.linePos(deep.offset).line);
  }
  const documents: LocatedDocument[] = [];
  const findings: Finding[] = [];
  // `Cursor` detects duplicate keys instead, because the library's check takes quadratic time.
  const composer = new Composer({ lineCounter: counter, uniqueKeys: false, prettyErrors: false });
  for (const parsed of withoutStackTraces(() => [...composer.compose(tokens)])) {
    const reading: ParseState = { file, counter, findings: [], lines: new Map() };
    const document = readParsed(parsed, text, reading);
    for (const finding of firstFindings(reading.findings)) findings.push(finding);
    if (document !== undefined && reading.findings.length === 0) {
      documents.push({ document, file, lines: reading.lines });
    }
  }
  return { documents, findings };
}

/**
 * Runs `work` with stack traces disabled. The YAML library creates an Error for each syntax error,
 * and capturing their stacks dominates the cost.
 */
function withoutStackTraces<Result>(work: () => Result): Result {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    return work();
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

function firstFindings(findings: readonly Finding[]): readonly Finding[] {
  const next = findings[FINDINGS_PER_DOCUMENT];
  if (next === undefined) return findings;
  const message = `${findings.length - FINDINGS_PER_DOCUMENT} more findings are not shown`;
  return [...findings.slice(0, FINDINGS_PER_DOCUMENT), { ...next, message }];
}

function readParsed(
  parsed: YamlDocument.Parsed,
  text: string,
  reading: ParseState,
): Document | undefined {
  const root = new Cursor(reading, parsed.contents, "", parsed.range[0]);
  const size = sizeOf(text.slice(parsed.range[0], parsed.range[1]));
  if (size > LIMITS.documentBytes) {
    return root.report("document-size", sizeMessage("document", size, LIMITS.documentBytes));
  }
  for (const problem of [...parsed.errors, ...parsed.warnings]) {
    const { line } = reading.counter.linePos(problem.pos[0]);
    const { file } = reading;
    reading.findings.push({ file, line, path: "", rule: "yaml", message: problem.message });
  }
  const range = parsed.contents?.range;
  const empty = range === undefined || range[0] === range[1];
  if (reading.findings.length > 0 || empty) return undefined;
  const kind = readKind(root);
  return kind === undefined ? undefined : readShape(kind, root);
}

function readKind(root: Cursor) {
  const written = root.peekText("kind");
  if (written !== undefined && isDocumentKind(written)) return written;
  const known = Object.keys(DOCUMENT_TYPES).join(", ");
  return written === undefined
    ? root.report("kind", `key "kind" is missing or not text; known kinds are ${known}`)
    : root.report("kind", `unknown kind "${written}"; known kinds are ${known}`, "kind");
}

/** Returns the maximum nesting depth. Iterative, so untrusted input cannot overflow the stack. */
function depthOf(token: CST.Token): number {
  let deepest = 0;
  const stack: { token: CST.Token; depth: number }[] = [{ token, depth: 0 }];
  for (let top = stack.pop(); top !== undefined; top = stack.pop()) {
    const { token: current, depth } = top;
    deepest = Math.max(deepest, depth);
    if (current.type === "document" && current.value !== undefined) {
      stack.push({ token: current.value, depth });
    } else if ("items" in current) {
      for (const item of current.items) {
        for (const inner of [item.key, item.value]) {
          if (inner) stack.push({ token: inner, depth: depth + 1 });
        }
      }
    }
  }
  return deepest;
}

function sizeOf(text: string): number {
  return new TextEncoder().encode(text).length;
}

function sizeMessage(what: string, actual: number, allowed: number): string {
  return `the ${what} has ${actual} bytes, but the limit is ${allowed}; split it`;
}
