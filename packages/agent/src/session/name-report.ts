import { create } from "@bufbuild/protobuf";
import { type NameProblem, NameProblemSchema, type WorkloadPolicy } from "@ringwall/wire";
import type { GuestState } from "../guests/guest-record.ts";
import { describeExcess, MAX_PATTERNS } from "../nftables/name-demand.ts";
import type { Link } from "./link.ts";

/** Keeps a heartbeat within the size of a NATS message. */
const MAX_WORKLOADS = 2000;

/** Reports in heartbeats which workloads have rules by domain name that do not work. */
export class NameReport {
  /** Undefined while names are learned. */
  cause: string | undefined;
  /** The patterns for which the guests' table has no room. */
  omitted: readonly string[] = [];
  readonly #workload: string;
  readonly #link: Link;
  #problem: NameProblem | undefined;
  /** The values that `#problem` was last reported for. */
  #inputs: readonly unknown[] = [];

  constructor(workload: string, link: Link) {
    this.#workload = workload;
    this.#link = link;
  }

  get problem(): NameProblem | undefined {
    return this.#problem;
  }

  /** Takes the policies in force, and schedules a heartbeat if the gateway may lack the result. */
  update(policy: WorkloadPolicy | undefined, hosted: GuestState | undefined): void {
    const { cause, omitted } = this;
    const isWorking = cause === undefined && omitted.length === 0;
    if (isWorking && this.#problem === undefined) return;
    const inputs = [cause, omitted, policy, hosted, this.#link.session];
    if (inputs.every((input, index) => input === this.#inputs[index])) return;
    this.#inputs = inputs;
    this.#problem = isWorking ? undefined : this.#describe(policy, hosted);
    this.#link.scheduleEarlyHeartbeat();
  }

  #describe(policy: WorkloadPolicy | undefined, hosted: GuestState | undefined): NameProblem {
    const [failsAll, omitted] = [this.cause !== undefined, new Set(this.omitted)];
    const isAffected = ({ orderedRules }: WorkloadPolicy) =>
      orderedRules.some(({ domains }) => domains.some((each) => failsAll || omitted.has(each)));
    const guests = [...(hosted?.guests.values() ?? [])];
    const workloads = [
      ...(failsAll && policy && isAffected(policy) ? [this.#workload] : []),
      ...guests.filter(({ body }) => isAffected(body.policy)).map(({ workload }) => workload),
    ].slice(0, MAX_WORKLOADS);
    const cause = this.cause ?? describeExcess("this host's guests", MAX_PATTERNS + omitted.size);
    return create(NameProblemSchema, { cause, workloads });
  }
}
