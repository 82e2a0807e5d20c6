/** The resolvers to which the host's programs send their DNS queries. */
import { existsSync } from "node:fs";
import { MAX_RESOLVERS } from "@ringwall/domain-names";
import { interfaceAddresses, listeningPorts } from "@ringwall/host-network";
import type { LinkResolvers } from "../names/link-resolvers.ts";
import { linkAddresses, RESOLV_CONF, RESOLVED_CONF, readNameservers } from "../names/resolvers.ts";
import { isLoopback } from "./ssh-ports.ts";

/** The addresses of systemd-resolved itself. */
const STUBS = ["127.0.0.53", "127.0.0.54"];
const DNS_PORT = 53;

export interface HostResolvers {
  /** Sorted, without loopback addresses. */
  readonly addresses: readonly string[];
  /** True if a resolver on this host may ask servers that are not among `addresses`. */
  readonly hasUnknownUpstreams: boolean;
}

/**
 * Reads the host's resolvers. `given` are those of `--dns-resolvers`. Those in `last` stay while the host
 * names none, as at boot and while a file is rewritten.
 */
export async function readHostResolvers(
  given: readonly string[],
  links: LinkResolvers,
  last: readonly string[],
): Promise<HostResolvers> {
  const direct = readNameservers(RESOLV_CONF);
  const upstreams = [...readNameservers(RESOLVED_CONF), ...linkAddresses(links.servers)];
  const found = [...direct, ...upstreams].filter((address) => !isLoopback(address));
  const kept = found.length === 0 || links.isAsking ? last : [];
  const all = [...new Set([...found, ...given, ...kept])].filter((each) => !isLoopback(each));
  const own = interfaceAddresses();
  const isOtherLocal = (address: string) =>
    !STUBS.includes(address) && (isLoopback(address) || own.includes(address));
  // Without servers, systemd-resolved asks those that were compiled into it.
  const usesResolved = existsSync(RESOLVED_CONF) || direct.some((each) => STUBS.includes(each));
  const hasUnknownUpstreams =
    [...direct, ...upstreams].some(isOtherLocal) ||
    (usesResolved && (upstreams.length === 0 || links.problem !== "") && !hasOnlyRemote(direct)) ||
    all.length > MAX_RESOLVERS ||
    // Without a nameserver line, the C library asks this host.
    (direct.length === 0 && !usesResolved && (await listeningPorts()).udp.has(DNS_PORT));
  return { addresses: all.slice(0, MAX_RESOLVERS).sort(), hasUnknownUpstreams };
}

function hasOnlyRemote(addresses: readonly string[]): boolean {
  return addresses.length > 0 && !addresses.some(isLoopback);
}
