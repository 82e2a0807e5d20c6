import { copyFile } from "node:fs/promises";
import { join } from "node:path";
import type { V1Pod } from "@kubernetes/client-node";
import { beforeAll, describe, expect, it } from "vitest";
import { ROOT } from "../../../support/plane/paths.ts";
import { apply, kubectl, list, networkPolicy } from "./harness/kubectl.ts";
import { CONTROLS_MACHINES, cluster, onMachine } from "./harness/machines.ts";
import { assertProbes, tcp } from "./harness/prober.ts";
import { converge } from "./harness/ringwall.ts";
import { retry, runDocumented, workDirectory } from "./harness/shell.ts";
import { assertShopTraffic, readShop } from "./harness/shop.ts";

const KUBELET_PORT = 10250;
const KUBE_PROXY_HEALTH_PORT = 10256;
/** Nothing listens here, so an open node answers with a reset. */
const UNUSED_PORT = 9;

/** Returns the ids of the containers that the API server believes to be running. */
async function runningContainers(): Promise<string[]> {
  const pods = await list<V1Pod>("pods", "--all-namespaces");
  return pods
    .flatMap(({ status }) => status?.containerStatuses ?? [])
    .flatMap(({ state, containerID }) => (state?.running && containerID) || []);
}

function signalDns(signal: "STOP" | "CONT"): Promise<string> {
  return onMachine("hub", `kill -${signal} "$(cat /run/coredns.pid)"`);
}

// A mistake here would lock a real cluster's nodes out.
describe.runIf(CONTROLS_MACHINES)("with enforced nodes (own cluster only)", () => {
  beforeAll(async () => {
    await copyFile(
      join(ROOT, "deploy/kubernetes/node-baseline.yaml"),
      join(workDirectory(), "node-baseline.yaml"),
    );
    await runDocumented("nodes");
    await runDocumented("nodes", 1);
    await converge();
  });

  it("the baseline keeps the cluster working, and closes other ports", async () => {
    const shop = await readShop();
    const { web, db } = shop;
    await assertShopTraffic(shop);
    await assertProbes(web, [
      ...tcp(db.nodeAddresses, KUBELET_PORT, true),
      ...tcp(db.nodeAddresses, UNUSED_PORT, false),
    ]);
    const connect = `: </dev/tcp/${db.nodeAddresses[0]}/${KUBE_PROXY_HEALTH_PORT}`;
    await cluster("on", web.node, "timeout", "30", "bash", "-c", connect);
  });

  it("the control plane and all policies come back from a power cut, without DNS", async () => {
    const before = await runningContainers();
    const { web, db } = await readShop();
    await Promise.all([web.node, db.node].map((node) => cluster("stop", node)));
    await signalDns("STOP");
    try {
      await cluster("up");
      await retry(async () => {
        expect((await runningContainers()).filter((id) => before.includes(id))).toEqual([]);
      }, 1000);
      await kubectl(
        "wait",
        "pods",
        "--selector=!job-name",
        "-n",
        "ringwall",
        "--for",
        "condition=Ready",
        "--timeout",
        "3m",
      );
      await retry(async () => converge({ pods: Object.values(await readShop()) }));
    } finally {
      await signalDns("CONT");
    }

    const shop = await readShop();
    await assertShopTraffic(shop);
    await assertProbes(shop.web, tcp(shop.db.nodeAddresses, UNUSED_PORT, false));

    const spec = {
      podSelector: { matchLabels: { app: "db" } },
      ingress: [{ ports: [{ port: 8081 }] }],
    };
    await apply([networkPolicy("shop", "after-power-cut", spec)]);
    await converge({ policies: ["shop.after-power-cut"] });
    await assertProbes(shop.web, tcp(shop.db.addresses, 8081, true));
  });
});
