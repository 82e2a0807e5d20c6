/** The connections that are tried after each step. */

import type { Attempt } from "@ringwall/devenv";
import { assignVirtualAddresses } from "@ringwall/routes";
import type { Packet } from "../../../support/oracle/packets.ts";
import {
  addressOf,
  arrivalOf,
  FAMILIES,
  hasPath,
  linkLocalOf,
  type Member,
  type Network,
  PORTS,
  serviceOf,
} from "./network.ts";

/** How long a packet that should be dropped is given to arrive. */
export const SILENCE_MS = 500;

/** Below the ephemeral range. Conntrack forgets a datagram long before its port comes round again. */
const SOURCE_PORTS = { first: 10_000, count: 22_000 };
const datagramsSent = new WeakMap<Member, number>();

type ProbeAttempt = Attempt & { readonly source: string };

export interface Probe {
  /** Names the ends and the path. It changes whenever the network itself ends a connection. */
  readonly name: string;
  readonly from: Member;
  readonly to: Member;
  readonly attempt: ProbeAttempt;
}

export interface Outcome {
  readonly probe: Probe;
  readonly passed: boolean;
}

/** Returns a probe's first packet, as the oracle takes it. */
export function packetOf({ from, to, attempt }: Probe): Packet {
  const { source, address: destination, port } = attempt;
  const protocol = attempt.protocol === "tcp" ? 6 : 17;
  return { source, destination, protocol, port, interface: arrivalOf(from, to) };
}

function probe(from: Member, to: Member, attempt: ProbeAttempt): Probe {
  const { source, address, port, protocol } = attempt;
  const end = ({ name, host }: Member) => (host ? `${name}@${host.name}` : name);
  const nat = from.link === "nat" ? ` as .${from.host?.number}` : "";
  return {
    name: `${end(from)} (${source}${nat}) > ${end(to)} (${address}) ${port}/${protocol}`,
    from,
    to,
    attempt,
  };
}

/** Returns a probe for every pair that has a path, in both families and on every port. */
export function allProbes(network: Network): Probe[] {
  const members = network.members.filter(({ name }) => name !== "provider");
  const between = (from: Member, to: Member) => {
    // The host's UDP server can answer from the address of virbr0, which the client did not call.
    const isTcpOnly = to.name.startsWith("hv") && arrivalOf(from, to) !== "br0";
    return PORTS.filter(({ protocol }) => protocol === "tcp" || !isTcpOnly).flatMap((port) =>
      FAMILIES.map((family) =>
        probe(from, to, {
          ...port,
          source: addressOf(from, family),
          address: addressOf(to, family),
        }),
      ),
    );
  };
  return members.flatMap((from) =>
    members.flatMap((to) => (hasPath(from, to) ? between(from, to) : [])),
  );
}

/** Returns the same call through the route to its destination, if it is between guests and on their port. */
export function routedProbe(direct: Probe): Probe | undefined {
  const { from, to, attempt } = direct;
  if (!from.host || !to.host || attempt.port !== 8080) return undefined;
  const service = serviceOf(to.name);
  const virtual = assignVirtualAddresses([service]).get(service);
  return (
    virtual &&
    probe(from, to, {
      ...attempt,
      address: attempt.address.includes(":") ? virtual.v6 : virtual.v4,
    })
  );
}

/** Returns TCP probes to a site. The provider's UDP server would answer from another address. */
export function siteProbes(from: Member, provider: Member, addresses: readonly string[]): Probe[] {
  return PORTS.filter(({ protocol }) => protocol === "tcp").flatMap((port) =>
    addresses.map((address) =>
      probe(from, provider, {
        ...port,
        address,
        source: addressOf(from, address.includes(":") ? 6 : 4),
      }),
    ),
  );
}

/** Returns probes between the link-local addresses of two neighbours, in both directions. */
export function linkLocalProbes(a: Member, b: Member): Probe[] {
  const at = (member: Member) => `${linkLocalOf(member)}%eth0`;
  const call = (from: Member, to: Member) =>
    PORTS.map((port) => probe(from, to, { ...port, source: at(from), address: at(to) }));
  return [...call(a, b), ...call(b, a)];
}

/** True if a new connection is answered. Only one that is expected to pass is tried again, with more time. */
export async function passes(probe: Probe, isExpected: boolean): Promise<boolean> {
  return (await isAnswered(probe, SILENCE_MS)) || (isExpected && isAnswered(probe, 3 * SILENCE_MS));
}

/** A datagram gets a new source port, or it could pass as part of a flow that was allowed earlier. */
async function isAnswered({ from, attempt }: Probe, timeoutMs: number): Promise<boolean> {
  // A masqueraded guest shares its host's address, and so its ports.
  const sender = (from.link === "nat" && from.host) || from;
  const sent = (datagramsSent.get(sender) ?? 0) + Number(attempt.protocol === "udp");
  datagramsSent.set(sender, sent);
  const sourcePort = SOURCE_PORTS.first + (sent % SOURCE_PORTS.count);
  return (await from.machine.peer.try({ ...attempt, sourcePort }, timeoutMs)) === "open";
}
