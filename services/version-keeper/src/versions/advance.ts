import { type Task, yieldToMailbox } from "@ringwall/actor";
import { WIDE_SETS_ID } from "@ringwall/rendered";
import type { Advance, Advances, CompleteBatch, VersionLog } from "@ringwall/streams";
import { isWorkloadId, type RenderBatch, toHex } from "@ringwall/wire";

/** Workloads processed per step: about 2 ms of work. */
const WORKLOADS_PER_STEP = 5_000;

/**
 * Computes the version changes that a render batch causes. An unchanged body keeps its version and
 * a changed or renewed one gets the next. A workload without a head starts above the floor, so one
 * that returns exceeds its last version even if it was forgotten.
 */
export function* advancesOf(batch: CompleteBatch, log: VersionLog): Task<Advances> {
  const isValid = (id: string) => log.heads.has(id) || isWorkloadId(id) || id === WIDE_SETS_ID;
  const named = yield* collect(batch.parts, isValid);
  const isWithheld = (workload: string) => log.refused.has(workload) || log.waiting.has(workload);
  for (const workload of named.renewed) {
    const digest = log.heads.get(workload)?.digest;
    if (digest && !named.set.has(workload)) named.set.set(workload, digest);
  }
  const urgent = batch.parts.flatMap((part) => part.urgent).filter(isValid);
  const isUrgent = new Set(urgent);
  const first: Advance[] = [];
  const others: Advance[] = [];
  const accepted: string[] = [];
  let looked = 0;
  for (const [workload, digest] of named.set) {
    looked += 1;
    if (looked % WORKLOADS_PER_STEP === 0) yield* yieldToMailbox();
    const advance = advanceOf(workload, log, digest, named.renewed.has(workload));
    if (advance !== undefined) {
      (isUrgent.has(workload) ? first : others).push(advance);
    } else if (isWithheld(workload) && !named.refused.has(workload)) {
      accepted.push(workload);
    }
  }
  const advances = first.concat(others);
  const gone = batch.full ? yield* findUnlisted(log, named) : named.removed;
  const tombstones: { workload: string; version: number }[] = [];
  for (const workload of gone) {
    const head = log.heads.get(workload);
    if (head !== undefined && head.digest !== "") {
      tombstones.push({ workload, version: head.version });
    } else if (isWithheld(workload)) {
      accepted.push(workload);
    }
  }
  // A refused workload advances when peers leave its last body. An advance clears the refusal in the
  // log, so the refusal is recorded again.
  const advanced = new Set(named.refused.size > 0 ? advances.map(({ workload }) => workload) : []);
  const refused = [...named.refused]
    .filter(([workload, reason]) => advanced.has(workload) || log.refused.get(workload) !== reason)
    .map(([workload, reason]) => ({ workload, reason }));
  const waiting = [...named.waiting].filter((workload) => !log.waiting.has(workload));
  return { advances, tombstones, refused, waiting, accepted, urgent, strangers: named.strangers };
}

interface BatchEntries {
  readonly set: Map<string, string>;
  readonly removed: Set<string>;
  readonly renewed: Set<string>;
  readonly refused: Map<string, string>;
  readonly waiting: Set<string>;
  strangers: number;
}

function* collect(
  parts: readonly RenderBatch[],
  isValid: (workload: string) => boolean,
): Task<BatchEntries> {
  const named: BatchEntries = {
    set: new Map(),
    removed: new Set(),
    renewed: new Set(),
    refused: new Map(),
    waiting: new Set(),
    strangers: 0,
  };
  let looked = 0;
  for (const part of parts) {
    for (const { digest, workloads } of part.set) {
      const body = toHex(digest);
      for (const workload of workloads) {
        looked += 1;
        if (looked % WORKLOADS_PER_STEP === 0) yield* yieldToMailbox();
        if (digest.length === 32 && isValid(workload)) {
          named.set.set(workload, body);
        } else {
          named.strangers += 1;
        }
      }
    }
    for (const workload of part.removed) named.removed.add(workload);
    for (const workload of part.renewed) named.renewed.add(workload);
    for (const workload of part.waiting) {
      if (isValid(workload)) named.waiting.add(workload);
      else named.strangers += 1;
    }
    for (const { workload, reason } of part.refused) {
      if (isValid(workload)) {
        named.refused.set(workload, reason);
      } else {
        named.strangers += 1;
      }
    }
  }
  return named;
}

function* findUnlisted(log: VersionLog, named: BatchEntries): Task<string[]> {
  const gone: string[] = [];
  let looked = 0;
  const known = new Set([...log.heads.keys(), ...log.refused.keys(), ...log.waiting.keys()]);
  for (const workload of known) {
    looked += 1;
    if (looked % WORKLOADS_PER_STEP === 0) yield* yieldToMailbox();
    const isListed =
      named.set.has(workload) || named.refused.has(workload) || named.waiting.has(workload);
    if (!isListed) gone.push(workload);
  }
  return gone;
}

function advanceOf(
  workload: string,
  log: VersionLog,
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
