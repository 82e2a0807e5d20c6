import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePort } from "@ringwall/testkit";
import { expect, it, onTestFinished } from "vitest";
import { DevProcess } from "../../support/cli/dev-process.ts";

const DEADLINE_MS = 120_000;

it("dev waits for a control plane that freezes before the first commit", async () => {
  const stateDir = await mkdtemp(join(tmpdir(), "ringwall-slow-start-"));
  const dev = new DevProcess(stateDir, await freePort(), false);
  onTestFinished(async () => {
    await dev.stop();
    await rm(stateDir, { recursive: true, force: true });
  });
  const findPid = () => dev.pids.get("control-plane") ?? 0;
  const pid = await eventually("the control plane starts", findPid, Boolean, DEADLINE_MS);
  process.kill(pid, "SIGSTOP");
  try {
    const isWaiting = () => dev.steps.some((step) => step.startsWith("waiting for the "));
    await eventually("dev reports its wait", isWaiting, Boolean, DEADLINE_MS);
  } finally {
    process.kill(pid, "SIGCONT");
  }
  await dev.synced();
  expect(await dev.read("history")).toMatchObject({ commits: [{ message: "the example estate" }] });
}, 400_000);
