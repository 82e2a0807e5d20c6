import { isStringList, Journal, type JournalFolder, type JournalFormat } from "@ringwall/bus";
import {
  type Configuration,
  type Quarantine,
  quarantineKey,
  quarantineKeyOfPath,
  quarantineRulesets,
  standardQuarantines,
} from "@ringwall/policy";
import type { CommitEntry, ConfigLog } from "@ringwall/streams";
import type { KeeperLogs } from "../../context.ts";
import { changedPaths } from "../permissions.ts";

/** A quarantine, and the commit that last wrote it. */
interface Entry extends Quarantine {
  readonly commit: string;
  readonly sequence: number;
  readonly timeUnixMs: number;
  /** The highest time among the commits that had changed it, if a clock was set back since. */
  readonly highestUnixMs?: number;
}

/** The last commit that changed a quarantine, and the highest time among all that did. */
interface Writer extends Pick<CommitEntry, "id" | "sequence" | "timeUnixMs"> {
  readonly highestUnixMs: number;
}

const FORMAT: JournalFormat<Entry> = {
  name: "quarantines.jsonl",
  isValue: (entry) =>
    [entry.workload, entry.commit].every((text) => typeof text === "string") &&
    [entry.sequence, entry.timeUnixMs].every(Number.isFinite) &&
    [entry.addresses, entry.allowedPrefixes, entry.allowedWorkloads].every(isStringList),
};

/**
 * Keeps the quarantines that are in force outside the store, by their key. CONFIG decides about a
 * quarantine if it has the commit that wrote it, or a later one that changed it. Otherwise a restore
 * has lost the quarantine.
 */
export class QuarantineJournal {
  readonly journal: Journal<Entry>;
  readonly #context: KeeperLogs;
  /** The last commit that changed each quarantine, among the first `count` commits of `log`. */
  #index: { log: ConfigLog; count: number; writers: Map<string, Writer> } | undefined;
  #recorded: CommitEntry | undefined;

  constructor(context: KeeperLogs, folder: JournalFolder | undefined) {
    this.#context = context;
    this.journal = new Journal(context, folder, FORMAT);
  }

  /** Returns the quarantines that CONFIG has lost. `head` is its configuration, if that is readable. */
  lost(head: Configuration | undefined): Quarantine[] {
    const writers = this.#writers();
    const entries = [...this.journal.entries].filter(([key, entry]) => {
      const isLater =
        (writers.get(key)?.timeUnixMs ?? 0n) > (entry.highestUnixMs ?? entry.timeUnixMs);
      return !isLater && this.#context.config.log.idAt(entry.sequence) !== entry.commit;
    });
    if (entries.length === 0) return [];
    const present = new Set((head === undefined ? [] : standardQuarantines(head)).map(contentOf));
    return entries.map(([, entry]) => entry).filter((entry) => !present.has(contentOf(entry)));
  }

  /**
   * Records the quarantines of the head commit, whose configuration is `head`. Returns true if that
   * commit is new and lacks a lost quarantine.
   */
  record(head: Configuration): boolean {
    const { log } = this.#context.config;
    if (this.#recorded === log.head) return false;
    this.#recorded = log.head;
    const lost = new Set(this.lost(head).map(({ workload }) => quarantineKey(workload)));
    const ended = new Set(this.journal.entries.keys());
    const writers = this.#writers();
    for (const quarantine of standardQuarantines(head)) {
      const key = quarantineKey(quarantine.workload);
      const writer = writers.get(key);
      ended.delete(key);
      if (writer === undefined || lost.has(key)) continue;
      if (this.journal.entries.get(key)?.commit === writer.id) continue;
      const { workload, addresses, allowedPrefixes, allowedWorkloads } = quarantine;
      const { id: commit, sequence, highestUnixMs } = writer;
      const timeUnixMs = Number(writer.timeUnixMs);
      const origin = {
        commit,
        sequence,
        timeUnixMs,
        ...(highestUnixMs > timeUnixMs && { highestUnixMs }),
      };
      this.journal.set(key, { workload, addresses, allowedPrefixes, allowedWorkloads, ...origin });
    }
    for (const key of ended) if (!lost.has(key)) this.journal.set(key, undefined);
    return lost.size > 0;
  }

  #writers(): ReadonlyMap<string, Writer> {
    const { log } = this.#context.config;
    if (this.#index?.log !== log) {
      this.#index = { log, count: 0, writers: new Map() };
      this.journal.load();
    }
    const { count, writers } = this.#index;
    for (const commit of log.commits.slice(count)) {
      for (const path of changedPaths(commit.change)) {
        const key = quarantineKeyOfPath(path);
        if (key === undefined) continue;
        const { id, sequence, timeUnixMs } = commit;
        const highestUnixMs = Math.max(Number(timeUnixMs), writers.get(key)?.highestUnixMs ?? 0);
        writers.set(key, { id, sequence, timeUnixMs, highestUnixMs });
      }
    }
    this.#index.count = log.commits.length;
    return writers;
  }
}

function contentOf(quarantine: Quarantine): string {
  return JSON.stringify(quarantineRulesets(quarantine));
}
