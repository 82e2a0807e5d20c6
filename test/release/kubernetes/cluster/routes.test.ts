import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Caller } from "./harness/caller.ts";
import { apply, networkPolicy, remove } from "./harness/kubectl.ts";
import { CONTROLS_MACHINES, setProxyMode } from "./harness/machines.ts";
import {
  createPayments,
  PAYMENTS,
  type Payments,
  paymentsRoute,
  podOf,
  removePayments,
  rollOut,
} from "./harness/payments.ts";
import { applyDocuments, converge, ringwall } from "./harness/ringwall.ts";
import { retry, workDirectory } from "./harness/shell.ts";

async function preview(text: string): Promise<string> {
  const file = join(workDirectory(), "route.yaml");
  await writeFile(file, text);
  return ringwall("apply", "-f", file, "--dry-run", "--json");
}

describe("routes with clusterIP", () => {
  let payments: Payments;
  let checkout: Caller;
  let other: Caller;

  beforeAll(async () => {
    payments = await createPayments();
    [checkout, other] = [new Caller(payments.callers[0]), new Caller(payments.callers[1])];
    await retry(() => payments.expectShares(checkout, { v1: 0.5, v2: 0.5 }, 60));
  });

  afterAll(async () => {
    for (const caller of [checkout, other]) caller?.[Symbol.dispose]();
    await removePayments();
  });

  describe.each(CONTROLS_MACHINES ? ["iptables", "nftables"] : ["nftables"])(
    "beside kube-proxy in %s mode",
    (mode) => {
      beforeAll(async () => {
        if (CONTROLS_MACHINES)
          await setProxyMode(payments.callers[0].node, mode, payments.targets[0].address);
      });

      it("a canary goes from 10 % to 100 % during a rollout, and no call fails", async () => {
        await applyDocuments(paymentsRoute({ v1: 90, v2: 10 }));
        await payments.expectShares(checkout, { v1: 0.9, v2: 0.1 });
        await payments.expectShares(other, { v1: 0.5, v2: 0.5 }, 100);
        const counts = await checkout.callDuring(payments.targets, async () => {
          await applyDocuments(paymentsRoute({ v1: 50, v2: 50 }));
          await rollOut("v2");
          await applyDocuments(paymentsRoute({ v2: 100 }));
        });
        expect(Object.keys(counts).sort()).toEqual(["v1", "v2"]);
        await payments.expectShares(checkout, { v2: 1 }, 50);
      });

      it("a pod can pick itself", async () => {
        await applyDocuments(paymentsRoute({ v1: 1 }, [{ service: PAYMENTS }]));
        using itself = new Caller(await podOf("v1"));
        await payments.expectShares(itself, { v1: 1 }, 50);
      });
    },
  );

  it("explain follows a route, and a NetworkPolicy judges its endpoint", async () => {
    await applyDocuments(paymentsRoute({ v2: 1 }));
    const [[caller], [target], v2] = [payments.callers, payments.targets, await podOf("v2")];
    expect(await ringwall("explain", "route", caller.id, PAYMENTS)).toContain(
      `instead of kube-proxy at ${target.address}`,
    );
    const explained = await ringwall("explain", caller.id, target.address, "80/tcp");
    expect([v2, await podOf("v1")].map(({ id }) => explained.includes(id))).toEqual([true, false]);
    const closed = networkPolicy("pay", "closed", {
      podSelector: { matchLabels: { version: "v2" } },
      policyTypes: ["Ingress"],
    });
    await apply([closed]);
    await converge({ policies: ["pay.closed"] });
    expect(await checkout.call(target, 10, 700)).toEqual({ silent: 10 });
    expect(await ringwall("explain", "route", caller.id, PAYMENTS)).toContain("the rules deny");
    await remove([closed]);
    await converge({ namespaces: ["pay"] });
  });

  it("apply warns of a route for pods that lacks clusterIP", async () => {
    const file = join(workDirectory(), "route.yaml");
    await writeFile(
      file,
      JSON.stringify({ ...JSON.parse(paymentsRoute({ v1: 1 })), clusterIP: false }),
    );
    expect(await ringwall("apply", "-f", file, "--json")).toContain("add clusterIP: true");
  });

  it("refuses the Services that Ringwall needs, and warns of settings that a route ignores", async () => {
    const to = (service: string) =>
      paymentsRoute({ v1: 1 }).replace(
        `"destinations":[{"service":"${PAYMENTS}"`,
        `"destinations":[{"service":"${service}"`,
      );
    for (const service of ["default/kubernetes", "ringwall/nats"])
      await expect(preview(to(service))).rejects.toThrow("could lock Ringwall out");
    const service = (name: string, spec: object) => ({
      apiVersion: "v1",
      kind: "Service",
      metadata: { namespace: "pay", name },
      spec: { selector: { app: "payments" }, ports: [{ port: 80, targetPort: 8080 }], ...spec },
    });
    await apply([
      service("direct", { clusterIP: "None" }),
      service("sticky", { sessionAffinity: "ClientIP", internalTrafficPolicy: "Local" }),
    ]);
    await retry(async () => {
      expect(await preview(to("pay/direct"))).toContain("the Service is headless");
      expect(await preview(to("pay/sticky"))).toMatch(/sessionAffinity.*internalTrafficPolicy/s);
    });
  });
});
