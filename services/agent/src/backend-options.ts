import { type AgentLog, type BackendDeps, HostExemptions, parseResolvers } from "@ringwall/agent";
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
  Required<Pick<BackendDeps, "addresses" | "hostsFile" | "nft" | "logPerSecond" | "cutEstablished">>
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
    nft,
    logPerSecond,
    cutEstablished: cutEstablished === "yes",
  };
}

/** Reads the options for the traffic that needs no rule. Throws AgentError `option-invalid`. */
export async function loadExemptions(
  values: AgentOptions,
  stateDir: string | undefined,
  isInPod: boolean,
  log: AgentLog,
): Promise<HostExemptions> {
  return HostExemptions.load({
    alwaysAccept: await readListOption(values.alwaysAccept),
    alwaysSend: await readListOption(values.alwaysSend),
    fallbackPorts: await readListOption(values.fallbackPorts),
    resolvers: parseResolvers(values.dnsResolvers).addresses,
    stateDir: values.backend === "nftables" ? stateDir : undefined,
    isInPod,
    log,
  });
}
