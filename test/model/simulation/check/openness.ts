import { BlockList, isIPv6 } from "node:net";
import { EnforcementMode, Protocol } from "@ringwall/wire";
import { PROBE_PORTS, PROBE_SOURCES } from "../schedule/estate.ts";

/** A bit set of allowed probes. A probe is a source address, a protocol and a port. */
export type Openness = bigint;

/** An inclusive port range. */
export interface PortSpan {
  readonly start: number;
  readonly end: number;
}

const PORTED = [Protocol.TCP, Protocol.UDP] as const;
const PER_SOURCE = PORTED.length * PROBE_PORTS.length + 1;

/** The set of all probes. */
export const ALL_OPEN: Openness = (1n << BigInt(PER_SOURCE * PROBE_SOURCES.length)) - 1n;

/** Cache of `sourcesOf`, shared by all seeds that run in this process. */
const sourcesByCidr = new Map<string, bigint>();

/** The policy fields that determine which inbound traffic is allowed. */
export interface InboundPolicy {
  readonly mode: EnforcementMode;
  readonly inboundRules: readonly {
    readonly protocol: Protocol;
    readonly ports: readonly PortSpan[];
    readonly peerCidrs: readonly string[];
  }[];
}

/** Returns the probes that a policy allows. */
export function opennessOf(policy: InboundPolicy | undefined): Openness {
  if (policy?.mode !== EnforcementMode.ENFORCED) return ALL_OPEN;
  let open = 0n;
  for (const rule of policy.inboundRules) {
    let sources = 0n;
    for (const cidr of rule.peerCidrs) sources |= sourcesOf(cidr);
    open |= probesOf(sources, rule.protocol, rule.ports);
  }
  return open;
}

/** All probe sources. Each is represented by the bit of its first probe. */
export const ALL_SOURCES: Openness = PROBE_SOURCES.reduce(
  (sources, _, index) => sources | (1n << BigInt(index * PER_SOURCE)),
  0n,
);

/** Returns the probes from `sources` to a protocol and ports. Empty `ports` means all ports. */
export function probesOf(
  sources: Openness,
  protocol: Protocol,
  ports: readonly PortSpan[],
): Openness {
  // Each source owns `PER_SOURCE` bits, so multiplying copies the service mask into each source's
  // bits.
  return sources * servicesOf(protocol, ports);
}

/** Formats the first four probes of a set for messages. */
export function describeOpenness(open: Openness): string {
  const found: string[] = [];
  for (const [index, source] of PROBE_SOURCES.entries()) {
    for (let service = 0; service < PER_SOURCE && found.length < 4; service += 1) {
      if ((open >> BigInt(index * PER_SOURCE + service)) & 1n) {
        found.push(`${source} ${serviceName(service)}`);
      }
    }
  }
  return found.join(", ");
}

function servicesOf(protocol: Protocol, ports: readonly PortSpan[]): bigint {
  const at = PORTED.findIndex((each) => each === protocol);
  if (at < 0) return 1n << BigInt(PER_SOURCE - 1);
  let services = 0n;
  for (const [index, port] of PROBE_PORTS.entries()) {
    if (ports.length === 0 || ports.some(({ start, end }) => start <= port && port <= end)) {
      services |= 1n << BigInt(at * PROBE_PORTS.length + index);
    }
  }
  return services;
}

function serviceName(service: number): string {
  if (service === PER_SOURCE - 1) return "icmp";
  const protocol = service < PROBE_PORTS.length ? "tcp" : "udp";
  return `${protocol}/${PROBE_PORTS[service % PROBE_PORTS.length]}`;
}

/** Returns the probe sources inside a CIDR. Each is represented by the bit of its first probe. */
export function sourcesOf(cidr: string): bigint {
  let sources = sourcesByCidr.get(cidr);
  if (sources === undefined) {
    sources = 0n;
    const peers = blockList(cidr);
    for (const [index, source] of PROBE_SOURCES.entries()) {
      if (peers.check(source, isIPv6(source) ? "ipv6" : "ipv4")) {
        sources |= 1n << BigInt(index * PER_SOURCE);
      }
    }
    sourcesByCidr.set(cidr, sources);
  }
  return sources;
}

function blockList(cidr: string): BlockList {
  const list = new BlockList();
  const [address = "", length] = cidr.split("/");
  const family = isIPv6(address) ? "ipv6" : "ipv4";
  list.addSubnet(address, Number(length ?? (family === "ipv6" ? 128 : 32)), family);
  return list;
}
