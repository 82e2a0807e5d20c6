/** Lists and deletes the kernel's tracked connections. */

import { AgentError } from "@ringwall/basics";
import { runProgram } from "@ringwall/basics/run-program";
import type { PortProtocolName, SocketProtocolName } from "@ringwall/wire";
import { PORT_L4 } from "../rules/l4-protocol.ts";
import { familyOf } from "../rules/protocol-match.ts";
import { isClientPort } from "../rules/reversed.ts";
import { deleteArguments, type PortlessFlow } from "./portless-flows.ts";

/** An established flow towards this host, as the input chain sees it. */
export interface Flow {
  readonly family: "ip" | "ip6";
  readonly protocol: PortProtocolName;
  readonly source: string;
  readonly sourcePort: number;
  readonly port: number;
  /** The port that the caller dialled, if this host redirected the flow from there to `port`. */
  readonly dialledPort?: number;
  /** The port that the rules decide by, if a route led the flow from `port` to a published port. */
  readonly hostPort?: number;
}

/** The connections from one caller to one destination, from any source port. */
export interface Connection {
  /** The IP protocol number. */
  readonly protocol: number;
  readonly caller: string;
  /** The destination before NAT. */
  readonly dialled: string;
  readonly dialledPort: number;
  /** The destination after NAT. */
  readonly callee: string;
  /** Both ports are 0 for a protocol without ports. */
  readonly port: number;
}

const FAMILY_FLAGS = { ip: "ipv4", ip6: "ipv6" } as const;
const PORT_PROTOCOLS: readonly PortProtocolName[] = ["tcp", "udp", "sctp"];
const TIMEOUT_MS = 30_000;

/** Like `readPortFlows`, for TCP and UDP only. */
export function readFlows(
  ...args: Parameters<typeof readPortFlows>
): readonly (Flow & { readonly protocol: SocketProtocolName })[] {
  return readPortFlows(...args).flatMap(({ protocol, ...flow }) =>
    protocol === "sctp" ? [] : [{ ...flow, protocol }],
  );
}

/**
 * Parses `conntrack -L` output into the flows that are inbound to `local` addresses. Each has its
 * original source and the port after NAT, or the dialled port if it is forwarded to another
 * machine.
 *
 * A connection that predates tracking looks outbound if this host sent the first tracked packet. A
 * TCP flow from a `listening` port is therefore treated as inbound, and one to a client's port that is
 * not listening as outbound. `routedPort` returns this host's port that a guest's route has picked.
 */
export function readPortFlows(
  text: string,
  local: ReadonlySet<string>,
  listening?: ReadonlySet<number>,
  routedPort?: (connection: Connection) => number | undefined,
): readonly Flow[] {
  const flows: Flow[] = [];
  for (const line of text.split("\n")) {
    const protocol = PORT_PROTOCOLS.find((name) => line.startsWith(`${name} `));
    const [, source = "", called = "", sourcePort, dialled] =
      /src=(\S+) dst=(\S+) sport=(\d+) dport=(\d+)/.exec(line) ?? [];
    const [, here = "", port] = /dport=\d+ .*?src=(\S+) dst=\S+ sport=(\d+)/.exec(line) ?? [];
    if (protocol === undefined) continue;
    const family = familyOf(source);
    const flow = (from: string, fromPort?: string, to?: string): Flow => {
      return { family, protocol, source: from, sourcePort: Number(fromPort), port: Number(to) };
    };
    if (!local.has(source)) {
      const hostPort = routedPort?.({
        protocol: PORT_L4[protocol],
        caller: source,
        dialled: called,
        dialledPort: Number(dialled),
        callee: here,
        port: Number(port),
      });
      if (hostPort !== undefined) {
        const arriving = local.has(here) ? { dialledPort: hostPort } : { hostPort };
        flows.push({ ...flow(source, sourcePort, local.has(here) ? port : dialled), ...arriving });
      } else if (local.has(here) && local.has(called) && dialled !== port) {
        flows.push({ ...flow(source, sourcePort, port), dialledPort: Number(dialled) });
      } else if (local.has(here)) {
        const isUnserved = protocol === "tcp" && listening?.has(Number(port)) === false;
        const isReversed = isUnserved && isClientPort(Number(port), Number(sourcePort));
        if (!isReversed) flows.push(flow(source, sourcePort, port));
      } else if (local.has(called)) flows.push(flow(source, sourcePort, dialled));
    } else if (protocol === "tcp" && !local.has(here) && listening?.has(Number(sourcePort))) {
      flows.push(flow(here, port, sourcePort));
    }
  }
  return flows;
}

/**
 * Returns the output of `conntrack -L` with `args`, for IPv4 and IPv6. Rejects with
 * `backend-unavailable` if conntrack is missing or fails.
 */
export async function listFlows(
  command: readonly string[],
  args: readonly string[] = [],
): Promise<string> {
  const texts = await Promise.all(
    Object.values(FAMILY_FLAGS).map((family) =>
      runConntrack(command, ["-L", "-f", family, ...args]),
    ),
  );
  return texts.join("\n");
}

/** Deletes a flow's conntrack entry, so that the rules evaluate its next packet. */
export async function forgetFlow(command: readonly string[], flow: PortlessFlow): Promise<void> {
  await runConntrack(command, deleteArguments(flow));
}

/** Deletes the conntrack entries of all connections from and to an address, also through NAT. */
export async function forgetAddress(command: readonly string[], address: string): Promise<void> {
  const family = FAMILY_FLAGS[familyOf(address)];
  for (const end of ["--orig-src", "--reply-src"]) {
    await runConntrack(command, ["-D", "-f", family, end, address], "deleted");
  }
}

/** Runs conntrack and returns its output. `action` completes the error message. */
export async function runConntrack(
  command: readonly string[],
  args: readonly string[],
  action = "listed",
): Promise<string> {
  const [binary = "conntrack", ...rest] = command;
  const fail = (why: string): never => {
    const message = `established flows can't be ${action} (${why}): install conntrack`;
    throw new AgentError("backend-unavailable", message);
  };
  const running = runProgram(binary, [...rest, ...args], "", TIMEOUT_MS);
  const { ok, output, errorText } = await running.catch((error: Error) => fail(error.message));
  // conntrack fails if the entry that it is asked to delete has expired in the meantime.
  return ok || / 0 flow entries have been (?:deleted|updated)/.test(errorText)
    ? output
    : fail(errorText);
}
