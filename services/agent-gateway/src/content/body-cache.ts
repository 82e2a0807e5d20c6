import { assemble, marshal, RenderedError, RulePool, references } from "@ringwall/rendered";
import { GenerationalCache } from "@ringwall/streams";
import { EnforcementMode } from "@ringwall/wire";
import { BODY_OVERHEAD_BYTES, type Body, MEMORY_PER_BYTE } from "./body.ts";
import type { ObjectCache } from "./object-cache.ts";
import { PinnedBodies } from "./pinned-bodies.ts";

/** Size limit of the body cache, in estimated bytes. Shared sets count once per body. */
const CACHE_BYTES = 256 * 1024 * 1024;

/** Size limit of the pinned bodies, in estimated bytes. Further held bodies are only cached. */
const PINNED_BYTES = 256 * 1024 * 1024;

/** A body that is being assembled. Holds the parts loaded so far. */
interface Assembly {
  manifest: Uint8Array | undefined;
  readonly parts: Map<string, Uint8Array>;
  readonly missing: Set<string>;
  isUrgent?: true;
}

/** A cache of bodies by digest. Assembles each body on demand from objects in CONTENT. */
export class BodyCache {
  readonly #objects: ObjectCache;
  readonly #changed: (digest: string) => void;
  readonly #cache: GenerationalCache<Body>;
  /** A body is either pinned or in `#cache`. */
  readonly #pinned = new PinnedBodies(PINNED_BYTES);
  /** Enforcement mode by digest. STATUS shows a head's mode even if its body is not cached. */
  readonly #modes = new GenerationalCache<EnforcementMode>(Number.POSITIVE_INFINITY, () => 1);
  readonly #rules = new RulePool();
  readonly #assemblies = new Map<string, Assembly>();
  readonly #waiting = new Map<string, Set<string>>();
  /** The bodies that were given up as bases since the last cleanup. */
  readonly #lost = new Set<string>();
  #corrupt = 0;
  #newModes = 0;

