import { BlockList, isIPv6 } from "node:net";
import { assemble, decide, rulesInOrder } from "@ringwall/rendered";
import {
  EnforcementMode,
  Protocol,
  protocolName,
  protocolOfIpNumber,
  RuleDirection,
  type WorkloadPolicy,
} from "@ringwall/wire";
import type { OracleBody } from "../../../support/oracle/render.ts";
import { PROBE_PORTS, PROBE_SOURCES } from "../schedule/estate.ts";

/** A bit set of allowed probes. A probe is a direction, a peer address, a protocol and a port. */
export type Openness = bigint;

/** An inclusive port range. */
export interface PortSpan {
  readonly start: number;
  readonly end: number;
}

const GRE = 47;

const SERVICES: readonly { readonly protocol: Protocol; readonly port: number }[] = [
  ...PROBE_PORTS.map((port) => ({ protocol: Protocol.TCP, port })),
  ...PROBE_PORTS.map((port) => ({ protocol: Protocol.UDP, port })),
  { protocol: Protocol.ICMP, port: 0 },
  { protocol: protocolOfIpNumber(GRE), port: 0 },
];
const PER_DIRECTION = SERVICES.length * PROBE_SOURCES.length;

/** All probes of one direction. */
export const ONE_DIRECTION: Openness = (1n << BigInt(PER_DIRECTION)) - 1n;

/** Joins the probes of each direction into one set. */
export function bothDirections(inbound: Openness, outbound: Openness): Openness {
  return inbound | (outbound << BigInt(PER_DIRECTION));
}

/** The set of all probes. */
export const ALL_OPEN: Openness = bothDirections(ONE_DIRECTION, ONE_DIRECTION);

/** All peer addresses. Each is represented by the bit of its first probe. */
export const ALL_PEERS: Openness = PROBE_SOURCES.reduce(
  (peers, _, index) => peers | (1n << BigInt(index * SERVICES.length)),
  0n,
);

/** Caches, shared by all seeds that run in this process. */
const peersByCidr = new Map<string, bigint>();
const opennessByDigest = new Map<string, Openness>();

/** Returns the probes that a policy allows. */
export function opennessOf(policy: WorkloadPolicy): Openness {
  if (policy.mode !== EnforcementMode.ENFORCED) return ALL_OPEN;
  return bothDirections(
    allowedProbes(policy, RuleDirection.INBOUND),
    allowedProbes(policy, RuleDirection.OUTBOUND),
  );
}

/** Like `opennessOf`, cached by the policy's digest. */
export function opennessOfPolicy(digest: string, policy: WorkloadPolicy): Openness {
  const open = opennessByDigest.get(digest) ?? opennessOf(policy);
  opennessByDigest.set(digest, open);
  return open;
}

/** Like `opennessOf`, for a body of the reference renderer. */
export function opennessOfBody({ digest, objects }: OracleBody): Openness {
  let open = opennessByDigest.get(digest);
  if (open === undefined) {
    const manifest = objects.get(digest) ?? new Uint8Array();
    open = opennessOf(assemble(manifest, (name) => objects.get(name), 0n));
    opennessByDigest.set(digest, open);
  }
  return open;
}

function allowedProbes(policy: WorkloadPolicy, direction: RuleDirection): Openness {
  const rules = rulesInOrder(policy, direction).map((rule) => ({
    ...rule,
    peers: rule.peerCidrs.reduce((peers, cidr) => peers | peersOf(cidr), 0n),
  }));
  return SERVICES.reduce((open, service, index) => {
    const { allowed } = decide(rules, { direction, ...service }, ALL_PEERS, ({ peers }) => peers);
    return open | (allowed << BigInt(index));
  }, 0n);
}

/** Returns one direction's probes for `peers` and a protocol. Empty `ports` means all ports. */
export function probesOf(peers: Openness, wanted: Protocol, ports: readonly PortSpan[]): Openness {
  return SERVICES.reduce((probes, { protocol, port }, index) => {
    const hasPort =
      ports.length === 0 || ports.some(({ start, end }) => start <= port && port <= end);
    const matches = wanted === Protocol.ANY || (wanted === protocol && hasPort);
    return matches ? probes | (peers << BigInt(index)) : probes;
  }, 0n);
}

/** Formats the first four probes of a set for messages. */
export function describeOpenness(open: Openness): string {
  const probes = ["from", "to"].flatMap((direction) =>
    PROBE_SOURCES.flatMap((peer) =>
      SERVICES.map(
        ({ protocol, port }) =>
          `${direction} ${peer} ${protocolName(protocol)}${port ? `/${port}` : ""}`,
      ),
    ),
  );
  return probes
    .filter((_, bit) => (open >> BigInt(bit)) & 1n)
    .slice(0, 4)
    .join(", ");
}

/** Returns the peer addresses inside a CIDR. Each is represented by the bit of its first probe. */
export function peersOf(cidr: string): bigint {
  let peers = peersByCidr.get(cidr);
  if (peers === undefined) {
    peers = 0n;
    const [address = "", length] = cidr.split("/");
    const family = isIPv6(address) ? "ipv6" : "ipv4";
    const list = new BlockList();
    list.addSubnet(address, Number(length ?? (family === "ipv6" ? 128 : 32)), family);
    for (const [index, peer] of PROBE_SOURCES.entries()) {
      // BlockList would match an IPv4 address against `::/0`, as an IPv4-mapped address.
      if (isIPv6(peer) === isIPv6(address) && list.check(peer, family)) {
        peers |= 1n << BigInt(index * SERVICES.length);
      }
    }
    peersByCidr.set(cidr, peers);
  }
  return peers;
}
