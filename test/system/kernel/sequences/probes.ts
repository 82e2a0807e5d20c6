/** The connections that are tried after each step. */
import type { Attempt } from "@ringwall/devenv";
import {
  addressOf,
  FAMILIES,
  hasPath,
  linkLocalOf,
  type Member,
  type Network,
  PORTS,
} from "./network.ts";

/** How long a packet that should be dropped is given to arrive. */
export const SILENCE_MS = 500;

export interface Probe {
  /** Names the ends and the path. It changes whenever the network itself ends a connection. */
  readonly name: string;
  readonly from: Member;
  readonly to: Member;
  readonly attempt: Required<Attempt>;
}

function probe(from: Member, to: Member, attempt: Required<Attempt>): Probe {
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
export function allProbes({ members }: Network): Probe[] {
  const between = (from: Member, to: Member) => {
    // The host's UDP server can answer from the address of docker0, which the guest did not call.
    const isTcpOnly = from.link !== "bridged" && from.host === to;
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

/** Returns probes between the link-local addresses of two neighbours, in both directions. */
export function linkLocalProbes(a: Member, b: Member): Probe[] {
  const at = (member: Member) => `${linkLocalOf(member)}%eth0`;
  const call = (from: Member, to: Member) =>
    PORTS.map((port) => probe(from, to, { ...port, source: at(from), address: at(to) }));
  return [...call(a, b), ...call(b, a)];
}

/**
 * True if a new connection is answered. A surprise is tried again: an answer can be late, and a
 * datagram can happen to reuse the source port of a flow that was allowed earlier.
 */
export async function passes({ from, attempt }: Probe, isExpected: boolean): Promise<boolean> {
  const isAnswered = async (timeoutMs: number) =>
    (await from.machine.peer.try(attempt, timeoutMs)) === "open";
  if (await isAnswered(SILENCE_MS))
    return isExpected || attempt.protocol === "tcp" || isAnswered(SILENCE_MS);
  return isExpected && isAnswered(3 * SILENCE_MS);
}
