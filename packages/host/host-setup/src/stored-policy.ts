/** What this host's stored policy needs, and where it is installed. */
import { join } from "node:path";
import {
  type EnforcementBackend,
  FileBackend,
  NftablesBackend,
  type PolicyRecord,
  SCRIPT_FILE,
} from "@ringwall/agent";
import type { WorkloadPolicy } from "@ringwall/wire";

/** Where this host's agent keeps its state, and the nft binary with which to remove its rules. */
interface AgentPaths {
  readonly stateDir: string;
  readonly nft?: string;
}

/** Returns this host's nftables backend, for inspecting or removing rules. */
export function localBackend({ stateDir, nft = "nft" }: AgentPaths): NftablesBackend {
  return new NftablesBackend({ directory: stateDir, compile: {}, nft: [nft] });
}

/** True if the file backend has written the stored policy, and the kernel is not known to have it. */
export async function isOnlyInFile(
  options: AgentPaths,
  { digest }: PolicyRecord,
): Promise<boolean> {
  const file = new FileBackend({ path: join(options.stateDir, SCRIPT_FILE), compile: {} });
  const digestIn = async (backend: EnforcementBackend) =>
    (await backend.current().catch(() => undefined))?.digest;
  return (await digestIn(file)) === digest && (await digestIn(localBackend(options))) !== digest;
}

/** Returns the distinct interfaces and domains of a policy's rules, sorted. */
export function patternsIn(
  policy: WorkloadPolicy | undefined,
): Record<"interfaces" | "domains", string[]> {
  const rules = policy?.orderedRules ?? [];
  return {
    interfaces: [...new Set(rules.flatMap(({ interfaces }) => interfaces))].sort(),
    domains: [...new Set(rules.flatMap(({ domains }) => domains))].sort(),
  };
}
