import { Journal, type JournalFolder, type JournalFormat } from "@ringwall/bus";
import { type Configuration, type GrantRuleset, grantsByPath, isGrantPath } from "@ringwall/policy";
import type { CommitEntry, ConfigLog } from "@ringwall/streams";
import type { KeeperLogs } from "../../context.ts";
import { keysOf } from "../quarantine/tree-draft.ts";

/** One ruleset of a grant, as one commit wrote it. */
interface Entry {
  readonly path: string;
  readonly commit: string;
  readonly sequence: number;
  /** The deadline that the commit wrote. The entry is kept until then. */
  readonly expiresUnixS: number;
  /** The earliest deadline that the ruleset has had since; 0 if it was deleted. */
  readonly endsUnixS: number;
}

/** A grant's ruleset that a restore has brought back, although it was deleted or shortened. */
export interface RevivedGrant extends GrantRuleset, Pick<Entry, "path" | "endsUnixS"> {}

const FORMAT: JournalFormat<Entry> = {
  name: "grants.jsonl",
  isValue: ({ path, commit, sequence, expiresUnixS, endsUnixS }) =>
    [path, commit].every((text) => typeof text === "string") &&
    [sequence, expiresUnixS, endsUnixS].every(Number.isFinite),
};

/**
 * Keeps outside the store what became of each version of a grant. A version is known by the commit that wrote
 * it, so no clock has to tell a restored grant from one that somebody has made again.
 */
export class GrantJournal {
  readonly journal: Journal<Entry>;
  readonly #context: KeeperLogs;
  /** The last commit that wrote each grant, among the first `count` commits of `log`. */
  #index: { log: ConfigLog; count: number; writers: Map<string, CommitEntry> } | undefined;
  #recorded: CommitEntry | undefined;

  constructor(context: KeeperLogs, folder: JournalFolder | undefined) {
    this.#context = context;
    this.journal = new Journal(context, folder, FORMAT);
  }

  /** True if `revived` may return something. It needs no configuration. */
  get mayBeRevived(): boolean {
    const writers = this.#writers();
    const { tree } = this.#context.config.log;
    return [...this.journal.entries.values()].some(
      ({ path, commit, expiresUnixS, endsUnixS }) =>
        endsUnixS < expiresUnixS &&
        writers.get(path)?.id === commit &&
        keysOf(path).some((key) => tree.get(key) !== undefined),
    );
  }

  /** Returns the grants of the head that last longer than they should. `head` is its configuration. */
  revived(head: Configuration): RevivedGrant[] {
    const writers = this.#writers();
    return [...grantsByPath(head)].flatMap(([path, grant]) => {
      const entry = this.journal.entries.get(keyOf(writers.get(path)?.id ?? "", path));
      if (entry === undefined || entry.endsUnixS >= grant.expiresUnixS) return [];
      return [{ ...grant, path, endsUnixS: entry.endsUnixS }];
    });
  }

  /**
   * Records the grants of the head commit, whose configuration is `head`. Returns true if that commit is
   * new and has a revived grant.
   */
  record(head: Configuration): boolean {
    const { config, moment } = this.#context;
    if (this.#recorded === config.log.head) return false;
    this.#recorded = config.log.head;
    const [writers, grants, { wallMs }] = [this.#writers(), grantsByPath(head), moment()];
    for (const [path, { expiresUnixS }] of grants) {
      const { id: commit = "", sequence = 0 } = writers.get(path) ?? {};
      const key = keyOf(commit, path);
      if (expiresUnixS * 1000 > wallMs && !this.journal.entries.has(key))
        this.journal.set(key, { path, commit, sequence, expiresUnixS, endsUnixS: expiresUnixS });
    }
    for (const [key, entry] of [...this.journal.entries]) {
      const endsUnixS = grants.get(entry.path)?.expiresUnixS ?? 0;
      if (entry.expiresUnixS * 1000 <= wallMs) this.journal.set(key, undefined);
      // A CONFIG that lacks the commit says nothing about its grant.
      else if (endsUnixS < entry.endsUnixS && config.log.idAt(entry.sequence) === entry.commit)
        this.journal.set(key, { ...entry, endsUnixS });
    }
    return this.revived(head).length > 0;
  }

  #writers(): ReadonlyMap<string, CommitEntry> {
    const { log } = this.#context.config;
    if (this.#index?.log !== log) {
      this.#index = { log, count: 0, writers: new Map() };
      this.journal.load();
    }
    const { count, writers } = this.#index;
    for (const commit of log.commits.slice(count))
      for (const { path } of commit.change.puts) if (isGrantPath(path)) writers.set(path, commit);
    this.#index.count = log.commits.length;
    return writers;
  }
}

function keyOf(commit: string, path: string): string {
  return `${commit} ${path}`;
}
