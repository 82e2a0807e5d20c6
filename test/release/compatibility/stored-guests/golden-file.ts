import { mkdir, readFile, writeFile } from "node:fs/promises";
import { homedir, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { StoredRecord } from "@ringwall/actor";
import { ROOT } from "../../../support/plane/paths.ts";

/** A stream's record with its payload in base64. */
export type GoldenRecord = Omit<StoredRecord, "payload"> & { readonly payload: string };

/** What a control plane and a host with guests stored. */
export interface Golden {
  /** The files of the state directory of `node-1`, in base64. */
  readonly files: Readonly<Record<string, string>>;
  readonly registry: readonly GoldenRecord[];
  readonly flows: readonly GoldenRecord[];
}

export async function readGolden(): Promise<Golden> {
  return JSON.parse(await readFile(new URL("guests-1.json", import.meta.url), "utf8"));
}

export function decodeRecord(record: GoldenRecord): StoredRecord {
  return { ...record, payload: new Uint8Array(Buffer.from(record.payload, "base64")) };
}

/** Writes the agent's files into a state directory. */
export async function unpackFiles(
  { files }: Pick<Golden, "files">,
  directory: string,
): Promise<void> {
  for (const [name, bytes] of Object.entries(files)) {
    await mkdir(dirname(join(directory, name)), { recursive: true });
    await writeFile(join(directory, name), bytes, "base64");
  }
}

/** Returns bytes in base64. Throws if they contain a local path. */
export function encodeBytes(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes);
  const local = [ROOT, `${tmpdir()}/`, `${homedir()}/`].find((path) => buffer.includes(path));
  if (local !== undefined) throw new Error(`the state contains the local path ${local}`);
  return buffer.toString("base64");
}
