import type { Result } from "@ringwall/basics";
import { abbreviateList } from "@ringwall/basics";
import { nameOddCharacters, parseYaml, scalarText, toValue } from "@ringwall/text-formats";
import { isMap, isScalar, type Pair, type ParsedNode } from "yaml";
import { DeclaredError, type DeclaredErrorCode } from "../errors.ts";
import type { Finding, FindingCode } from "../finding.ts";
import { LIMITS } from "../limits.ts";

/**
 * Validates and parses the value of one key. The scalars in `value` are strings as typed;
 * `resolved` is what YAML makes of a single scalar.
 */
export type FieldReader<Value> = (value: unknown, resolved?: unknown) => Result<Value>;

/** Readers by key; a key without a reader is refused. */
export type Fields<Shape> = { readonly [Key in keyof Shape]: FieldReader<Shape[Key]> };

/** A YAML file to parse, with the path and error code to report. */
export interface YamlFile {
  readonly path: string;
  readonly text: string;
  readonly code: Extract<DeclaredErrorCode, "manifest" | "target">;
}

/**
 * Parses a YAML mapping strictly. Reports all unknown keys, duplicate keys and invalid values
 * together, with line and column. Throws DeclaredError with the file's code.
 */
export function readFields<Shape>(file: YamlFile, fields: Fields<Shape>): Partial<Shape> {
  const { path, text, code } = file;
  const { read, problems: found } = readMapping(text, fields);
  const problems = nameOddCharacters(text, found);
  const [first] = problems;
  if (first === undefined) return read;
  const place = first.line === undefined ? "" : `:${first.line}:${first.column}`;
  const summary = abbreviateList(
    problems.map(({ message }) => message),
    1,
  );
  const findings = problems.map((problem) => ({ path, ...problem }));
  throw new DeclaredError(code, `${path}${place}: ${summary}`, findings);
}

type Problem = Omit<Finding, "path">;
type AddProblem = (offset: number, code: FindingCode, message: string) => void;

function readMapping<Shape>(
  text: string,
  fields: Fields<Shape>,
): { readonly read: Partial<Shape>; readonly problems: readonly Problem[] } {
  const read: Partial<Shape> = {};
  const size = Buffer.byteLength(text);
  if (size > LIMITS.manifestBytes) {
    const message = `the file has ${size} bytes, at most ${LIMITS.manifestBytes} are allowed`;
    return { read, problems: [{ code: "value-invalid", message }] };
  }
  const { documents, counter, refusal } = parseYaml(text);
  const syntax = refusal ? [refusal] : documents.flatMap((document) => document.problems);
  const problems = syntax.map((problem): Problem => ({ ...problem, code: "yaml-invalid" }));
  if (problems.length > 0) return { read, problems };
  const note: AddProblem = (offset, code, message) => {
    const { line, col } = counter.linePos(offset);
    problems.push({ code, message, line, column: col });
  };
  const [contents, second] = documents.map(({ tree }) => tree.contents);
  if (second) {
    note(second.range[0], "yaml-invalid", "the file must contain only one document");
  } else if (isMap<ParsedNode, ParsedNode | null>(contents)) {
    for (const pair of contents.items) readPair(pair, fields, read, note);
  } else {
    note(0, "value-invalid", "the file must be a mapping of keys to values");
  }
  return { read, problems };
}

function readPair<Shape>(
  { key, value }: Pair<ParsedNode, ParsedNode | null>,
  fields: Fields<Shape>,
  read: Partial<Shape>,
  note: AddProblem,
): void {
  const name = scalarText(key) ?? "";
  const [offset] = key.range;
  if (!isField(name, fields)) {
    const allowed = Object.keys(fields).join(", ");
    note(offset, "key-unknown", `unknown key ${name}; valid keys are ${allowed}`);
  } else if (Object.hasOwn(read, name)) {
    note(offset, "key-duplicate", `duplicate key ${name}`);
  } else {
    const outcome = fields[name](toValue(value), isScalar(value) ? value.value : undefined);
    if (outcome.ok) read[name] = outcome.value;
    else note(value?.range[0] ?? offset, "value-invalid", `${name}: ${outcome.reason}`);
  }
}

function isField<Shape>(name: string, fields: Fields<Shape>): name is keyof Shape & string {
  return Object.hasOwn(fields, name);
}
