import { create } from "@bufbuild/protobuf";
import { listFlows, readFlows } from "@ringwall/nftables";
import { canonical } from "@ringwall/rendered";
import { EnforcementMode, Protocol, WorkloadPolicySchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { FlowCutter } from "./flow-cutter.ts";
import { cutScript, flowsToCut } from "./nftables-cut.ts";

const LISTING = [
  "tcp      6 431999 ESTABLISHED src=10.0.0.2 dst=10.0.0.1 sport=40000 dport=80 src=10.0.0.1 dst=10.0.0.2 sport=80 dport=40000 [ASSURED] mark=0 use=1",
  // A translated port: the local port, after NAT, is the one that counts.
  "tcp      6 431999 ESTABLISHED src=10.0.0.3 dst=10.0.0.1 sport=40001 dport=8080 src=10.0.0.1 dst=10.0.0.3 sport=80 dport=40001 [ASSURED] mark=0 use=1",
  "udp      17 29 src=fd00::2 dst=fd00::1 sport=5000 dport=53 src=fd00::1 dst=fd00::2 sport=53 dport=5000 mark=0 use=1",
  // Outbound, outbound from a container, and within the host.
  "tcp      6 431999 ESTABLISHED src=172.17.0.2 dst=10.0.0.9 sport=50000 dport=443 src=10.0.0.9 dst=10.0.0.1 sport=443 dport=50000 [ASSURED] mark=0 use=1",
  "tcp      6 431999 ESTABLISHED src=10.0.0.1 dst=10.0.0.9 sport=50000 dport=443 src=10.0.0.9 dst=10.0.0.1 sport=443 dport=50000 [ASSURED] mark=0 use=1",
  "tcp      6 431999 ESTABLISHED src=10.0.0.1 dst=10.0.0.1 sport=50001 dport=80 src=10.0.0.1 dst=10.0.0.1 sport=80 dport=50001 [ASSURED] mark=0 use=1",
  "icmp     1 29 src=10.0.0.2 dst=10.0.0.1 type=8 code=0 id=1 src=10.0.0.1 dst=10.0.0.2 type=0 code=0 id=1 mark=0 use=1",
  "",
].join("\n");
const LOCAL = new Set(["10.0.0.1", "fd00::1"]);
const FLOWS = readFlows(LISTING, LOCAL);

function policy(mode: EnforcementMode, ...peerCidrs: string[]) {
  const range = { $typeName: "ringwall.v1.PortRange", start: 80, end: 90 } as const;
  return canonical({
    $typeName: "ringwall.v1.WorkloadPolicy",
    version: 1n,
    mode,
    inboundRules: [
      {
        $typeName: "ringwall.v1.ResolvedRule",
        ruleId: "r/tcp",
        protocol: Protocol.TCP,
        ports: [range],
        peerCidrs,
      },
      {
        $typeName: "ringwall.v1.ResolvedRule",
        ruleId: "r/icmp",
        protocol: Protocol.ICMP,
        ports: [],
        peerCidrs: ["0.0.0.0/0", "::/0"],
      },
    ],
    outboundRoutes: [],
  });
}

describe("readFlows", () => {
  it("returns inbound connections with their local port", () => {
    expect(FLOWS).toEqual([
      { family: "ip", protocol: "tcp", source: "10.0.0.2", sourcePort: 40_000, port: 80 },
      {
        family: "ip",
        protocol: "tcp",
        source: "10.0.0.3",
        sourcePort: 40_001,
        port: 80,
        dialledPort: 8080,
      },
      { family: "ip6", protocol: "udp", source: "fd00::2", sourcePort: 5000, port: 53 },
    ]);
  });

  it("returns a connection to a published container port with the port that was dialled", () => {
    const line =
      "tcp      6 431999 ESTABLISHED src=10.0.0.4 dst=10.0.0.1 sport=40002 dport=8080 src=172.17.0.2 dst=10.0.0.4 sport=80 dport=40002 [ASSURED] mark=0 use=1";
    expect(readFlows(line, LOCAL)).toEqual([
      { family: "ip", protocol: "tcp", source: "10.0.0.4", sourcePort: 40_002, port: 8080 },
    ]);
  });
});

describe("readFlows, for a connection that predates connection tracking", () => {
  const line =
    "tcp      6 299 ESTABLISHED src=10.0.0.1 dst=10.0.0.7 sport=5432 dport=41000 src=10.0.0.7 dst=10.0.0.1 sport=41000 dport=5432 mark=0 use=1";

  it("treats it as inbound if the local port is listening, even if the host sent first", () => {
    expect(readFlows(line, LOCAL, new Set([5432]))).toEqual([
      { family: "ip", protocol: "tcp", source: "10.0.0.7", sourcePort: 41_000, port: 5432 },
    ]);
    expect(readFlows(line, LOCAL, new Set([80]))).toEqual([]);
  });
});

describe("flowsToCut", () => {
  it("never cuts the host's DHCP replies", () => {
    const line = (protocol: string, ports: string) =>
      `udp 17 29 src=10.0.0.9 dst=10.0.0.1 ${ports} src=10.0.0.1 dst=10.0.0.9 ${protocol} mark=0 use=1`;
    const flows = readFlows(line("sport=68 dport=67", "sport=67 dport=68"), LOCAL);
    expect(flows).toHaveLength(1);
    expect(flowsToCut(policy(EnforcementMode.ENFORCED), [], flows)).toEqual([]);
  });

  const { ENFORCED, SIMULATION } = EnforcementMode;
  const sources = (...parameters: Parameters<typeof flowsToCut>) =>
    flowsToCut(...parameters).map(({ source }) => source);

  it("keeps flows allowed by a host or prefix of the same address family", () => {
    expect(sources(policy(ENFORCED, "10.0.0.2/32"), [], FLOWS)).toEqual(["10.0.0.3", "fd00::2"]);
    expect(sources(policy(ENFORCED, "10.0.0.0/30"), [], FLOWS)).toEqual(["fd00::2"]);
    expect(sources(policy(ENFORCED, "::/0"), [], FLOWS)).toHaveLength(3);
  });

  it("keeps flows to always-accept ports, and all flows in simulation mode", () => {
    const rescue = [{ protocol: "udp", port: 53 }] as const;
    expect(sources(policy(ENFORCED, "10.0.0.0/30"), rescue, FLOWS)).toEqual([]);
    expect(sources(policy(SIMULATION), [], FLOWS)).toEqual([]);
  });
});

describe("cutScript", () => {
  it("lists flows by source, protocol and ports in one set per address family", () => {
    expect(cutScript(FLOWS)).toBe(
      "flush set inet ringwall cut4\n" +
        "add element inet ringwall cut4 { 10.0.0.2 . 6 . 40000 . 80, 10.0.0.3 . 6 . 40001 . 80 }\n" +
        "flush set inet ringwall cut6\n" +
        "add element inet ringwall cut6 { fd00::2 . 17 . 5000 . 53 }\n",
    );
    expect(cutScript([])).toBe("flush set inet ringwall cut4\nflush set inet ringwall cut6\n");
  });
});

describe("the error for a missing conntrack", () => {
  const conntrack = ["/nonexistent/conntrack"];

  it("only advises installing it, because the flow recorder needs it without any flag", async () => {
    await expect(listFlows(conntrack)).rejects.toThrow(/: install conntrack$/);
  });

  it("also names --cut-established when flows are to be cut", async () => {
    const load = () => Promise.reject(new Error("nothing may be loaded"));
    const cutter = new FlowCutter({
      conntrack,
      alwaysAccept: [],
      localAddresses: () => [],
      load,
      cutEstablished: true,
    });
    await expect(cutter.afterInstall(create(WorkloadPolicySchema), true)).rejects.toThrow(
      /: install conntrack, or omit --cut-established$/,
    );
  });
});
