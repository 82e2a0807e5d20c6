import { toBinary } from "@bufbuild/protobuf";
import {
  isBelow,
  PartitionLog,
  type PartitionSnapshot,
  type RecordPosition,
  type UnchangedLog,
  type VersionChange,
} from "@ringwall/streams";
import { type Inputs, InputsSchema, memoize, type VersionRecord } from "@ringwall/wire";
import type { WideList } from "../content/wide-list.ts";
import { CommitChanges } from "./commit-changes.ts";

const NO_BYTES = new Uint8Array();

const stripWideSets = memoize(({ wideSets: _, ...rest }: Inputs): Inputs => rest);

/** Returns inputs as an agent gets them with a body that names no wide set. */
export function withoutWideSets(inputs: Inputs): Inputs {
  return inputs.wideSets === undefined ? inputs : stripWideSets(inputs);
}

/** A partition of VERSIONS, extended with the state needed to deliver policies. */
export class Partition extends PartitionLog {
  readonly #partition: number;
  readonly #unchanged: UnchangedLog;
  /** The workloads that recent commits changed. */
  readonly changes = new CommitChanges();
  /** Sequence of the commit that first appeared in the last record, if there is one. */
  newCommit: number | undefined;
  /** Bit mask of the partitions that the last record's render changed; 0 if unknown. */
  changedPartitions = 0n;
  /** The wide sets of `cut`, or the ones before while those are being read. Only `WideSetFollower` sets it. */
  wideList: WideList | undefined;
  #cut: { readonly batch: Inputs; readonly inputs: Inputs } | undefined;
  #encoded: { readonly inputs: Inputs | undefined; readonly bytes: Uint8Array } | undefined;

  /** `unchanged` tracks the commits that did not affect this partition. */
  constructor(partition: number, unchanged: UnchangedLog) {
    super();
    this.#partition = partition;
    this.#unchanged = unchanged;
  }

  /**
   * The newest inputs that the partition is up to date with: those of the last complete batch, or
   * later ones that changed nothing in it.
   */
  override get reached(): Inputs | undefined {
    return this.#unchanged.reached(this.#partition, super.reached);
  }

  /**
   * The newest inputs whose render has exactly these heads, so that its wide sets belong with them.
   * Undefined while the heads may come from several renders.
   */
  get cut(): Inputs | undefined {
    const batch = super.reached;
    if (batch === undefined || batch !== this.inputs || this.rendered === undefined)
      return undefined;
    const reached = this.reached ?? batch;
    // What the renderers said stays true when they go on to a batch that is not versioned yet.
    if (this.#cut?.batch !== batch || isBelow(this.#cut.inputs, reached))
      this.#cut = { batch, inputs: reached };
    return this.#cut.inputs;
  }

  /** The inputs of the last complete batch. */
  get lastBatch(): Inputs | undefined {
    return super.reached;
  }

  /** The last record's inputs, protobuf-encoded and cached. */
  get inputsBytes(): Uint8Array {
    const { inputs } = this;
    if (this.#encoded?.inputs !== inputs) {
      const bytes =
        inputs === undefined ? NO_BYTES : toBinary(InputsSchema, withoutWideSets(inputs));
      this.#encoded = { inputs, bytes };
    }
    return this.#encoded?.bytes ?? NO_BYTES;
  }

  /** Why this partition's heads cannot be pushed; empty if they can. */
  get blocked(): string {
    return this.isEpochOpen
      ? "the version-keeper is rebuilding its list of policy versions"
      : (this.suspicion ?? "");
  }

  override restore(snapshot: PartitionSnapshot): void {
    super.restore(snapshot);
    this.changes.reset(snapshot.inputs);
  }

  override fold(record: VersionRecord["record"], place: RecordPosition): VersionChange | undefined {
    const { reached } = this;
    const change = super.fold(record, place);
    this.changedPartitions = record.case === "batch" ? record.value.changedPartitions : 0n;
    const commit = this.inputs?.configSequence ?? 0n;
    this.newCommit = commit > (reached?.configSequence ?? 0n) ? Number(commit) : undefined;
    if (change?.all === true) {
      this.changes.reset(this.inputs);
    } else if (change !== undefined) {
      this.changes.recordAdvances(reached, this.inputs, change.advances);
    }
    return change;
  }
}
