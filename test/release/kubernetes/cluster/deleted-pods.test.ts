import { afterAll, expect, it } from "vitest";
import { apply, kubectl, list, namespace, removeNamespaces } from "./harness/kubectl.ts";
import { CONTROLS_MACHINES, saveAddressPosition } from "./harness/machines.ts";
import { IDLE_COMMAND, received, senderCommand, startPods } from "./harness/pods.ts";
import { assertProbes, tcp } from "./harness/prober.ts";
import { converge, ringwall } from "./harness/ringwall.ts";
import { retry } from "./harness/shell.ts";
import { readShop } from "./harness/shop.ts";

const NAMESPACE = "other";

afterAll(() => removeNamespaces(NAMESPACE));

function scaleControlPlane(replicas: number): Promise<string> {
  return kubectl("scale", "-n", "ringwall", "statefulset/control-plane", `--replicas=${replicas}`);
}

it.runIf(CONTROLS_MACHINES)(
  "pods that are deleted while the control plane is down lose their access (own cluster only)",
  { tags: "core" },
  async () => {
    const { web, api, db } = await readShop();
    const { node } = api;
    await apply(namespace(NAMESPACE));
    const reuseAddresses = await saveAddressPosition(node);
    // A third of all pods, which is too many to be removed without confirmation.
    const length = Math.ceil((await list("pods", "--all-namespaces")).length / 2);
    const workers = await startPods(
      Array.from({ length }, (_, index) => ({
        namespace: "shop",
        name: `worker-${index}`,
        node,
        labels: { app: "api", tier: "worker" },
        container: { command: IDLE_COMMAND },
      })),
    );
    await converge({ pods: workers });
    await assertProbes(workers[0] ?? expect.unreachable(), tcp(db.addresses, 5432, true));

    await scaleControlPlane(0);
    try {
      await kubectl("delete", "pod", "-n", "ringwall", "control-plane-0", "--ignore-not-found");
      await kubectl("delete", "pods", "-n", "shop", "-l", "tier=worker");
    } finally {
      await scaleControlPlane(1);
    }
    await retry(
      async () => expect(await ringwall("get", "workloads")).not.toContain("shop_worker"),
      500,
    );
    await retry(converge);

    await reuseAddresses();
    const targets = [...db.addresses, ...web.addresses].map((address) => ({ address, port: 5432 }));
    const [stranger] = await startPods([
      {
        namespace: NAMESPACE,
        name: "stranger",
        node,
        container: { command: senderCommand(targets) },
      },
    ]);
    expect(workers.flatMap(({ addresses }) => addresses)).toEqual(
      expect.arrayContaining([...stranger.addresses]),
    );
    await retry(async () => expect(await received(web)).toContain(stranger.name));
    await assertProbes(stranger, tcp(db.addresses, 5432, false));
    expect(await received(db)).not.toContain(stranger.name);
  },
);
