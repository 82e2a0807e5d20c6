import { create, type UnknownField } from "@bufbuild/protobuf";
import { firstAfter } from "@ringwall/basics";
import type { WatchNext } from "@ringwall/bus";
import { type ClusterPolicyIndex, encodedField, WorkloadChangesSchema } from "@ringwall/wire";
import type { LoggedChange } from "../registry/change-log.ts";
import type { Registry } from "../registry/registry.ts";
import type { StoredWorkload } from "../registry/stored-workload.ts";
import { candidates } from "./candidates.ts";
import { type CompiledFilter, inFilter } from "./workload-filter.ts";

/** Maximum workloads examined per frame, to keep each step short. */
const MAX_SCANNED_PER_FRAME = 10_000;

/** Bytes reserved in a frame for fields other than its workloads. */
const FRAME_MARGIN = 4_096;

/** Bytes reserved per frame entry for its protobuf tag and length. */
const ENTRY_MARGIN = 8;

/** A client's state when it opens a watch. */
interface WatchStart {
  readonly filter: CompiledFilter;
  /** Revision that the client has; 0 starts with a snapshot. */
  readonly resumeRevision: number;
  /** The client's previous filter, if it differs from `filter`. */
  readonly resumeFilter: CompiledFilter | undefined;
  /** Monotonic deadline for the registry to reach `resumeRevision`. */
  readonly untilMs: number;
  /** Also send the index of the cluster's policies, at first and whenever it changes. */
  readonly clusterPolicies?: boolean;
}

/**
 * The phase of a watch:
 * - `start`: once the registry has reached the client's revision, selects the ids to scan.
 * - `scan`: sends the matching workloads in id order. If the client had a different filter, sends
 *   only the difference.
 * - `end`: sends the changes made during the scan, then the end-of-snapshot marker.
 * - `follow`: sends the changes after `position`.
 */
type Phase =
  | { readonly kind: "start"; readonly former: CompiledFilter | undefined }
  | {
      readonly kind: "scan";
      readonly former: CompiledFilter | undefined;
      /** The ids to scan, in order. Undefined means all workloads. */
      readonly ids: readonly string[] | undefined;
      /** The last id scanned. */
      after: string;
    }
  | { readonly kind: "end" | "follow" };

/** Tracks one watching client's position in the registry and produces its next frames. */
export class WatchCursor {
  readonly #registry: Registry;
  readonly #incarnation: number;
  readonly #filter: CompiledFilter;
  readonly #untilMs: number;
  /** The revision after which to continue reading the change log. */
  #position: number;
  /**
   * The revision from which the client can resume after a disconnect. It has at least this state of
   * every workload, and possibly a later one. 0 until a snapshot is complete.
   */
  #resumeRevision: number;
  #phase: Phase;
  /** All of the client's workload state is at least as new as this revision. */
  #oldest: number;
  /** The filters under which the client may have received workloads. */
  #filters: readonly CompiledFilter[];
  /**
   * Workloads that the client may hold even if they have left the filter. Each stays here until its
   * latest change is sent.
   */
  readonly #possiblyHeld = new Set<string>();
  readonly #wantsIndex: boolean;
  #sentIndex: ClusterPolicyIndex | undefined;

  constructor(registry: Registry, start: WatchStart) {
    const { filter, resumeRevision, resumeFilter, untilMs } = start;
    this.#registry = registry;
    this.#incarnation = registry.incarnation;
    this.#filter = filter;
    this.#untilMs = untilMs;
    this.#wantsIndex = start.clusterPolicies === true;
    const snapshot = resumeRevision === 0;
    this.#position = snapshot ? registry.revision : resumeRevision;
    this.#oldest = this.#position;
    this.#resumeRevision = resumeRevision;
    const former = snapshot || resumeFilter?.key === filter.key ? undefined : resumeFilter;
    this.#filters = former === undefined ? [filter] : [filter, former];
    this.#phase = snapshot || former !== undefined ? { kind: "start", former } : { kind: "follow" };
  }

