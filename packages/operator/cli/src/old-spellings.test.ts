import { globSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { describe, expect, it } from "vitest";
import { commandPath } from "./command-tree.ts";
import { OLD_SPELLINGS } from "./old-spellings.ts";
import { parseCli, runCli } from "./testing/index.ts";

const ROOT = fileURLToPath(new URL("../../../../", import.meta.url));
const SHIPPED = [
  "*.md",
  "{docs,examples,deploy}/**/*.{md,yaml,txt,json,svg}",
  "{packages/*,packages/*/*,services/*}/README.md",
  "{packages/*,packages/*/*,services/*}/src/**/*.{ts,tsx}",
];
/** Tests, and the files that tell users about the renames. */
const EXEMPT = /\.test\.ts$|old-spellings|CHANGELOG|operations\/upgrade\.md/;

describe("an old spelling", { timeout: 120_000 }, () => {
  it.each([
    ["matrix", "--by id", "--group-by id", "--group-by role"],
    ["flows", "--group=app,env", "--group-by app,env", "--group-by app"],
    ["explain a b icmp", "--expect denied", "--expect-verdict denied", "--expect-verdict allowed"],
    ["rollback", "--expect 2", "--expect-unenforced 2", "--expect-unenforced 0"],
    ["accept-state", "--expect 0", "--expect-commits 0", "--expect-commits 1"],
    ["operator add eve", "--days 2", "--expires 48h", "--expires 90d"],
  ])("%s %s means %s, and is refused next to %s", async (command, old, same, other) => {
    const wanted = (await parseCli(`${command} ${same}`)).opts();
    expect((await parseCli(`${command} ${old}`)).opts()).toMatchObject(wanted);
    expect((await parseCli(`${command} ${old} ${same}`)).opts()).toMatchObject(wanted);
    for (const flags of [`${old} ${other}`, `${other} ${old}`]) {
      const { code, stderr } = await runCli(`${command} ${flags}`.split(" "));
      expect(stderr).toContain(`their values differ; give only ${same.split(" ")[0]}`);
      expect(code).toBe(2);
    }
  });

  it.each([
    ["get service shop/db", "get ports"],
    ["get --json groups", "get address-groups"],
    ["get routes", "get traffic-routes"],
  ])("%s runs %s", async (line, path) => {
    expect(commandPath(await parseCli(line))).toBe(path);
  });

  it("takes its last value if it is repeated", async () => {
    expect((await parseCli("matrix --by app --by id")).opts().groupBy).toBe("id");
  });

  it.each([
    ["explain a b icmp --expect 1", "Allowed choices"],
    ["explain route a shop/b --expect denied", "only to connections"],
    ["rollback --expect many", "whole number"],
    ["flows --group role --unused-rules", "cannot be used with"],
  ])("is validated: %s", async (line, message) => {
    await expect(parseCli(line)).rejects.toThrow(message);
  });

  it.each(OLD_SPELLINGS)(
    "is not in help, completion or suggestions: $command $old",
    async ({ command, old, current }) => {
      const words = command.split(" ");
      const line = `--line=ringwall ${command} ${old.startsWith("-") ? "-" : ""}`;
      const offered = new RegExp(`(?:^ {0,2}|[|,] ?|mean (?:one of )?)${old}(?![\\w-])`, "m");
      for (const args of [
        [...words, "--help"],
        ["completion", "bash", line],
      ]) {
        const { stdout } = await runCli(args);
        expect(stdout).toContain(current);
        expect(stdout).not.toMatch(offered);
      }
      expect((await runCli([...words, `${old}x`])).stderr).not.toMatch(offered);
    },
  );

  it("is in no document, example, hint or message", () => {
    const patterns = OLD_SPELLINGS.map(({ command, old }) => {
      if (!old.startsWith("-")) return `(?:ringwall |["\`])${command} ${old}`;
      // `mode` and `quarantine` still have `--expect`.
      return old === "--expect" ? `${command}\\b(?:(?!mode|quarantine).)*${old}` : old;
    });
    const pattern = new RegExp(
      `(?:${patterns.join("|")}|--expect (?:allowed|denied))(?![\\w-])`,
      "g",
    );
    const files = globSync(SHIPPED, { cwd: ROOT }).filter((file) => !EXEMPT.test(file));
    expect(files).toContain("packages/operator/client/src/operator.ts");
    const found = files.flatMap((file) =>
      (readFileSync(ROOT + file, "utf8").match(pattern) ?? []).map((text) => `${file}: ${text}`),
    );
    expect(found).toEqual([]);
  });
});
