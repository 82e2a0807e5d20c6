import type { BrokenFlow, CheckFlowsResponse, Flow } from "@ringwall/wire";

/** Merges the flows that differ only in which address of a workload or name they used, as with dual stack. */
export function mergeBrokenFlows(answer: CheckFlowsResponse): CheckFlowsResponse {
  const broken = mergeList(answer.broken);
  return {
    ...answer,
    broken,
    brokenCount: answer.brokenCount - (answer.broken.length - broken.length),
    unanswered: mergeList(answer.unanswered),
    ephemeral: mergeList(answer.ephemeral),
  };
}

function mergeList(flows: readonly BrokenFlow[]): BrokenFlow[] {
  return [...Map.groupBy(flows, keyOf).values()].map((group) => group.reduce(add));
}

function keyOf({ workload, outbound, caller, flow }: BrokenFlow): string {
  const remote = [caller, ...(caller?.others ?? [])].map(
    (party) =>
      party?.workload ||
      (flow?.names.length ? flow.names : undefined) ||
      `${flow?.source.join()}/${flow?.prefixLength}`,
  );
  return JSON.stringify([workload, outbound, remote, flow?.protocol, flow?.port]);
}

function add(sum: BrokenFlow, { flow: b }: BrokenFlow): BrokenFlow {
  const { flow: a } = sum;
  if (a === undefined || b === undefined) return sum;
  const flow: Flow = {
    ...(a.lastUnixS >= b.lastUnixS ? a : b),
    connections: a.connections + b.connections,
    open: a.open + b.open,
    firstUnixS: (a.firstUnixS <= b.firstUnixS ? a : b).firstUnixS,
  };
  return { ...sum, flow };
}