  /** `changed` is called when a body becomes ready, or when one of its parts is not found. */
  constructor(objects: ObjectCache, changed: (digest: string) => void) {
    this.#objects = objects;
    this.#changed = changed;
    this.#cache = new GenerationalCache(
      CACHE_BYTES,
      (body) => body.weight,
      (digest) => this.#keepParts(digest),
    );
  }

  /** Estimated memory used by the cached bodies. */
  get keptBytes(): number {
    return this.#cache.weight + this.#pinned.weight;
  }

  /** Number of modes that were added since `rotateModes`. */
  get newModes(): number {
    return this.#newModes;
  }

  /** Number of bodies that are being assembled. */
  get pending(): number {
    return this.#assemblies.size;
  }

  /** Number of assemblies since startup that failed on a corrupt object. */
  get corrupt(): number {
    return this.#corrupt;
  }

  /**
   * Returns the body if it is in memory. Otherwise starts assembling it; `changed` is called later.
   */
  get(digest: string): Body | undefined {
    const found = this.#find(digest);
    if (found === undefined && !this.#assemblies.has(digest)) {
      const assembly = { manifest: undefined, parts: new Map(), missing: new Set<string>() };
      this.#assemblies.set(digest, assembly);
      this.#requirePart(digest, assembly, digest);
      this.#advance(digest, assembly);
      return this.#find(digest);
    }
    return found;
  }

  /** Reads the parts of a body that is being assembled before those of others. */
  hurry(digest: string): void {
    const assembly = this.#assemblies.get(digest);
    if (assembly === undefined || assembly.isUrgent) return;
    assembly.isUrgent = true;
    for (const object of assembly.missing) this.#objects.load(object, true);
  }

  /** Keeps a body and its parts in memory, used or not, until each call is undone by `unpin`. */
  pin(digest: string): void {
    this.#pinned.addGuest(digest);
    const body = this.#cache.get(digest);
    if (body !== undefined && this.#pinned.offer(body)) this.#cache.delete(digest);
  }

  /** Returns a body to the cache, where the claims of a host that reconnects still find it. */
  unpin(digest: string): void {
    const body = this.#pinned.removeGuest(digest);
    if (body !== undefined) this.#cache.set(digest, body);
  }

  /** Evicts bodies that were not used since the previous call. */
  rotate(): void {
    this.#cache.rotate();
  }

  /** Evicts modes that were not used since the previous call. */
  rotateModes(): void {
    this.#modes.rotate();
    this.#newModes = 0;
  }

  /**
   * Returns a body's enforcement mode, or UNSPECIFIED if neither the mode nor the body is cached.
   */
  modeOf(digest: string): EnforcementMode {
    const known = this.#modes.get(digest) ?? this.#find(digest)?.policy.mode;
    return known ?? EnforcementMode.UNSPECIFIED;
  }

  /** Returns the body's encoded policy, without a version. Encodes it only once. */
  snapshot(body: Body): Uint8Array {
    body.snapshot ??= marshal(body.policy);
    return body.snapshot;
  }

  /** Resumes the assemblies that were waiting for an object that has just been loaded. */
  onObjectLoaded(object: string): void {
    const waiting = this.#waiting.get(object);
    this.#waiting.delete(object);
    for (const digest of waiting ?? []) {
      const assembly = this.#assemblies.get(digest);
      if (assembly?.missing.has(object) === true) {
        assembly.missing.delete(object);
        this.#requirePart(digest, assembly, object);
        this.#advance(digest, assembly);
      }
    }
  }

  /** Calls `changed` for every body that needs an object that was not found. */
  onObjectMissing(object: string): void {
    for (const digest of this.#waiting.get(object) ?? []) this.#changed(digest);
  }

  /** True if the body is being assembled, and no read of its parts has failed. */
  isLoading(digest: string): boolean {
    return this.#assemblies.has(digest) && !this.isMissing(digest);
  }

  /** True if a read of one of the body's parts has failed. */
  isMissing(digest: string): boolean {
    const assembly = this.#assemblies.get(digest);
    return assembly !== undefined && this.#objects.areMissing(assembly.missing);
  }

  /** True if the body was recently given up as a base, so that another read would be in vain. */
  isLost(digest: string): boolean {
    return this.#lost.has(digest);
  }

  /** Gives up on a missing body as the base of deltas. Its assembly goes on if it `isNeeded`. */
  markLost(digest: string, isNeeded: boolean): void {
    this.#lost.add(digest);
    if (!isNeeded) this.#abandon(digest);
  }

  /** Abandons assemblies that have a missing part and are not `needed`. */
  abandonUnneeded(needed: (digest: string) => boolean): void {
    this.#lost.clear();
    for (const digest of [...this.#assemblies.keys()]) {
      if (this.isMissing(digest) && !needed(digest)) this.#abandon(digest);
    }
  }

  /** Cancels a body's assembly, and the reads of parts that no other assembly needs. */
  #abandon(digest: string): void {
    const assembly = this.#assemblies.get(digest);
    this.#assemblies.delete(digest);
    for (const object of assembly?.missing ?? []) {
      const waiting = this.#waiting.get(object);
      waiting?.delete(digest);
      if (waiting?.size === 0) {
        this.#waiting.delete(object);
        this.#objects.abandon(object);
      }
    }
  }

  #find(digest: string): Body | undefined {
    return this.#pinned.body(digest) ?? this.#cache.get(digest);
  }

  /**
   * Keeps a used body's parts in the object cache, because its successor will share most of them.
   */
  #keepParts(digest: string): void {
    for (const object of this.#cache.get(digest)?.parts.keys() ?? []) this.#objects.get(object);
  }

  #requirePart(digest: string, assembly: Assembly, object: string): void {
    const bytes = this.#pinned.part(object) ?? this.#objects.get(object);
    if (bytes !== undefined) {
      assembly.parts.set(object, bytes);
      return;
    }
    assembly.missing.add(object);
    const waiting = this.#waiting.get(object) ?? new Set();
    waiting.add(digest);
    this.#waiting.set(object, waiting);
    this.#objects.load(object, assembly.isUrgent);
  }

  #advance(digest: string, assembly: Assembly): void {
    if (assembly.missing.size > 0) return;
    try {
      if (assembly.manifest === undefined) {
        assembly.manifest = assembly.parts.get(digest) ?? new Uint8Array();
        for (const object of references(assembly.manifest))
          this.#requirePart(digest, assembly, object);
      }
      if (assembly.missing.size === 0) this.#finish(digest, assembly, assembly.manifest);
    } catch (thrown) {
      if (!(thrown instanceof RenderedError)) throw thrown;
      this.#restart(digest, assembly);
    }
  }

  #finish(digest: string, assembly: Assembly, manifest: Uint8Array): void {
    const policy = assemble(manifest, (object) => assembly.parts.get(object), 0n, this.#rules);
    let weight = BODY_OVERHEAD_BYTES;
    for (const part of assembly.parts.values()) weight += part.length * MEMORY_PER_BYTE;
    const body = { digest, policy, manifest, parts: assembly.parts, weight, snapshot: undefined };
    if (!this.#pinned.offer(body)) this.#cache.set(digest, body);
    this.#lost.delete(digest);
    this.#newModes += 1;
    this.#modes.set(digest, policy.mode);
    this.#assemblies.delete(digest);
    this.#changed(digest);
  }

  /** Handles a part that does not match its digest by re-reading all parts from the stream. */
  #restart(digest: string, assembly: Assembly): void {
    this.#corrupt += 1;
    const objects = [...assembly.parts.keys()];
    assembly.manifest = undefined;
    assembly.parts.clear();
    for (const object of objects) this.#objects.invalidate(object);
    this.#requirePart(digest, assembly, digest);
  }
}
