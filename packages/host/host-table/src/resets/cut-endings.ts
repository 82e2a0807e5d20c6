/** Decides which of the connections that `--cut-established` stops are also reset. */
import { addressBits } from "@ringwall/addresses";
import { evaluateFlows } from "@ringwall/flow-recorder";
import {
  type AlwaysAccept,
  type Flow,
  findLabelled,
  L4,
  LEFT_TO_GUEST,
  readOpenTcpEntry,
} from "@ringwall/nftables";
import { bodyRules, quarantineRole, readAdmittedProjects } from "@ringwall/rendered";
import { FlowVerdict, RuleTier, type WorkloadPolicy } from "@ringwall/wire";
import type { Ending } from "./reset-table.ts";

/** A flow of the cut sets, with its line in conntrack's listing. */
export interface CutFlow extends Flow {
  readonly line: string;
}

export interface CutContext {
  readonly nft: readonly string[];
  readonly alwaysAccept: readonly AlwaysAccept[];
}

/**
 * Returns the TCP connections among `flows` that the kernel drops for good. It leaves out those that a
 * rule with interfaces or a container's own rules may allow, and those that a quarantine stops.
 */
export async function cutEndings(
  policy: WorkloadPolicy,
  flows: readonly CutFlow[],
  { nft, alwaysAccept }: CutContext,
): Promise<Ending[]> {
  const open = flows.flatMap((flow) => {
    const entry = readOpenTcpEntry(flow.line);
    const key = {
      protocol: L4.tcp,
      port: flow.hostPort ?? flow.port,
      length: addressBits(flow.source),
    };
    return entry ? { ...flow, ...entry, ...key } : [];
  });
  if (open.length === 0) return [];
  const evaluations = evaluateFlows(policy, alwaysAccept, open);
  const adminRules = new Set(
    bodyRules(policy).flatMap(({ id, tier }) => (tier === RuleTier.ADMIN ? id : [])),
  );
  const hasContainers = readAdmittedProjects(policy).size > 0;
  const denied = open.flatMap(({ source, original, reply }, at) => {
    const { verdict, deniedBy = "" } = evaluations[at] ?? {};
    if (verdict !== FlowVerdict.NOT_ALLOWED || quarantineRole({ id: deniedBy })) return [];
    const [far, near] = original.source === source ? [original, reply] : [reply, original];
    const mayBeSpared = hasContainers && !adminRules.has(deniedBy);
    return { near, far, mayBeSpared };
  });
  if (!denied.some(({ mayBeSpared }) => mayBeSpared)) return denied;
  // If the labels cannot be read, such a connection is left to the kernel's rules.
  const isSpared = (await findLabelled(nft, LEFT_TO_GUEST).catch(() => undefined)) ?? (() => true);
  return denied.filter(({ far, mayBeSpared }) => !(mayBeSpared && isSpared(far)));
}
