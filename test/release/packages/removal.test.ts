import { execFileSync } from "node:child_process";
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { PACKAGE_FOLDERS } from "../../../scripts/workspace.ts";
import { readPage } from "../../support/docs/pages.ts";
import { ROOT } from "../../support/plane/paths.ts";

/** Returns the nftables tables that a text names after `prefix`, with their families, sorted. */
function tablesIn(text: string, prefix: string): string[] {
  const table = new RegExp(`(?<=${prefix})(?:inet|ip6?|arp|bridge|netdev) ringwall\\w*`, "g");
  return [...new Set(text.match(table))].sort();
}

const sources = globSync(`${PACKAGE_FOLDERS}/src/**/*.ts`, {
  cwd: ROOT,
  exclude: ["**/*.test.ts"],
});
/** Every table that can outlast the agent, which a flush guard cannot. Each has its name in a string constant. */
const TABLES = tablesIn(sources.map(readPage).join("\n"), '"').filter(
  (table) => !table.includes(" ringwall_guard"),
);
const README = readPage("deploy/debian/README.md");

describe("removing a host package", () => {
  it("the README lists every table", { tags: "core" }, () => {
    expect(TABLES).toContain("inet ringwall_seen_guests");
    expect(tablesIn(README, "`")).toEqual(TABLES);
  });

  it("a purge deletes the tables that the README says, and prints commands for all others", {
    tags: "core",
  }, () => {
    // PATH holds only these stubs, so the script changes nothing on this machine.
    const bin = mkdtempSync(join(tmpdir(), "ringwall-purge-"));
    onTestFinished(() => rmSync(bin, { recursive: true }));
    for (const name of ["nft", "rm", "systemctl"]) {
      writeFileSync(join(bin, name), '#!/bin/sh\necho "$*" >>"$0.log"\n', { mode: 0o755 });
    }
    const args = [join(ROOT, "deploy/debian/scripts/postrm"), "purge"];
    const printed = execFileSync("/bin/sh", args, { env: { PATH: bin }, encoding: "utf8" });
    const deleted = tablesIn(readFileSync(join(bin, "nft.log"), "utf8"), "delete table ");
    expect([...deleted, ...tablesIn(printed, "nft delete table ")].sort()).toEqual(TABLES);
    const rows = README.split("\n").filter((line) => line.endsWith("| deleted |"));
    expect(deleted).toEqual(tablesIn(rows.join("\n"), "`"));
  });
});
