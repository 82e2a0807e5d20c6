import { readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { failure, messageOf, type Result, success, systemCode, unwrap } from "@ringwall/basics";
import { replaceFile, syncDirectory } from "@ringwall/files";
import { type BodyWithSets, createBodyWithSets } from "@ringwall/guest-tables";
import { assemble } from "@ringwall/rendered";
import { type GuestRecord, type GuestState, hasStandIn } from "../guests/guest-record.ts";
import { catchRendered } from "../rendered-result.ts";
import {
  decodeHeadsFile,
  encodeHeadsFile,
  restoreHead,
  type StoredHeads,
} from "./guest-heads-file.ts";
import { ObjectPacks, PACK_NAME } from "./object-packs.ts";

/** `heads.next` is written before an install, and `heads` after it. Each backs up the other. */
const HEADS_FILES = ["heads", "heads.next"] as const;
type HeadsFile = (typeof HEADS_FILES)[number];

/** The usable content of a directory. */
export interface DirectoryContent {
  readonly saved: GuestState | undefined;
  readonly prepared: GuestState | undefined;
  /** True if the directory has files, or can't be listed. */
  readonly wasUsed: boolean;
}

/** A list of guests as a file of heads has it, with the bodies that it refers to. */
interface EncodedHeads {
  readonly bytes: Uint8Array;
  readonly bodies: ReadonlySet<BodyWithSets>;
}

/**
 * The heads of all of a host's guests and their objects. Agents up to 0.7.0 left this format in the
 * state directory when they stopped. It is now written only to the spare directory, which is in memory.
 */
export class GuestSnapshot {
  readonly host: string;
  readonly path: string;
  #packs: ObjectPacks;
  /** What each file of heads holds. */
  readonly #files = new Map<HeadsFile, EncodedHeads>();

  constructor(host: string, path: string) {
    this.host = host;
    this.path = path;
    this.#packs = new ObjectPacks(path);
  }

  /** Reads the directory. Damage is added to `faults`. */
  async load(faults: string[]): Promise<DirectoryContent & { readonly mayHaveHeads: boolean }> {
    let names: string[];
    try {
      names = await readdir(this.path);
    } catch (thrown) {
      const isMissing = systemCode(thrown) === "ENOENT";
      if (!isMissing) faults.push(`${this.path} can't be read: ${String(thrown)}`);
      return {
        saved: undefined,
        prepared: undefined,
        wasUsed: !isMissing,
        mayHaveHeads: !isMissing,
      };
    }
    const packs = names.filter((name) => PACK_NAME.test(name));
    const objects = await this.#packs.load(packs, faults);
    const bodies = new Map<string, BodyWithSets | undefined>();
    const read = async (file: HeadsFile) => {
      const found = names.includes(file) ? await this.#readHeads(file, faults) : undefined;
      if (found === undefined) return undefined;
      const state = assembleState(found.heads, objects, bodies, faults);
      this.#files.set(file, { bytes: found.bytes, bodies: bodiesOf(state) });
      return state;
    };
    const wasUsed = names.some((name) => !name.endsWith(".tmp"));
    const mayHaveHeads = HEADS_FILES.some((file) => names.includes(file));
    return {
      saved: await read("heads"),
      prepared: await read("heads.next"),
      wasUsed,
      mayHaveHeads,
    };
  }

  /** Replaces `heads.next`. */
  prepare(state: GuestState): Promise<void> {
    return this.#write("heads.next", state);
  }

  /** Replaces both files of heads. */
  async save(state: GuestState): Promise<void> {
    await this.prepare(state);
    await this.#write("heads", state);
  }

  /** Deletes the snapshot durably. At each step, the files that remain have the newest heads or none. */
  async clear(): Promise<void> {
    this.#files.clear();
    this.#packs = new ObjectPacks(this.path);
    const names = await readdir(this.path).catch((thrown: unknown): string[] => {
      if (systemCode(thrown) === "ENOENT") return [];
      throw thrown;
    });
    const heads = HEADS_FILES.filter((file) => names.includes(file));
    for (const file of heads) await rm(join(this.path, file));
    if (heads.length > 0) await syncDirectory(this.path);
    for (const name of names) if (PACK_NAME.test(name)) await rm(join(this.path, name));
  }

  /** Deletes the snapshot and its directory. */
  async remove(): Promise<void> {
    await this.clear();
    await rm(this.path, { recursive: true, force: true });
  }

  /** A kill at any step leaves each file of heads with the objects that it needs. */
  async #write(file: HeadsFile, state: GuestState): Promise<void> {
    const heads = { bytes: encodeHeadsFile(this.host, state), bodies: bodiesOf(state) };
    if (isSame(this.#files.get(file), heads)) return;
    await this.#packs.write(heads.bodies);
    await replaceFile(join(this.path, file), heads.bytes);
    this.#files.set(file, heads);
    const live = [...this.#files.values()].flatMap(({ bodies }) => [...bodies]);
    await this.#packs.collectGarbage(new Set(live));
  }

  async #readHeads(file: HeadsFile, faults: string[]) {
    const path = join(this.path, file);
    try {
      const bytes = await readFile(path);
      const heads = unwrap(decodeHeadsFile(bytes));
      if (heads.host === this.host) return { bytes, heads };
      faults.push(`${path} is ignored: it belongs to workload "${heads.host}"`);
    } catch (thrown) {
      faults.push(`${path} is damaged: ${messageOf(thrown)}`);
    }
    return undefined;
  }
}

/** Equal heads still need their objects if a stand-in was replaced by the real body. */
function isSame(known: EncodedHeads | undefined, heads: EncodedHeads): boolean {
  return known?.bodies.size === heads.bodies.size && Buffer.compare(known.bytes, heads.bytes) === 0;
}

function bodiesOf({ guests }: GuestState): Set<BodyWithSets> {
  return new Set([...guests.values()].flatMap((guest) => (hasStandIn(guest) ? [] : guest.body)));
}

/** `bodies` caches the result for each digest, which is undefined if the body is damaged. */
function assembleState(
  { heads, networks }: StoredHeads,
  objects: ReadonlyMap<string, Uint8Array>,
  bodies: Map<string, BodyWithSets | undefined>,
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

/** Returns the fault for a guest that is restored with a stand-in. */
export function describeLostBody(workload: string, reason: string): string {
  return (
    `the stored policy of guest "${workload}" is damaged (${reason}); ` +
    "enforced guests with that policy are closed until a gateway sends it again"
  );
}

function assembleBody(
  digest: string,
  objects: ReadonlyMap<string, Uint8Array>,
): Result<BodyWithSets> {
  const manifest = objects.get(digest);
  if (manifest === undefined) return failure(`body ${digest} is missing`);
  return catchRendered(() => {
    const body = createBodyWithSets(assemble(manifest, (set) => objects.get(set), 0n));
    return body.digest === digest
      ? success(body)
      : failure(`body ${digest} does not match its digest`);
  });
}
