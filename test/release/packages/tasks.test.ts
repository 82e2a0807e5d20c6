import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { describe, expect, it } from "vitest";
import { PAGES, readPage } from "../../support/docs/pages.ts";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
const readJson = (path: string) => JSON.parse(readFileSync(ROOT + path, "utf8"));

describe("the Turborepo tasks", () => {
  it("the system tests depend on the sources of every package they use, except the CLI", {
    tags: "core",
  }, () => {
    const names = Object.keys(readJson("test/package.json").dependencies).filter(
      (name) => name.startsWith("@ringwall/") && name !== "@ringwall/cli",
    );
    const { dependsOn } = readJson("test/turbo.json").tasks.test;
    expect(dependsOn.toSorted()).toEqual(names.map((name) => `${name}#sources`).toSorted());
  });
});

it("each npm script of the user manual installs the dependencies first", () => {
  const manual = PAGES.filter((page) =>
    /^(README|docs\/(?!contributing)|deploy|examples)/.test(page),
  );
  const named = manual.flatMap((page) => [...readPage(page).matchAll(/\bnpm run ([a-z:]+)/g)]);
  const { scripts } = readJson("package.json");
  const commands = new Set(named.map(([, name]) => scripts[name]));
  expect(commands).toContain(scripts.release);
  for (const command of commands) expect(command).toMatch(/^node scripts\/(bootstrap|ci)\.mjs/);
});
