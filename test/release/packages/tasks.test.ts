import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { describe, expect, it } from "vitest";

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
