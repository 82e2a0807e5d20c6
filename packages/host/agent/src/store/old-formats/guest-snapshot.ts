/**
 * A snapshot has the heads of all of a host's guests in two files, and their objects in packs.
 * Releases up to 0.7.0 left one in the state directory, and releases up to 0.8.0 in the spare directory.
 *
 * A snapshot outranks a journal beside it. Either the agent that wrote the journal was interrupted before
 * it had deleted the snapshot, and so has not relied on that journal, or 0.7.0 wrote the snapshot after it.
 */
import { readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { failure, messageOf, type Result, success, systemCode, unwrap } from "@ringwall/basics";
import { syncDirectory } from "@ringwall/files";
import { type GuestBody, guestBody } from "@ringwall/guest-tables";
import { assemble } from "@ringwall/rendered";
import type { GuestRecord, GuestState } from "../../guests/guest-record.ts";
import { catchRendered } from "../../rendered-result.ts";
import {
  decodeHeadsFile,
  describeLostBody,
  restoreHead,
  type StoredHeads,
} from "../guest-heads-file.ts";
import type { ReplayedGuests } from "../guest-journal.ts";
import { PACK_NAME, readPacks } from "./object-packs.ts";

/** `heads.next` was written before an install, and `heads` after it. Each backs up the other. */
const HEADS_FILES = ["heads", "heads.next"] as const;

/**
 * Reads the snapshot among a directory's files, as a journal of the same guests would replay. Returns
 * undefined if there is none. Damage is added to `faults`.
 */
export async function readSnapshot(
  host: string,
  directory: string,
  names: readonly string[],
  faults: string[],
): Promise<ReplayedGuests | undefined> {
  if (!HEADS_FILES.some((file) => names.includes(file))) return undefined;
  const objects = await readPacks(directory, names, faults);
  const bodies = new Map<string, GuestBody | undefined>();
  const read = async (file: (typeof HEADS_FILES)[number]): Promise<GuestState | undefined> => {
    if (!names.includes(file)) return undefined;
    const heads = await readHeads(host, join(directory, file), faults);
    return heads && assembleState(heads, objects, bodies, faults);
  };
  return { saved: await read("heads"), prepared: await read("heads.next"), isSynced: true };
}

/** Deletes a directory's snapshot durably. At each step, the files that remain have the newest heads or none. */
export async function deleteSnapshot(directory: string): Promise<void> {
  const names = await readdir(directory).catch((thrown: unknown): string[] => {
    if (systemCode(thrown) === "ENOENT") return [];
    throw thrown;
  });
  const heads = HEADS_FILES.filter((file) => names.includes(file));
  for (const file of heads) await rm(join(directory, file));
  if (heads.length > 0) await syncDirectory(directory);
  for (const name of names) if (PACK_NAME.test(name)) await rm(join(directory, name));
}

async function readHeads(
  host: string,
  path: string,
  faults: string[],
): Promise<StoredHeads | undefined> {
  try {
    const heads = unwrap(decodeHeadsFile(await readFile(path)));
    if (heads.host === host) return heads;
    faults.push(`${path} is ignored: it belongs to workload "${heads.host}"`);
  } catch (thrown) {
    faults.push(`${path} is damaged: ${messageOf(thrown)}`);
  }
  return undefined;
}

/** `bodies` caches the result for each digest, which is undefined if the body is damaged. */
function assembleState(
  { heads, networks }: StoredHeads,
  objects: ReadonlyMap<string, Uint8Array>,
  bodies: Map<string, GuestBody | undefined>,
  faults: string[],
): GuestState {
  const guests = new Map<string, GuestRecord>();
  for (const head of heads) {
    if (!bodies.has(head.digest)) {
      const found = assembleBody(head.digest, objects);
      bodies.set(head.digest, found.ok ? found.value : undefined);
      if (!found.ok) faults.push(describeLostBody(head.workload, found.reason));
    }
    guests.set(head.workload, restoreHead(head, bodies.get(head.digest)));
  }
  return { guests, networks };
}

function assembleBody(digest: string, objects: ReadonlyMap<string, Uint8Array>): Result<GuestBody> {
  const manifest = objects.get(digest);
  if (manifest === undefined) return failure(`body ${digest} is missing`);
  return catchRendered(() => {
    const body = guestBody(assemble(manifest, (set) => objects.get(set), 0n));
    return body.digest === digest
      ? success(body)
      : failure(`body ${digest} does not match its digest`);
  });
}
