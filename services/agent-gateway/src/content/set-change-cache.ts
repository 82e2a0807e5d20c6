import { toBinary } from "@bufbuild/protobuf";
import { describeSet, type SetToSend } from "@ringwall/rendered";
import { GenerationalCache } from "@ringwall/streams";
import { SetChangeSchema } from "@ringwall/wire";

/** Size limit of the cache, in bytes. */
const CACHE_BYTES = 64 * 1024 * 1024;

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

  /** Encodes the change of a set, without its name. */
  encode({ set, base }: SetToSend): Uint8Array {
    const key = `${base?.digest ?? ""}>${set.digest}`;
    const known = this.#cache.get(key);
    if (known !== undefined) return known;
    const bytes = toBinary(SetChangeSchema, describeSet({ name: "", set, base }));
    this.#cache.set(key, bytes);
    return bytes;
  }
}
