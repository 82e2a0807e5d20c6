import { execFileSync } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { PROBLEMS } from "@ringwall/problems";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_BROWSER } from "../../support/browser/browser.ts";
import { type OpenShop, openShop } from "./open-shop.ts";
import { SCREENS } from "./screens.ts";

/** Views whose commands depend on what was typed or chosen. */
const VIEWS = [
  ...Object.values(SCREENS),
  { search: "", ready: ".needs li:has-text('Unmatched selector')" },
  { search: "view=talk&by=id&from=api-1&to=db-1", ready: ".panel .command" },
  { search: "view=talk&by=id&from=group:corporate&to=bastion-1", ready: ".panel .command" },
  { search: "view=talk&callers=role%3Dweb|api+!stg&called=db", ready: "table.matrix" },
  { search: "view=map&callers=role%3Dweb|api&called=env%3Dprod", ready: ".diagram .node" },
  { search: "view=map&by=id", ready: ".head .command" },
  {
    search: "view=workloads&filter=quarantined+mode%3Denforced",
    ready: "tr[data-index] .workload",
  },
  { search: "view=workloads&id=db-2", ready: ".versions" },
  { search: "view=changes&since=24h&workload=db-1", ready: ".commits tbody tr" },
  { search: "view=flows&selector=role%3Dapi&peer=web&port=8080", ready: ".flows tbody tr" },
  { search: "view=flows&by=role&direction=outbound&verdict=denied", ready: ".flows tbody tr" },
  { search: "view=ask&from=stg&to=db-1+&target=5432", ready: ".verdict-card" },
  { search: "view=ask&from=group:corporate&to=bastion-1&target=22", ready: ".verdict-card" },
  { search: "view=ask&caller=api-1+&service=shop%2Fpayments+", ready: "text=shop/payments-canary" },
];
const WRITING = ["mode", "label", "quarantine"];

const DOCUMENTS = `kind: Ruleset
name: typo
scope: role=typo
rules: []
---
kind: Inventory
name: typo
selector: role=typo
mode: simulation
`;

describe.skipIf(NO_BROWSER !== "")(
  "the commands that the console offers",
  { timeout: 600_000 },
  () => {
    let shop: OpenShop;

    beforeAll(async () => {
      shop = await openShop({ hasSampleTraffic: true });
      const file = join(shop.directory, "typo.yaml");
      await writeFile(file, DOCUMENTS);
      await shop.dev.read("apply", "-f", file);
      await shop.dev.read("quarantine", "db-2", "--wait=120");
    });

    afterAll(() => shop?.[Symbol.asyncDispose]());

    /** Splits a copied command as the user's shell does, and leaves out the program and its context. */
    function argumentsOf(command: string): string[] {
      const words = execFileSync("sh", ["-c", `printf '%s\\0' ${command}`], { encoding: "utf8" })
        .split("\0")
        .slice(0, -1);
      return words.slice(words.indexOf("--context") + 2);
    }

    it("run in the CLI", async () => {
      const { page, dev } = shop;
      const commands = new Set<string>();
      for (const { search, ready } of VIEWS) {
        await page.goto(`${new URL(page.url()).origin}/?${search}`);
        await page.locator(ready).first().waitFor();
        const found = await page
          .locator("[data-command]")
          .evaluateAll((all) => all.map((each) => each.dataset.command ?? ""));
        for (const command of found) commands.add(command);
      }
      expect([...commands].join("\n")).toMatch(/flows env=prod --peer 'role=web\|api'/);
      expect([...commands].join("\n")).toMatch(/explain api-1 db-1$/m);

      const failures: string[] = [];
      for (const command of commands) {
        const args = argumentsOf(command);
        const isWriting = WRITING.includes(args[0] ?? "") && !args.includes("--list");
        const { code, stderr } = await dev.run(...args, ...(isWriting ? ["--dry-run"] : []));
        // The dry run for a group that is not safe to enforce lists the flows that it would cut.
        if (code !== 0 && !(isWriting && stderr.includes("[flow-denied]")))
          failures.push(`${args.join(" ")}: ${code} ${stderr}`);
      }
      expect(failures).toEqual([]);
    });

    it("exist for each problem of the catalogue", async () => {
      for (const command of new Set(
        Object.values(PROBLEMS).flatMap(({ command }) => command ?? []),
      )) {
        const { stderr } = await shop.dev.run(...command.split(" "));
        expect(stderr, command).not.toMatch(/unknown (command|option)|missing|too many/);
      }
    });
  },
);
