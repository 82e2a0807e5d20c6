import { success } from "@ringwall/basics";
import { describe, expect, it } from "vitest";
import { decodeText, toUtf8 } from "./decode-text.ts";
import { parseShallow } from "./parse-yaml.ts";
import { readYamlValues } from "./yaml-values.ts";

const TEXT = "name: café 😀\n";

function utf32le(text: string): Buffer {
  return Buffer.from(Uint32Array.from(text, (each) => each.codePointAt(0) ?? 0).buffer);
}

describe("decodeText", () => {
  it("honours a byte order mark", () => {
    const utf16 = () => Buffer.from(`\ufeff${TEXT}`, "utf16le");
    const files = [utf16(), utf16().swap16()];
    for (const bytes of [Buffer.from(`\ufeff${TEXT}`), ...files])
      expect(decodeText(bytes)).toEqual(success(TEXT));
    for (const bytes of files)
      expect(toUtf8(bytes)).toEqual(success(new TextEncoder().encode(TEXT)));
  });

  it("refuses UTF-32, and UTF-16 without a mark", () => {
    const utf32 = [TEXT, `\ufeff${TEXT}`].flatMap((text) => [
      utf32le(text),
      utf32le(text).swap32(),
    ]);
    const utf16 = () => Buffer.from(TEXT, "utf16le");
    for (const bytes of [...utf32, utf16(), utf16().swap16()])
      expect(decodeText(bytes)).toMatchObject({ reason: expect.stringContaining("looks like") });
  });

  it("keeps the bytes of UTF-8, including a byte order mark", () => {
    const bytes = Buffer.from(`\ufeff${TEXT}`);
    const converted = toUtf8(bytes);
    expect(converted.ok && converted.value).toBe(bytes);
  });

  it.each([
    ["a: 1\nb: café\n", 2, 'byte 0xE9 ("é" in Latin-1)'],
    ["a: naï¿ve", 1, "byte 0xEF"],
    ["\n\na:\u00a01", 3, "a no-break space"],
    ["\xff\xfea\0b", 1, "starts as UTF-16"],
  ])("names the line and the byte of %j", (text, line, part) => {
    const reason = expect.stringContaining(part);
    expect(decodeText(Buffer.from(text, "latin1"))).toEqual({ ok: false, line, reason });
  });
});

describe("readYamlValues", () => {
  it("takes keys and values as typed", () => {
    expect(readYamlValues("{1.10: 010, True: 0x1F, e: 1e3, n: }").values).toEqual([
      { "1.10": "010", True: "0x1F", e: "1e3", n: null },
    ]);
    expect(readYamlValues("port: 80\nlabels: {v: 1.0}", new Set(["labels"])).values).toEqual([
      { port: 80, labels: { v: "1.0" } },
    ]);
  });

  it("prefers a map's own keys, then the first merged map, and the latest anchor", () => {
    const text = "- &a {x: 1, y: 1}\n- &b {y: 2, z: 2}\n- {<<: [*a, *b], x: 3}\n- &a 4\n- *a";
    expect(readYamlValues(text).values).toMatchObject([
      [{}, {}, { x: "3", y: "1", z: "2" }, "4", "4"],
    ]);
  });

  it("reads CR as a line end", () => {
    expect(readYamlValues("# note\ra:\r  - b\r").values).toEqual([{ a: ["b"] }]);
  });

  it("keeps a no-break space inside a value", () => {
    expect(readYamlValues("a: 5\u00a0GB").values).toEqual([{ a: "5\u00a0GB" }]);
  });

  it.each([
    ["a:\n    b: 1\n\tc: 2\n", 3, "no tab (U+0009)"],
    ["a:\n\t- b: 1\n\t\tc: 2\n", 2, "no tab (U+0009)"],
    ["a:\n\u00a0\u00a0b: 1\n", 2, "a no-break space (U+00A0)"],
    ["a:\n  b:\u00a01\n", 2, "a no-break space (U+00A0)"],
    ["a:\n  -\u2003b\n", 2, "a special space (U+2003)"],
    ["a: 1\n\u200bb: 2\n", 2, "an invisible character (U+200B)"],
    ["a: &a [1]\n---\nb: *a", 3, "no anchor &a"],
    ["a: &a [*a]", 1, "inside its own anchor"],
    ["a: &a [1]\nb: {<<: *a}", 2, "takes a map"],
    ["a: &a {}\n<<: *a\n<<: *a", 3, "one merge key"],
    ["```yaml\na: 1\n```\n", 1, "Markdown code fence"],
    ["// note\na: 1\n", 1, "comments start with #"],
    ["a: *", 1, 'write "*" in quotes'],
    ['1: a\n"1": b', 2, 'duplicate key "1"'],
    ["a: !!pairs [b: 1]", 1, "remove the tag"],
  ])("refuses %j", (text, line, part) => {
    const message = expect.stringContaining(part);
    expect(readYamlValues(text)).toMatchObject({ values: [], problems: [{ line, message }] });
  });

  it("limits what aliases add, in relation to the document and in total", () => {
    const levels = Array.from({ length: 40 }, (_, i) => `- &a${i + 1} [*a${i}, *a${i}]\n`);
    const repeated = (length: number, times: number) =>
      `- &a ${"x".repeat(length)}\n${"- *a\n".repeat(times)}`;
    for (const text of [`- &a0 []\n${levels.join("")}`, repeated(2_000, 40), repeated(6e5, 2)]) {
      expect(readYamlValues(text).problems).toMatchObject([{ code: "size" }]);
    }
    expect(readYamlValues(repeated(2_000, 20)).problems).toEqual([]);
  });

  it("applies the depth limit after expanding aliases", () => {
    const nested = (levels: number) =>
      `- &a ${"[".repeat(64)}x${"]".repeat(64)}\n- ${"[".repeat(levels)}*a${"]".repeat(levels)}`;
    expect(readYamlValues(nested(63)).problems).toEqual([]);
    expect(readYamlValues(nested(64)).problems).toMatchObject([{ code: "depth" }]);
  });

  it.each(["[", "{a: ", "- ", "? "])("stops parsing at the depth limit for %j", (opener) => {
    // The parser reports each line break that it reaches.
    const lines: number[] = [];
    const text = `${opener.repeat(200_000)}\n`;
    expect(parseShallow(text, (offset) => lines.push(offset))).toEqual({ tooDeepAt: 0 });
    expect(lines).toEqual([0]);
    expect(readYamlValues(text).problems).toMatchObject([{ code: "depth" }]);
  });
});
