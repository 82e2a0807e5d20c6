import { AgentError, type BackendDeps } from "@ringwall/agent";
import type { AgentOptions } from "./options.ts";
import { readAlwaysAccept } from "./workloads.ts";

/**
 * Reads the options of the enforcement backend. Throws AgentError `option-invalid` for a malformed
 * value, or for several workloads on the nftables backend, which supports one per network
 * namespace.
 */
export async function readBackendOptions(
  values: AgentOptions,
  workloads: readonly unknown[],
): Promise<Omit<BackendDeps, "stateDir" | "checker">> {
  const { backend, nft, logPerSecond, cutEstablished } = values;
  if (backend === "nftables" && workloads.length !== 1) {
    throw new AgentError(
      "option-invalid",
      `the nftables backend supports 1 workload per network namespace, not ${workloads.length}; run one agent per namespace`,
    );
  }
  return {
    alwaysAccept: await readAlwaysAccept(values.alwaysAccept),
    nft,
    logPerSecond,
    cutEstablished: cutEstablished === "yes",
  };
}
