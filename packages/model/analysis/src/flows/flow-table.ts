import { create } from "@bufbuild/protobuf";
import { FlowPartySchema, type FlowRecord } from "@ringwall/wire";
import { SourceInterner } from "./source-interner.ts";
import { type FlowDirection, type ObservedFlow, StoredDay } from "./stored-day.ts";

const EMPTY_PARTY = create(FlowPartySchema);
const NO_DAYS: readonly StoredDay[] = [];

/** An inclusive time range, in Unix seconds. */
export interface Span {
  readonly sinceS: number;
  readonly untilS: number;
}

type DaysChange = (workload: string, days: readonly StoredDay[]) => readonly StoredDay[];

/** The recorded flows of one direction, in memory, by workload and day. */
export class FlowTable {
  readonly direction: FlowDirection;
  /** Days of each workload, in order. */
  readonly #workloads = new Map<string, StoredDay[]>();
  readonly #sources = new SourceInterner();
  #flows = 0;
  #sampleDays = 0;

  constructor(direction: FlowDirection = "inbound") {
    this.direction = direction;
  }

  /** Number of flows. A flow seen on several days counts once per day. */
  get size(): number {
    return this.#flows;
  }

  /** True if any stored page is sample data. */
  get hasSample(): boolean {
    return this.#sampleDays > 0;
  }

  /** Ids of the workloads with recorded data. */
  get workloads(): Iterable<string> {
    return this.#workloads.keys();
  }

  /** Stores a workload's page for one day and run, replacing any earlier one. */
  put(record: FlowRecord): StoredDay {
    const stored = new StoredDay(
      record,
      (cidr, party, names) => this.#sources.hold(cidr, party ?? EMPTY_PARTY, names),
      this.direction,
    );
    this.remove(record.workload, stored.day, stored.runS);
    const days = [...this.days(record.workload), stored].sort(
      (a, b) => a.day - b.day || a.runS - b.runS,
    );
    this.#workloads.set(record.workload, days);
    this.#flows += stored.size;
    if (stored.isSample) this.#sampleDays += 1;
    return stored;
  }

  /** Removes a workload's page for one day. `runS` is the start of a guest's run. */
  remove(workload: string, day: number, runS = 0): void {
    const days = this.#workloads.get(workload) ?? [];
    const gone = days.find((each) => each.day === day && each.runS === runS);
    if (gone === undefined) return;
    for (const source of gone.sources(0)) this.#sources.release(source);
    this.#flows -= gone.size;
    if (gone.isSample) this.#sampleDays -= 1;
    if (days.length === 1) this.#workloads.delete(workload);
    else
      this.#workloads.set(
        workload,
        days.filter((each) => each !== gone),
      );
  }

  clear(): void {
    this.#workloads.clear();
    this.#sources.clear();
    this.#flows = 0;
    this.#sampleDays = 0;
  }

  /** Returns a workload's stored days, oldest first. */
  days(workload: string): readonly StoredDay[] {
    return this.#workloads.get(workload) ?? NO_DAYS;
  }

  /** Returns a table to read, in which each workload has the days that `change` returns when they are first read. */
  view(change: DaysChange): FlowTable {
    return new ChangedTable(this, change);
  }

  /**
   * Yields a workload's flows seen since `sinceS`, once for each day on which they occurred.
   */
  *flowsTo(
    workload: string,
    { sinceS }: Pick<Span, "sinceS">,
  ): Generator<ObservedFlow, void, void> {
    for (const day of this.days(workload)) yield* day.flows(sinceS);
  }
}

class ChangedTable extends FlowTable {
  readonly #table: FlowTable;
  readonly #change: DaysChange;
  readonly #days = new Map<string, readonly StoredDay[]>();

  constructor(table: FlowTable, change: DaysChange) {
    super(table.direction);
    this.#table = table;
    this.#change = change;
  }

  override get size(): number {
    return this.#table.size;
  }

  override get hasSample(): boolean {
    return this.#table.hasSample;
  }

  override get workloads(): Iterable<string> {
    return this.#table.workloads;
  }

  override days(workload: string): readonly StoredDay[] {
    const days = this.#days.get(workload) ?? this.#change(workload, this.#table.days(workload));
    this.#days.set(workload, days);
    return days;
  }
}
