import {
  Composer,
  type CST,
  type Document,
  Lexer,
  LineCounter,
  Parser,
  type YAMLError,
} from "yaml";
import { findStraySpace } from "./characters.ts";
import { AliasExpander, ExpansionError } from "./expand-aliases.ts";
import { DEPTH_MESSAGE, YAML_LIMITS } from "./limits.ts";
import { scalarText } from "./scalar-text.ts";

/** Entries of the parser's stack that are not maps or lists: the document and a scalar. */
const STACK_OVERHEAD = 2;

/** A Git merge conflict marker. The YAML parser's own error would not mention the conflict. */
const CONFLICT = /^<{7}(?=[ \r\n])/m;

/** Starts of lines that come along when text is copied from elsewhere. */
const STRAY_LINES = [
  ["```", "this is a Markdown code fence; remove the lines with ```"],
  ["//", "comments start with #, not with //"],
] as const;

/** An error in a YAML text. */
export interface YamlProblem {
  /** Line and column number, from 1. */
  readonly line: number;
  readonly column: number;
  readonly message: string;
  readonly code: "syntax" | "depth" | "size";
}

/** One document of a YAML text. */
export interface YamlDocument {
  /** Without aliases and merge keys. Must not be read if there are `problems`. */
  readonly tree: Document.Parsed;
  readonly problems: readonly YamlProblem[];
  /** Keys that occur twice in one map. Both entries stay in `tree`. */
  readonly duplicateKeys: readonly YamlProblem[];
}

/** The documents of a YAML text. Empty documents are left out. */
export interface ParsedYaml {
  readonly documents: readonly YamlDocument[];
  readonly counter: LineCounter;
  /** Set if the text was refused as a whole. There are no documents then. */
  readonly refusal?: YamlProblem;
}

type Locate = (offset: number, message: string, code?: YamlProblem["code"]) => YamlProblem;

/**
 * Parses YAML or JSON within `YAML_LIMITS`, and expands aliases and merge keys. A stored text is not
 * refused for a special space.
 */
export function parseYaml(source: string, { isStored = false } = {}): ParsedYaml {
  // YAML allows CR as a line end, but the library does not.
  const text = source.includes("\n") ? source : source.replaceAll("\r", "\n");
  const counter = new LineCounter();
  const locate: Locate = (offset, message, code = "syntax") => {
    const { line, col } = counter.linePos(offset);
    return { line, column: col, code, message };
  };
  const conflict = text.search(CONFLICT);
  if (conflict >= 0) {
    const line = text.slice(0, conflict).split("\n").length;
    const message = "unresolved merge conflict; resolve it";
    return { documents: [], counter, refusal: { line, column: 1, code: "syntax", message } };
  }
  const stray = isStored ? undefined : findStraySpace(text);
  if (stray) return { documents: [], counter, refusal: { ...stray, column: 1, code: "syntax" } };
  const tokens = parseShallow(text, counter.addNewLine);
  const tooDeepAt = Array.isArray(tokens)
    ? tokens.find((token) => depthOf(token) > YAML_LIMITS.depth)?.offset
    : tokens.tooDeepAt;
  if (tooDeepAt !== undefined || !Array.isArray(tokens)) {
    return { documents: [], counter, refusal: locate(tooDeepAt ?? 0, DEPTH_MESSAGE, "depth") };
  }
  // The library's check for duplicate keys takes quadratic time.
  const composer = new Composer({ lineCounter: counter, uniqueKeys: false, prettyErrors: false });
  const documents = withoutStackTraces(() =>
    [...composer.compose(tokens)].flatMap((tree) => expandDocument(tree, text, locate) ?? []),
  );
  return { documents, counter };
}

function expandDocument(
  tree: Document.Parsed,
  text: string,
  locate: Locate,
): YamlDocument | undefined {
  const errors = [...tree.errors, ...tree.warnings];
  if (errors.length > 0)
    return { tree, problems: explain(errors, text, locate), duplicateKeys: [] };
  const { contents } = tree;
  if (contents === null || contents.range[0] === contents.range[1]) return undefined;
  const expander = new AliasExpander(contents.range[1] - contents.range[0]);
  try {
    expander.expand(contents);
  } catch (error) {
    if (!(error instanceof ExpansionError)) throw error;
    return { tree, problems: [locate(error.offset, error.message, error.code)], duplicateKeys: [] };
  }
  const duplicateKeys = expander.duplicateKeys.map((key) =>
    locate(key.range[0], `duplicate key "${scalarText(key)}"; remove one`),
  );
  return { tree, problems: [], duplicateKeys };
}

/** Returns the causes of errors. A stray line or tab breaks the structure and leads to many more. */
function explain(errors: readonly YAMLError[], text: string, locate: Locate): YamlProblem[] {
  for (const [start, message] of STRAY_LINES) {
    const stray = errors.find(({ pos: [at] }) => text.startsWith(start, at));
    if (stray !== undefined) return [locate(stray.pos[0], message)];
  }
  const tab = errors.find(({ code }) => code === "TAB_AS_INDENT");
  if (tab !== undefined)
    return [locate(tab.pos[0], "YAML allows no tab (U+0009) in an indentation; use spaces")];
  return errors.map(({ code, pos, message }) => {
    const isStar = code === "BAD_ALIAS" && message.startsWith("Alias cannot be an empty");
    return locate(pos[0], isStar ? 'a bare * starts an alias; write "*" in quotes' : message);
  });
}

/**
 * Parses YAML into syntax trees, but gives up as soon as the nesting is certain to exceed the limit.
 * Returns the offset of the offending document in that case.
 */
export function parseShallow(
  text: string,
  onNewLine: (offset: number) => void,
): CST.Token[] | { readonly tooDeepAt: number } {
  const parser = new Parser(onNewLine);
  const tokens: CST.Token[] = [];
  onNewLine(0);
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) tokens.push(token);
    if (parser.stack.length > YAML_LIMITS.depth + STACK_OVERHEAD) {
      return { tooDeepAt: parser.stack[0]?.offset ?? 0 };
    }
  }
  for (const token of parser.end()) tokens.push(token);
  return tokens;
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
