/** Decides which of the connections that `--cut-established` stops are also reset. */
import { addressBits } from "@ringwall/addresses";
import { evaluateFlows } from "@ringwall/flow-recorder";
import {
  type AlwaysAccept,
  type ConntrackEntry,
  type Flow,
  hasLabel,
  isOpenTcp,
  L4,
  LEFT_TO_GUEST,
} from "@ringwall/nftables";
import { bodyRules, quarantineRole, readAdmittedProjects } from "@ringwall/rendered";
import { FlowVerdict, RuleTier, type WorkloadPolicy } from "@ringwall/wire";
import type { Ending } from "./reset-table.ts";

/** A flow of the cut sets, with its conntrack entry. */
export interface CutFlow extends Flow {
  readonly entry: ConntrackEntry;
}

/**
 * Returns the TCP connections among `flows` that the kernel drops for good. It leaves out those that a
 * rule with interfaces or a container's own rules may allow, and those that a quarantine stops.
 */
export function cutEndings(
  policy: WorkloadPolicy,
  flows: readonly CutFlow[],
  alwaysAccept: readonly AlwaysAccept[],
): Ending[] {
  const open = flows.flatMap((flow) => {
    const key = {
      protocol: L4.tcp,
      port: flow.hostPort ?? flow.port,
      length: addressBits(flow.source),
    };
    return isOpenTcp(flow.entry) ? { ...flow, ...key } : [];
  });
  if (open.length === 0) return [];
  const evaluations = evaluateFlows(policy, alwaysAccept, open);
  const adminRules = new Set(
    bodyRules(policy).flatMap(({ id, tier }) => (tier === RuleTier.ADMIN ? id : [])),
  );
  const hasContainers = readAdmittedProjects(policy).size > 0;
  return open.flatMap(({ source, entry }, at) => {
    const { verdict, deniedBy = "" } = evaluations[at] ?? {};
    if (verdict !== FlowVerdict.NOT_ALLOWED || quarantineRole({ id: deniedBy })) return [];
    const { original, reply } = entry;
    if (original.source !== source) return { near: original, far: reply };
    const isSpared = hasContainers && !adminRules.has(deniedBy) && hasLabel(entry, LEFT_TO_GUEST);
    return isSpared ? [] : { near: reply, far: original };
  });
}
