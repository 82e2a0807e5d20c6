/** Asks for neighbours and changes bridges with the `ip` program. */
import { type Link, listWithIp, runIp } from "@ringwall/host-network";

/** An address to ask for, and the interface on which to ask. */
export interface Solicitation {
  readonly address: string;
  readonly device: string;
}

/**
 * Makes the kernel send an ARP request or a neighbour solicitation for each address. The host needs no
 * address on the device. Static neighbour entries are skipped, because this would replace them.
 */
export async function solicit(
  ip: readonly string[],
  targets: readonly Solicitation[],
): Promise<void> {
  if (targets.length === 0) return;
  const entries = await listWithIp(ip, "neigh show nud permanent nud noarp");
  const fixed = new Set(entries.map(({ dst, dev }) => `${dst} dev ${dev}`));
  const commands = [...new Set(targets.map(({ address, device }) => `${address} dev ${device}`))]
    .filter((entry) => !fixed.has(entry))
    .map(solicitCommands);
  // A device may be gone, or have IPv6 turned off. A guest that stays unknown is reported.
  await runIp(ip, "-force -batch -", commands.join("")).catch(() => undefined);
}

/** Returns the commands that reset the neighbour entry `ADDRESS dev DEVICE` and resolve it again. */
export function solicitCommands(entry: string): string {
  return `neigh replace ${entry} nud none\nneigh replace ${entry} nud none use\n`;
}

/** Keeps a bridge from learning MAC addresses from link-local frames. Rejects if `ip` does not support that. */
export async function ignoreLinkLocal(ip: readonly string[], bridge: string): Promise<void> {
  await runIp(ip, `link set dev ${bridge} type bridge no_linklocal_learn 1`);
}

/** Lets bridge ports get their own frames back. A port that fails, or is gone, does not stop the others. */
export async function turnOnHairpin(ip: readonly string[], ports: readonly Link[]): Promise<void> {
  const commands = ports.map(({ name }) => `link set dev ${name} type bridge_slave hairpin on\n`);
  if (ports.length > 0) await runIp(ip, "-force -batch -", commands.join(""));
}
