import { bootId } from "@ringwall/files";
import type { AlwaysAccept } from "@ringwall/nftables";
import type { FlowSource } from "./flow-recorder.ts";
import { GuestFlowTable } from "./guests/guest-flow-table.ts";
import { JournalFile } from "./journal/journal-file.ts";
import { KernelFlowTable } from "./tables/kernel-flow-table.ts";
import { OutboundFlowTable, type OutboundFlowTableOptions } from "./tables/outbound-flow-table.ts";
import type { KernelFlowTableOptions } from "./tables/recording-table.ts";

export interface FlowSourceOptions extends OutboundFlowTableOptions {
  readonly workload: string;
  /** The workload's state directory. */
  readonly stateDir: string;
  readonly alwaysAccept: readonly AlwaysAccept[];
  readonly fallbackOf?: FlowSource["fallbackOf"];
}

/**
 * Creates a flow source that reads this host's kernel and keeps its journals in the state directory.
 */
export async function createFlowSource(options: FlowSourceOptions): Promise<FlowSource> {
  const { workload, stateDir, alwaysAccept } = options;
  const file = new JournalFile(workload, stateDir);
  const outbound = {
    kernel: new OutboundFlowTable(options),
    file: new JournalFile(workload, stateDir, "outbound"),
    names: options.names,
  };
  return {
    kernel: new KernelFlowTable(options),
    file,
    outbound,
    boot: await bootId(),
    alwaysAccept,
    fallbackOf: options.fallbackOf,
    fleet: options.fleet,
  };
}

/** Deletes the tables that record flows, if they exist. */
export async function removeFlowTables(options: KernelFlowTableOptions): Promise<void> {
  await new KernelFlowTable(options).remove();
  await new OutboundFlowTable(options).remove();
  await new GuestFlowTable(options).remove();
}
