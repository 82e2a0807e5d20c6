import type { V1Pod } from "@kubernetes/client-node";
import { expect, it } from "vitest";
import { agentOf, apply, kubectl, list, networkPolicy } from "./harness/kubectl.ts";
import { CONTROLS_MACHINES, cluster } from "./harness/machines.ts";
import { converge, ringwall } from "./harness/ringwall.ts";
import { retry } from "./harness/shell.ts";
import { assertShopTraffic, readShop } from "./harness/shop.ts";
import { assertWebhookAdmits, startWebhook, WEBHOOK } from "./harness/webhook.ts";

const CONTROL_PLANE = "app.kubernetes.io/name in (control-plane,registrar)";

const controlPlanePods = () => list<V1Pod>("pods", "-n", "ringwall", "-l", CONTROL_PLANE);

async function openNamespaces(node: string): Promise<string[]> {
  return JSON.parse(await ringwall("get", "policy", node, "--json")).openNamespaces ?? [];
}

/** Kills the agent's container. Its pod could not be created again without the webhook. */
async function restartAgent(node: string): Promise<void> {
  const container = async () => (await agentOf(node)).status?.containerStatuses?.[0]?.containerID;
  const before = (await container()) ?? "";
  const id = before.replace("containerd://", "");
  await cluster("on", node, "ctr", "-n", "k8s.io", "tasks", "kill", "--signal", "SIGKILL", id);
  await retry(async () => expect(await container()).not.toBe(before), 1000);
}

it.runIf(CONTROLS_MACHINES)(
  "a webhook and the control plane come back after both were evicted (own cluster only)",
  async () => {
    const node = (await controlPlanePods())[0]?.spec?.nodeName ?? "";
    await using _webhook = await startWebhook(node);
    await converge();
    expect(await openNamespaces(node)).toContain(WEBHOOK);
    expect(await openNamespaces(node)).not.toContain("shop");

    try {
      // The webhook ends first. The pods of other tests stay.
      await kubectl("drain", node, "--pod-selector", `app=${WEBHOOK}`);
      await kubectl("delete", "pods", "-n", "ringwall", "-l", CONTROL_PLANE);
      await restartAgent(node);
      await expect(assertWebhookAdmits()).rejects.toThrow("failed calling webhook");
      expect(await controlPlanePods()).toEqual([]);
    } finally {
      await kubectl("uncordon", node);
    }

    await retry(assertWebhookAdmits, 1000);
    await retry(
      () =>
        kubectl("wait", "pods", "-n", "ringwall", "-l", CONTROL_PLANE, "--for", "condition=Ready"),
      1000,
    );
    await retry(() => converge(), 1000);
    await assertShopTraffic(await readShop());

    await apply([
      networkPolicy(WEBHOOK, "other", { podSelector: { matchLabels: { app: "other" } } }),
    ]);
    await retry(async () => expect(await openNamespaces(node)).not.toContain(WEBHOOK));
  },
  600_000,
);
