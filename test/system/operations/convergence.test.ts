import { chmod, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { rules, settle, WORKLOADS } from "../../support/plane/estate.ts";

const REFUSED_PORT = 5999;

/** Wraps the real nft, but refuses one port as a kernel with a missing module would. */
const NFT = `#!/bin/sh
script=$(cat)
case $script in *${REFUSED_PORT}*) echo "Error: Could not process rule: Not supported" >&2; exit 1;; esac
printf '%s\\n' "$script" | exec nft "$@"
`;

let plane: ControlPlane;
let directory = "";

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-convergence-"));
  const nft = join(directory, "nft");
  await writeFile(nft, NFT);
  await chmod(nft, 0o755);
  plane = await ControlPlane.start({
    separate: true,
    workloads: WORKLOADS,
    settings: { agent: { environment: { RINGWALL_NFT: nft } } },
  });
  await settle(plane);
}, 240_000);

afterAll(async () => {
  await plane?.[Symbol.asyncDispose]();
  await rm(directory, { recursive: true, force: true });
}, 60_000);

const apply = (port: number, ...more: string[]) =>
  plane.ringwall(["apply", "-f", "-", "--wait=10", ...more], rules(port));

describe("--wait", () => {
  it("exits with 0 once the only affected host has the change", { tags: "core" }, async () => {
    const { code, stdout } = await apply(5433, "--wait=60");
    expect({ code, stdout }).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("1 agent "),
    });
  });

  it("exits with 7 and names the host that refused the policy, also on a retry", {
    tags: "core",
  }, async () => {
    for (const _try of [1, 2]) {
      const { code, stdout, stderr } = await apply(REFUSED_PORT);
      expect(code).toBe(7);
      expect(stderr).toMatch(/db-1: (parked|degraded) \(.*Not supported/);
      expect(stderr).not.toContain("web-1: ");
      expect(stdout).not.toContain("converged");
    }
  });

  it("agrees with status and trace about a refusal", { tags: "core" }, async () => {
    const status = JSON.parse(await plane.must(["status", "--json"]));
    expect(status.convergence).toMatchObject({ converged: false, agents: 3, acked: 2 });
    expect(await plane.must(["trace"])).toMatch(/acked +0\/1/);
  });

  it("ignores a refusing host that the commit does not affect", async () => {
    const { code, stdout } = await plane.ringwall(["label", "web-2", "role=batch", "--wait=10"]);
    expect({ code, stdout }).toMatchObject({ code: 7 });
    // web-2 was db-1's peer, so that commit did affect the refusing host. This one does not.
    const other = await plane.ringwall(["mode", "web-1", "simulation", "--wait=20"]);
    expect(other).toMatchObject({ code: 0, stdout: expect.stringContaining("1 agent ") });
  });

  it("exits with 7 and names only the offline hosts that the commit affects", async () => {
    expect(await apply(5434, "--wait=60")).toMatchObject({ code: 0 });
    await plane.stop(["agent"]);
    await eventually(
      "every agent is known to be off",
      () => plane.must(["status", "--json"]),
      (text) => JSON.parse(text).agents.OFFLINE === WORKLOADS.length,
      // The agents send a farewell. A heartbeat timeout would take 30 s.
      20_000,
    );
    const applied = await apply(5435);
    expect(applied).toMatchObject({
      code: 7,
      stderr: expect.stringContaining("db-1: offline"),
    });
    expect(applied.stderr).not.toContain("web-1: ");
    expect(await plane.must(["status"])).toContain("2 of 3 agents have acknowledged, 1 offline");
    const mode = ["mode", "role=web", "enforced", "--replace", "--expect=1", "--wait=10"];
    expect(await plane.ringwall(mode)).toMatchObject({
      code: 7,
      stderr: expect.stringContaining("web-1: offline"),
    });
  });

  it("exits with 0 when a commit affects no host, even if all are offline", async () => {
    const group = "kind: AddressGroup\nname: nobody-uses-it\ncidrs: [10.1.0.0/16]\n";
    const { code, stdout } = await plane.ringwall(["apply", "-f", "-", "--wait=20"], group);
    expect({ code, stdout }).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("no workload's policy changed"),
    });
  });

  it("exits with 7 and says that the commit is stored when no gateway answers", async () => {
    await plane.stop(["agent-gateway"]);
    const { code, stderr } = await apply(5436);
    expect(code).toBe(7);
    expect(stderr).toMatch(/commit \d+ is stored, but has not converged/);
  });
});
