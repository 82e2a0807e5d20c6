import type { StoredRecord } from "@ringwall/actor";
import {
  type ClusterPolicyIndex,
  ClusterPolicyIndexSchema,
  type ClusterRuleset,
  readMessage,
} from "@ringwall/wire";
import type { Names } from "../names.ts";
import { isRemoval } from "./registry-values.ts";

type StoredRuleset = Pick<ClusterRuleset, "digest" | "text">;

/**
 * The view of REGISTRY's `k.` keys, which hold the translated policies of a Kubernetes cluster.
 * Pass it to `withClusterPolicies`.
 */
export class ClusterRecords {
  readonly #names: Names;
  readonly #prefix: string;
  #index: ClusterPolicyIndex | undefined;
  readonly #rulesets = new Map<string, StoredRuleset>();
  #sequence = 0;

  constructor(names: Names) {
    this.#names = names;
    this.#prefix = names.clusterAll.slice(0, -1);
  }

  /** Undefined if there is none or it is unreadable. An earlier index is never used instead. */
  get index(): ClusterPolicyIndex | undefined {
    return this.#index;
  }

  /** The stored rulesets, by digest. */
  get rulesets(): ReadonlyMap<string, StoredRuleset> {
    return this.#rulesets;
  }

  /** The sequence of the last `k.` record, which fences the next one; 0 if there is none. */
  get sequence(): number {
    return this.#sequence;
  }

  /** Applies a REGISTRY record. Returns false, and ignores it, if its key is not a `k.` key. */
  apply(record: StoredRecord): boolean {
    const { subject, payload } = record;
    if (!subject.startsWith(this.#prefix)) return false;
    this.#sequence = Math.max(this.#sequence, record.sequence);
    const digest = subject.slice(subject.lastIndexOf(".") + 1);
    if (subject === this.#names.clusterIndex) {
      this.#index = isRemoval(record) ? undefined : readMessage(ClusterPolicyIndexSchema, payload);
    } else if (subject === this.#names.clusterRuleset(digest)) {
      if (isRemoval(record)) this.#rulesets.delete(digest);
      else this.#rulesets.set(digest, { digest, text: new TextDecoder().decode(payload) });
    }
    return true;
  }

  /** Forgets all records. Call it before reading REGISTRY from the start. */
  clear(): void {
    this.#rulesets.clear();
    this.#index = undefined;
    this.#sequence = 0;
  }
}
