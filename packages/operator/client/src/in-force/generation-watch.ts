import type { Operator } from "../operator.ts";
import { type ChangeProgress, type ChangeWatch, RolloutReader } from "./change-watch.ts";
import { type Poll, Triage } from "./triage.ts";

/** Follows an accepted state, which concerns every workload except those that were revoked or have expired. */
export class GenerationWatch implements ChangeWatch {
  readonly #rollout: RolloutReader;
  readonly #triage: Triage;

  constructor(operator: Operator, generation: bigint) {
    this.#rollout = new RolloutReader(operator, { generation });
    this.#triage = new Triage(operator, true);
  }

  async poll(poll: Poll): Promise<ChangeProgress> {
    const { missing, ...rollout } = await this.#rollout.read();
    const lacks = rollout.rendered ? missing : [];
    return { ...rollout, ...(await this.#triage.sort(lacks, rollout.registryRevision, poll)) };
  }
}
