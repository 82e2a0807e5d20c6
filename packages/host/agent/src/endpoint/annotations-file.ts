import { AgentError } from "@ringwall/basics";
import { decodeText, type Mapping } from "@ringwall/text-formats";
import { type GivenAnnotations, readAnnotationValues } from "./description.ts";

/** Maximum size of an annotations file. */
const ANNOTATIONS_LIMIT_BYTES = 256 * 1024;

/** A name in brackets, and the rest of its line. */
const HEADING = /^\[([^[\]=]*)\](.*)$/;
const JSON_TOKEN = /("(?:[^"\\]|\\.)*")(\s*:)?|[{}]/g;
/** A value in double quotes, and perhaps a comment. */
const QUOTED = /^("(?:[^"\\]|\\.)*")\s*(?:#.*)?$/;

/** Something that the author hardly meant. It never quotes a value, which may be a password. */
export interface AnnotationsWarning {
  readonly rule: "repeated-key" | "single-quotes" | "trailing-comment";
  readonly message: string;
}

type Warn = (warning: AnnotationsWarning) => void;

/**
 * Returns a function that parses successive versions of one annotations file. An edit that repeats a key is
 * refused. If the first version does, its last value counts, because there is no former version to keep.
 */
export function createAnnotationsReader(): (bytes: Buffer) => GivenAnnotations {
  let hasServices = false;
  let unrepeated: GivenAnnotations | undefined;
  return (bytes) => {
    const decoded = decodeText(bytes);
    // A comment in a single-byte encoding does no harm.
    const text = decoded.ok ? decoded.value : bytes.toString("utf8");
    // A file is also empty while a program rewrites it, which must not move every service to the default port.
    const isEmpty = text.trim() === "";
    if (hasServices && isEmpty)
      throw invalid("the annotations file is empty; write {} if there are no annotations");
    const warnings: AnnotationsWarning[] = [];
    const parsed = parseAnnotations(text, (warning) => warnings.push(warning));
    const repeated = warnings.find(({ rule }) => rule === "repeated-key");
    if (repeated && unrepeated) {
      const annotationProblem = `${repeated.message}; until then, the former annotations apply`;
      return { ...unrepeated, annotationProblem };
    }
    if (!repeated && !isEmpty) unrepeated = parsed;
    hasServices = parsed.serviceAnnotations !== undefined;
    const first = repeated ?? warnings[0];
    return first ? { ...parsed, annotationProblem: first.message } : parsed;
  };
}

/**
 * Reads annotations: a JSON object of strings, or lines `key="value"` as Kubernetes' downward API
 * writes them (the value in quotes with JSON escapes, or bare). Empty lines and lines that begin
 * with `#` are skipped. Each service can have its own, in an object under its key or below a heading
 * `[namespace/service]`. Throws AgentError `annotations-invalid`.
 */
export function parseAnnotations(text: string, warn: Warn = () => undefined): GivenAnnotations {
  const bytes = Buffer.byteLength(text, "utf8");
  if (bytes > ANNOTATIONS_LIMIT_BYTES) {
    throw invalid(`annotations have ${bytes} bytes; the limit is ${ANNOTATIONS_LIMIT_BYTES}`);
  }
  const isJson = text.trimStart().startsWith("{");
  const given = isJson ? parseJson(text) : parseLines(text, warn);
  const parsed = readAnnotationValues(given, (error) => {
    throw invalid(error);
  });
  if (isJson) findRepeatedKeys(text, parsed.serviceAnnotations !== undefined, warn);
  return parsed;
}

/** True if the text starts with a heading or with `key=`, and so is neither YAML nor JSON. */
export function isLineFormat(text: string): boolean {
  const [first] = contentLines(text);
  return first !== undefined && (HEADING.test(first.line) || /^[^\s:={]+\s*=/.test(first.line));
}

function parseJson(text: string): Mapping {
  try {
    // Text that begins with a brace parses to an object or not at all.
    return JSON.parse(text.trim());
  } catch (thrown) {
    // The parser's message can quote the file.
    const [place = ""] = / at position \d+( \(line \d+ column \d+\))?$/.exec(String(thrown)) ?? [];
    throw invalid(`annotations are not JSON${place}`);
  }
}

/** `JSON.parse` keeps only the last of two equal keys. */
function findRepeatedKeys(json: string, hasServices: boolean, warn: Warn): void {
  const open: Set<string>[] = [];
  for (const [token, quoted = "", colon] of json.matchAll(JSON_TOKEN)) {
    if (token === "{") open.push(new Set());
    if (token === "}") open.pop();
    if (colon === undefined) continue;
    const key = String(JSON.parse(quoted));
    if (open.at(-1)?.has(key)) {
      const message = `the annotations have ${quoted} twice; keep one`;
      if (hasServices && open.length === 1) throw invalid(message);
      warn({ rule: "repeated-key", message });
    }
    open.at(-1)?.add(key);
  }
}

function parseLines(text: string, warn: Warn): Mapping {
  const services = new Map<string, Map<string, string>>();
  let current = new Map<string, string>();
  for (const { line, number } of contentLines(text)) {
    const at = `line ${number} of the annotations`;
    const [, name, rest = ""] = HEADING.exec(line) ?? [];
    if (name === undefined || rest.trimStart().startsWith("=")) {
      const cut = line.indexOf("=");
      if (cut <= 0) throw invalid(`${at} is neither key=value nor [namespace/service]`);
      const key = line.slice(0, cut).trim();
      if (current.has(key)) {
        const message = `${at} repeats ${key}; keep one, or add the heading that is missing`;
        warn({ rule: "repeated-key", message });
      }
      current.set(key, readValue(line.slice(cut + 1).trim(), at, warn));
      continue;
    }
    const service = name.trim();
    if (!/^\s*(#|$)/.test(rest)) throw invalid(`${at} has text after its heading`);
    if (services.has(service)) throw invalid(`${at} repeats the heading [${service}]; keep one`);
    if (services.size === 0 && current.size > 0)
      throw invalid(`${at} is the first heading; move the annotations above it below a heading`);
    current = new Map();
    services.set(service, current);
  }
  if (services.size === 0) return Object.fromEntries(current);
  return Object.fromEntries([...services].map(([key, own]) => [key, Object.fromEntries(own)]));
}

/** Returns the trimmed lines that are neither empty nor comments. */
function contentLines(text: string): { line: string; number: number }[] {
  return text
    .split(/\r\n?|\n/)
    .map((raw, index) => ({ line: raw.trim(), number: index + 1 }))
    .filter(({ line }) => line !== "" && !line.startsWith("#"));
}

/** A bare value stays as it is, because routes may already select it that way. */
function readValue(value: string, at: string, warn: Warn): string {
  if (value.startsWith('"')) return unquote(value, at);
  if (value.startsWith("'")) {
    const message = `${at} has single quotes, which are part of the value; use double quotes`;
    warn({ rule: "single-quotes", message });
  } else if (/(^|\s)[#;]/.test(value)) {
    const message = `${at} has a comment, which is part of the value; put the value in double quotes`;
    warn({ rule: "trailing-comment", message });
  }
  return value;
}

function unquote(value: string, at: string): string {
  try {
    return String(JSON.parse(QUOTED.exec(value)?.[1] ?? value));
  } catch {
    throw invalid(`${at} has an unclosed quote, an invalid escape or text after its value`);
  }
}

function invalid(message: string): AgentError {
  return new AgentError("annotations-invalid", message);
}
