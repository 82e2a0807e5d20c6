import { spawn } from "node:child_process";
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { expect, it, onTestFinished } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ROOT } from "../../support/plane/paths.ts";
import { program } from "../../support/programs.ts";

const AGENT = program("agent");
const DEADLINE_MS = 120_000;

function runAgent(stateDir: string, address: string): void {
  const args = ["--workload", "front", "--addresses", address, "--backend", "file"];
  const agent = spawn(process.execPath, [AGENT, ...args, "--state-dir", stateDir], {
    stdio: "ignore",
  });
  onTestFinished(() => void agent.kill("SIGKILL"));
}

it("a cloned host does not take its original's addresses, and status, doctor and a metric report it", {
  tags: "core",
  timeout: 2 * DEADLINE_MS,
}, async () => {
  const plane = await ControlPlane.start();
  onTestFinished(() => plane[Symbol.asyncDispose](), DEADLINE_MS);
  await plane.must(["apply", "-f", join(ROOT, "deploy", "example", "rules.yaml")]);
  const [original, clone] = [join(plane.directory, "original"), join(plane.directory, "clone")];
  const token = await plane.must(["token", "create", "--id", "front", "--labels", "role=web"]);
  await plane.must(["agent", "join", "--workload", "front", "--state-dir", original], token);
  await cp(original, clone, { recursive: true });
  runAgent(original, "10.30.0.1");
  await plane.synced(1);
  runAgent(clone, "10.30.0.2");

  await eventually(
    "the gateway counts the duplicate",
    () => plane.process("control-plane").metric("ringwall_duplicate_agents"),
    (count) => count === 1,
    DEADLINE_MS,
  );
  const line = /copied +front: refusing a second agent at 10\.30\.0\.2/;
  expect(await plane.must(["status"])).toMatch(line);
  expect((await plane.ringwall(["doctor"])).stdout).toMatch(line);
  const workload = await plane.must(["get", "workloads", "front", "--json"]);
  expect(workload).toMatch(/"addresses":\s*\[\s*"10\.30\.0\.1"\s*\]/);
});
