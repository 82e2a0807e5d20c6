import { printParseErrorCode, visit } from "jsonc-parser";
import { DeclaredError } from "../errors.ts";
import { LIMITS } from "../limits.ts";
import type { JsonMember, JsonValue } from "./json-value.ts";

/** An object or array whose end has not been read. `key` is that of the member being read. */
type Container =
  | { readonly members: JsonMember[]; readonly keys: Set<string>; key: string }
  | { readonly elements: JsonValue[] };

/** The error for a token that does not belong, by what has to come next. None quotes the text. */
const EXPECTED = {
  value: "expected a value",
  key: "expected a key in double quotes",
  colon: "expected a colon after the key",
  objectEnd: "expected a comma or a closing brace",
  arrayEnd: "expected a comma or a closing bracket",
  nothing: "unexpected text after the value",
} as const;

/** The errors inside a token, by the library's name for them. */
const MALFORMED: Readonly<Record<string, string>> = {
  InvalidCharacter: "this string has an unescaped control character",
  InvalidEscapeCharacter: "this string has an invalid escape sequence",
  InvalidUnicode: "this string has an invalid escape sequence",
  UnexpectedEndOfNumber: "incomplete number",
  UnexpectedEndOfString: "this string does not end on its line",
};

/**
 * Parses JSON, preserving what `JSON.parse` loses: key order (including numeric keys) and the
 * source text of numbers. Throws DeclaredError `json`, with line and column, for invalid JSON, a
 * byte order mark, a duplicate key, or nesting deeper than 128.
 */
export function parseJson(text: string): JsonValue {
  if (text.startsWith("\ufeff")) throw errorAt(text, 0, "unexpected byte order mark; remove it");
  const open: Container[] = [];
  let root: JsonValue | undefined;
  let expected: keyof typeof EXPECTED = "value";

  const add = (value: JsonValue): void => {
    const parent = open.at(-1);
    if (parent === undefined) root = value;
    else if ("members" in parent) parent.members.push({ key: parent.key, value });
    else parent.elements.push(value);
    expected = parent === undefined ? "nothing" : "members" in parent ? "objectEnd" : "arrayEnd";
  };
  const begin = (offset: number, container: Container): void => {
    if (open.push(container) > LIMITS.jsonDepth)
      throw errorAt(text, offset, `nested deeper than ${LIMITS.jsonDepth} levels`);
    expected = "members" in container ? "key" : "value";
  };
  const end = (offset: number): void => {
    // The library also ends a container at the end of the text, and reports the error next.
    const done = offset < text.length ? open.pop() : undefined;
    if (done === undefined) return;
    if ("members" in done) add({ kind: "object", members: done.members });
    else add({ kind: "array", elements: done.elements });
  };

  // The library recovers from errors, so only throwing stops it.
  visit(
    text,
    {
      onObjectBegin: (offset) => begin(offset, { members: [], keys: new Set(), key: "" }),
      onArrayBegin: (offset) => begin(offset, { elements: [] }),
      onObjectEnd: end,
      onArrayEnd: end,
      onObjectProperty(key, offset) {
        const parent = open.at(-1);
        if (parent === undefined || !("members" in parent)) return;
        if (parent.keys.has(key)) throw errorAt(text, offset, "duplicate key");
        parent.keys.add(key);
        parent.key = key;
        expected = "colon";
      },
      onSeparator() {
        expected = expected === "objectEnd" ? "key" : "value";
      },
      onLiteralValue(value: unknown, offset, length) {
        if (typeof value === "string") add({ kind: "string", value });
        else if (typeof value === "number")
          add({ kind: "number", lexeme: text.slice(offset, offset + length) });
        else add({ kind: "literal", word: value === null ? "null" : value ? "true" : "false" });
      },
      onError(code, offset) {
        const isCutOff = expected === "value" && offset === text.length;
        const misplaced = isCutOff ? "unexpected end of input" : EXPECTED[expected];
        throw errorAt(text, offset, MALFORMED[printParseErrorCode(code)] ?? misplaced);
      },
    },
    { disallowComments: true },
  );
  if (root === undefined) throw errorAt(text, text.length, EXPECTED.value);
  return root;
}

function errorAt(text: string, offset: number, message: string): DeclaredError {
  const before = text.slice(0, offset);
  const line = before.split("\n").length;
  const column = before.length - before.lastIndexOf("\n");
  return new DeclaredError("json", `line ${line}, column ${column}: ${message}`);
}
