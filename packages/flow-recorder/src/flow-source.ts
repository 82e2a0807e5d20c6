import { normalizeCidr, parseIp, parseLength } from "@ringwall/addresses";
import { AgentError } from "@ringwall/basics";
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
  };
}

/** Deletes the tables that record flows, if they exist. */
export async function removeFlowTables(options: KernelFlowTableOptions): Promise<void> {
  await new KernelFlowTable(options).remove();
  await new OutboundFlowTable(options).remove();
  await new GuestFlowTable(options).remove();
}

/** Parses a comma-separated list of prefixes and addresses. Throws AgentError `option-invalid`. */
export function parsePrefixes(text: string): readonly string[] {
  const entries = text.split(",").map(normalizeCidr);
  return entries.filter(Boolean).map((entry) => {
    const slash = entry.lastIndexOf("/");
    const groups = parseIp(entry.slice(0, Math.max(slash, 0)));
    if (groups !== undefined && parseLength(entry, slash + 1, groups.length * 16) >= 0)
      return entry;
    throw new AgentError(
      "option-invalid",
      `"${entry}" is not a CIDR prefix such as 203.0.113.0/24`,
    );
  });
}
