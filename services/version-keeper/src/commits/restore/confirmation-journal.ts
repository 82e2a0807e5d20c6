import { Journal, type JournalFolder, type JournalFormat } from "@ringwall/bus";
import type { ConfigLog, Settlement } from "@ringwall/streams";
import type { KeeperLogs } from "../../context.ts";

/** The outcomes of this many commits are kept. An older commit in a backup waits for a person. */
const KEPT_COMMITS = 1000;

/** `unconfirmed`: the commit was still waiting when a version-keeper was last stopped. */
export type Outcome = Settlement["outcome"] | "unconfirmed";

const OUTCOMES: readonly unknown[] = ["confirmed", "rolled-back", "unconfirmed"];

const FORMAT: JournalFormat<{ readonly outcome: Outcome }> = {
  name: "confirmations.jsonl",
  isValue: ({ outcome }) => OUTCOMES.includes(outcome),
};

/** Keeps outside the store what became of the commits that awaited confirmation, by their id. */
export class ConfirmationJournal {
  readonly journal: Journal<{ readonly outcome: Outcome }>;
  readonly #context: KeeperLogs;
  /** How many settlements of which log are recorded. */
  #recorded: { readonly log: ConfigLog; readonly count: number } | undefined;

  constructor(context: KeeperLogs, folder: JournalFolder | undefined) {
    this.#context = context;
    this.journal = new Journal(context, folder, FORMAT);
  }

  outcomeOf(id: string): Outcome | undefined {
    return this.journal.entries.get(id)?.outcome;
  }

  /** Records the outcomes that CONFIG has gained. Call once it is read to its end. */
  record(): void {
    const { log } = this.#context.config;
    const known = this.#recorded?.log === log ? this.#recorded.count : undefined;
    if (known === log.settlements.length) return;
    if (known === undefined) this.journal.load();
    this.#recorded = { log, count: log.settlements.length };
    for (const { id, outcome } of log.settlements.slice(known).slice(-KEPT_COMMITS)) {
      if (this.outcomeOf(id) !== outcome) this.journal.set(id, { outcome });
    }
    this.journal.trim(KEPT_COMMITS);
  }

  /** Records whether a waiting commit is known to be unconfirmed, which it is only while no keeper runs. */
  setUnconfirmed(id: string, isKnown: boolean): void {
    if (this.outcomeOf(id) !== (isKnown ? undefined : "unconfirmed")) return;
    this.journal.set(id, isKnown ? { outcome: "unconfirmed" } : undefined);
  }
}
