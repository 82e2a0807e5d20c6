import { SortedIds } from "@ringwall/basics";
import { WIDE_SETS_ID } from "@ringwall/rendered";
import { AgentState, type MissingAgent, StatusReason } from "@ringwall/wire";
import type { Logs } from "../logs/logs.ts";
import type { DeliveryState, DeliveryStates } from "./delivery-states.ts";
import { Tally } from "./tally.ts";

const MISSING_LIMIT = 1000;

/** Stands in for the reason of a workload that is not missing. */
const ACKED = "acked";

/** The fields of a ConvergenceResponse that concern workloads. */
export interface RolloutProgress {
  readonly agents: number;
  readonly acked: number;
  readonly offline: number;
  readonly hasGuests: boolean;
  readonly missing: Pick<MissingAgent, "workload" | "reason" | "detail">[];
  readonly more: boolean;
  readonly hasExamples?: boolean;
}

/**
 * Tracks the workloads that one commit affects, and which of them lack its policy. Sequence 0 checks
 * all workloads against their current heads, as does a commit too old for its changes to be known.
 */
export class Rollout {
  readonly #logs: Logs;
  readonly #states: DeliveryStates;
  readonly #sequence: bigint;
  /** The reasons of the affected workloads. */
  readonly #guests = new Tally<string>();
  readonly #others = new Tally<string>();
  readonly #missing = new SortedIds();
  readonly #hostsBehind = new Set<string>();
  /** Workloads to update before the next answer. */
  readonly #touched = new Set<string>();
  /** The map whose keys were taken as the affected workloads. */
  #source: ReadonlyMap<string, unknown> | undefined;

  constructor(logs: Logs, states: DeliveryStates, sequence: bigint) {
    this.#logs = logs;
    this.#states = states;
    this.#sequence = sequence;
    // The index passes every workload to the rollout of all heads.
    if (sequence === 0n) this.#source = logs.versions.heads;
  }

  /** Has `update` called for a workload before the next `progress`. */
  touch(workload: string): void {
    this.#touched.add(workload);
  }

  /** Takes a workload's current state. Call it after every change of that state or of its head. */
  update(workload: string, delivery: DeliveryState = this.#states.of(workload)): void {
    const reason = this.#reasonOf(workload, delivery);
    const isGuest = this.#states.hostOf(workload) !== "";
    this.#guests.set(workload, isGuest ? reason : undefined);
    this.#others.set(workload, isGuest ? undefined : reason);
    if (reason === undefined || reason === ACKED) this.#missing.delete(workload);
    else this.#missing.add(workload);
    if (reason === "behind" && !isGuest) this.#hostsBehind.add(workload);
    else this.#hostsBehind.delete(workload);
  }

  /** The missing workloads whose own agent is connected and is expected to catch up. */
  get hostsBehind(): ReadonlySet<string> {
    this.#reviewSource();
    return this.#hostsBehind;
  }

  /** Returns the counts, and the missing workloads whose ids come after `after`. */
  progress(after = ""): RolloutProgress {
    for (const workload of this.#touched) this.update(workload);
    this.#touched.clear();
    this.#reviewSource();
    const count = (reason: string) => this.#guests.count(reason) + this.#others.count(reason);
    const missing = this.#missing.after(after, MISSING_LIMIT + 1);
    return {
      agents: this.#guests.size + this.#others.size,
      acked: count(ACKED),
      offline: count("offline"),
      hasGuests: this.#guests.size > 0,
      more: missing.length > MISSING_LIMIT,
      missing: missing.slice(0, MISSING_LIMIT).map((workload) => {
        const delivery = this.#states.of(workload);
        const detail = this.#logs.versions.refused.get(workload) ?? delivery.detail;
        return { workload, reason: this.#reasonOf(workload, delivery) ?? "", detail };
      }),
    };
  }

  /** Like `progress`, but lists the affected workloads that `hosts` run, whose agents filter nothing. */
  notEnforcing(hosts: Iterable<string>, after: string): RolloutProgress {
    const isAffected = (id: string) => this.#reasonOf(id, this.#states.of(id)) !== undefined;
    const found: string[] = [];
    let hasExamples = false;
    for (const host of hosts) {
      const affected = [host, ...this.#logs.registry.guests.of(host)].filter(isAffected);
      if (affected.length === 0) continue;
      if (this.#states.isExample(host)) hasExamples = true;
      else found.push(...affected.filter((id) => id > after));
    }
    const page = found.sort().slice(0, MISSING_LIMIT);
    const missing = page.map((workload) => ({ workload, reason: "not enforcing", detail: "" }));
    return { ...this.progress(), missing, more: found.length > page.length, hasExamples };
  }

  /** Catches up once the log has learned or forgotten what the commit changed. */
  #reviewSource(): void {
    const [former, source] = [this.#source, this.#changes ?? this.#logs.versions.heads];
    if (source === former) return;
    this.#source = source;
    for (const workload of [...(former?.keys() ?? []), ...source.keys()]) this.update(workload);
    // The commit may have admitted these, although their first versions came later.
    for (const host of this.#changes?.keys() ?? [])
      for (const guest of this.#logs.registry.guests.containersOf(host)) this.update(guest);
  }

  get #changes(): ReadonlyMap<string, number> | undefined {
    return this.#sequence === 0n ? undefined : this.#logs.versions.changes.of(this.#sequence);
  }

  /** True for a container guest that was registered after the commit had changed its host's policy. */
  #isAdmittedSince(workload: string): boolean {
    const guest = this.#logs.registry.guests.get(workload);
    if (guest === undefined || guest.project === "") return false;
    const storedUnixMs = this.#logs.config.storedAt(Number(this.#sequence)) ?? Number.NaN;
    return guest.placedUnixMs >= storedUnixMs && this.#changes?.has(guest.host) === true;
  }

  /** Returns undefined if the commit does not affect the workload. */
  #reasonOf(workload: string, delivery: DeliveryState): string | undefined {
    if (workload === WIDE_SETS_ID) return undefined;
    const { heads, refused } = this.#logs.versions;
    if (this.#states.isAlwaysAffected(workload, delivery.state)) {
      return refused.has(workload) ? "refused" : missingReason(delivery, 0);
    }
    const head = heads.get(workload);
    if (!head?.digest || this.#logs.registry.isOnHostNetwork(workload)) return undefined;
    const changes = this.#changes;
    const version = changes === undefined ? head.version : changes.get(workload);
    if (version === undefined)
      return this.#isAdmittedSince(workload) ? missingReason(delivery, 1) : undefined;
    // A commit that changes a wide set renews its users, so only their heads need this check.
    if (changes === undefined && this.#states.lacksWideSets(workload))
      return missingReason(delivery, 0);
    // A version above the head is from a log that was lost, and says nothing about this commit.
    return missingReason(delivery, delivery.ackedVersion > head.version ? 0 : version);
  }
}

/** Returns why an agent does not count as having `version`, or `ACKED` if it has it. */
function missingReason({ state, reason, ackedVersion }: DeliveryState, version: number): string {
  if (state === AgentState.HELD) return "held";
  if (state === AgentState.UNKNOWN) return "unknown";
  if (version > 0 && ackedVersion >= version) return ACKED;
  if (state === AgentState.OFFLINE) return "offline";
  if (state !== AgentState.DEGRADED) return "behind";
  if (reason === StatusReason.AGENT_TOO_OLD) return "agent too old";
  return reason === StatusReason.PARKED ? "parked" : "degraded";
}
