import { describe, expect, it } from "vitest";
import { splitDocuments } from "./split-documents.ts";

describe("splitDocuments", () => {
  it("returns the whole text of a file without markers", () => {
    const text = "# first\nname: a\n";
    expect(splitDocuments(text)).toEqual([{ text, lineOffset: 0 }]);
  });

  it("keeps comments and counts the lines before each document", () => {
    const text = "# licence\n---\nname: a\n# tail\n--- # second\nname: b\n";
    expect(splitDocuments(text)).toEqual([
      { text: "name: a\n# tail\n", lineOffset: 2 },
      { text: "name: b\n", lineOffset: 5 },
    ]);
  });

  it("accepts content on the marker's line", () => {
    expect(splitDocuments("--- {name: a}\n---\nname: b")).toEqual([
      { text: "{name: a}\n", lineOffset: 0 },
      { text: "name: b", lineOffset: 2 },
    ]);
  });

  it("skips empty documents and ends a document at `...`", () => {
    expect(splitDocuments("---\n\n# nothing\n---\nname: a\n...\n")).toEqual([
      { text: "name: a\n", lineOffset: 4 },
    ]);
    expect(splitDocuments("")).toEqual([]);
  });

  it("drops only a comment after `...`", () => {
    const text = "name: a\n... mode: enforced\n";
    expect(splitDocuments(text)).toEqual([{ text, lineOffset: 0 }]);
    expect(splitDocuments("a: 1\n... # end\nb: 2\n... \r\nc: 3\n...")).toHaveLength(3);
  });

  it("splits a file whose lines end in CR", () => {
    expect(splitDocuments("a: 1\r---\rb: 2\r")).toEqual([
      { text: "a: 1\r", lineOffset: 0 },
      { text: "b: 2\r", lineOffset: 2 },
    ]);
  });

  it("does not mistake longer or indented dashes for a marker", () => {
    const text = "text: |\n  ---\n  ----\nother: ----\n";
    expect(splitDocuments(text)).toHaveLength(1);
  });
});
