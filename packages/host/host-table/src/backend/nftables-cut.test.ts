import type { Flow } from "@ringwall/nftables";
import { canonical } from "@ringwall/rendered";
import { EnforcementMode, Protocol } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { cutScript, flowsToCut } from "./nftables-cut.ts";

const FLOWS: readonly Flow[] = [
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
];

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

describe("flowsToCut", () => {
  it("never cuts the host's DHCP replies", () => {
    const flows: Flow[] = [
      { family: "ip", protocol: "udp", source: "10.0.0.9", sourcePort: 67, port: 68 },
    ];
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
