import { AgentError } from "@ringwall/basics";
import { runProgram } from "@ringwall/basics/run-program";

const TIMEOUT_MS = 30_000;

/**
 * Sends one SYN to a loopback port for each line, `4 PORT` or `6 PORT`. It is Perl because Node cannot set
 * a socket's priority. The numbers are AF_INET, AF_INET6, SOCK_STREAM with SOCK_NONBLOCK, SOL_SOCKET,
 * SO_PRIORITY and EINPROGRESS.
 */
export const PROBE_PROGRAM: string = String.raw`
  while (<STDIN>) {
    my ($version, $port) = split;
    my $address = $version == 4 ? pack("S n C4 x8", 2, $port, 127, 0, 0, 1) : pack("S n x19 C x4", 10, $port, 1);
    socket(my $socket, unpack("S", $address), 2049, 0) or die "$!\n";
    setsockopt($socket, 1, 12, 0 + $ARGV[0]) or die "$!\n";
    connect($socket, $address) or $! == 115 or die "$!\n";
  }`;

/** A SYN that the reset table will rewrite. */
export interface Probe {
  readonly ipVersion: 4 | 6;
  readonly port: number;
}

/** Sends probes with the launcher that `nft` has. Rejects with `backend-unavailable`. */
export async function sendProbes(
  nft: readonly string[],
  priority: number,
  probes: readonly Probe[],
): Promise<void> {
  const [binary = "perl", ...args] = [
    ...nft.slice(0, -1),
    "perl",
    "-e",
    PROBE_PROGRAM,
    `${priority}`,
  ];
  const input = probes.map(({ ipVersion, port }) => `${ipVersion} ${port}\n`).join("");
  const { ok, errorText } = await runProgram(binary, args, input, TIMEOUT_MS).catch(
    (error: Error) => ({ ok: false, errorText: `${error.message}: install perl` }),
  );
  if (!ok) throw new AgentError("backend-unavailable", `cannot send probes: ${errorText}`);
}
