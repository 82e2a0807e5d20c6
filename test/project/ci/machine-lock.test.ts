import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { expect, it, onTestFinished } from "vitest";
import { lockMachine } from "../../../scripts/ci/machine-lock.mjs";

const MODULE = new URL("../../../scripts/ci/machine-lock.mjs", import.meta.url);

it("a run waits for the machine's lock until its holder is killed", async () => {
  const name = randomUUID();
  const script = `await (await import("${MODULE}")).lockMachine("${name}");
    process.stdout.write("locked"); process.stdin.resume();`;
  const holder = spawn(process.execPath, ["--input-type=module", "--eval", script]);
  onTestFinished(() => void holder.kill());
  await once(holder.stdout, "data");
  await lockMachine(name, () => holder.kill("SIGKILL"));
  expect(holder.killed).toBe(true);
});