  /** Returns the next frame, or undefined if there is nothing to send yet. */
  next(maxBytes: number, nowMs: number): WatchNext | undefined {
    const { revision, incarnation: life } = this.#registry;
    if (life !== this.#incarnation || (this.#position > revision && nowMs > this.#untilMs))
      return RESYNC;
    if (this.#position > revision) return undefined;
    switch (this.#phase.kind) {
      case "start":
        return this.#start(this.#phase.former, new Frame(maxBytes - FRAME_MARGIN));
      case "scan":
        return this.#scan(this.#phase, new Frame(maxBytes - FRAME_MARGIN));
      case "end":
        return this.#end(new Frame(maxBytes - FRAME_MARGIN));
      case "follow":
        return this.#changedIndex() ?? this.#follow(new Frame(maxBytes - FRAME_MARGIN));
      default:
        return this.#phase satisfies never;
    }
  }

  #changedIndex(): WatchNext | undefined {
    const { index } = this.#registry.cluster;
    if (!this.#wantsIndex || index === this.#sentIndex) return undefined;
    this.#sentIndex = index;
    const value = create(WorkloadChangesSchema, { clusterPolicies: index ? { index } : {} });
    return { body: { case: "workloads", value }, revision: BigInt(this.#resumeRevision) };
  }

  #start(former: CompiledFilter | undefined, frame: Frame): WatchNext {
    const ids = toScan(this.#registry, this.#filter, former);
    const phase = { kind: "scan" as const, former, ids, after: "" };
    this.#phase = phase;
    return this.#scan(phase, frame);
  }

  #scan(phase: Phase & { readonly kind: "scan" }, frame: Frame): WatchNext {
    const all = phase.ids ?? this.#registry.indexes.ids.all();
    const start = firstAfter(all, phase.after);
    let index = start;
    for (; index < all.length && index - start < MAX_SCANNED_PER_FRAME; index += 1) {
      const stored = this.#registry.get(all[index] ?? "");
      if (stored !== undefined && !this.#scanOne(stored, phase.former, frame)) break;
      phase.after = all[index] ?? "";
    }
    if (index >= all.length) this.#phase = { kind: "end" };
    return frame.next(this.#resumeRevision);
  }

  /**
   * Adds a scanned workload to the frame if the client needs it. Returns false if the frame is
   * full.
   */
  #scanOne(stored: StoredWorkload, former: CompiledFilter | undefined, frame: Frame): boolean {
    const { record } = stored;
    const isIn = inFilter(this.#filter, record);
    const wasIn = former !== undefined && inFilter(former, record);
    if (isIn === wasIn) return true;
    return isIn ? frame.upsert(stored) : frame.remove(record.id);
  }

  /** Returns a frame of further changes, or undefined if the client is up to date. */
  #follow(frame: Frame): WatchNext | undefined {
    const changes = this.#registry.log.since(this.#position);
    if (changes === undefined) return RESYNC;
    let looked = 0;
    for (const change of changes) {
      if (looked === MAX_SCANNED_PER_FRAME || !this.#followOne(change, frame)) {
        return frame.next(this.#resumeRevision);
      }
      looked += 1;
      this.#position = change.sequence;
    }
    this.#position = this.#registry.revision;
    this.#oldest = this.#position;
    if (this.#phase.kind === "follow") this.#resumeRevision = this.#position;
    return frame.empty ? undefined : frame.next(this.#resumeRevision);
  }

  /** Returns the changes made during the scan, and after those the end-of-snapshot marker. */
  #end(frame: Frame): WatchNext {
    const missed = this.#follow(frame);
    if (missed !== undefined) return missed;
    this.#phase = { kind: "follow" };
    this.#resumeRevision = this.#position;
    this.#filters = [this.#filter];
    return { body: { case: "endOfSnapshot", value: true }, revision: BigInt(this.#resumeRevision) };
  }

  /** Adds a change to the frame if the client needs it. Returns false if the frame is full. */
  #followOne(change: LoggedChange, frame: Frame): boolean {
    const { id } = change;
    if (this.#mayBeInstalled(change)) this.#possiblyHeld.add(id);
    if (!this.#registry.log.isLatest(change)) return true;
    const stored = this.#registry.get(id);
    const isIn = stored !== undefined && inFilter(this.#filter, stored.record);
    const fits = isIn ? frame.upsert(stored) : !this.#possiblyHeld.has(id) || frame.remove(id);
    if (fits) this.#possiblyHeld.delete(id);
    return fits;
  }

  /** Returns false only if the client certainly lacks the record that this change replaced. */
  #mayBeInstalled({ former }: LoggedChange): boolean {
    return (
      this.#oldest < this.#registry.log.wholeFrom ||
      (former !== undefined && this.#filters.some((filter) => inFilter(filter, former)))
    );
  }
}

/** Returns the ids to scan: the candidates of both filters, or undefined for all workloads. */
function toScan(
  registry: Registry,
  filter: CompiledFilter,
  former: CompiledFilter | undefined,
): readonly string[] | undefined {
  const ids = candidates(registry, filter);
  if (former === undefined || ids === undefined) return ids;
  const before = candidates(registry, former);
  return before === undefined ? undefined : [...new Set([...ids, ...before])].sort();
}

const RESYNC: WatchNext = { body: { case: "resync", value: true }, revision: 0n };

/**
 * Builds a size-limited frame. The result holds pre-encoded records, so it can only be serialized,
 * not inspected.
 */
class Frame {
  readonly #upserts: UnknownField[] = [];
  readonly #removes: string[] = [];
  readonly #limit: number;
  #bytes = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  get empty(): boolean {
    return this.#upserts.length === 0 && this.#removes.length === 0;
  }

  /** Adds a workload, or returns false if the frame is full. The first entry always fits. */
  upsert({ bytes }: StoredWorkload): boolean {
    const { upserts } = WorkloadChangesSchema.field;
    return this.#take(bytes.length) && this.#upserts.push(encodedField(upserts, bytes)) > 0;
  }

  /** Adds a removal, or returns false if the frame is full. */
  remove(id: string): boolean {
    return this.#take(id.length) && this.#removes.push(id) > 0;
  }

  next(revision: number): WatchNext {
    const value = create(WorkloadChangesSchema, { removes: this.#removes });
    value.$unknown = this.#upserts;
    return { body: { case: "workloads", value }, revision: BigInt(revision) };
  }

  #take(bytes: number): boolean {
    const size = this.#bytes + bytes + ENTRY_MARGIN;
    if (!this.empty && size > this.#limit) return false;
    this.#bytes = size;
    return true;
  }
}
