import { readdir, stat } from "node:fs/promises";
import { systemCode } from "@ringwall/basics";
import type { InventoryFiles } from "@ringwall/host-import";
import { decodeInput, readInput, toReadError } from "../input/read-input.ts";
import { readStandardInput } from "../input/standard-input.ts";
import type { CommandContext } from "../session.ts";

/** Maximum size in bytes. `ansible-inventory --list` repeats every variable for every host. */
const INVENTORY_LIMIT_BYTES = 256 * 1024 * 1024;

/** Reads and decodes an inventory file. Throws OperatorError if it cannot be read as text. */
export async function readInventoryText(file: string): Promise<string> {
  return decodeInput(file, await readInput(file, INVENTORY_LIMIT_BYTES));
}

/** Reads and decodes an inventory from stdin. */
export async function readInventoryInput(context: CommandContext): Promise<string> {
  return decodeInput("stdin", await readStandardInput(context, INVENTORY_LIMIT_BYTES));
}

async function listFolder(folder: string): Promise<string[]> {
  try {
    return (await readdir(folder)).sort();
  } catch (error) {
    if (systemCode(error) === "ENOENT") return [];
    throw toReadError(folder, error);
  }
}

async function isFolder(path: string): Promise<boolean> {
  const status = await stat(path).catch((error) => Promise.reject(toReadError(path, error)));
  return status.isDirectory();
}

/** The local file system. */
export const LOCAL_FILES: InventoryFiles = { listFolder, isFolder, readText: readInventoryText };
