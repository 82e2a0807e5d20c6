import {
  count,
  type ExemptTraffic,
  formatIdList,
  type QuarantineGaps,
  type QuarantineImpact,
  type SharedAddress,
} from "@ringwall/client";
import { titledList } from "../../../output/titled-list.ts";

const NO_RENDERER = "  possibly any traffic, because no renderer answers; see `ringwall status`";

/** Formats the gaps as an indented list. */
export function gapLines(gaps: QuarantineGaps): string[] {
  const withoutAgent = gaps.withoutAgent.filter((id) => !gaps.unfilteredGuests.includes(id));
  const ports = (title: string, entries: readonly ExemptTraffic[]) => {
    const byHosts = Map.groupBy(entries, ({ workloads }) =>
      workloads.length <= 3 ? workloads.join(", ") : count(workloads.length, "host"),
    );
    return Array.from(
      byHosts,
      ([hosts, found]) =>
        `  ${title} ${found.map(({ traffic }) => traffic).join(", ")} on ${hosts}`,
    );
  };
  return [
    "Not cut:",
    ...(gaps.hasRenderer ? [] : [NO_RENDERER]),
    ...titledList(
      "bridged traffic on these hosts; `ringwall get workloads` says why",
      gaps.openBridges ?? [],
    ),
    ...titledList(
      "quarantined workloads that may keep their open connections",
      gaps.keepConnections,
    ),
    ...titledList("agents that cannot cut open connections and forwarded traffic", gaps.oldAgents),
    ...titledList(
      "guests that their hosts may not filter; see `ringwall status`",
      gaps.unfilteredGuests,
    ),
    ...titledList(
      "containers with an address that --allow covers, on these hosts",
      gaps.hostsWithAllowedGuests,
    ),
    ...titledList(
      "peers that are not enforced, so only the quarantined end blocks",
      gaps.notEnforced,
    ),
    ...titledList("hosts that cannot take a new policy now", gaps.notReachable),
    ...titledList("hosts whose agent only writes its rules to a file", gaps.fileBackend),
    ...titledList("quarantined without an agent, so only peers' rules apply", withoutAgent),
    ...titledList("quarantined without a known address", gaps.withoutAddress),
    ...titledList("quarantined guests, which their own hosts still reach", gaps.guests ?? []),
    ...titledList(
      "guests that a quarantined host can reach and impersonate",
      gaps.guestsOfHosts ?? [],
    ),
    ...titledList(
      "masqueraded guests, so only their hosts' rules stop their calls",
      gaps.masqueradedGuests,
    ),
    ...(gaps.guests === undefined
      ? []
      : ["  a bridged guest's non-IP frames, and IPv4 that it forges or routes"]),
    ...ports("always-accept", gaps.alwaysAccept),
    ...ports("always-send", gaps.alwaysSend),
    ...ports("the agent's user may send", gaps.alwaysSendAgent),
    ...titledList("hosts whose always-accept and always-send ports are unknown", gaps.unknownPorts),
    ...titledList(
      "any macvlan, ipvlan, SR-IOV, Open vSwitch or eBPF guests of these hosts",
      gaps.hosts,
    ),
    "  ARP, neighbour discovery and DHCP",
    "  connections that a flowtable has offloaded, and open connections to NATS",
  ];
}

/** Formats the impact as an indented list, followed by an empty line. */
export function impactLines(impact: QuarantineImpact, isCertain: boolean): string[] {
  const lines = [
    ...titledList(
      "SSH and other fallback ports, except from --allow and always-accept",
      impact.fallbackPorts ?? [],
    ),
    ...titledList("all containers, VMs and routed networks behind these hosts", impact.hosts),
    ...titledList("their guests", impact.guests),
    ...titledList("their container bridges", impact.bridges),
    ...titledList("their guest networks", impact.networks),
    ...titledList("services that have no other endpoint", impact.services),
  ];
  const title = isCertain ? "A quarantine also cuts off:" : "A quarantine may also cut off:";
  return lines.length === 0 ? [] : [title, ...lines, ""];
}

/** Formats each shared address with the next step. */
export function sharedAddressLines(shared: readonly SharedAddress[]): string[] {
  return shared.flatMap(({ address, workloads, quarantine, reported }) => [
    `${address} is also denied for ${formatIdList(workloads)}`,
    reported
      ? `  it stays denied while ${quarantine} reports it`
      : `  to free it: ringwall quarantine ${quarantine} --free ${address}`,
  ]);
}
