import { AgentError } from "@ringwall/basics";
import { decodeText, type Mapping } from "@ringwall/text-formats";
import { type GivenAnnotations, readAnnotationValues } from "./description.ts";

/** Maximum size of an annotations file. */
const ANNOTATIONS_LIMIT_BYTES = 256 * 1024;

/** A name in brackets, and the rest of its line. */
const HEADING = /^\[([^[\]=]*)\](.*)$/;
const JSON_TOKEN = /"(?:[^"\\]|\\.)*"|[{}]/g;

/** Returns a function that parses successive versions of one annotations file. */
export function createAnnotationsReader(): (bytes: Buffer) => GivenAnnotations {
  let hasServices = false;
  return (bytes) => {
    const decoded = decodeText(bytes);
    // A comment in a single-byte encoding does no harm.
    const text = decoded.ok ? decoded.value : bytes.toString("utf8");
    // A file is also empty while a program rewrites it, which must not move every service to the default port.
    if (hasServices && text.trim() === "")
      throw invalid("the annotations file is empty; write {} if there are no annotations");
    const parsed = parseAnnotations(text);
    hasServices = parsed.serviceAnnotations !== undefined;
    return parsed;
  };
}

/**
 * Reads annotations: a JSON object of strings, or lines `key="value"` as Kubernetes' downward API
 * writes them (the value in quotes with JSON escapes, or bare). Empty lines and lines that begin
 * with `#` are skipped. Each service can have its own, in an object under its key or below a heading
 * `[namespace/service]`. Throws AgentError `annotations-invalid`.
 */
export function parseAnnotations(text: string): GivenAnnotations {
  const bytes = Buffer.byteLength(text, "utf8");
  if (bytes > ANNOTATIONS_LIMIT_BYTES) {
    throw invalid(`annotations have ${bytes} bytes; the limit is ${ANNOTATIONS_LIMIT_BYTES}`);
  }
  const isJson = text.trimStart().startsWith("{");
  const parsed = readAnnotationValues(isJson ? parseJson(text) : parseLines(text), (error) => {
    throw invalid(error);
  });
  if (isJson && parsed.serviceAnnotations !== undefined) refuseRepeatedServices(text);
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
    throw invalid(`annotations are not JSON: ${String(thrown)}`);
  }
}

/** `JSON.parse` keeps only the last of two equal keys. */
function refuseRepeatedServices(json: string): void {
  const services = new Set<string>();
  let depth = 0;
  for (const [token] of json.matchAll(JSON_TOKEN)) {
    if (token === "{") depth += 1;
    else if (token === "}") depth -= 1;
    else if (depth === 1) {
      const service = String(JSON.parse(token));
      if (services.has(service)) throw invalid(`the annotations have ${token} twice; keep one`);
      services.add(service);
    }
  }
}

function parseLines(text: string): Mapping {
  const services = new Map<string, Map<string, string>>();
  let current = new Map<string, string>();
  for (const { line, number } of contentLines(text)) {
    const at = `line ${number} of the annotations`;
    const [, name, rest = ""] = HEADING.exec(line) ?? [];
    if (name === undefined || rest.trimStart().startsWith("=")) {
      const cut = line.indexOf("=");
      if (cut <= 0) throw invalid(`${at} is neither key=value nor [namespace/service]`);
      current.set(line.slice(0, cut).trim(), unquote(line.slice(cut + 1).trim(), at));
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

function unquote(value: string, at: string): string {
  if (!value.startsWith('"')) return value;
  try {
    return String(JSON.parse(value));
  } catch {
    throw invalid(`${at} has an unclosed quote or an invalid escape`);
  }
}

function invalid(message: string): AgentError {
  return new AgentError("annotations-invalid", message);
}
