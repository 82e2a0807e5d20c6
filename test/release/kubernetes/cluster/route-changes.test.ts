import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NODE } from "../../../support/cli/command.ts";
import { Caller } from "./harness/caller.ts";
import { agentOf, kubectl } from "./harness/kubectl.ts";
import { CONTROLS_MACHINES } from "./harness/machines.ts";
import { joinOutside, startOutside } from "./harness/outside.ts";
import {
  createPayments,
  PAYMENTS,
  type Payments,
  paymentsRoute,
  removePayments,
  rollOut,
  untilHealthy,
} from "./harness/payments.ts";
import { podProgram } from "./harness/pods.ts";
import { applyDocuments, converge, ringwall } from "./harness/ringwall.ts";
import { retry, workDirectory } from "./harness/shell.ts";

describe("routes with clusterIP while Ringwall and the service move", () => {
  let payments: Payments;
  let checkout: Caller;

  beforeAll(async () => {
    payments = await createPayments();
    checkout = new Caller(payments.callers[0]);
    await retry(() => payments.expectShares(checkout, { v1: 0.5, v2: 0.5 }, 60));
  });

  afterAll(async () => {
    checkout?.[Symbol.dispose]();
    await removePayments();
  });

  it("an agent's restart moves no call to kube-proxy", async () => {
    await applyDocuments(paymentsRoute({ v2: 1 }));
    const { node } = payments.callers[0];
    const counts = await checkout.callDuring(payments.targets, async () => {
      await kubectl("delete", "pod", "-n", "ringwall", (await agentOf(node)).metadata?.name ?? "");
      await kubectl("rollout", "status", "-n", "ringwall", "daemonset/agent", "--timeout=3m");
      await converge();
    });
    expect(Object.keys(counts)).toEqual(["v2"]);
  });

  it.runIf(process.env.RINGWALL_TEST_PROFILE !== "ha")(
    "a rollout with the control plane stopped ends with working calls",
    async () => {
      await applyDocuments(paymentsRoute({ v2: 1 }));
      const scale = (replicas: number) =>
        kubectl("scale", "-n", "ringwall", "statefulset/control-plane", `--replicas=${replicas}`);
      await scale(0);
      try {
        await rollOut("v2");
        await retry(async () => {
          for (const target of payments.targets)
            expect(Object.keys(await checkout.call(target, 40, 1000)).sort()).toEqual(["v1", "v2"]);
        });
      } finally {
        await scale(1);
      }
      await retry(converge);
      await retry(() => payments.expectShares(checkout, { v2: 1 }, 50));
    },
    600_000,
  );

  it.runIf(CONTROLS_MACHINES)(
    "a service moves to a host, and its ClusterIP works without any pod",
    async () => {
      const annotations = join(workDirectory(), "payments.annotations");
      await writeFile(
        annotations,
        'endpoint.ringwall.io/service-ports="80:8080,7:8080/udp"\nmetadata.endpoint.aether.io/version="vm"\n',
      );
      const stops = [
        await startOutside("payments", [
          "env",
          "VERSION=vm",
          NODE,
          ...podProgram("version").slice(1),
        ]),
        await joinOutside(
          "pay-vm",
          payments.callers[0],
          ["--namespace", "pay", "--services", PAYMENTS],
          ["--backend", "file", "--services", PAYMENTS, "--annotations", annotations],
        ),
      ];
      try {
        await untilHealthy(3);
        await applyDocuments(paymentsRoute({ v2: 80, vm: 20 }));
        await payments.expectShares(checkout, { v2: 0.8, vm: 0.2 });
        const counts = await checkout.callDuring(payments.targets, async () => {
          await applyDocuments(paymentsRoute({ vm: 100 }));
          await kubectl("delete", "deployments", "--all", "-n", "pay", "--cascade=foreground");
        });
        expect(Object.keys(counts).filter((answer) => answer !== "v2")).toEqual(["vm"]);
        await payments.expectShares(checkout, { vm: 1 }, 50);
      } finally {
        for (const stop of stops) await stop();
        await ringwall("workload", "deregister", "pay-vm", "--override", "test");
      }
    },
  );
});
