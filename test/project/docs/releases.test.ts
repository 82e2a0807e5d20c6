import { globSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { VERSION } from "../../../scripts/versions.ts";
import { PAGES, readPage } from "../../support/docs/pages.ts";
import { ROOT } from "../../support/plane/paths.ts";

const GUIDE = "docs/operations/upgrade.md";
/** The commits that were released as 0.1.0. */
const COMMITS = ["0efa1bd", "c95794e", "cb7d3d7", "0ebe184", "d9ef491", "c84d1f3", "9abc2cf"];

describe("releases are known by number", () => {
  it("the changelog's newest release is the current version", () => {
    expect(/^## (\d.*)$/m.exec(readPage("CHANGELOG.md"))?.[1]).toBe(VERSION);
  });

  it("the upgrade guide names each earlier commit once, and no other page or message does", () => {
    const sources = globSync("{packages,services}/*/src/**/*.{ts,tsx,mjs}", {
      cwd: ROOT,
      exclude: ["**/*.test.ts"],
    });
    const commit = new RegExp(COMMITS.join("|"), "g");
    const found = [...PAGES, ...sources].flatMap((file) =>
      (readPage(file).match(commit) ?? []).map((id) => `${file}: ${id}`),
    );
    expect(found).toEqual(COMMITS.map((id) => `${GUIDE}: ${id}`));
  });
});
