import { normalizeCidr, parseIp, parseLength } from "@ringwall/addresses";
import { bootId } from "@ringwall/lock-file";
import { AgentError } from "../errors.ts";
import type { AlwaysAccept } from "../nftables/baseline.ts";
import type { FlowSource } from "./flow-recorder.ts";
import { JournalFile } from "./journal-file.ts";
import { KernelFlowTable, type KernelFlowTableOptions } from "./kernel-flow-table.ts";

export interface FlowSourceOptions extends KernelFlowTableOptions {
  readonly workload: string;
  /** The workload's state directory. */
  readonly stateDir: string;
  readonly alwaysAccept: readonly AlwaysAccept[];
}

/**
 * Creates a flow source that reads this host's kernel and keeps its journal in the state directory.
 */
export async function createFlowSource(options: FlowSourceOptions): Promise<FlowSource> {
  const { workload, stateDir, alwaysAccept } = options;
  const file = new JournalFile(workload, stateDir);
  return { kernel: new KernelFlowTable(options), file, boot: await bootId(), alwaysAccept };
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
