import { isDeepStrictEqual } from "node:util";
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

/** The policies that are in force at each moment. */
export interface PoliciesInForce {
  host(): WorkloadPolicy | undefined;
  guests(): GuestState | undefined;
}

/** Reports what fails on a host although its policies are installed, until the failure ends. */
export class ProblemReport {
  /** The patterns for which the guests' table has no room. */
  omitted: readonly string[] = [];
  readonly #workload: string;
  readonly #link: Link;
  readonly #inForce: PoliciesInForce;
  readonly #causes = new Map<ProblemKind, string>();
  #names: NameProblem | undefined;
  #notes: ContainerNote[] = [];
  /** The values from which `#names` was worked out. */
  #inputs: readonly unknown[] = [];
  /** The session that was told of `#names`. */
  #session: bigint | undefined;

  constructor(workload: string, link: Link, inForce: PoliciesInForce) {
    this.#workload = workload;
    this.#link = link;
    this.#inForce = inForce;
  }

  /** The problem with domain names, which lists the affected workloads. Only heartbeats have room. */
  get names(): NameProblem | undefined {
    return this.#names;
  }

  /** The host's own problems. That with domain names is among them if the host's policy has one. */
  get ofHost(): Problem[] {
    return [...this.#causes]
      .filter(([kind]) => kind !== ProblemKind.NAMES_NOT_LEARNED || this.#failsHost)
      .map(([kind, cause]) => create(ProblemSchema, { kind, cause: truncateDetail(cause) }));
  }

  get #failsHost(): boolean {
    const hasFailed = this.#causes.has(ProblemKind.NAMES_NOT_LEARNED);
    return hasFailed && hasDomain(this.#inForce.host(), () => true);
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

  /** Call it after each step. It reports the problem with names at once, if the gateway lacks it. */
  update(): void {
    const [cause, omitted] = [this.#causes.get(ProblemKind.NAMES_NOT_LEARNED), this.omitted];
    const isWorking = cause === undefined && omitted.length === 0;
    if (isWorking && this.#names === undefined) return;
    const { session } = this.#link;
    const inputs = [cause, omitted, this.#inForce.host(), this.#inForce.guests(), session];
    if (inputs.every((input, index) => input === this.#inputs[index])) return;
    this.#inputs = inputs;
    const names = isWorking ? undefined : this.#describeNames(cause);
    if (session === this.#session && isDeepStrictEqual(names, this.#names)) return;
    this.#names = names;
    this.#session = session;
    this.#link.sendHeartbeat();
  }

  #describeNames(failure: string | undefined): NameProblem {
    const omitted = new Set(this.omitted);
    const fails = (domain: string) => failure !== undefined || omitted.has(domain);
    const guests = [...(this.#inForce.guests()?.guests.values() ?? [])];
    const workloads = [
      ...(this.#failsHost ? [this.#workload] : []),
      ...guests.filter(({ body }) => hasDomain(body.policy, fails)).map(({ workload }) => workload),
    ].slice(0, MAX_WORKLOADS);
    const cause = failure ?? describeExcess("this host's guests", MAX_PATTERNS + omitted.size);
    return create(NameProblemSchema, { cause, workloads });
  }
}

function hasDomain(policy: WorkloadPolicy | undefined, test: (domain: string) => boolean): boolean {
  return policy?.orderedRules.some(({ domains }) => domains.some(test)) === true;
}
