/** NodeLocal DNS, and the part of IPVS mode that needs no IPVS. test/system/qemu has the rest. */
import { NftablesBackend } from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import { fullScript } from "@ringwall/nftables";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { compileRuleset } from "../../../packages/host/host-table/src/table/compile.ts";
import { expectCalls, serve } from "../../support/kernel/echo-calls.ts";
import { ADDRESSES, GUESTS, GuestLab, peersOf, tableOf } from "../../support/kernel/guest-lab.ts";
import { nodeLocalDnsCases } from "../../support/kernel/node-local-dns-cases.ts";
import { allowingOnly } from "../../support/kernel/node-tables.ts";
import { kernelSuite } from "./kernel-suite.ts";

const SERVICE = ["10.96.0.1", "fd96::1"];

kernelSuite("a Kubernetes node", () => {
  let lab: GuestLab;

  beforeAll(async () => {
    lab = await GuestLab.open("kn");
    for (const name of ["node", "far", ...GUESTS] as const) await lab.nft(name, "flush ruleset");
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  describe("with NodeLocal DNS", () => nodeLocalDnsCases(() => lab));

  it("remembers the clients of untracked DNS when it loads its whole table", async () => {
    const policy = allowingOnly(["in", 53, peersOf("routed1")]);
    const restart = async () => {
      const host = new NftablesBackend({
        directory: lab.directory,
        nft: inNetns(lab.netns("node"), ["nft"]),
        compile: { hasGuests: true },
      });
      onTestFinished(() => host.close());
      expect(await host.install(policy)).toEqual({ ok: true, detail: "loaded whole" });
    };
    const client = `${ADDRESSES.routed1[0]} . 169.254.20.10`;
    await restart();
    await lab.nft("node", `add element inet ringwall dns_clients4 { ${client} }`);
    await restart();
    expect(await lab.nft("node", "list set inet ringwall dns_clients4")).toContain(client);
  });

  it("lets calls to Services reach IPVS once kube-proxy uses it, and still guards its listeners", {
    tags: "core",
  }, async () => {
    const backend = lab.backend();
    await backend.install(tableOf({}, false));
    const policy = allowingOnly(["in", 81, peersOf("routed1")]);
    await lab.nft("node", fullScript(compileRuleset(policy, { hasGuests: true })));
    await lab.nft(
      "node",
      `table inet ipvs {
        set reached { typeof meta nfproto . th dport; flags dynamic; }
        chain input { type filter hook input priority 99; th dport { 80, 82 } add @reached { meta nfproto . th dport }; }
      }`,
    );
    await lab.sh("node", ...SERVICE.map((address) => `ip addr add ${address} dev lo`));
    const stop = await serve(lab, "node", [...SERVICE, ...ADDRESSES.node], [80, 81, 82]);
    onTestFinished(async () => void (await stop()));
    const reachedIpvs = async () => {
      await expectCalls(
        lab,
        [["routed1", SERVICE, 81]],
        [
          ["routed1", SERVICE, 80],
          ["routed1", ADDRESSES.node, 82],
        ],
      );
      const listed = await lab.nft("node", "list set inet ipvs reached");
      return (listed.match(/ipv\d \. \d+/g) ?? []).sort();
    };
    expect(await reachedIpvs()).toEqual([]);

    const move = (address: string) =>
      `ip addr flush dev lo to ${address}; ip addr add ${address} dev kube-ipvs0 nodad`;
    await lab.sh("node", "ip link add kube-ipvs0 up type bridge", ...SERVICE.map(move));
    await backend.repairDrift();
    expect(await reachedIpvs()).toEqual(["ipv4 . 80", "ipv6 . 80"]);
    expect(await backend.repairDrift()).toMatchObject({ repaired: 0 });

    await lab.sh("node", "ip link del kube-ipvs0", "nft flush set inet ipvs reached");
    await lab.sh("node", ...SERVICE.map((address) => `ip addr add ${address} dev lo`));
    await backend.repairDrift();
    expect(await reachedIpvs()).toEqual([]);
  });
});
