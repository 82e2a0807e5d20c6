/** Rules by domain name with the real agent, on Debian's kernels and with Debian's versions of nft. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  ALL_ANSWERS,
  expectCase,
  LARGE_ANSWERS,
  newAddressCase,
} from "../../support/dns/answer-cases.ts";
import { RESOLVERS, UNTRUSTED } from "../../support/dns/name-network.ts";
import { outageCases } from "../../support/dns/outage-cases.ts";
import { ADDRESSES, type Machines } from "../../support/kernel/guest-lab.ts";
import { virtualServers } from "./cases/ipvs.ts";
import { packAgent, VirtualAgent } from "./machine/virtual-agent.ts";
import { openVirtualLab } from "./machine/virtual-lab.ts";
import { VirtualMachine } from "./machine/virtual-machine.ts";

/** The image has the nft of trixie. */
const NFT = { "1.0.6": "bookworm", "1.1.3": "trixie" } as const;
const SYSTEMS = [
  ["6.1", "1.0.6", "bookworm"],
  ["6.12", "1.1.3", "trixie"],
  ["5.10", "1.1.3", "bullseye"],
] as const;

const IPVS = { ipvsPod: ["10.96.0.11", "fd96::11"], ipvsRemote: ["10.96.0.12", "fd96::12"] };
const TRUSTED = { ...RESOLVERS, ...IPVS };
/** Enough for two fragments or segments. */
const RECORDS = 50;

async function createServices(lab: Machines): Promise<void> {
  const servers = [
    ...virtualServers(IPVS.ipvsPod, 53, "bridged2", 53),
    ...virtualServers(IPVS.ipvsRemote, 53, "far", 53),
  ];
  const addresses = Object.values(IPVS).flat();
  await lab.sh(
    "node",
    "modprobe ip_vs",
    "echo 1 > /proc/sys/net/ipv4/vs/conntrack",
    "ip link add kube-ipvs0 type dummy",
    ...addresses.map((address) => `ip addr add ${address} dev kube-ipvs0`),
    `echo '${servers.join("\n")}' | ipvsadm -R`,
  );
  await lab.sh("far", ...ADDRESSES.node.map((address) => `ip route add default via ${address}`));
  // As kube-proxy does, masquerade the node's own calls, which come from the Service's address.
  const rules = addresses.map((address) => {
    const match = `${address.includes(":") ? "ip6" : "ip"} saddr ${address} th dport 53`;
    return `add rule inet other_software leaving ${match} masquerade`;
  });
  await lab.nft("node", rules.join("\n"));
}

let payload: string;

beforeAll(async () => {
  payload = await packAgent(Object.values(NFT));
});

describe.each(SYSTEMS)("names on Linux %s with nft %s", (_, nftVersion, release) => {
  const nft = `/payload/${NFT[nftVersion]}/nft`;
  let vm: VirtualMachine;
  let agent: VirtualAgent;

  beforeAll(async () => {
    vm = await VirtualMachine.boot(release, payload);
    expect(await vm.sh(`${nft} --version`)).toContain(`v${nftVersion} `);
    const lab = await openVirtualLab(vm, "names");
    agent = new VirtualAgent(vm, lab, [
      "--nft",
      nft,
      "--dns-resolvers",
      Object.values(TRUSTED).flat().join(),
    ]);
    await agent.network.build();
    await createServices(lab);
    await agent.network.awaitOpening(agent.network.paths(IPVS));
    await agent.start();
  });

  afterAll(() => vm?.[Symbol.asyncDispose]());

  it("uses nft's own queue statement, in tables that can be saved and loaded", async () => {
    const saved = await agent.network.lab.sh(
      "node",
      `for table in ringwall ringwall_dns; do ${nft} list table inet $table; done >/tmp/saved`,
      `unshare -n ${nft} -f /tmp/saved`,
      "grep queue /tmp/saved",
    );
    expect(saved).toMatch(/queue flags bypass to \d+/);
  });

  it.each(Object.entries(ALL_ANSWERS))("%s", (title, write) => {
    const { network } = agent;
    // Emulation is slow, so only the simplest case runs on every path.
    const some = {
      ipvsPod: IPVS.ipvsPod,
      ...(title in LARGE_ANSWERS && { service: RESOLVERS.service }),
    };
    return expectCase(
      network,
      network.paths(write === newAddressCase ? TRUSTED : some),
      write,
      RECORDS,
    );
  });

  it("opens nothing for an untrusted resolver", async () => {
    const { network } = agent;
    await network.expectClosed(
      await network.expectAnswers(network.paths({ untrusted: UNTRUSTED })),
    );
  });

  outageCases(() => agent);
});
