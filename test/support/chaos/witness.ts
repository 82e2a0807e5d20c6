import type { PolicyRecord, PolicyStore, StoredState } from "@ringwall/agent";
import { MemoryStore } from "@ringwall/agent/testing";
import { bodyDigest } from "@ringwall/rendered";
import { EnforcementMode } from "@ringwall/wire";
import type { Estate } from "./estate.ts";

/** A version that an agent put in force. */
export interface Taken {
  readonly workload: string;
  readonly epoch: bigint;
  readonly version: bigint;
  readonly digest: string;
}

/**
 * Checks every policy that in-process agents install. Records an error if a policy belongs to
 * another workload, is older than the last, does not match its digest, leaves enforced mode, or
 * allows a peer that was never declared.
 */
export class Witness {
  readonly wrong: string[] = [];
  /** Every installed version, for comparison with the version log. */
  readonly taken: Taken[] = [];
  readonly #estate: Pick<Estate, "ever">;
  readonly #current = new Map<string, PolicyRecord>();
  readonly #stores = new Map<string, PolicyStore>();
  readonly #known = new WeakSet<readonly string[]>();

  constructor(estate: Pick<Estate, "ever">) {
    this.#estate = estate;
  }

  /** Returns an agent's current policy. `place` distinguishes agents that share a workload id. */
  current(workload: string, place = ""): PolicyRecord | undefined {
    return this.#current.get(`${place}/${workload}`);
  }

  /** Returns an agent's policy store, which persists across restarts of the agent. */
  store(workload: string, place = ""): PolicyStore {
    const key = `${place}/${workload}`;
    const store =
      this.#stores.get(key) ?? new WitnessedStore((record) => this.take(workload, place, record));
    this.#stores.set(key, store);
    return store;
  }

  /** Records and checks a newly installed policy. */
  take(workload: string, place: string, record: PolicyRecord): void {
    const { epoch, digest, policy } = record;
    const key = `${place}/${workload}`;
    const former = this.#current.get(key);
    this.#current.set(key, record);
    this.taken.push({ workload, epoch, version: policy.version, digest });
    const name = `${workload} ${epoch}/${policy.version}`;
    if (record.workload !== workload) this.wrong.push(`${name} is ${record.workload}'s`);
    if (bodyDigest(policy) !== digest) this.wrong.push(`${name} is not the body it says`);
    if (former !== undefined) this.#compare(name, former, record);
    for (const { ruleId, peerCidrs } of policy.inboundRules) {
      if (this.#known.has(peerCidrs)) continue;
      const stranger = peerCidrs.find((peer) => !this.#estate.ever.has(peer));
      if (stranger !== undefined) this.wrong.push(`${name} ${ruleId} lets ${stranger} in`);
      else this.#known.add(peerCidrs);
    }
  }

  #compare(name: string, former: PolicyRecord, record: PolicyRecord): void {
    const same = former.epoch === record.epoch && former.policy.version === record.policy.version;
    const older =
      record.epoch < former.epoch ||
      (record.epoch === former.epoch && record.policy.version < former.policy.version);
    if (older) this.wrong.push(`${name} came after ${former.epoch}/${former.policy.version}`);
    if (same && former.digest !== record.digest) this.wrong.push(`${name} has two bodies`);
    const { ENFORCED } = EnforcementMode;
    if (former.policy.mode === ENFORCED && record.policy.mode !== ENFORCED) {
      this.wrong.push(`${name} opens the host: mode ${record.policy.mode}`);
    }
  }
}

class WitnessedStore implements PolicyStore {
  readonly #store = new MemoryStore();
  readonly #saw: (record: PolicyRecord) => void;

  constructor(saw: (record: PolicyRecord) => void) {
    this.#saw = saw;
  }

  probe(): Promise<void> {
    return this.#store.probe();
  }

  load(): Promise<StoredState> {
    return this.#store.load();
  }

  async save(record: PolicyRecord): Promise<void> {
    await this.#store.save(record);
    this.#saw(record);
  }
}
