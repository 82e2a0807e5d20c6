/** The agent's side of IPVS mode. The machine's kernel may lack IPVS, so test/system/qemu sends the packets. */
import { describe, expect, it } from "vitest";
import { CONTROLS_MACHINES, onMachine } from "./harness/machines.ts";
import { retry } from "./harness/shell.ts";
import { assertShopTraffic, readShop } from "./harness/shop.ts";

const SERVICE = "198.51.100.10";

describe.runIf(CONTROLS_MACHINES)("a node with kube-ipvs0 (own cluster only)", () => {
  it("tells its own addresses from those of Services", async () => {
    const shop = await readShop();
    const { node, nodeAddresses } = shop.web;
    const rules = (chain: string) => onMachine(node, `nft list chain inet ${chain}`);
    await onMachine(node, "ip link add kube-ipvs0 type bridge");
    try {
      await onMachine(node, `ip addr add ${SERVICE}/32 dev kube-ipvs0`);
      const services = await retry(() => rules("ringwall_guests services"), 1000);
      for (const address of nodeAddresses) expect(services).toContain(`daddr ${address} accept`);
      expect(services).not.toContain(SERVICE);
      for (const table of ["ringwall", "ringwall_seen"]) {
        expect(await rules(`${table} after_ipvs`)).toContain("goto service_calls");
      }
      await assertShopTraffic(shop);
    } finally {
      await onMachine(node, "ip link del kube-ipvs0");
    }
  });
});
