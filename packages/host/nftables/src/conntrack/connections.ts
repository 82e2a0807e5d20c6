/** Reads and ends tracked connections by their real ends. */
import { PORT_L4 } from "../rules/l4-protocol.ts";
import { type Connection, runConntrack } from "./conntrack.ts";

const ENTRY =
  /^\S+\s+(\d+) .*?src=(\S+) dst=(\S+) (?:sport=\d+ dport=(\d+) )?.*?src=(\S+) dst=\S+(?: sport=(\d+))?/;

/** Longer than TCP retransmits, and than its default keepalive time. */
const INVALID_FOR_S = 3 * 3600;

/** Parses `conntrack -L` output into distinct connections. */
export function readConnections(text: string): Connection[] {
  const found = new Map<string, Connection>();
  for (const line of text.split("\n")) {
    const fields = ENTRY.exec(line)?.slice(1);
    if (fields === undefined) continue;
    const [protocol, caller = "", dialled = "", dialledPort = 0, callee = "", port = 0] = fields;
    const ports = { dialledPort: Number(dialledPort), port: Number(port) };
    found.set(fields.join(), { protocol: Number(protocol), caller, dialled, callee, ...ports });
  }
  return [...found.values()];
}

/**
 * Deletes the entries, so that the rules evaluate the next packet as a new connection of its sender.
 * `narrowing` has further filters of `conntrack`.
 */
export async function forgetConnections(
  command: readonly string[],
  connection: Connection,
  narrowing: readonly string[] = [],
): Promise<void> {
  await runConntrack(command, ["-D", ...filterOf(connection), ...narrowing], "deleted");
}

/**
 * Puts TCP entries back to the start of their handshake. The caller's segments are then invalid, so the
 * rules evaluate each of them: see `tcp_conntracks` in net/netfilter/nf_conntrack_proto_tcp.c.
 */
export async function invalidateConnections(
  command: readonly string[],
  connection: Connection,
): Promise<void> {
  const change = ["--state", "SYN_SENT", "--timeout", `${INVALID_FOR_S}`];
  await runConntrack(command, ["-U", ...filterOf(connection), ...change], "changed");
}

function filterOf({ protocol, caller, dialled, dialledPort, callee }: Connection): string[] {
  const [name] = Object.entries(PORT_L4).find(([, number]) => number === protocol) ?? [];
  const traffic = name === undefined ? [`${protocol}`] : [name, "--dport", `${dialledPort}`];
  return ["-s", caller, "-d", dialled, "--reply-src", callee, "-p", ...traffic];
}
