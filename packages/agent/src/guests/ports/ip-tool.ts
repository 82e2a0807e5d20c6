/** Lists bridge ports and asks for neighbours with the `ip` program. */

import { runProgram } from "@ringwall/basics/run-program";
import { isJsonObject } from "@ringwall/nftables";

const TIMEOUT_MS = 10_000;

/** A network interface. */
export interface Link {
  readonly name: string;
  readonly index: number;
  /** Empty for a physical interface. */
  readonly kind: string;
  /** The bridge of which it is a port. Undefined if there is none, or if it has no carrier. */
  readonly bridge: string | undefined;
  readonly isPromiscuous: boolean;
  /** True for a bridge port that can get its own frames back. */
  readonly isHairpin?: boolean;
}

/** Lists the host's interfaces. */
export async function listLinks(ip: readonly string[]): Promise<Link[]> {
  return (await listWithIp(ip, "-details link show")).map(
    ({ ifname, ifindex, linkinfo, master, flags, promiscuity }) => {
      const {
        info_kind = "",
        info_slave_kind,
        info_slave_data,
      } = isJsonObject(linkinfo) ? linkinfo : {};
      const isPort =
        info_slave_kind === "bridge" && Array.isArray(flags) && flags.includes("LOWER_UP");
      const bridge = isPort ? String(master) : undefined;
      return {
        name: String(ifname),
        index: Number(ifindex),
        kind: String(info_kind),
        bridge,
        isPromiscuous: Number(promiscuity) > 0,
        isHairpin: isJsonObject(info_slave_data) && info_slave_data.hairpin === true,
      };
    },
  );
}

/**
 * Makes the kernel send an ARP request or a neighbour solicitation for each address. The host needs no
 * address on the device. Static neighbour entries are skipped, because this would replace them.
 */
export async function solicit(
  ip: readonly string[],
  targets: readonly { readonly address: string; readonly device: string }[],
): Promise<void> {
  if (targets.length === 0) return;
  const entries = await listWithIp(ip, "neigh show nud permanent nud noarp");
  const fixed = new Set(entries.map(({ dst, dev }) => `${dst} dev ${dev}`));
  const commands = targets
    .map(({ address, device }) => `${address} dev ${device}`)
    .filter((entry) => !fixed.has(entry))
    .map(solicitCommands);
  // A device may be gone, or have IPv6 turned off. A guest that stays unknown is reported.
  await run(ip, "-force -batch -", commands.join("")).catch(() => undefined);
}

/** Returns the commands that reset the neighbour entry `ADDRESS dev DEVICE` and resolve it again. */
export function solicitCommands(entry: string): string {
  return `neigh replace ${entry} nud none\nneigh replace ${entry} nud none use\n`;
}

/** Runs a command of `ip`, and returns the objects that it lists. */
export async function listWithIp(
  ip: readonly string[],
  command: string,
): Promise<Readonly<Record<string, unknown>>[]> {
  const listed: unknown = JSON.parse(await run(ip, `-json ${command}`));
  return Array.isArray(listed) ? listed.filter(isJsonObject) : [];
}

async function run(
  [binary = "ip", ...rest]: readonly string[],
  command: string,
  input = "",
): Promise<string> {
  const args = [...rest, ...command.split(" ")];
  const { ok, output, errorText, signal } = await runProgram(binary, args, input, TIMEOUT_MS);
  if (!ok) throw new Error(`ip ${command} failed: ${signal ?? errorText}`);
  return output;
}
