import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import {
  agentOf,
  apply,
  kubectl,
  namespace,
  networkPolicy,
  removeNamespaces,
} from "./harness/kubectl.ts";
import { CONTROLS_MACHINES, onMachine } from "./harness/machines.ts";
import { IDLE_COMMAND, startPods } from "./harness/pods.ts";
import { assertProbes, tcp } from "./harness/prober.ts";
import { converge, doctor, ringwall } from "./harness/ringwall.ts";
import { retry, run } from "./harness/shell.ts";
import { assertShopTraffic, readShop } from "./harness/shop.ts";

const NAMESPACE = "boot-gate-faults";
/** The chart's `agent.cni.binDirectory` in these tests. On node1, it leads to the runtime's directory. */
const BIN = "/var/lib/cni-bin";
const NODE = "node2";
const INSTALLERS = ["-n", "ringwall", "-l", "app.kubernetes.io/name=boot-gate"];
const LABEL = "ringwall.io/nri-required";

/** Sets the value, and waits until no installer with the former one is left. */
async function setBinDirectory(path: string): Promise<void> {
  const upgrade = `helm upgrade ringwall "$CHART" -n ringwall --reuse-values`;
  await run("bash", ["-ec", `${upgrade} --set agent.cni.binDirectory=${path}`]);
  await kubectl("delete", "pods", ...INSTALLERS);
}

/** Leaves the node as if it had never had the gate. */
function removeGate(): Promise<string> {
  return onMachine(NODE, "/opt/cni/bin/ringwall-gate remove; rm -f /run/ringwall/boot-gate-report");
}

/** Waits until the node, and only that, is a critical problem for this reason. */
async function expectCritical(reason: string): Promise<void> {
  await retry(async () => {
    const report = await ringwall("status", "--check").catch((error: Error) => error.message);
    expect(report).toContain("exited with 6");
    expect(report).toMatch(new RegExp(`${NODE}.*pods open at boot: ${reason}`));
    expect(report).not.toContain("node1");
  }, 1000);
  await retry(async () => {
    const found = (await doctor())["pods at boot"];
    expect(found).toBe(`fail: open after a reboot of ${NODE}: ${reason}`);
  }, 1000);
}

describe.runIf(CONTROLS_MACHINES)("a node that cannot run the gate", { timeout: 600_000 }, () => {
  beforeAll(async () => {
    await onMachine("node1", `ln -s /opt/cni/bin ${BIN}`);
    // containerd does not know the link, so only a call shows that it finds the gate there.
    const container = { command: IDLE_COMMAND };
    await apply([
      ...namespace(NAMESPACE),
      networkPolicy(NAMESPACE, "closed", { podSelector: {}, policyTypes: ["Ingress"] }),
    ]);
    await startPods([{ namespace: NAMESPACE, name: "caller", node: "node1", container }]);
  });

  afterEach(async () => {
    await kubectl("label", "node", NODE, `${LABEL}-`);
    await setBinDirectory("");
    await onMachine(NODE, `rm -rf ${BIN}`);
    await retry(async () => expect((await doctor())["pods at boot"]).toMatch(/^ok: .*gate/), 1000);
    await retry(() => ringwall("status", "--check"), 1000);
  });

  afterAll(async () => {
    await onMachine("node1", `rm ${BIN}`);
    await removeNamespaces(NAMESPACE);
  });

  it("gets its agent, and is a critical problem unless it requires the NRI plugin", async () => {
    await onMachine(NODE, `touch ${BIN}`);
    await setBinDirectory(BIN);
    await removeGate();
    await kubectl("delete", "pod", "-n", "ringwall", (await agentOf(NODE)).metadata?.name ?? "");
    await kubectl("rollout", "status", "-n", "ringwall", "daemonset/agent", "--timeout=3m");
    await expectCritical("the boot gate's installer is not running");
    expect(await kubectl("describe", "pods", ...INSTALLERS)).toContain("FailedMount");

    const [pod] = await startPods([{ namespace: NAMESPACE, name: "enforced", node: NODE }]);
    await converge({ pods: [pod], policies: [`${NAMESPACE}.closed`] });
    const shop = await readShop();
    await assertProbes(shop.web, tcp(pod.addresses, 8080, false));
    await assertShopTraffic(shop);

    await kubectl("label", "node", NODE, `${LABEL}=true`);
    await retry(() => ringwall("status", "--check"), 1000);
    await kubectl("rollout", "status", "-n", "ringwall", "daemonset/boot-gate", "--timeout=3m");
  });

  it("keeps its pods' network if the directory of plugins is an unused copy", async () => {
    await onMachine(NODE, `cp -a /opt/cni/bin ${BIN}; rm ${BIN}/ringwall-gate`);
    await setBinDirectory(BIN);
    await removeGate();
    await expectCritical("containerd uses another directory of CNI plugins");
    expect(await kubectl("logs", ...INSTALLERS)).toMatch(/containerd uses .*\/opt\/cni\/bin/);
    const container = { command: IDLE_COMMAND };
    await startPods([{ namespace: NAMESPACE, name: "bystander", node: NODE, container }]);
    await kubectl("delete", "pod", "-n", NAMESPACE, "bystander");
    expect(await kubectl("get", "events", "-n", NAMESPACE)).not.toContain("ringwall-gate");
    await assertShopTraffic(await readShop());
  });
});
