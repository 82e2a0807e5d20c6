import { readInput } from "../input/read-input.ts";
import { readStandardInput } from "../input/standard-input.ts";
import type { CommandContext } from "../session.ts";

/** Maximum size in bytes. `ansible-inventory --list` repeats every variable for every host. */
export const INVENTORY_LIMIT_BYTES = 256 * 1024 * 1024;

/** Reads a list of hosts from a file, or for `-` from stdin. */
export function readInventory(context: CommandContext, path: string): Promise<Uint8Array> {
  return path === "-"
    ? readStandardInput(context, INVENTORY_LIMIT_BYTES)
    : readInput(path, INVENTORY_LIMIT_BYTES);
}
