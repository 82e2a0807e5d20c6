import type { V1PersistentVolume } from "@kubernetes/client-node";
import { kubectl, list } from "./kubectl.ts";
import { onMachine } from "./machines.ts";
import { converge, ringwall } from "./ringwall.ts";
import { retry } from "./shell.ts";
import { assertShopTraffic, readShop } from "./shop.ts";

/** Waits until Ringwall has the shop's pods and policy, and checks their packets. */
export async function assertEnforced(): Promise<void> {
  await retry(async () =>
    converge({ pods: Object.values(await readShop()), policies: ["shop.db"] }),
  );
  await assertShopTraffic(await readShop());
}

/** Deletes the namespace, and recycles its volumes, for which the cluster has no provisioner. */
export async function deleteNamespace(): Promise<void> {
  await kubectl("delete", "namespace", "ringwall");
  for (const { metadata: { name = "" } = {}, spec } of await list<V1PersistentVolume>("pv")) {
    if (spec?.claimRef?.namespace !== "ringwall" || spec.local === undefined) continue;
    await onMachine(name.replace(/-.*/, ""), 'find "$1" -mindepth 1 -delete', spec.local.path);
    await kubectl("patch", "pv", name, "-p", '{"spec":{"claimRef":null}}');
  }
}

/** Accepts the present state, and whatever access its journals cannot account for. */
export async function acceptHeldState(): Promise<void> {
  const { commits } = JSON.parse(await ringwall("history", "--json", "-n", "1000"));
  const accept = ["accept-state", "--expect-commits", `${commits.length}`];
  await retry(() =>
    ringwall(...accept).catch((error: Error) => {
      const regained = /--expect-regained (\d+)/.exec(error.message)?.[1];
      if (regained === undefined) throw error;
      return ringwall(...accept, "--expect-regained", regained);
    }),
  );
}
