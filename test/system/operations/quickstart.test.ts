import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { askedFiles, commandBlocks } from "../../support/docs/commands.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ADMITTED } from "../../support/plane/estate.ts";
import { ROOT } from "../../support/plane/paths.ts";

const HOSTS = { "web-1": "web", "api-1": "api", "db-1": "db", "bastion-1": "bastion" };

let plane: ControlPlane;

beforeAll(async () => {
  plane = await ControlPlane.start({ workloads: Object.keys(HOSTS) });
  for (const [id, role] of Object.entries(HOSTS)) {
    await plane.must(["workload", "admit", id, ...ADMITTED, "app=shop", `role=${role}`]);
  }
  await plane.must(["apply", "-f", join(ROOT, "deploy", "example", "rules.yaml"), "--wait=60"]);
  await plane.synced(Object.keys(HOSTS).length);
}, 240_000);

afterAll(async () => {
  await plane?.[Symbol.asyncDispose]();
}, 60_000);

describe("the quickstart", () => {
  it("makes and reverts a change on its four hosts with the documented commands", {
    tags: "core",
    timeout: 120_000,
  }, async () => {
    const [asked] = askedFiles("docs/quickstart.md");
    const file = join(plane.directory, asked?.name ?? "");
    await writeFile(file, asked?.text ?? "");
    const block = commandBlocks().find(({ text }) => text.includes(`apply ${asked?.name}`));
    const printed: string[] = [];
    for (const line of block?.text.trim().split("\n") ?? []) {
      const words = line.replace(/#.*/, "").trim().split(/\s+/).slice(2);
      const args = words.map((word) => (word === asked?.name ? file : word));
      const { code, stdout, stderr } = await plane.asTyped(args);
      expect(code, `${line}\n${stdout}${stderr}`).toBe(0);
      printed.push(stdout);
    }
    const [dryRun, applied, traced, explained, history, rolledBack] = printed;
    expect(dryRun).toContain("would commit");
    expect(applied).toContain("converged: 1 agent");
    expect(traced).toMatch(/db-1 +\d+→\d+/);
    expect(explained).toMatch(/^ALLOWED/);
    expect(history).toContain("bastion-to-db");
    expect(rolledBack).toContain("commit 3");
    const denied = await plane.ringwall(["explain", "bastion-1", "db-1", "5432/tcp"]);
    expect(denied.stdout).toMatch(/^DENIED/);
  });
});
