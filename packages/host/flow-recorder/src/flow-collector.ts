import type { Clock } from "@ringwall/actor";
import type { Result } from "@ringwall/basics";
import { attachNames, type FlowNames } from "./flow-names.ts";
import { FlowJournal, type OpenFlow } from "./journal/flow-journal.ts";
import type { JournalFile } from "./journal/journal-file.ts";
import type { RecordingLoop, RecordingStep } from "./recording-loop.ts";
import { type KernelTable, TableReader } from "./table-reader.ts";
import type { FlowTableReading, Redirects } from "./tables/parse-flow-table.ts";
import { FLOW_TIMEOUT_S } from "./tables/recording-layout.ts";

/** Interval at which the journal is saved when it has no urgent changes. */
const SAVE_MS = 600_000;
/** Average rate limit in bytes per second, which makes large pages be sent and saved less often. */
const BYTES_PER_S = 2048;
/** Longest delay that the rate limit causes. */
const LONGEST_DELAY_MS = 3_600_000;

/** The kernel table that one direction's flows are read from, and the file that they are saved to. */
export interface DirectionSource {
  readonly kernel: KernelTable<FlowTableReading, OpenFlow>;
  readonly file: Pick<JournalFile, "load" | "save">;
  /** Names the destinations of outbound flows. */
  readonly names?: FlowNames | undefined;
}

/** Keeps the journal of one direction up to date: reads the kernel, polls conntrack and saves. */
export class FlowCollector {
  readonly #source: DirectionSource;
  readonly #clock: Clock;
  readonly #try: (step: RecordingStep, work: () => Promise<void>) => Promise<Result>;
  readonly #reader: TableReader<FlowTableReading>;
  #journal = new FlowJournal("");
  readonly #saves: SaveSchedule;
  /** The days in the file, and the day of its last reading. Undefined until the first save. */
  #inFile: { readonly days: readonly number[]; readonly today: number } | undefined;
  #redirects: { readonly flows: Redirects; readonly fromS: number } | undefined;

  constructor(source: DirectionSource, loop: RecordingLoop, direction: string) {
    const { clock } = loop;
    this.#source = source;
    this.#clock = clock;
    this.#try = (step, work) => loop.try(step, work, direction);
    this.#saves = new SaveSchedule(clock);
    this.#reader = new TableReader(source.kernel, loop, direction);
  }

  get journal(): FlowJournal {
    return this.#journal;
  }

  /** The local redirects of the last reading, and the Unix second from which that reading has all flows. */
  get redirects(): { readonly flows: Redirects; readonly fromS: number } | undefined {
    return this.#redirects;
  }

  /** Loads the saved journal. `boot` is the kernel's boot id. */
  async load(boot: string): Promise<void> {
    await this.#try("disk", async () => {
      const { journal, fault } = await this.#source.file.load(boot);
      this.#journal = journal;
      if (fault !== "") throw new Error(fault);
    });
  }

  /** Adds a reading of the kernel's table to the journal, and the open connections if a poll is due. */
  async read(): Promise<void> {
    const reader = this.#reader;
    await this.#try("kernel", async () => {
      const { reading, atS, aheadS } = await reader.read();
      const isWhole = this.#journal.addReading(reading, atS, aheadS);
      this.#redirects = reading.redirects && {
        flows: reading.redirects,
        fromS: atS - FLOW_TIMEOUT_S,
      };
      if (!isWhole) await reader.recreate();
    });
    await this.#pollIfDue();
    await attachNames([this.#journal], this.#source.names);
  }

  async #pollIfDue(): Promise<void> {
    const { kernel } = this.#source;
    const reader = this.#reader;
    const { today } = this.#journal;
    const nowMs = this.#clock.monotonicMs();
    if (today === undefined || !reader.isPollDue(nowMs, today.day, [this.#journal])) return;
    reader.lastPoll = { atMs: nowMs, day: today.day };
    const pollS = reader.nowS();
    const polled = await this.#try("conntrack", async () => {
      this.#journal.recordOpenFlows(await kernel.listOpenFlows(), pollS);
    });
    if (!polled.ok) this.#journal.recordPollFailure(polled.reason, pollS);
  }

  async saveIfDue(): Promise<void> {
    if (this.#saves.isDue(changeCountOf(this.#journal))) await this.save();
  }

  async save(): Promise<void> {
    await this.#try("disk", async () => {
      const { pages, today } = this.#journal;
      const changes = changeCountOf(this.#journal);
      this.#saves.saved(changes, await this.#source.file.save(this.#journal));
      this.#inFile = today && { days: pages.map(({ day }) => day), today: today.day };
    });
  }

  /** True if the saved journal is past this day and has no page for it. */
  hasDroppedFromFile(day: number): boolean {
    const file = this.#inFile;
    return file !== undefined && day < file.today && !file.days.includes(day);
  }
}

/** Decides when a journal is saved. `changes` is a number that differs after each urgent change. */
export class SaveSchedule {
  readonly #clock: Clock;
  #saved = { atMs: Number.NEGATIVE_INFINITY, changes: -1, bytes: 0 };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** True if the journal has changed and the rate limit allows a save, or if the last save is old. */
  isDue(changes: number): boolean {
    const saved = this.#saved;
    const restMs = this.#clock.monotonicMs() - saved.atMs;
    return restMs >= (changes === saved.changes ? SAVE_MS : rateLimitDelayMs(saved.bytes));
  }

  saved(changes: number, bytes: number): void {
    this.#saved = { atMs: this.#clock.monotonicMs(), changes, bytes };
  }
}

/** Returns the rate-limit delay in milliseconds after sending or saving this many bytes. */
export function rateLimitDelayMs(bytes: number): number {
  return Math.min((bytes * 1000) / BYTES_PER_S, LONGEST_DELAY_MS);
}

/** Returns a number that differs after each urgent change to a journal. */
export function changeCountOf({ pages }: FlowJournal): number {
  return pages.reduce((sum, { day, news }) => sum + day + news, 0);
}
