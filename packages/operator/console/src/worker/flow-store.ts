import {
  FlowDownload,
  type FlowSelection,
  type LoadedFlows,
  type Operator,
} from "@ringwall/client";
import type { MissingEvidence } from "@ringwall/wire";
import type { FlowGaps } from "../shared/flows.ts";
import type { Problem } from "../shared/queries.ts";
import { DataUnavailableError, problemOf } from "./cached-value.ts";

/** Minimum age of a result before it is fetched again. Hosts report only periodically. */
const REFRESH_MS = 30_000;
/** A result is kept for at least this multiple of the time that fetching it took. */
const REFRESH_FACTOR = 20;
/** Delay before retrying while the flow-keeper is unreachable. */
const RETRY_MS = 2_000;
/** Pages fetched after the latest `stamp` call. A selection that no screen shows stops loading. */
const PAGES_AHEAD = 8;
/** Time after which a selection that no screen shows is dropped. */
const UNUSED_MS = 20_000;
const MAX_GAPS_LISTED = 100;

interface Entry {
  completed: FlowDownload | undefined;
  download: FlowDownload | undefined;
  problem: Problem | undefined;
  version: number;
  isFetching: boolean;
  /** Pages that may still be fetched without another `stamp` call. */
  credit: number;
  usedMs: number;
  dueMs: number;
}

/**
 * Fetches and caches recorded flows. The first download of a selection is published page by page. A
 * refresh replaces it only when complete.
 */
export class FlowStore {
  readonly #operator: Operator;
  readonly #changed: () => void;
  readonly #entries = new Map<string, Entry>();
  #version = 0;

  constructor(operator: Operator, changed: () => void) {
    this.#operator = operator;
    this.#changed = changed;
  }

  /** Returns a cache key for `read`, and starts, continues or refreshes the download. */
  stamp(selection: FlowSelection): string {
    const [key, nowMs] = [keyOf(selection), Date.now()];
    const entry = this.#entries.get(key) ?? {
      completed: undefined,
      download: undefined,
      problem: undefined,
      version: 0,
      isFetching: false,
      credit: 0,
      usedMs: 0,
      dueMs: 0,
    };
    this.#entries.set(key, entry);
    entry.usedMs = nowMs;
    // Decoding further pages would delay the first rows.
    entry.credit = entry.completed === undefined ? 1 : PAGES_AHEAD;
    for (const [other, { usedMs }] of this.#entries) {
      if (nowMs - usedMs > UNUSED_MS) this.#entries.delete(other);
    }
    if (!entry.isFetching && nowMs >= entry.dueMs) void this.#fetch(entry, selection);
    return `flows ${entry.version}`;
  }

  /**
   * Returns the flows fetched so far, or undefined before the first page. Throws DataUnavailableError:
   * `denied` if the role may not see flows, and `unavailable` if no flow-keeper responds.
   */
  read(selection: FlowSelection): LoadedFlows | undefined {
    const entry = this.#entries.get(keyOf(selection));
    if (entry?.problem !== undefined) throw new DataUnavailableError(entry.problem);
    return entry?.completed;
  }

  async #fetch(entry: Entry, selection: FlowSelection): Promise<void> {
    const download = entry.download ?? new FlowDownload(selection, Date.now());
    entry.download = download;
    entry.isFetching = true;
    try {
      while (entry.credit > 0 && !download.isComplete) {
        await download.fetchPage(this.#operator);
        entry.credit -= 1;
        if (download.isComplete || entry.completed?.isComplete !== true) {
          this.#publish(entry, download, undefined);
        }
        this.#changed();
      }
      if (download.isComplete) {
        const tookMs = Date.now() - download.startedMs;
        entry.download = undefined;
        entry.dueMs = Date.now() + Math.max(REFRESH_MS, tookMs * REFRESH_FACTOR);
      }
    } catch (error) {
      const problem = problemOf(error);
      entry.download = undefined;
      entry.dueMs = Date.now() + (problem.kind === "unavailable" ? RETRY_MS : REFRESH_MS);
      this.#publish(entry, undefined, problem);
      this.#changed();
    }
    entry.isFetching = false;
  }

  #publish(entry: Entry, completed: FlowDownload | undefined, problem: Problem | undefined): void {
    this.#version += 1;
    entry.version = this.#version;
    entry.completed = completed;
    entry.problem = problem;
  }
}

function keyOf(selection: FlowSelection): string {
  const {
    windowMs,
    selector = "",
    workload = "",
    workloads = [],
    outbound,
    onlyNotAllowed,
  } = selection;
  return JSON.stringify([
    windowMs,
    selector,
    workload,
    workloads,
    outbound === true,
    onlyNotAllowed === true,
  ]);
}

/** Summarizes gaps for the page. */
export function gapsOf(missing: readonly MissingEvidence[]): FlowGaps {
  return {
    workloads: new Set(missing.map(({ workload }) => workload)).size,
    total: missing.length,
    listed: missing.slice(0, MAX_GAPS_LISTED).map(({ workload, reason, gap }) => ({
      workload,
      reason,
      fromUnixMs: Number(gap?.fromUnixS ?? 0n) * 1_000,
      untilUnixMs: Number(gap?.toUnixS ?? 0n) * 1_000,
    })),
  };
}
