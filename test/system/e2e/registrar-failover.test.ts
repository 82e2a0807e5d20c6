import { expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";

it("a command waits until another registrar has taken over the workload's partition", async () => {
  await using plane = await ControlPlane.start({ separate: true });
  // The frozen owner cannot hand its partitions over, so they stay leased for a while after it dies.
  const successor = await plane.add("registrar");
  plane.process("registrar").freeze();
  await expect.poll(() => successor.problem(), { timeout: 90_000 }).toBe("");
  await plane.process("registrar").kill();
  await plane.must(["workload", "admit", "web-1", "role=web"]);
  await expect.poll(() => plane.must(["get", "workloads"]), { timeout: 90_000 }).toContain("web-1");
});
