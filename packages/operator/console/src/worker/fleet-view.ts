import { packetCidr } from "@ringwall/addresses";
import {
  type FilterableWorkload,
  type FleetModel,
  type FleetSnapshot,
  fleetModel,
  hasFileBackend,
  hostOf,
  isStopped,
  type LiveConfiguration,
  modeName,
  notEnforcedReason,
  type Reachability,
  reachabilityOf,
  reportInputs,
  sharedNodeOf,
  shownState,
  stateName,
  workloadDetail,
} from "@ringwall/client";
import {
  type Configuration,
  type EffectiveWorkload,
  effectiveWorkloads,
  findQuarantines,
  workloadSpec,
} from "@ringwall/policy";
import type { WorkloadStatus } from "@ringwall/wire";
import type { WorkloadRow } from "../shared/workloads.ts";
import type { LiveFleet } from "./live-fleet.ts";

const NO_RULES: Configuration = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [],
};
const NO_CONFIGURATION: LiveConfiguration = {
  tree: { head: undefined, environment: "", files: [] },
  configuration: NO_RULES,
  authored: NO_RULES,
  findings: [],
};

/** A workload combined with its agent's status. */
export interface FleetMember extends FilterableWorkload {
  /** Undefined if the workload is not in the registry. */
  readonly effective: EffectiveWorkload | undefined;
  readonly isQuarantined: boolean;
  readonly isUnfiltered: boolean;
  readonly isNotEnforcing: boolean;
  readonly detail: string;
  readonly version: number;
  readonly acked: number;
  readonly seenUnixMs: number;
  readonly agentVersion: string;
}

/** Memoized views derived from the `LiveFleet`. */
export class FleetView {
  readonly #live: LiveFleet;
  /** True while disconnected. The page then shows the last known data with its timestamp. */
  isOld = false;
  #reportChanges = 0;
  readonly #cache = new Map<string, { readonly key: string; readonly value: unknown }>();

  constructor(live: LiveFleet) {
    this.#live = live;
  }

  /** Cache key for everything that lists and counts depend on. */
  get stamp(): string {
    const { workloads, states, configuration } = this.#live;
    const downServices = this.#live.downServices?.join() ?? "?";
    const { isReading } = this.#live;
    return `${workloads.stamp}/${configuration.stamp}/${states.stamp}/${downServices}/${isReading}/${this.isOld}`;
  }

  /** Cache key for the registry and configuration only. */
  get rulesStamp(): string {
    return `${this.#live.workloads.stamp}/${this.#live.configuration.stamp}`;
  }

  /**
   * The complete registry and configuration, for evaluating rules. Undefined while they are
   * loading. Throws DataUnavailableError if either could not be read.
   */
  get ruled(): FleetSnapshot | undefined {
    this.#live.configuration.throwIfUnread();
    this.#live.workloads.throwIfUnread();
    return this.isRuled ? this.estate : undefined;
  }

  /** True if `ruled` has a value. */
  get isRuled(): boolean {
    const { configuration, workloads } = this.#live;
    return configuration.value !== undefined && workloads.value?.isWhole === true;
  }

  /** Maps each single-address prefix to the workloads that have that address. */
  get holders(): ReadonlyMap<string, readonly string[]> {
    const { estate } = this;
    if (estate === undefined) return new Map();
    return this.cached("holders", this.rulesStamp, () => {
      const holders = new Map<string, string[]>();
      for (const { workload } of estate.workloads) {
        if (workload.presence === "expired") continue;
        for (const cidr of workload.addresses.map(packetCidr)) {
          const known = holders.get(cidr);
          if (known === undefined) holders.set(cidr, [workload.id]);
          else known.push(workload.id);
        }
      }
      return holders;
    });
  }

  /** False if the service is down, unless the page is showing timestamped old data anyway. */
  isServiceAvailable(service: string): boolean {
    return this.isOld || this.#live.downServices?.includes(service) !== true;
  }

