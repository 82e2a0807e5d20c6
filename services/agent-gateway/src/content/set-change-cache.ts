import { create, toBinary } from "@bufbuild/protobuf";
import type { ContentSet } from "@ringwall/rendered";
import { setDifference } from "@ringwall/rendered";
import { GenerationalCache } from "@ringwall/streams";
import { fromHex, SetChangeSchema, SetKind } from "@ringwall/wire";

/** Size limit of the cache, in bytes. */
const CACHE_BYTES = 64 * 1024 * 1024;

const KINDS = { peers: SetKind.PEERS, endpoints: SetKind.ENDPOINTS } as const;

/** A cache of encoded SetChange messages. Each is computed once for all hosts that need it. */
export class SetChangeCache {
  readonly #cache = new GenerationalCache<Uint8Array>(CACHE_BYTES, (bytes) => bytes.length + 300);

  /** Estimated memory used by the cached messages. */
  get keptBytes(): number {
    return this.#cache.weight;
  }

  /** Evicts the messages that were not used since the previous call. */
  rotate(): void {
    this.#cache.rotate();
  }

  /** Encodes a set as a step from `base`, or whole if there is no base or that is shorter. */
  encode(base: ContentSet | undefined, set: ContentSet): Uint8Array {
    const key = `${base?.digest ?? ""}>${set.digest}`;
    const known = this.#cache.get(key);
    if (known !== undefined) return known;
    const step = base && setDifference(base.members, set.members, set.kind);
    const isShorter = step && step.added.length + step.removed.length < set.members.length;
    const members = base && isShorter ? { from: fromHex(base.digest), ...step } : undefined;
    const change = create(SetChangeSchema, {
      kind: KINDS[set.kind],
      to: fromHex(set.digest),
      ...(members ?? { added: set.members }),
    });
    const bytes = toBinary(SetChangeSchema, change);
    this.#cache.set(key, bytes);
    return bytes;
  }
}
