import { hash } from "node:crypto";
import { readFile, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { BinaryReader, BinaryWriter } from "@bufbuild/protobuf/wire";
import { failure, messageOf, type Result, success } from "@ringwall/basics";
import { frame, prepareFile, unframe } from "@ringwall/files";
import type { BodyWithSets } from "@ringwall/guest-tables";
import { content } from "@ringwall/rendered";
import { fromHex, toHex } from "@ringwall/wire";

const PACK_MAGIC = "RWGPACK1";

/** A pack is closed at this size, which keeps it below the limit of a frame. */
const PACK_BYTES = 16 * 1024 * 1024;

/** Matches the names of packs, and of those that a killed process left unfinished. */
export const PACK_NAME = /^[0-9a-f]{32}\.pack(\.tmp)?$/;

/**
 * Stores manifests and sets by digest. The new objects of one update share an immutable file, a
 * pack, so that they cost one sync however many there are. Its frame holds each object's digest and
 * bytes, each after its length as a varint.
 */
export class ObjectPacks {
  readonly #directory: string;
  /** The total size of the objects in each pack, by file name. */
  readonly #packs = new Map<string, number>();
  /** The newest copy of each object, by hex digest. */
  readonly #index = new Map<string, { readonly pack: string; readonly size: number }>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Reads the packs with these names and returns their objects. Damage is added to `faults`. */
  async load(names: readonly string[], faults: string[]): Promise<Map<string, Uint8Array>> {
    const objects = new Map<string, Uint8Array>();
    this.#packs.clear();
    this.#index.clear();
    for (const name of names) {
      this.#packs.set(name, 0);
      if (name.endsWith(".tmp")) continue;
      const path = join(this.#directory, name);
      const pack = await readFile(path)
        .then(decodePack)
        .catch((thrown: unknown) => failure(messageOf(thrown)));
      if (!pack.ok) {
        faults.push(`${path} is damaged: ${pack.reason}`);
        continue;
      }
      this.#register(name, pack.value);
      for (const [digest, bytes] of pack.value) objects.set(digest, bytes);
    }
    return objects;
  }

  /**
   * Writes and syncs the objects of these bodies that are not stored yet. Objects in a pack that is
   * mostly garbage are written again, so that the pack can be deleted.
   */
  async write(bodies: ReadonlySet<BodyWithSets>): Promise<void> {
    const liveBytes = new Map<string, number>();
    for (const digest of digestsOf(bodies)) {
      const { pack = "", size = 0 } = this.#index.get(digest) ?? {};
      liveBytes.set(pack, (liveBytes.get(pack) ?? 0) + size);
    }
    const isKept = (digest: string) => {
      const pack = this.#index.get(digest)?.pack;
      return pack !== undefined && 2 * (liveBytes.get(pack) ?? 0) >= (this.#packs.get(pack) ?? 0);
    };
    const encoded = new Set<string>();
    const isStored = (digest: string) => encoded.has(digest) || isKept(digest);
    const packs = [new Map<string, Uint8Array>()];
    let size = 0;
    for (const { digest: manifest, sets, policy } of bodies) {
      if (isKept(manifest) && [...sets.keys()].every(isKept)) continue;
      for (const [digest, bytes] of content(policy, isStored).objects) {
        if (size >= PACK_BYTES) {
          packs.push(new Map());
          size = 0;
        }
        packs.at(-1)?.set(digest, bytes);
        encoded.add(digest);
        size += bytes.length;
      }
    }
    for (const pack of packs) if (pack.size > 0) await this.#writePack(pack);
  }

  /** Deletes the packs that hold nothing of these bodies. One that can't be deleted is tried again. */
  async collectGarbage(bodies: ReadonlySet<BodyWithSets>): Promise<void> {
    const live = digestsOf(bodies);
    const garbage = new Set(this.#packs.keys());
    for (const [digest, { pack }] of this.#index) {
      if (live.has(digest)) garbage.delete(pack);
      else this.#index.delete(digest);
    }
    for (const name of garbage) {
      await rm(join(this.#directory, name), { force: true }).then(
        () => this.#packs.delete(name),
        () => undefined,
      );
    }
  }

  async #writePack(objects: ReadonlyMap<string, Uint8Array>): Promise<void> {
    const writer = new BinaryWriter();
    for (const [digest, bytes] of objects) writer.bytes(fromHex(digest)).bytes(bytes);
    const name = `${hash("sha256", [...objects.keys()].join(), "hex").slice(0, 32)}.pack`;
    const path = join(this.#directory, name);
    await prepareFile(path, frame(PACK_MAGIC, writer.finish()));
    await rename(`${path}.tmp`, path);
    this.#register(name, objects);
  }

  #register(pack: string, objects: ReadonlyMap<string, Uint8Array>): void {
    let total = 0;
    for (const [digest, { length: size }] of objects) {
      this.#index.set(digest, { pack, size });
      total += size;
    }
    this.#packs.set(pack, total);
  }
}

function digestsOf(bodies: ReadonlySet<BodyWithSets>): Set<string> {
  const digests = new Set<string>();
  for (const body of bodies) {
    digests.add(body.digest);
    for (const digest of body.sets.keys()) digests.add(digest);
  }
  return digests;
}

/** Returns a pack's objects, or the reason why it is invalid. Throws if its payload is malformed. */
function decodePack(bytes: Uint8Array): Result<Map<string, Uint8Array>> {
  const framed = unframe(PACK_MAGIC, bytes);
  if (!framed.ok) return framed;
  const objects = new Map<string, Uint8Array>();
  const reader = new BinaryReader(framed.value);
  // Copied, so that a body that is still in use does not keep the whole pack in memory.
  while (reader.pos < reader.len)
    objects.set(toHex(reader.bytes()), new Uint8Array(reader.bytes()));
  return success(objects);
}
