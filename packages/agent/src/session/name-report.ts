import { create } from "@bufbuild/protobuf";
import { type NameProblem, NameProblemSchema, type WorkloadPolicy } from "@ringwall/wire";
import type { GuestState } from "../guests/guest-record.ts";
import type { Link } from "./link.ts";

/** Keeps a heartbeat within the size of a NATS message. */
const MAX_WORKLOADS = 2000;

/** Reports in heartbeats which workloads have rules by domain name while no names are learned. */
export class NameReport {
  /** Undefined while names are learned. */
  cause: string | undefined;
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
    const { cause } = this;
    if (cause === undefined && this.#problem === undefined) return;
    const inputs = [cause, policy, hosted, this.#link.session];
    if (inputs.every((input, index) => input === this.#inputs[index])) return;
    this.#inputs = inputs;
    const guests = [...(hosted?.guests.values() ?? [])];
    const workloads = [
      ...(policy && hasDomains(policy) ? [this.#workload] : []),
      ...guests.filter(({ body }) => hasDomains(body.policy)).map(({ workload }) => workload),
    ].slice(0, MAX_WORKLOADS);
    this.#problem =
      cause === undefined ? undefined : create(NameProblemSchema, { cause, workloads });
    this.#link.scheduleEarlyHeartbeat();
  }
}

function hasDomains({ orderedRules }: WorkloadPolicy): boolean {
  return orderedRules.some(({ domains }) => domains.length > 0);
}
