// Repeat a run with RINGWALL_TEST_SEED. The suite cluster-ha runs this file on the ha profile.
import { join } from "node:path";
import { SeededRandom } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { ROOT } from "../../../support/plane/paths.ts";
import { SEED } from "../../../support/seed.ts";
import { Applications, NAMESPACES } from "./churn/applications.ts";
import { awaitRecovery, comparePackets } from "./churn/checks.ts";
import { drawRound } from "./churn/steps.ts";
import { kubectl, list, removeNamespaces } from "./harness/kubectl.ts";
import { CONTROLS_MACHINES } from "./harness/machines.ts";
import { applyDocuments, doctor, ringwall } from "./harness/ringwall.ts";
import { retry, runDocumented } from "./harness/shell.ts";
import { createShop } from "./harness/shop.ts";

const STEP_MS = 900_000;

const applications = new Applications();
const steps = drawRound(new SeededRandom(SEED), (await list("nodes")).length, applications);

describe.runIf(CONTROLS_MACHINES)("a changing cluster (own cluster only)", () => {
  let hasFailed = false;

  beforeAll(async () => {
    process.stdout.write(`the steps follow RINGWALL_TEST_SEED=${SEED}\n`);
    await ringwall("apply", "-f", join(ROOT, "deploy/kubernetes/node-baseline.yaml"));
    await applyDocuments(`kind: Inventory
name: nodes
selector: kubernetes.io/role/node=true
mode: enforced
`);
    await applications.create();
    await awaitRecovery();
    await comparePackets(applications);
  });

  afterAll(async () => {
    if (hasFailed) return;
    await removeNamespaces(...NAMESPACES);
    // Nothing recreates the shop's pods after a drain.
    await createShop();
  });

  for (const { name, run } of steps) {
    it(name, { timeout: STEP_MS }, async () => {
      if (hasFailed) throw new Error("an earlier step has failed");
      hasFailed = true;
      await run();
      await awaitRecovery();
      const probes = await comparePackets(applications);
      process.stdout.write(`${name}: ${probes} probes equal explain\n`);
      hasFailed = false;
    });
  }

  if (process.env.RINGWALL_TEST_PROFILE !== "ha") return;
  it("replace a NATS server's volume", { timeout: STEP_MS }, async () => {
    if (hasFailed) throw new Error("an earlier step has failed");
    const volume = () =>
      kubectl("get", "pvc", "-n", "ringwall", "data-nats-0", "-o", "jsonpath={.spec.volumeName}");
    const former = await volume();
    vi.stubEnv("POD", "nats-0");
    await runDocumented("replace-server");
    await awaitRecovery();
    expect(await volume()).not.toBe(former);
    await retry(async () => expect((await doctor()).quorum).toBe("ok: 3 of 3 servers are current"));
    await comparePackets(applications);
  });
});
