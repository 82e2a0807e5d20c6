import { create, equals, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { type BatchedRecord, EffectFailed } from "@ringwall/actor";
import type { RecordStore } from "@ringwall/bus";
import { CLUSTER_FORMAT, isIntact, listedDigests, type StoredRuleset } from "@ringwall/policy";
import { ClusterRecords, HEADER, MARKER_TTL_MS, type Names, purgeHeaders } from "@ringwall/streams";
import { type ClusterPolicyIndex, ClusterPolicyIndexSchema } from "@ringwall/wire";

/** An atomic batch is full once it reaches this many records or this many bytes. */
const MAX_BATCH_RECORDS = 128;
const MAX_BATCH_BYTES = 512 * 1024;

/** An index, and the rulesets and pages of Services and routes that it needs if they may not be stored yet. */
export interface PolicyState {
  readonly index: ClusterPolicyIndex;
  readonly rulesets: readonly StoredRuleset[];
}

/** Creates an index in this build's format. */
export function policyIndex(
  fields: Omit<MessageInitShape<typeof ClusterPolicyIndexSchema>, "$typeName">,
): ClusterPolicyIndex {
  return create(ClusterPolicyIndexSchema, { ...fields, format: CLUSTER_FORMAT });
}

/**
 * Writes the `k.` keys of REGISTRY. Every write is fenced by the last `k.` record that this store
 * has seen, so a store must be discarded after any failure. Its methods throw EffectFailed.
 */
export class PolicyStore {
  readonly #records: RecordStore;
  readonly #names: Names;
  /** The digests of the stored rulesets. The value is false for a damaged one. */
  readonly #stored: Map<string, boolean>;
  #index: ClusterPolicyIndex | undefined;
  #fence: number;
  #batchRecords = MAX_BATCH_RECORDS;

  private constructor(records: RecordStore, names: Names, found: ClusterRecords) {
    this.#records = records;
    this.#names = names;
    this.#stored = new Map([...found.rulesets].map(([digest, each]) => [digest, isIntact(each)]));
    this.#index = found.index;
    this.#fence = found.sequence;
  }

  /** Reads what is stored. */
  static async open(records: RecordStore, names: Names, signal: AbortSignal): Promise<PolicyStore> {
    const found = new ClusterRecords(names);
    for (const record of await records.scan(names.clusterAll, signal)) found.apply(record);
    return new PolicyStore(records, names, found);
  }

  get index(): ClusterPolicyIndex | undefined {
    return this.#index;
  }

  /** True if this state is the stored one. */
  has({ index, rulesets }: PolicyState): boolean {
    return (
      this.#index !== undefined &&
      equals(ClusterPolicyIndexSchema, this.#index, index) &&
      rulesets.every(({ digest }) => this.#stored.get(digest) === true)
    );
  }

  /** True unless REGISTRY was lost or restored, or somebody else has written a `k.` key. */
  async isCurrent(): Promise<boolean> {
    const last = await this.#records.readLast(this.#names.clusterAll);
    const stored = new ClusterRecords(this.#names);
    if (last !== undefined) stored.apply(last);
    const { sequence, index } = stored;
    return sequence === this.#fence && (index === undefined || this.has({ index, rulesets: [] }));
  }

  /**
   * Stores the missing rulesets and then the index, which puts them in force at once. Rulesets that
   * neither index lists are removed first. The last record is thus never a removal marker, whose
   * expiry would move the fence backwards.
   */
  async write(state: PolicyState): Promise<void> {
    if (this.has(state)) return;
    const { index, rulesets } = state;
    const names = this.#names;
    const listed = new Set([...listedDigests(index), ...listedDigests(this.#index)]);
    const unused = [...this.#stored.keys()].filter((digest) => !listed.has(digest));
    const missing = rulesets.filter(({ digest }) => this.#stored.get(digest) !== true);
    const purge = purgeHeaders(`${MARKER_TTL_MS / 3_600_000}h`);
    await this.#append([
      ...unused.map((digest) => ({
        subject: names.clusterRuleset(digest),
        payload: new Uint8Array(),
        headers: purge,
      })),
      ...missing.map(({ digest, text }) => ({
        subject: names.clusterRuleset(digest),
        payload: new TextEncoder().encode(text),
        headers: { [HEADER.type]: "ClusterRuleset" },
      })),
      {
        subject: names.clusterIndex,
        payload: toBinary(ClusterPolicyIndexSchema, index),
        headers: { [HEADER.type]: "ClusterPolicyIndex" },
      },
    ]);
    for (const digest of unused) this.#stored.delete(digest);
    for (const { digest } of missing) this.#stored.set(digest, true);
    this.#index = index;
  }

  async #append(records: readonly BatchedRecord[]): Promise<void> {
    for (let done = 0; done < records.length;) {
      const before = firstBatch(records.slice(done, done + this.#batchRecords));
      const last = before.pop();
      if (last === undefined) return;
      try {
        const expect = { sequence: this.#fence, filter: this.#names.clusterAll };
        this.#fence = await this.#records.append({ ...last, before, expect });
        done += before.length + 1;
      } catch (error) {
        const isRefused = error instanceof EffectFailed && error.code === "too-large";
        if (!isRefused || before.length === 0) throw error;
        // The stream does not accept batches.
        this.#batchRecords = 1;
      }
    }
  }
}

function firstBatch(records: readonly BatchedRecord[]): BatchedRecord[] {
  let bytes = 0;
  return records.filter(({ payload }) => {
    const fits = bytes < MAX_BATCH_BYTES;
    bytes += payload.length;
    return fits;
  });
}
