import { create } from "@bufbuild/protobuf";
import { isIpv6 } from "@ringwall/addresses";
import type { WorkloadSpec } from "@ringwall/policy";
import { type FlowGap, FlowGapKind, FlowGapSchema, FlowPartySchema } from "@ringwall/wire";
import { routesOf } from "../connections/address-classes.ts";
import type { FlowTable, Span } from "./flow-table.ts";
import { VRRP } from "./protocol.ts";
import type { Source } from "./source.ts";
import type { FlowDirection, ObservedFlow } from "./stored-day.ts";

/** The multicast groups of VRRP: RFC 9568, sections 5.1.1.2 and 5.1.2.2. */
const GROUPS = { v4: "224.0.0.18/32", v6: "ff02::12/128" } as const;

/** The networks that advertisements come from. IPv6 routers use their link-local address. */
const SENDERS = { v4: "0.0.0.0/0", v6: "fe80::/64" } as const;

const NOBODY = create(FlowPartySchema);

/** VRRP traffic that a workload has not had yet, but would have after a failover. */
export interface StandbyAdvertisement {
  readonly workload: string;
  readonly direction: FlowDirection;
  readonly remote: Source;
  /** False if `remote` is a whole network in which the standby router has an unknown address. */
  readonly isExact: boolean;
  /** What to report if a draft denies the traffic. */
  readonly gap: FlowGap;
}

/**
 * Only the active VRRP router sends advertisements, so recorded flows show just one direction. For
 * each workload that received a router's advertisements, this returns the reverse: the workload
 * sends, and the router receives.
 */
export function standbyAdvertisements(
  inbound: FlowTable,
  outbound: FlowTable | undefined,
  workloads: readonly WorkloadSpec[],
  span: Span,
): readonly StandbyAdvertisement[] {
  const found = new Map<string, StandbyAdvertisement>();
  const add = (workload: string, direction: FlowDirection, remote: Source, isExact = true) => {
    const detail = `${direction === "inbound" ? "from" : "to"} ${remote.party.workload || remote.cidr}`;
    const times = { fromUnixS: BigInt(span.sinceS), toUnixS: BigInt(span.untilS) };
    const gap = create(FlowGapSchema, { kind: FlowGapKind.VRRP_STANDBY, ...times, detail });
    found.set(`${workload} ${detail}`, { workload, direction, remote, isExact, gap });
  };
  const heard = new Set<string>();
  for (const standby of workloads) {
    for (const { source: router } of vrrpFlows(inbound, standby.id, span)) {
      const routerId = router.party.workload;
      if (routerId === standby.id) continue;
      const family = familyOf(router.cidr);
      const sent = vrrpFlows(outbound, routerId, span);
      const isUnicast = sent.some(({ source }) => source.party.workload === standby.id);
      add(standby.id, "outbound", isUnicast ? router : { cidr: GROUPS[family], party: NOBODY });
      const cidr = routesOf(standby).find((route) => familyOf(route) === family);
      if (routerId === "" || cidr === undefined) continue;
      const party = create(FlowPartySchema, {
        workload: standby.id,
        labels: { ...standby.labels },
      });
      add(routerId, "inbound", { cidr, party });
      heard.add(`${routerId} ${family}`);
    }
  }
  // Even if no workload recorded a router's advertisements, the router must be able to receive some.
  for (const { id } of workloads) {
    for (const { source } of vrrpFlows(outbound, id, span)) {
      const family = familyOf(source.cidr);
      if (source.cidr !== GROUPS[family]) add(id, "inbound", source);
      else if (!heard.has(`${id} ${family}`))
        add(id, "inbound", { cidr: SENDERS[family], party: NOBODY }, false);
    }
  }
  return [...found.values()];
}

function vrrpFlows(
  table: FlowTable | undefined,
  workload: string,
  { sinceS }: Span,
): readonly ObservedFlow[] {
  const days = table?.days(workload) ?? [];
  return days
    .filter(({ hasVrrp }) => hasVrrp)
    .flatMap((day) => [...day.flows(day === days.at(-1) ? 0 : sinceS)])
    .filter(({ protocol }) => protocol === VRRP);
}

function familyOf(cidr: string): "v4" | "v6" {
  return isIpv6(cidr) ? "v6" : "v4";
}
