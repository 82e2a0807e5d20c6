import { CST, Lexer, Parser } from "yaml";
import type { Finding } from "../finding.ts";
import { LIMITS } from "../limits.ts";

/** Entries of the parser's stack that are not maps or lists: the document and a scalar. */
const STACK_OVERHEAD = 2;

/** Lexemes that are not counted. `scalar` only announces the value that follows it. */
const FREE_TOKENS: ReadonlySet<string | null> = new Set(["space", "scalar"]);

/** The message for YAML that is nested too deeply. */
export const DEPTH_MESSAGE = `maps and lists are nested deeper than ${LIMITS.documentDepth} levels`;

/**
 * Parses YAML into syntax trees, but gives up as soon as the nesting is certain to exceed the limit.
 * Returns the offset of the offending document in that case.
 */
export function parseShallow(
  text: string,
  onNewLine?: (offset: number) => void,
): CST.Token[] | { readonly tooDeepAt: number } {
  const parser = new Parser(onNewLine);
  const tokens: CST.Token[] = [];
  onNewLine?.(0);
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) tokens.push(token);
    if (parser.stack.length > LIMITS.documentDepth + STACK_OVERHEAD) {
      return { tooDeepAt: parser.stack[0]?.offset ?? 0 };
    }
  }
  for (const token of parser.end()) tokens.push(token);
  return tokens;
}

/**
 * Checks, in constant memory, that a document is not too costly to parse. This applies to new
 * documents only: earlier releases stored documents without this limit, and those must still open.
 */
export function documentCostFinding(text: string, file: string): Finding | undefined {
  // Every token takes a character, and `readDocument` refuses an oversized text without parsing it.
  if (text.length <= LIMITS.documentTokens || text.length > LIMITS.documentBytes) return undefined;
  let tokens = 0;
  let depth = 0;
  for (const lexeme of new Lexer().lex(text)) {
    const type = CST.tokenType(lexeme);
    if (type === "flow-seq-start" || type === "flow-map-start") depth += 1;
    if (type === "flow-seq-end" || type === "flow-map-end") depth -= 1;
    if (depth > LIMITS.documentDepth) {
      return { file, line: 1, path: "", rule: "document-depth", message: DEPTH_MESSAGE };
    }
    if (!FREE_TOKENS.has(type)) tokens += 1;
    if (tokens > LIMITS.documentTokens) {
      const message = `the document has more than ${LIMITS.documentTokens} YAML tokens; split it`;
      return { file, line: 1, path: "", rule: "document-size", message };
    }
  }
  return undefined;
}

/** True if YAML text of any kind is nested too deeply to hand to a parser. */
export function isNestedTooDeeply(text: string): boolean {
  return !Array.isArray(parseShallow(text));
}
