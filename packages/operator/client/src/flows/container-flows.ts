/** Keeps the addresses of unknown containers out of the rules that are drafted from flows. */
import { create } from "@bufbuild/protobuf";
import {
  candidatesOf,
  type FlowDirection,
  FlowTable,
  type FlowView,
  type ObservedFlow,
  type Source,
  type Span,
} from "@ringwall/analysis";
import { type ContainerPools, PROJECT_LABEL } from "@ringwall/policy";
import { FlowAnswer, type FlowParty, FlowPartySchema, FlowVerdict } from "@ringwall/wire";

const NOBODY = create(FlowPartySchema);

/** A flow that needs a rule, and whose other end may have been a container that is no workload. */
export interface ContainerFlow {
  readonly workload: string;
  readonly direction: FlowDirection;
  /** Its source has only the address. */
  readonly flow: ObservedFlow;
  readonly reason: "container-address";
}

export interface SplitFlows {
  /** The flows that rules can be drafted from. */
  readonly table: FlowTable;
  readonly omitted: readonly ContainerFlow[];
}

/** Some flows of one workload. */
interface FlowChoice {
  readonly workload: string;
  readonly isWanted: (flow: ObservedFlow) => boolean;
}

/**
 * Takes out the flows whose other end is known only by an address in a container engine's pool. If a
 * workload may have had that address too, the flow stays, with only the workloads as its other end.
 * With `only`, the result has no other flows.
 */
export function splitContainerFlows(
  all: FlowTable,
  span: Span,
  pools: ContainerPools,
  only?: FlowChoice,
): SplitFlows {
  const { direction } = all;
  const table = new FlowTable(direction);
  const omitted: ContainerFlow[] = [];
  for (const workload of only ? [only.workload] : all.workloads) {
    const days = all.days(workload);
    const isContainer = Object.hasOwn(days.at(-1)?.labels ?? {}, PROJECT_LABEL);
    const isPooled = ({ cidr, party }: Source): boolean =>
      candidatesOf(party).some((each) => each.workload === "") &&
      pools.mayBePooled({ workload, isContainer }, cidr);
    const keep: FlowView = (_, flow) => {
      if (only?.isWanted(flow) === false) return undefined;
      if (!isPooled(flow.source)) return flow;
      const source = { cidr: flow.source.cidr, party: NOBODY };
      if (needsRule(flow))
        omitted.push({
          workload,
          direction,
          flow: { ...flow, source },
          reason: "container-address",
        });
      const party = onlyWorkloads(flow.source.party);
      return party && { ...flow, source: { ...source, party } };
    };
    for (const day of days) table.put(day.record(workload, span.sinceS, keep));
  }
  return { table, omitted };
}

function needsRule({ verdict, answer }: ObservedFlow): boolean {
  return verdict !== FlowVerdict.ALWAYS_ACCEPTED && answer !== FlowAnswer.UNANSWERED;
}

function onlyWorkloads(party: FlowParty): FlowParty | undefined {
  const [first, ...others] = candidatesOf(party).filter(({ workload }) => workload !== "");
  return first && { ...first, others };
}
