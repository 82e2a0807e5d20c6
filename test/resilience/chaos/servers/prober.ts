import { setTimeout as delay } from "node:timers/promises";
import type { PolicyRecord } from "@ringwall/agent";
import { eventually } from "@ringwall/testkit";
import type { AgentHost } from "../../../support/chaos/three-servers.ts";
import type { Witness } from "../../../support/chaos/witness.ts";

const INTERVAL_MS = 250;
const DEADLINE_MS = 120_000;

/** True if a policy has a quarantine's rules. The writer's own policy has no ordered rules. */
export function hasQuarantine({ policy }: PolicyRecord): boolean {
  return policy.orderedRules.length > 0;
}

/** Keeps reading the hosts' policies, and has the witness check each new one. */
export class Prober {
  /** While false, a host that loses a quarantine is an error. */
  mayRelease = true;
  readonly #hosts: readonly AgentHost[];
  readonly #witness: Witness;
  readonly #loop: Promise<void>;
  #isStopped = false;

  constructor(hosts: readonly AgentHost[], witness: Witness) {
    this.#hosts = hosts;
    this.#witness = witness;
    this.#loop = this.#run();
  }

  /** Waits until the policy of every host satisfies `holds`. */
  async everyHost(what: string, holds: (record: PolicyRecord) => boolean): Promise<void> {
    const lacks = ({ id }: AgentHost) => {
      const record = this.#witness.current(id);
      return record === undefined || !holds(record);
    };
    const behind = () => this.#hosts.filter(lacks).map(({ id }) => id);
    await eventually(`${what} on every host`, behind, ({ length }) => length === 0, DEADLINE_MS);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#loop;
  }

  async #run(): Promise<void> {
    for (; !this.#isStopped; await delay(INTERVAL_MS)) {
      for (const host of this.#hosts) this.#check(host.id, await host.policy());
    }
  }

  #check(id: string, record: PolicyRecord | undefined): void {
    const former = this.#witness.current(id);
    if (record === undefined || record.digest === former?.digest) return;
    if (!this.mayRelease && former && hasQuarantine(former) && !hasQuarantine(record))
      this.#witness.wrong.push(`${id} lost the quarantine at version ${record.policy.version}`);
    this.#witness.take(id, "", record);
  }
}
