import type { Clock } from "@ringwall/actor";
import type { FlowJournal } from "./journal/flow-journal.ts";
import type { RecordingLoop } from "./recording-loop.ts";
import type { RecordingTable } from "./tables/recording-table.ts";

/** Interval between conntrack polls for open connections. */
const CONNTRACK_POLL_MS = 600_000;
/** With readings a minute apart, this finds an open connection before it leaves the shortest window. */
const EARLY_POLL_MS = 150_000;

/** What a recorder uses of a flow table. Without `hasDrifted`, only readings find drift. */
export type KernelTable<Reading, Open> = Pick<
  RecordingTable<Reading, Open>,
  "read" | "recreate" | "listOpenFlows"
> &
  Partial<Pick<RecordingTable, "hasDrifted">>;

/** Reads one flow table for a recorder, and reports its repairs. */
export class TableReader<Reading> {
  readonly #kernel: KernelTable<Reading, unknown>;
  readonly #clock: Clock;
  readonly #report: (differences: readonly string[]) => void;
  /** Offset of the wall clock from the monotonic clock at the last reading, to detect clock jumps. */
  #offsetMs: number;
  lastPoll = { atMs: Number.NEGATIVE_INFINITY, day: 0 };

  constructor(kernel: KernelTable<Reading, unknown>, loop: RecordingLoop, direction: string) {
    this.#kernel = kernel;
    this.#clock = loop.clock;
    this.#report = (differences) => loop.reportRepair(differences, direction);
    this.#offsetMs = loop.clock.wallMs() - loop.clock.monotonicMs();
  }

  readonly nowS = (): number => Math.floor(this.#clock.wallMs() / 1000);

  /** `aheadS` is how far the clock was set forward since the last reading. */
  async read(): Promise<{ reading: Reading; atS: number; aheadS: number }> {
    const { reading, atS, repaired = [] } = await this.#kernel.read(this.nowS);
    if (repaired.length > 0) this.#report(repaired);
    const formerMs = this.#offsetMs;
    this.#offsetMs = this.#clock.wallMs() - this.#clock.monotonicMs();
    return { reading, atS, aheadS: (this.#offsetMs - formerMs) / 1000 };
  }

  /** Recreates a table from which another process has deleted flows. */
  async recreate(): Promise<void> {
    await this.#kernel.recreate(this.nowS);
    this.#report(["recorded flows were deleted"]);
  }

  /** Open connections are listed every ten minutes, sooner if there may be new ones, and on a new day. */
  isPollDue(atMs: number, day: number, journals: readonly FlowJournal[]): boolean {
    const restMs = atMs - this.lastPoll.atMs;
    if (restMs >= CONNTRACK_POLL_MS || day !== this.lastPoll.day) return true;
    return restMs >= EARLY_POLL_MS && journals.some((each) => each.mayHaveOpenFlows);
  }
}
