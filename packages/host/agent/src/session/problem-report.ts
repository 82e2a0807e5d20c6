import { create } from "@bufbuild/protobuf";
import type { ProblemCauses } from "@ringwall/host-table";
import { describeExcess, MAX_PATTERNS } from "@ringwall/host-table";
import {
  type ContainerNote,
  isSameContainerNotes,
  type NameProblem,
  NameProblemSchema,
  type Problem,
  ProblemKind,
  ProblemSchema,
  shortenContainerNotes,
  type WorkloadPolicy,
} from "@ringwall/wire";
import type { GuestState } from "../guests/guest-record.ts";
import { truncateDetail } from "./encode-up.ts";
import type { Link } from "./link.ts";

/** Keeps a heartbeat within the size of a NATS message. */
const MAX_WORKLOADS = 2000;

/** Reports what fails on a host although its policies are installed, until the failure ends. */
export class ProblemReport {
  /** The patterns for which the guests' table has no room. */
  omitted: readonly string[] = [];
  readonly #workload: string;
  readonly #link: Link;
  readonly #causes = new Map<ProblemKind, string>();
  #names: NameProblem | undefined;
  #notes: ContainerNote[] = [];
  /** The values that `#names` was last reported for. */
  #inputs: readonly unknown[] = [];

  constructor(workload: string, link: Link) {
    this.#workload = workload;
    this.#link = link;
  }

  /** The problem with domain names, which lists the affected workloads. Only heartbeats have room. */
  get names(): NameProblem | undefined {
    return this.#names;
  }

  /** All other problems. */
  get ofHost(): Problem[] {
    return [...this.#causes]
      .filter(([kind]) => kind !== ProblemKind.NAMES_NOT_LEARNED)
      .map(([kind, cause]) => create(ProblemSchema, { kind, cause: truncateDetail(cause) }));
  }

  /** The notes about containers, which do not make the host DEGRADED. */
  get containerNotes(): ContainerNote[] {
    return this.#notes;
  }

  setContainerNotes(notes: readonly ContainerNote[]): void {
    const next = shortenContainerNotes(notes);
    if (!isSameContainerNotes(this.#notes, next)) this.#link.scheduleEarlyHeartbeat();
    this.#notes = next;
  }

  /**
   * Sets or clears the given kinds of problem, and leaves the others. The gateway learns of a change at once,
   * and so before an acknowledgement could make the host look SYNCED. `update` reports the names.
   */
  set(causes: ProblemCauses): void {
    let hasNews = false;
    for (const [kind, cause] of causes) {
      if (this.#causes.get(kind) === cause) continue;
      if (cause === undefined) this.#causes.delete(kind);
      else this.#causes.set(kind, cause);
      hasNews ||= kind !== ProblemKind.NAMES_NOT_LEARNED;
    }
    if (hasNews) this.#link.sendHeartbeat();
  }

  /** Repeats the problems in a new session, whose Hello may be older than they are. */
  onOpened(): void {
    if (this.#causes.size + this.#notes.length > 0) this.#link.scheduleEarlyHeartbeat();
  }

  /** Takes the policies in force, and schedules a heartbeat if the gateway may lack the result. */
  update(policy: WorkloadPolicy | undefined, hosted: GuestState | undefined): void {
    const [cause, omitted] = [this.#causes.get(ProblemKind.NAMES_NOT_LEARNED), this.omitted];
    const isWorking = cause === undefined && omitted.length === 0;
    if (isWorking && this.#names === undefined) return;
    const inputs = [cause, omitted, policy, hosted, this.#link.session];
    if (inputs.every((input, index) => input === this.#inputs[index])) return;
    this.#inputs = inputs;
    this.#names = isWorking ? undefined : this.#describeNames(cause, policy, hosted);
    this.#link.scheduleEarlyHeartbeat();
  }

  #describeNames(
    failure: string | undefined,
    policy: WorkloadPolicy | undefined,
    hosted: GuestState | undefined,
  ): NameProblem {
    const [failsAll, omitted] = [failure !== undefined, new Set(this.omitted)];
    const isAffected = ({ orderedRules }: WorkloadPolicy) =>
      orderedRules.some(({ domains }) => domains.some((each) => failsAll || omitted.has(each)));
    const guests = [...(hosted?.guests.values() ?? [])];
    const workloads = [
      ...(failsAll && policy && isAffected(policy) ? [this.#workload] : []),
      ...guests.filter(({ body }) => isAffected(body.policy)).map(({ workload }) => workload),
    ].slice(0, MAX_WORKLOADS);
    const cause = failure ?? describeExcess("this host's guests", MAX_PATTERNS + omitted.size);
    return create(NameProblemSchema, { cause, workloads });
  }
}
