import { readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { assemble, RenderedError } from "@ringwall/rendered";
import {
  createHeldBody,
  createStandIn,
  type GuestRecord,
  type GuestState,
  type HeldBody,
  hasStandIn,
} from "../guests/guest-record.ts";
import { replaceFile } from "./durable-file.ts";
import { decodeHeadsFile, encodeHeadsFile, type StoredHeads } from "./guest-heads-file.ts";
import { ObjectPacks, PACK_NAME } from "./object-packs.ts";

/** `heads.next` is written before an install, and `heads` after it. Each backs up the other. */
export type HeadsFile = "heads" | "heads.next";

/** The usable content of a directory. */
export interface DirectoryContent {
  readonly saved: GuestState | undefined;
  readonly prepared: GuestState | undefined;
  /** True if the directory has files, or can't be listed. */
  readonly wasUsed: boolean;
}

/** One directory with the heads of a host's guests and the objects that they refer to. */
export class GuestDirectory {
  readonly #host: string;
  readonly #path: string;
  #packs: ObjectPacks;
  /** What each file of heads holds. `bytes` is undefined if that is not known for certain. */
  readonly #files = new Map<HeadsFile, { bytes: Uint8Array | undefined; bodies: Set<HeldBody> }>();

  constructor(host: string, path: string) {
    this.#host = host;
    this.#path = path;
    this.#packs = new ObjectPacks(path);
  }

  /** Reads the directory. Damage is added to `faults`. */
  async load(faults: string[]): Promise<DirectoryContent> {
    let names: string[];
    try {
      names = await readdir(this.#path);
    } catch (thrown) {
      const isMissing = thrown instanceof Error && "code" in thrown && thrown.code === "ENOENT";
      if (!isMissing) faults.push(`${this.#path} can't be read: ${String(thrown)}`);
      return { saved: undefined, prepared: undefined, wasUsed: !isMissing };
    }
    const packs = names.filter((name) => PACK_NAME.test(name));
    const objects = await this.#packs.load(packs, faults);
    const bodies = new Map<string, HeldBody | undefined>();
    const read = async (file: HeadsFile) => {
      const found = names.includes(file) ? await this.#readHeads(file, faults) : undefined;
      if (found === undefined) return undefined;
      const state = assembleState(found.heads, objects, bodies, faults);
      this.#files.set(file, { bytes: found.bytes, bodies: bodiesOf(state) });
      return state;
    };
    const wasUsed = names.some((name) => !name.endsWith(".tmp"));
    return { saved: await read("heads"), prepared: await read("heads.next"), wasUsed };
  }

  /** Replaces files of heads in turn, after the objects that they need. Skips what is up to date. */
  async write(state: GuestState, files: readonly HeadsFile[]): Promise<void> {
    const bytes = encodeHeadsFile(this.#host, state);
    const bodies = bodiesOf(state);
    for (const file of files) {
      const old = this.#files.get(file);
      const isSame = old?.bytes !== undefined && Buffer.compare(old.bytes, bytes) === 0;
      // Equal heads still need their objects if a stand-in was replaced by the real body.
      if (isSame && old.bodies.size === bodies.size) continue;
      await this.#packs.write(bodies);
      // After a failure, the file may have either content.
      this.#files.set(file, {
        bytes: undefined,
        bodies: new Set([...(old?.bodies ?? []), ...bodies]),
      });
      await replaceFile(join(this.#path, file), bytes);
      this.#files.set(file, { bytes, bodies });
      const live = [...this.#files.values()].flatMap((known) => [...known.bodies]);
      await this.#packs.collectGarbage(new Set(live));
    }
  }

  async remove(): Promise<void> {
    this.#files.clear();
    this.#packs = new ObjectPacks(this.#path);
    await rm(this.#path, { recursive: true, force: true });
  }

  async #readHeads(file: HeadsFile, faults: string[]) {
    const path = join(this.#path, file);
    const bytes = await readFile(path).catch(String);
    const heads = typeof bytes === "string" ? bytes : decodeHeadsFile(bytes);
    if (typeof bytes === "string" || typeof heads === "string") {
      faults.push(`${path} is damaged: ${String(heads)}`);
      return undefined;
    }
    if (heads.host === this.#host) return { bytes, heads };
    faults.push(`${path} is ignored: it belongs to workload "${heads.host}"`);
    return undefined;
  }
}

function bodiesOf({ guests }: GuestState): Set<HeldBody> {
  return new Set([...guests.values()].flatMap((guest) => (hasStandIn(guest) ? [] : guest.body)));
}

/** `bodies` caches the result for each digest, which is undefined if the body is damaged. */
function assembleState(
  { heads, networks }: StoredHeads,
  objects: ReadonlyMap<string, Uint8Array>,
  bodies: Map<string, HeldBody | undefined>,
  faults: string[],
): GuestState {
  const guests = new Map<string, GuestRecord>();
  for (const { mode, ...head } of heads) {
    if (!bodies.has(head.digest)) {
      const found = assembleBody(head.digest, objects);
      bodies.set(head.digest, typeof found === "string" ? undefined : found);
      if (typeof found === "string") {
        faults.push(
          `the stored policy of guest "${head.workload}" is damaged (${found}); ` +
            "enforced guests with that policy are closed until a gateway sends it again",
        );
      }
    }
    const body = bodies.get(head.digest) ?? createStandIn(mode);
    guests.set(head.workload, { ...head, body, addresses: [], isDeparted: false });
  }
  return { guests, networks };
}

function assembleBody(digest: string, objects: ReadonlyMap<string, Uint8Array>): HeldBody | string {
  const manifest = objects.get(digest);
  if (manifest === undefined) return `body ${digest} is missing`;
  try {
    const body = createHeldBody(
      assemble(manifest, (set) => objects.get(set), 0n),
      manifest,
    );
    return body.digest === digest ? body : `body ${digest} does not match its digest`;
  } catch (thrown) {
    if (thrown instanceof RenderedError) return thrown.message;
    throw thrown;
  }
}
