/** Runs the programs of iproute2. */

import { runProgram } from "@ringwall/basics/run-program";
import { isJsonObject, listCached, type NetworkPart } from "@ringwall/nftables";

const TIMEOUT_MS = 10_000;

/** The events that can change each kind of listing. IPv4 routes vanish silently with their link or address. */
const PARTS = {
  links: ["link", "address"],
  routes: ["link", "address", "route"],
  fdb: ["link", "fdb"],
} as const satisfies Record<string, readonly NetworkPart[]>;

/** Any other name is a wrapper, which can act on another network namespace. */
const SYSTEM_PROGRAMS = ["ip", "bridge"];

/**
 * Runs a command of `ip` or `bridge`, and returns the objects that it lists. With a `kind`, the last
 * result is reused while the kernel has reported no change.
 */
export async function listWithIp(
  ip: readonly string[],
  command: string,
  kind?: keyof typeof PARTS,
): Promise<Readonly<Record<string, unknown>>[]> {
  const list = () => runIp(ip, `-json ${command}`);
  const isCached = kind !== undefined && SYSTEM_PROGRAMS.includes(ip.at(-1) ?? "");
  const text = isCached
    ? listCached({ command: ip, args: [command], parts: PARTS[kind], run: list })
    : list();
  const listed: unknown = JSON.parse(await text);
  return Array.isArray(listed) ? listed.filter(isJsonObject) : [];
}

/** Returns the output of a command. Rejects if it fails. */
export async function runIp(
  [binary = "ip", ...rest]: readonly string[],
  command: string,
  input = "",
): Promise<string> {
  const args = [...rest, ...command.split(" ")];
  const { ok, output, errorText, signal } = await runProgram(binary, args, input, TIMEOUT_MS);
  if (!ok) throw new Error(`${rest.at(-1) ?? binary} ${command} failed: ${signal ?? errorText}`);
  return output;
}