  /** The registry and configuration loaded so far. Undefined until registry data arrives. */
  get estate(): FleetSnapshot | undefined {
    const records = this.#live.workloads.value;
    if (records === undefined) return undefined;
    return this.cached("estate", this.rulesStamp, () => {
      const known = this.#live.configuration.value ?? NO_CONFIGURATION;
      const workloads = [...records.byId.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
      return {
        ...known,
        registry: { revision: 0n, workloads, refused: [] },
        workloads: effectiveWorkloads(known.authored, workloads.map(workloadSpec)),
        records: records.byId,
      };
    });
  }

  /** The ids of the quarantined workloads. Empty until the configuration is known. */
  get quarantined(): ReadonlySet<string> {
    const { value = NO_CONFIGURATION, stamp } = this.#live.configuration;
    return this.cached(
      "quarantined",
      `${stamp}`,
      () => new Set(findQuarantines(value.configuration).map(({ workload }) => workload)),
    );
  }

  /** Reachability between workloads. Throws DataUnavailableError or FleetTooLargeError. */
  get reach(): Reachability | undefined {
    const estate = this.ruled;
    if (estate === undefined) return undefined;
    return this.cached("reach", this.rulesStamp, () => reachabilityOf(estate, this.model));
  }

  /** All registered workloads, followed by unregistered agents. */
  get members(): readonly FleetMember[] | undefined {
    const { estate } = this;
    if (estate === undefined) return undefined;
    return this.cached("members", this.stamp, () => {
      const { quarantined, areStatesKnown: areKnown } = this;
      const states = areKnown ? this.#live.states.value : undefined;
      const isConfigured = this.#live.configuration.value !== undefined;
      const modes = new Map(estate.workloads.map(({ workload, mode }) => [workload.id, mode]));
      const registered = estate.workloads.map((effective): FleetMember => {
        const { id } = effective.workload;
        const record = estate.records.get(id);
        // A host-network pod has the mode and state of its node.
        const subject = sharedNodeOf(record) || id;
        const status = states?.get(subject);
        return {
          id,
          effective,
          labels: effective.labels,
          mode: isConfigured ? (modes.get(subject) ?? effective.mode) : "",
          state: !areKnown ? "" : status === undefined ? "OFFLINE" : stateName(status.state),
          stopped: isStopped(record, status),
          isQuarantined: quarantined.has(id),
          isUnfiltered: notEnforcedReason(status) !== undefined,
          isNotEnforcing: hasFileBackend(states?.get(hostOf(record) || subject)),
          detail: areKnown ? workloadDetail(effective, record, status) : "",
          version: Number(status?.headVersion ?? 0n),
          acked: Number(status?.ackedVersion ?? 0n),
          seenUnixMs: Number(status?.seenUnixMs ?? 0n),
          agentVersion: status?.agentVersion ?? "",
        };
      });
      const strangers = [...(states?.values() ?? [])]
        .filter(({ workload }) => !estate.records.has(workload))
        .map(
          (status): FleetMember => ({
            id: status.workload,
            effective: undefined,
            labels: {},
            mode: modeName(status.mode),
            state: stateName(status.state),
            isQuarantined: quarantined.has(status.workload),
            isUnfiltered: false,
            isNotEnforcing: hasFileBackend(status),
            detail: status.detail,
            version: Number(status.headVersion),
            acked: Number(status.ackedVersion),
            seenUnixMs: Number(status.seenUnixMs),
            agentVersion: status.agentVersion,
          }),
        );
      return [...registered, ...strangers];
    });
  }

  /** The status of a workload's agent; undefined if no gateway has one or states are not known. */
  statusOf(id: string): WorkloadStatus | undefined {
    return this.areStatesKnown ? this.#live.states.value?.get(id) : undefined;
  }

  /** The model of the workloads and agent states that are known. */
  get model(): FleetModel {
    return this.cached("model", this.stamp, () => {
      const states = this.areStatesKnown ? this.#live.states.value : undefined;
      const services = this.#live.workloads.value?.selectorlessServices;
      return fleetModel(this.estate?.registry.workloads ?? [], states?.values(), services);
    });
  }

  /** Cache key that changes only with the agents' reports that affect verdicts. */
  get reportsStamp(): number {
    const key = this.cached("reports", this.stamp, () => reportInputs(this.model));
    return this.cached("reports-stamp", key, () => ++this.#reportChanges);
  }

  /** True if agent states are current, or are shown as timestamped old data. */
  get areStatesKnown(): boolean {
    const { value, problem } = this.#live.states;
    return (
      value !== undefined &&
      (this.isOld || (problem === undefined && this.isServiceAvailable("agent-gateway")))
    );
  }

  /** Caches `work` under `name`, and recomputes it when `key` changes. */
  cached<Value>(name: string, key: string, work: () => Value): Value {
    const known = this.#cache.get(name);
    // The cast is safe because each name is always used with the same computation.
    if (known?.key === key) return known.value as Value;
    const value = work();
    this.#cache.set(name, { key, value });
    return value;
  }
}

/** Converts a member to a row of the workload list. */
export function rowOf(member: FleetMember): WorkloadRow {
  const { id, labels, mode, state, detail, version, acked, effective, seenUnixMs, agentVersion } =
    member;
  return {
    id,
    mode,
    version,
    acked,
    seenUnixMs,
    agentVersion,
    isQuarantined: member.isQuarantined,
    isUnfiltered: member.isUnfiltered,
    isNotEnforcing: member.isNotEnforcing,
    labels: Object.entries(labels),
    addresses: effective?.workload.addresses ?? [],
    state: state === "" ? undefined : shownState(member),
    detail: state === "SYNCED" ? "" : detail,
  };
}
