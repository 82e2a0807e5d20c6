import { existsSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { describe, expect, it } from "vitest";
import { PAGES, readPage } from "../../support/docs/pages.ts";
import { ROOT } from "../../support/plane/paths.ts";

/** Returns the anchors of a page's headings, and those that it sets by hand. */
function anchors(text: string): Set<string> {
  return new Set(
    [...text.matchAll(/(?<=^#{1,6} ).+$|(?<=<a id=")[^"]+/gm)].map(([title]) =>
      title
        .toLowerCase()
        .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
        .replaceAll(" ", "-"),
    ),
  );
}

/** Returns a page's relative links whose file or anchor does not exist. */
function broken(page: string): string[] {
  const text = readPage(page).replaceAll(/^```[\s\S]*?^```/gm, "");
  return [...text.matchAll(/\]\(([^)\s]+)\)/g)].flatMap(([, target = ""]) => {
    if (/^[a-z]+:/.test(target)) return [];
    const [path = "", anchor = ""] = target.split("#");
    const file = path === "" ? join(ROOT, page) : join(ROOT, dirname(page), path);
    if (!existsSync(file)) return [`${target} (${relative(ROOT, file)})`];
    const isPage = anchor !== "" && file.endsWith(".md");
    return isPage && !anchors(readFileSync(file, "utf8")).has(anchor) ? [target] : [];
  });
}

/** Matches repository paths in backticks, except in link text. */
const CITED =
  /(?<!\[)`((?:packages|services|test|proto|scripts|deploy)\/[\w./-]+|(?:[\w.-]+\/)+[\w.-]+\.(?:ts|mjs|proto|md))`/g;

/**
 * Matches bare file and folder names in the README of a package, service or test suite. `main.ts`
 * is exempt because every service has one.
 */
const OWN = /(?<!\[)`((?!main\.ts)[a-z][a-z-]*(?:\/|\.ts))`/g;

/**
 * Returns the cited paths that exist neither under the repository root, next to the page, nor in
 * its `src`.
 */
function absent(page: string): string[] {
  const text = readPage(page).replaceAll(/^```[\s\S]*?^```/gm, "");
  const places = [ROOT, join(ROOT, dirname(page)), join(ROOT, dirname(page), "src")];
  const isOfCode = /^(packages|services|test)\//.test(page);
  return [...text.matchAll(CITED), ...(isOfCode ? text.matchAll(OWN) : [])]
    .map(([, path = ""]) => path)
    .filter((path) => !places.some((place) => existsSync(join(place, path))));
}

describe("the documentation", () => {
  it("links only to files and headings that exist", () => {
    expect(PAGES.length).toBeGreaterThan(10);
    expect(PAGES.flatMap((page) => broken(page).map((link) => `${page}: ${link}`))).toEqual([]);
  });

  it("lists every page of the manual in docs/README.md", () => {
    const index = readPage("docs/README.md");
    const manual = PAGES.filter((page) => /^docs\/(?!contributing\/adr\/|README)/.test(page));
    expect(manual.filter((page) => !index.includes(`](${relative("docs", page)})`))).toEqual([]);
  });

  it("cites only files and folders that exist", () => {
    expect(PAGES.flatMap((page) => absent(page).map((path) => `${page}: ${path}`))).toEqual([]);
  });
});
