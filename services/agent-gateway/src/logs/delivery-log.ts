import { toBinary } from "@bufbuild/protobuf";
import type { Task } from "@ringwall/actor";
import {
  type LogSnapshot,
  type RecordPosition,
  type VersionChange,
  VersionLog,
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

/** The state of VERSIONS, extended with what is needed to deliver policies. */
export class DeliveryLog extends VersionLog {
  /** The workloads that recent commits changed. */
  readonly changes = new CommitChanges();
  /** Sequence of the commit that has caused the last record's versions, if one has. */
  newCommit: number | undefined;
  /** The wide sets of `cut`, or the ones before while those are being read. Only `WideSetFollower` sets it. */
  wideList: WideList | undefined;
  #encoded: { readonly inputs: Inputs | undefined; readonly bytes: Uint8Array } | undefined;

  /**
   * The inputs whose render has exactly these heads, so that its wide sets belong with them. Undefined
   * while the heads may come from several renders.
   */
  get cut(): Inputs | undefined {
    return this.isBatchOpen || this.rendered === undefined ? undefined : this.inputs;
  }

  /** True if a workload's head is not what the last render gives, because it is refused or waiting. */
  isOutdated(workload: string): boolean {
    return this.refused.has(workload) || this.waiting.has(workload);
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

  /** Why the heads cannot be pushed; empty if they can. */
  get blocked(): string {
    return this.isEpochOpen || (this.epoch === 0n && this.heads.size > 0)
      ? "the version-keeper is rebuilding its list of policy versions"
      : (this.suspicion ?? "");
  }

  override *restore(snapshot: LogSnapshot): Task<void> {
    yield* super.restore(snapshot);
    this.changes.reset(snapshot.inputs);
  }

  override reset(): void {
    super.reset();
    this.changes.reset(undefined);
  }

  override fold(record: VersionRecord["record"], place: RecordPosition): VersionChange | undefined {
    const { lastBatch } = this;
    const change = super.fold(record, place);
    if (change?.all === true) this.changes.reset(this.inputs);
    else if (change !== undefined) this.changes.record(lastBatch, this, change);
    const commit = this.inputs?.configSequence ?? 0n;
    const caused = this.changes.of(commit);
    const isCaused = change?.advances.some((each) => caused?.get(each.workload) === each.toVersion);
    this.newCommit = isCaused ? Number(commit) : undefined;
    return change;
  }
}
