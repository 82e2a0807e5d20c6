import {
  type AlwaysAccept,
  type BackendDeps,
  parseAlwaysAccept,
  parseAlwaysSend,
} from "@ringwall/agent";
import { AgentError } from "@ringwall/basics";
import { usableAddresses } from "@ringwall/endpointmeta";
import type { AgentOptions } from "./options.ts";
import { readListOption } from "./workloads.ts";

/**
 * Reads the options of the enforcement backend. Throws AgentError `option-invalid` for a malformed
 * value, or for several workloads on the nftables backend, which supports one per network
 * namespace.
 */
export async function readBackendOptions(
  values: AgentOptions,
  workloads: readonly unknown[],
): Promise<
  Required<
    Omit<
      BackendDeps,
      | "stateDir"
      | "checker"
      | "agent"
      | "hasGuests"
      | "guestAddresses"
      | "ownAddresses"
      | "ownHostCalls"
      | "isNode"
      | "warn"
      | "names"
    >
  >
> {
  const { backend, nft, logPerSecond, cutEstablished, hostsFile } = values;
  if (backend === "nftables" && workloads.length !== 1) {
    throw new AgentError(
      "option-invalid",
      `the nftables backend supports 1 workload per network namespace, not ${workloads.length}; run one agent per namespace`,
    );
  }
  if (backend !== "nftables" && hostsFile !== "") {
    throw new AgentError(
      "option-invalid",
      "--hosts-file needs --backend nftables, which routes calls",
    );
  }
  return {
    addresses: usableAddresses(values.addresses.split(",").map((each) => each.trim())),
    hostsFile,
    alwaysAccept: await readAlwaysAccept(values),
    alwaysSend: parseAlwaysSend(await readListOption(values.alwaysSend)),
    nft,
    logPerSecond,
    cutEstablished: cutEstablished === "yes",
  };
}

/** Returns the ports of `--always-accept`. */
export async function readAlwaysAccept(values: AgentOptions): Promise<readonly AlwaysAccept[]> {
  return parseAlwaysAccept(await readListOption(values.alwaysAccept));
}
