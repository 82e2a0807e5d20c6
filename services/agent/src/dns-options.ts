import { parseResolvers, type ResolverSources } from "@ringwall/agent";
import { AgentError } from "@ringwall/basics";
import { parseDuration } from "@ringwall/text-formats/duration";
import { type AgentOptions, DEFAULT_DNS_GRACE } from "./options.ts";

/** The kernel forgets an address after a day in any case. */
const MAX_GRACE_MS = 86_400_000;

/** How an agent learns addresses from DNS answers. */
export interface DnsOptions {
  readonly resolvers: ResolverSources;
  readonly graceMs: number;
  readonly observe: boolean;
}

/**
 * Reads the options for domain names. Returns undefined if the backend has no kernel to learn from.
 * Throws AgentError `option-invalid`.
 */
export function readDnsOptions(
  values: Pick<AgentOptions, "backend" | "dnsResolvers" | "dnsGrace" | "dnsObserve">,
): DnsOptions | undefined {
  const { backend, dnsGrace } = values;
  const resolvers = parseResolvers(values.dnsResolvers);
  const observe = values.dnsObserve === "yes";
  const graceMs = /^0s?$/.test(dnsGrace) ? 0 : parseDuration(dnsGrace);
  if (graceMs === undefined || graceMs > MAX_GRACE_MS) {
    const message = `--dns-grace: "${dnsGrace}" is not a duration from 0s to 1d, such as 90s, 10m or 2h`;
    throw new AgentError("option-invalid", message);
  }
  if (backend === "nftables") return { resolvers, graceMs, observe };
  if (observe || resolvers.addresses.length > 0 || dnsGrace !== DEFAULT_DNS_GRACE) {
    const message = "--dns-resolvers, --dns-grace and --dns-observe need --backend nftables";
    throw new AgentError("option-invalid", message);
  }
  return undefined;
}
