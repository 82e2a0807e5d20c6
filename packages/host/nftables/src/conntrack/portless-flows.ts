import { Protocol, protocolHasPorts, protocolOfIpNumber } from "@ringwall/wire";

/** Inbound traffic of a protocol without ports, such as a GRE or ESP tunnel, that conntrack tracks. */
export interface PortlessFlow {
  readonly ipProtocol: number;
  readonly source: string;
  readonly destination: string;
}

/**
 * Parses `conntrack -L` output into the flows without ports that others opened to `local` addresses.
 * Flows without a reply are skipped, because the rules evaluate each of their packets anyway.
 */
export function readPortlessFlows(text: string, local: ReadonlySet<string>): PortlessFlow[] {
  return text.split("\n").flatMap((line) => {
    const [, number, source = "", destination = ""] =
      /^\S+\s+(\d+) .*?src=(\S+) dst=(\S+)/.exec(line) ?? [];
    if (number === undefined || line.includes("[UNREPLIED]")) return [];
    const ipProtocol = Number(number);
    const protocol = protocolOfIpNumber(ipProtocol);
    if (protocol === Protocol.ICMP || protocolHasPorts(protocol)) return [];
    return local.has(destination) && !local.has(source)
      ? [{ ipProtocol, source, destination }]
      : [];
  });
}

/** Returns the arguments with which conntrack deletes a flow. */
export function deleteArguments({ ipProtocol, source, destination }: PortlessFlow): string[] {
  return ["-D", "-p", `${ipProtocol}`, "-s", source, "-d", destination];
}
