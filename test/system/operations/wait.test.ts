import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { CliOptions } from "@ringwall/cli/testing";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { connectOperator } from "../../../packages/operator/cli/src/connection/bus-operator.ts";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { settle, WORKLOADS } from "../../support/plane/estate.ts";

const STALL_SECONDS = 1_000;
const DAY_MS = 86_400_000;

let plane: ControlPlane;

beforeAll(async () => {
  plane = await ControlPlane.start({ workloads: WORKLOADS });
  await settle(plane);
  await writeFile(
    join(plane.directory, "group.yaml"),
    "kind: AddressGroup\nname: lab\ncidrs: [10.1.0.0/16]\n",
  );
}, 240_000);

afterAll(() => plane?.[Symbol.asyncDispose](), 60_000);

const ringwall = (line: string, options?: CliOptions) =>
  runAsAdmin(
    plane,
    line.split(" ").map((word) => word.replace("DIR", plane.directory)),
    options,
  );

/**
 * Makes the CLI lose `STALL_SECONDS` twice, when it connects and when it commits. From the commit
 * on, its wall clock is also a day ahead of the server's.
 */
function stalling(): CliOptions {
  const [monotonic, wall] = [performance.now.bind(performance), Date.now];
  let [stalledMs, skewMs] = [0, 0];
  vi.spyOn(performance, "now").mockImplementation(() => monotonic() + stalledMs);
  vi.spyOn(Date, "now").mockImplementation(() => wall() + skewMs);
  onTestFinished(() => void vi.restoreAllMocks());
  return {
    connect: async (...args) => {
      const operator = await connectOperator(...args);
      stalledMs = STALL_SECONDS * 1_000;
      const call = operator.call.bind(operator);
      operator.call = async (verb, body, options) => {
        const answer = await call(verb, body, options);
        if (verb === "config.commit" && !("dryRun" in body && body.dryRun)) {
          stalledMs += STALL_SECONDS * 1_000;
          skewMs = DAY_MS;
        }
        return answer;
      };
      return operator;
    },
  };
}

it.each([
  "apply -f DIR/group.yaml",
  "delete address-group lab",
  "label web-2 team=storefront",
  "rollback --yes",
  "quarantine web-2 --cut-infrastructure",
  "quarantine web-2 --release",
  "mode web-1 simulation",
])("%s --wait counts from the commit, whatever the wall clock says", async (line) => {
  const { code, stdout } = await ringwall(`${line} --wait=60 --json`, stalling());
  expect(code, stdout).toBe(0);
  expect(Math.floor(JSON.parse(stdout).converged.seconds / STALL_SECONDS)).toBe(1);
});

it("--wait claims no rollout time if the command commits nothing", async () => {
  const { stdout } = await ringwall("mode web-1 simulation --wait=60");
  expect(stdout).toMatch(/^converged: the documents are in force \(waited [\d.]+ s\)$/m);
});

it("agent revoke names the hosts that still allow the workload, and waits for them", {
  tags: "core",
  timeout: 240_000,
}, async () => {
  const revoke = (...flags: string[]) => plane.ringwall(["agent", "revoke", "web-1", ...flags]);
  plane.process("agent").freeze();
  try {
    expect(await revoke("--no-wait")).toMatchObject({ code: 0 });
    // A command that is cut short on a busy machine may name no workload yet.
    const listed = await eventually(
      "the command succeeds or names db-1",
      () => revoke("--json", "--wait=0.5"),
      ({ code, stdout }) => code === 0 || stdout.includes("db-1"),
      60_000,
    );
    expect(listed.code).toBe(7);
    expect(JSON.parse(listed.stdout).error.revocation).toMatchObject({
      revoked: true,
      closed: false,
      open: [{ workload: "db-1" }],
    });
  } finally {
    plane.process("agent").thaw();
  }
  expect(await revoke("--wait=120")).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("no host lists web-1 as a peer"),
  });
});

it("--wait fails without waiting for a revoked host, until it is deregistered", {
  tags: "core",
}, async () => {
  await plane.must(["mode", "web-1", "simulation"]);
  const weakened = await ringwall("mode web-2 simulation --wait=60");
  expect(weakened.code, weakened.output).toBe(0);
  expect(await ringwall("agent revoke web-1 --wait=60")).toMatchObject({ code: 0 });
  const { code, stderr } = await ringwall(
    "mode role=web enforced --replace --expect=2 --wait=86400",
  );
  expect(stderr).toContain("1 of 2 affected workloads acknowledged it");
  expect(stderr).toContain("web-1: offline (revoked)");
  expect(stderr).toContain("ringwall workload deregister web-1");
  expect(code).toBe(7);
  await plane.stop(["agent"]);
  expect(await ringwall("workload deregister web-1 --override gone")).toMatchObject({ code: 0 });
  plane.process("agent").start();
  expect(await ringwall("mode web-2 visibility --wait=60")).toMatchObject({ code: 0 });
});
