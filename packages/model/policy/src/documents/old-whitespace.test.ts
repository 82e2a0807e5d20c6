import { expect, it } from "vitest";
import { readDocument } from "./read-document.ts";

const CLEAN =
  "kind: Ruleset\nname: db\nscope:\n  role: db\nrules:\n  - peers: [role=web]\n    ports: [80]\n";
const TAB = "no tab (U+0009)";
const NO_BREAK = "a no-break space (U+00A0)";

// 0.8.0 accepted each of these texts, and stored it unchanged.
it.each([
  ["tabs", CLEAN.replaceAll("  ", "\t"), 4, TAB],
  ["tabs and alignment", CLEAN.replace(/^ {2}/gm, "\t"), 4, TAB],
  ["no-break spaces", CLEAN.replaceAll(" ", "\u00a0"), 1, NO_BREAK],
  ["a no-break space after a name", CLEAN.replace("db", "db\u00a0"), 2, NO_BREAK],
  ["a zero-width space", CLEAN.replace("scope", "\u200bscope"), 3, "(U+200B)"],
])("a stored document with %s opens, and a new one is refused", (_what, text, line, cause) => {
  const { document } = readDocument(CLEAN, "");
  expect(document).toBeDefined();
  expect(readDocument(text, "").document).toEqual(document);
  expect(readDocument(text, "", { isNew: true }).findings).toMatchObject([
    { line, message: expect.stringContaining(cause) },
  ]);
});
