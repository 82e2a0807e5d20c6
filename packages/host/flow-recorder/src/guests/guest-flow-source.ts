import { bootId } from "@ringwall/files";
import type { FlowNames } from "../flow-names.ts";
import type { KernelTable } from "../table-reader.ts";
import { sinceName } from "../tables/recording-layout.ts";
import type { KernelFlowTableOptions } from "../tables/recording-table.ts";
import { GuestFlowTable, type OpenConnection } from "./guest-flow-table.ts";
import { GuestJournalFile } from "./guest-journal-file.ts";
import { GuestLedger } from "./guest-ledger.ts";
import type { GuestReading } from "./parse-guest-table.ts";

/** The kernel table that guests' flows are read from, and the file that they are saved to. */
export interface GuestFlowSource {
  readonly kernel: KernelTable<GuestReading, OpenConnection> &
    Pick<GuestFlowTable, "setPrefixes" | "evict">;
  readonly file: Pick<GuestJournalFile, "load" | "save">;
  /** Names the destinations of outbound flows. */
  readonly names?: FlowNames | undefined;
  /** The kernel's boot id. */
  readonly boot: string;
  /** Interval between readings. Default: one minute, or up to two if readings are slow. */
  readonly readMs?: number;
}

/** Creates the source for the guests of `workload`. It touches the kernel only when it is read. */
export async function createGuestFlowSource(
  options: KernelFlowTableOptions & { readonly workload: string; readonly stateDir: string },
): Promise<GuestFlowSource> {
  const file = new GuestJournalFile(options.workload, options.stateDir);
  return { kernel: new GuestFlowTable(options), file, names: options.names, boot: await bootId() };
}

const EMPTY_READING = {
  table: sinceName(0, "none"),
  lost: 0,
  lostAnswers: 0,
  addresses: new Map(),
  excess: [],
};

/** Stands in for a backend that does not use the kernel. The recorder reports all its time as a gap. */
export const NO_KERNEL: GuestFlowSource = {
  kernel: {
    setPrefixes: () => undefined,
    read: async (nowS) => ({ reading: EMPTY_READING, atS: nowS() }),
    recreate: async (nowS) => nowS(),
    listOpenFlows: async () => [],
    evict: async () => undefined,
  },
  file: { load: async () => ({ ledger: new GuestLedger(), fault: "" }), save: async () => 0 },
  boot: "",
};
