import { type Task, yieldToMailbox } from "@ringwall/actor";
import type { Advance, Advances, CompleteBatch, PartitionLog } from "@ringwall/streams";
import { type RenderBatch, toHex } from "@ringwall/wire";

/** Workloads processed per step: about 2 ms of work. */
const WORKLOADS_PER_STEP = 5_000;

/**
 * Computes the version changes that a render batch causes. An unchanged body keeps its version and
 * a changed or renewed one gets the next. A workload without a head starts above the partition's floor, so one
 * that returns exceeds its last version even if it was forgotten. `belongs` returns whether a
 * workload is valid in this partition.
 */
export function* advancesOf(
  batch: CompleteBatch,
  log: PartitionLog,
  belongs: (workload: string) => boolean,
): Task<Advances> {
  const named = yield* collect(batch.parts, belongs);
  for (const workload of named.renewed) {
    const digest = log.heads.get(workload)?.digest;
    if (digest && !named.set.has(workload)) named.set.set(workload, digest);
  }
  const advances: Advance[] = [];
  const accepted: string[] = [];
  let looked = 0;
  for (const [workload, digest] of named.set) {
    looked += 1;
    if (looked % WORKLOADS_PER_STEP === 0) yield* yieldToMailbox();
    const advance = advanceOf(workload, log, digest, named.renewed.has(workload));
    if (advance !== undefined) {
      advances.push(advance);
    } else if (log.refused.has(workload) && !named.refused.has(workload)) {
      accepted.push(workload);
    }
  }
  const gone = batch.full ? yield* findUnlisted(log, named) : named.removed;
  const tombstones: { workload: string; version: number }[] = [];
  for (const workload of gone) {
    const head = log.heads.get(workload);
    if (head !== undefined && head.digest !== "") {
      tombstones.push({ workload, version: head.version });
    } else if (log.refused.has(workload)) {
      accepted.push(workload);
    }
  }
  // A refused workload advances when peers leave its last body. An advance clears the refusal in the
  // log, so the refusal is recorded again.
  const advanced = new Set(named.refused.size > 0 ? advances.map(({ workload }) => workload) : []);
  const refused = [...named.refused]
    .filter(([workload, reason]) => advanced.has(workload) || log.refused.get(workload) !== reason)
    .map(([workload, reason]) => ({ workload, reason }));
  const { strangers } = named;
  const changedPartitions = batch.parts[0]?.changedPartitions ?? 0n;
  return { advances, tombstones, refused, accepted, strangers, changedPartitions };
}

interface BatchEntries {
  readonly set: Map<string, string>;
  readonly removed: Set<string>;
  readonly renewed: Set<string>;
  readonly refused: Map<string, string>;
  strangers: number;
}

function* collect(
  parts: readonly RenderBatch[],
  belongs: (workload: string) => boolean,
): Task<BatchEntries> {
  const named: BatchEntries = {
    set: new Map(),
    removed: new Set(),
    renewed: new Set(),
    refused: new Map(),
    strangers: 0,
  };
  let looked = 0;
  for (const part of parts) {
    for (const { digest, workloads } of part.set) {
      const body = toHex(digest);
      for (const workload of workloads) {
        looked += 1;
        if (looked % WORKLOADS_PER_STEP === 0) yield* yieldToMailbox();
        if (digest.length === 32 && belongs(workload)) {
          named.set.set(workload, body);
        } else {
          named.strangers += 1;
        }
      }
    }
    for (const workload of part.removed) named.removed.add(workload);
    for (const workload of part.renewed) named.renewed.add(workload);
    for (const { workload, reason } of part.refused) {
      if (belongs(workload)) {
        named.refused.set(workload, reason);
      } else {
        named.strangers += 1;
      }
    }
  }
  return named;
}

function* findUnlisted(log: PartitionLog, named: BatchEntries): Task<string[]> {
  const gone: string[] = [];
  let looked = 0;
  for (const workload of new Set([...log.heads.keys(), ...log.refused.keys()])) {
    looked += 1;
    if (looked % WORKLOADS_PER_STEP === 0) yield* yieldToMailbox();
    if (!named.set.has(workload) && !named.refused.has(workload)) gone.push(workload);
  }
  return gone;
}

function advanceOf(
  workload: string,
  log: PartitionLog,
  toDigest: string,
  isRenewed: boolean,
): Advance | undefined {
  const head = log.heads.get(workload);
  const fromVersion = head?.version ?? 0;
  const fromDigest = head?.digest ?? "";
  return fromDigest === toDigest && !isRenewed
    ? undefined
    : { workload, fromDigest, toDigest, fromVersion, toVersion: (head?.version ?? log.floor) + 1 };
}
