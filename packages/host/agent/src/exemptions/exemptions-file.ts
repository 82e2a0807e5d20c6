/** What the agent remembers of its host, for the time after a boot in which neither sshd nor DHCP has run. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { parseIp } from "@ringwall/addresses";
import { replaceFile } from "@ringwall/files";
import { parseAlwaysAccept } from "@ringwall/nftables";

const FILE = "exemptions.json";

export interface StoredExemptions {
  readonly resolvers: readonly string[];
  /** Empty if sshd was never seen. */
  readonly sshPorts: readonly number[];
  /** The ports that sshd has left, oldest first. */
  readonly formerSshPorts: readonly number[];
  /** Present while the fallback would open a port that was closed before an upgrade. */
  readonly limit?: FallbackLimit | undefined;
}

export interface FallbackLimit {
  /** The value of `--fallback-ports` to which the limit applies. */
  readonly setting: string;
  /** The ports that needed no rule before the upgrade, in the format of `--always-accept`. */
  readonly open: string;
}

/** Returns undefined if the file is missing or damaged. */
export async function readStoredExemptions(
  stateDir: string,
): Promise<StoredExemptions | undefined> {
  try {
    const text = await readFile(join(stateDir, FILE), "utf8");
    const { resolvers, sshPorts, formerSshPorts, limit } = JSON.parse(text);
    const isValid =
      resolvers.every((each: string) => parseIp(each) !== undefined) &&
      [...sshPorts, ...formerSshPorts].every(
        (port: number) => Number.isInteger(port) && port > 0 && port <= 65_535,
      ) &&
      (limit === undefined || (typeof limit.setting === "string" && parseAlwaysAccept(limit.open)));
    return isValid ? { resolvers, sshPorts, formerSshPorts, limit } : undefined;
  } catch {
    return undefined;
  }
}

export function writeStoredExemptions(stateDir: string, stored: StoredExemptions): Promise<void> {
  return replaceFile(join(stateDir, FILE), Buffer.from(`${JSON.stringify(stored)}\n`));
}
