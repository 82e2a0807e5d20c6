import { fullScript } from "@ringwall/nftables";
import { expect, it } from "vitest";
import { compilePortTable } from "../../../../packages/host/guest-tables/src/ports/port-table.ts";
import { compileTable } from "../../../../packages/host/guest-tables/src/table/compile-table.ts";
import type { Machines, Name } from "../../../support/kernel/guest-lab.ts";
import { enforced } from "../../../support/kernel/policies.ts";
import { singleStackTable } from "../../../support/kernel/shared-bridge.ts";

/** Defines the test of the port table. `machines` returns a lab without tables. */
export function bridgePortCases(machines: () => Machines): void {
  it("finds a silent guest, closes its link-local address, and applies its rules to broadcast", async () => {
    const lab = machines();
    const ping = (from: Name, target: string, seconds = 30) =>
      lab.sh(
        from,
        `ping -c 1 -w ${seconds} ${target} >/dev/null 2>&1 && echo answered || echo lost`,
      );
    await lab.sh(
      "bridged1",
      "ip addr add fe80::11/64 dev eth0",
      "echo 0 > /proc/sys/net/ipv4/icmp_echo_ignore_broadcasts",
    );
    expect(await ping("bridged2", "fe80::11%eth0")).toBe("answered\n");

    const source = singleStackTable({
      bridged1: enforced([{ to: "icmp", from: ["10.244.1.12/32"] }]),
    });
    const compiled = compileTable(source, { uplinks: [], guestBridges: [] });
    if (!compiled.ok) throw new Error([...compiled.refused.values()].join());
    await lab.nft(
      "node",
      fullScript(compiled.table) + fullScript(compilePortTable(compiled.table.bindings)),
    );
    // These commands send the requests of `solicit`, which cannot reach into the virtual machine.
    const reset = "ip neigh replace 10.244.1.11 dev cni0 nud none";
    await lab.sh("node", reset, `${reset} use`);

    expect(await ping("node", "fe80::11%cni0")).toBe("answered\n");
    expect(await ping("bridged2", "fe80::11%eth0", 1)).toBe("lost\n");
    expect(await ping("bridged2", "10.244.1.255")).toBe("answered\n");
    await lab.sh("bridged2", "ip addr add 10.244.1.13/24 dev eth0");
    expect(await ping("bridged2", "-I 10.244.1.13 10.244.1.255", 1)).toBe("lost\n");
  });
}
