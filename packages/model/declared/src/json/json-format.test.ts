import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { DeclaredError } from "../errors.ts";
import { readJson } from "./json-format.ts";
import { parseJson } from "./parse-json.ts";
import { writeJson } from "./write-json.ts";

function formatOf(text: string): string {
  try {
    return readJson(text).format;
  } catch (error) {
    if (error instanceof DeclaredError && error.code === "json") return "invalid";
    throw error;
  }
}

/**
 * Whether JSON.parse accepts the text. It allows duplicate keys and any depth, but no byte order
 * mark.
 */
function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

const pieces = fc.constantFrom(
  "{",
  "}",
  "[",
  "]",
  ",",
  ":",
  "\n",
  "  ",
  '"a"',
  '"b"',
  '"\\u003c"',
  '"<"',
  "1",
  "-0.0",
  "1E5",
  "01",
  "true",
  "null",
  '"\\ud800"',
  '"\u2028"',
  "\t",
  "\u00e9",
  '"',
  "\\",
  "{}",
  "[]",
);
const soup = fc.array(pieces, { maxLength: 14 }).map((parts) => parts.join(""));
const anyText = fc.oneof(
  soup,
  fc.json(),
  fc.string({ unit: "binary" }),
  fc.jsonValue().map((value) => JSON.stringify(value, undefined, 2)),
);

describe("readJson", () => {
  it("accepts what JSON.parse accepts, except duplicate keys and deep nesting", async () => {
    await fc.assert(
      fc.property(anyText, (text) => {
        if (formatOf(text) !== "invalid") expect(isJson(text)).toBe(true);
        else if (isJson(text)) expect(() => parseJson(text)).toThrow(/duplicate key|nested deeper/);
      }),
      { numRuns: 3_000 },
    );
  });

  it("reports the gateway format exactly when rewriting gives the same text", async () => {
    await fc.assert(
      fc.property(anyText, (text) => {
        const format = formatOf(text);
        if (format === "invalid") return;
        expect(format === "gateway").toBe(writeJson(parseJson(text)) === text);
      }),
      { numRuns: 3_000 },
    );
  });

  it("round-trips any value through the gateway format", async () => {
    await fc.assert(
      fc.property(fc.jsonValue({ noUnicodeString: false }), (value) => {
        const text = writeJson(parseJson(JSON.stringify(value)));
        expect(formatOf(text)).toBe("gateway");
        expect(JSON.parse(text)).toEqual(JSON.parse(JSON.stringify(value)));
      }),
    );
  });

  it("reports the line and column of a syntax error", () => {
    expect(() => parseJson('{\n  "password": "hunter2",\n  oops\n}')).toThrow(
      "line 3, column 3: expected a key in double quotes",
    );
  });

  it.each([
    ["", "line 1, column 1: unexpected end of input"],
    ["\ufeff{}", "line 1, column 1: unexpected byte order mark; remove it"],
    ['{"a": 1,\n "\\u0061": 2}', "line 2, column 2: duplicate key"],
    ['{"a": 1,}', "line 1, column 9: expected a key in double quotes"],
    ['{"a" 1}', "line 1, column 6: expected a colon after the key"],
    ['{"a": 1', "line 1, column 8: expected a comma or a closing brace"],
    ["[1,]", "line 1, column 4: expected a value"],
    ["[1 // one\n]", "line 1, column 4: expected a comma or a closing bracket"],
    ["{} {}", "line 1, column 4: unexpected text after the value"],
    ["[1.]", "line 1, column 2: incomplete number"],
    ['["a\tb"]', "line 1, column 2: this string has an unescaped control character"],
    ['["\\x41"]', "line 1, column 2: this string has an invalid escape sequence"],
    ['["a\n"]', "line 1, column 2: this string does not end on its line"],
  ])("refuses %j", (text, message) => {
    expect(() => parseJson(text)).toThrow(message);
  });

  it("keeps the spelling of numbers and the order of numeric keys", () => {
    expect(parseJson('{"2": 1.10, "1": 9007199254740993E+999}')).toEqual({
      kind: "object",
      members: [
        { key: "2", value: { kind: "number", lexeme: "1.10" } },
        { key: "1", value: { kind: "number", lexeme: "9007199254740993E+999" } },
      ],
    });
  });

  it("allows a nesting of 128 and no more", () => {
    const nested = (depth: number) => "[".repeat(depth) + "]".repeat(depth);
    expect(formatOf(nested(128))).toBe("opaque");
    expect(formatOf(nested(129))).toBe("invalid");
    expect(formatOf(nested(1_000_000))).toBe("invalid");
  });
});
