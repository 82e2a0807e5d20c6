import { PRIVATE_NETWORKS, packetCidr } from "@ringwall/addresses";
import { containsCidr } from "@ringwall/policy";
import type { FlowParty } from "@ringwall/wire";
import { FleetIndex, type Labelled, type Labels } from "../flows/fleet-index.ts";
import type { FlowTable } from "../flows/flow-table.ts";
import type { PolicyLimit } from "../flows/omitted-flows.ts";
import { candidatesOf, isAggregated } from "../flows/source.ts";
import type { ObservedFlow } from "../flows/stored-day.ts";
import type { Applications, PodIdentity } from "./applications.ts";
import type { Remote } from "./policy-rules.ts";

/** Returns a workload's identity, given its effective labels. Undefined unless a policy can select it. */
export type PodReader = (id: string, labels: Labels) => PodIdentity | undefined;

/** The peers that a flow needs. With a `reason`, some or all of them cannot be written. */
interface Resolution {
  readonly remotes: readonly Remote[];
  readonly reason?: PolicyLimit;
}

/** Finds the NetworkPolicy peers for the remote ends of one direction's flows. */
export class RemoteResolver {
  readonly #applications: Applications;
  readonly #readPod: PodReader;
  /** The flows of the opposite direction. */
  readonly #opposite: FlowTable;
  readonly #fleet: FleetIndex;
  readonly #pods: FleetIndex;
  readonly #publicPods: FleetIndex;

  constructor(
    applications: Applications,
    readPod: PodReader,
    fleet: readonly Labelled[],
    opposite: FlowTable,
  ) {
    this.#applications = applications;
    this.#readPod = readPod;
    this.#opposite = opposite;
    const pods = fleet.filter(({ id, labels }) => readPod(id, labels) !== undefined);
    this.#fleet = new FleetIndex(fleet);
    this.#pods = new FleetIndex(pods);
    this.#publicPods = new FleetIndex(
      pods.map((pod) => ({ ...pod, addresses: pod.addresses.filter(isPublic) })),
    );
  }

  /** Resolves the remote end of a flow that `workload` recorded. */
  resolve(workload: string, flow: ObservedFlow): Resolution {
    const pods = this.#holders(workload, flow).flatMap(
      (party) => this.#readPod(party.workload, party.labels) ?? [],
    );
    if (pods.length === 0) return this.#byAddress(flow.source.cidr);
    const remotes = pods.flatMap((pod) => this.#applications.add(pod) ?? []);
    return {
      remotes: [...new Set(remotes)],
      ...(remotes.length < pods.length && { reason: "unlabelled-pod" }),
    };
  }

  /** Pods reuse addresses. Their own records show which holder was the other end of a flow. */
  #holders(workload: string, flow: ObservedFlow): readonly FlowParty[] {
    const all = candidatesOf(flow.source.party);
    if (all.length === 1) return all;
    const isCounterpart = ({ source, protocol, port }: ObservedFlow): boolean =>
      protocol === flow.protocol &&
      // Inbound SCTP is recorded without its port.
      (port === flow.port || port === 0 || flow.port === 0) &&
      candidatesOf(source.party).some((party) => party.workload === workload);
    const confirmed = all.filter((party) =>
      [...this.#opposite.flowsTo(party.workload, { sinceS: 0 })].some(isCounterpart),
    );
    if (confirmed.length === 0) return all;
    return all.filter(
      (party) => confirmed.includes(party) || !hasFlowData(this.#opposite, party.workload),
    );
  }

  /** An `ipBlock` also matches the pods in it, so it must have none. */
  #byAddress(cidr: string): Resolution {
    // Private addresses are recorded one by one, so a wider prefix never stands for them.
    const except = PRIVATE_NETWORKS.filter(
      (network) => network !== cidr && containsCidr(cidr, network),
    );
    const pods = except.length > 0 ? this.#publicPods : this.#pods;
    if (pods.inNetwork(cidr).length > 0) return { remotes: [], reason: "pod-address" };
    if (isAggregated(cidr) && this.#fleet.mayHaveWorkloads(cidr))
      return { remotes: [], reason: "workload-prefix" };
    return { remotes: [except.length > 0 ? { cidr, except } : { cidr }] };
  }
}

/** True if a workload's host has reported on this direction, even if it saw no flow. */
export function hasFlowData(table: FlowTable, workload: string): boolean {
  return table.days(workload).some(({ isRecorded }) => isRecorded);
}

function isPublic(address: string): boolean {
  return !PRIVATE_NETWORKS.some((network) => containsCidr(network, packetCidr(address)));
}
