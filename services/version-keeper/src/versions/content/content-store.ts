import { parallel, pause, type Task } from "@ringwall/actor";
import {
  assemble,
  bodyDigest,
  type Canonical,
  listedSets,
  RenderedError,
  references,
  wideSetNames,
  withWideSets,
} from "@ringwall/rendered";
import { GenerationalCache, readObject, requestContent } from "@ringwall/streams";
import type { WorkloadPolicy } from "@ringwall/wire";
import type { KeeperContext } from "../../context.ts";

/** Size of the object cache. */
const CACHE_BYTES = 64 * 1024 * 1024;

/** Estimated cache overhead per object. It matters because most objects are small. */
const OBJECT_BYTES = 500;

/** Maximum concurrent object reads. */
const READ_CONCURRENCY = 32;

/** Delays between retries after requesting a missing object. */
const WANT_WAITS_MS = [100, 400, 1_500] as const;

/** A policy, or the digests of its missing objects. */
export type PolicyReadResult =
  | { readonly ok: true; readonly policy: Canonical<WorkloadPolicy> }
  | { readonly ok: false; readonly missing: readonly string[] };

/** Reads policy bodies from CONTENT. Digests are hex strings. */
export class ContentStore {
  readonly #context: KeeperContext;
  readonly #cache = new GenerationalCache<Uint8Array>(
    CACHE_BYTES,
    ({ length }) => length + OBJECT_BYTES,
  );

  constructor(context: KeeperContext) {
    this.#context = context;
  }

  /**
   * Assembles a policy from its stored objects. With `want`, requests any missing objects and waits
   * up to 2 s for them. Content that does not match its digest counts as missing. Throws
   * EffectFailed if NATS does not respond.
   */
  *policy(digest: string, version: number, want: boolean): Task<PolicyReadResult> {
    let reading = yield* this.#read(digest, version);
    for (const waitMs of want ? WANT_WAITS_MS : []) {
      if (reading.ok) break;
      this.requestMissing(reading.missing);
      yield* pause(waitMs);
      reading = yield* this.#read(digest, version);
    }
    return reading;
  }

  /** Like `policy`, and adds the members of the wide sets that it names, from the list `wideSets`. */
  *wholePolicy(
    digest: string,
    wideSets: string,
    version: number,
    want: boolean,
  ): Task<PolicyReadResult> {
    const own = yield* this.policy(digest, version, want);
    const names = own.ok ? wideSetNames(own.policy) : [];
    if (!own.ok || names.length === 0) return own;
    if (wideSets === "") return { ok: false, missing: names };
    const list = yield* this.policy(wideSets, 0, want);
    if (!list.ok) return list;
    const sets = listedSets(list.policy);
    const missing = names.filter((name) => !sets.has(name));
    if (missing.length > 0) return { ok: false, missing };
    return { ok: true, policy: withWideSets(own.policy, (name) => sets.get(name)?.members) };
  }

  /**
   * Returns the digests of the sets that a body references, or undefined if the body is missing or
   * damaged.
   */
  *setsOf(digest: string): Task<readonly string[] | undefined> {
    const manifest = yield* this.#object(digest);
    return manifest === undefined ? undefined : this.setsIn(digest, manifest);
  }

  /** Returns the digests of the sets that a manifest references, or undefined if it is damaged. */
  setsIn(digest: string, manifest: Uint8Array): readonly string[] | undefined {
    try {
      return references(manifest);
    } catch (error) {
      if (!(error instanceof RenderedError)) throw error;
      this.#invalidate([digest]);
      return undefined;
    }
  }

  *#read(digest: string, version: number): Task<PolicyReadResult> {
    const manifest = yield* this.#object(digest);
    const sets = manifest && this.setsIn(digest, manifest);
    if (manifest === undefined || sets === undefined) return { ok: false, missing: [digest] };
    const objects = new Map<string, Uint8Array>();
    const missing: string[] = [];
    const read = yield* parallel(this.#context.tasks, sets, READ_CONCURRENCY, (set) =>
      this.#object(set),
    );
    for (const [index, set] of sets.entries()) {
      const bytes = read[index];
      if (bytes === undefined) {
        missing.push(set);
      } else {
        objects.set(set, bytes);
      }
    }
    if (missing.length > 0) return { ok: false, missing };
    try {
      const policy = assemble(manifest, (set) => objects.get(set), BigInt(version));
      if (bodyDigest(policy) === digest) return { ok: true, policy };
    } catch (error) {
      if (!(error instanceof RenderedError)) throw error;
    }
    return { ok: false, missing: this.#invalidate([digest, ...objects.keys()]) };
  }

  /** Evicts objects, at least one of which is damaged, so that they are read again. */
  #invalidate(digests: readonly string[]): readonly string[] {
    this.#context.outbox.count("ringwall_content_damaged_total");
    for (const digest of digests) this.#cache.delete(digest);
    return digests;
  }

  /**
   * Returns an object's bytes. A cached object is always the same array, so sets are decoded only
   * once.
   */
  *#object(digest: string): Task<Uint8Array | undefined> {
    const cached = this.#cache.get(digest);
    if (cached !== undefined) return cached;
    const { names } = this.#context;
    const bytes = yield* readObject("CONTENT", (index) => names.content(digest, index));
    if (bytes !== undefined) this.#cache.set(digest, bytes);
    return bytes;
  }

  /** Asks the renderers to store these objects again. */
  requestMissing(digests: readonly string[]): void {
    const sent = requestContent(this.#context, digests);
    if (sent > 0) this.#context.outbox.count("ringwall_content_wanted_total", undefined, sent);
  }
}
