import { type AgentLog, loadNewerBootScript } from "@ringwall/agent";
import { messageOf } from "@ringwall/basics";
import type { WorkloadConfig } from "./workloads.ts";

/** Keeps a host without a boot unit from returning to an older stored policy. Never rejects. */
export async function restoreBootScript(
  { workload, stateDir }: WorkloadConfig,
  nft: string,
  log: AgentLog,
): Promise<void> {
  const problem = "the stored policy is missing or older than the boot rules";
  try {
    if (await loadNewerBootScript(workload, stateDir, [nft])) {
      log("error", `${problem}; loaded those instead`, { workload });
    }
  } catch (thrown) {
    const reason = messageOf(thrown);
    log("error", `${problem}, which cannot be loaded`, { workload, reason });
  }
}
