import { assemble, type Canonical, marshal, RenderedError, references } from "@ringwall/rendered";
import { GenerationalCache } from "@ringwall/streams";
import { EnforcementMode, type WorkloadPolicy } from "@ringwall/wire";
import type { ObjectCache } from "./object-cache.ts";

/** Size limit of the body cache, in estimated bytes. Shared sets count once per body. */
const CACHE_BYTES = 256 * 1024 * 1024;

/** Estimated bytes of memory per stored byte: a body is held decoded, and encoded as a snapshot. */
const MEMORY_PER_BYTE = 3;

/** A rendered policy without its version. All workloads with that policy share one object. */
export interface Body {
  readonly digest: string;
  /** The policy, with `version` set to 0. */
  readonly policy: Canonical<WorkloadPolicy>;
  /** The encoded BodyManifest. */
  readonly manifest: Uint8Array;
  readonly weight: number;
  /** The encoded policy without a version. Filled in when the first snapshot is sent. */
  snapshot: Uint8Array | undefined;
}

/** A body that is being assembled. Holds the parts loaded so far. */
interface Assembly {
  manifest: Uint8Array | undefined;
  readonly parts: Map<string, Uint8Array>;
  readonly missing: Set<string>;
}

/** A cache of bodies by digest. Assembles each body on demand from objects in CONTENT. */
export class BodyCache {
  readonly #objects: ObjectCache;
  readonly #changed: (digest: string) => void;
  readonly #cache: GenerationalCache<Body>;
  /** Enforcement mode by digest. STATUS shows a head's mode even if its body is not cached. */
  readonly #modes = new GenerationalCache<EnforcementMode>(Number.POSITIVE_INFINITY, () => 1);
  readonly #assemblies = new Map<string, Assembly>();
  readonly #waiting = new Map<string, Set<string>>();
  #corrupt = 0;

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
    return this.#cache.weight;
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
    const found = this.#cache.get(digest);
    if (found === undefined && !this.#assemblies.has(digest)) {
      const assembly = { manifest: undefined, parts: new Map(), missing: new Set<string>() };
      this.#assemblies.set(digest, assembly);
      this.#requirePart(digest, assembly, digest);
      this.#advance(digest, assembly);
      return this.#cache.get(digest);
    }
    return found;
  }

  /** Evicts bodies that were not used since the previous call. */
  rotate(): void {
    this.#cache.rotate();
  }

  /** Evicts modes that were not used since the previous call. */
  rotateModes(): void {
    this.#modes.rotate();
  }

  /**
   * Returns a body's enforcement mode, or UNSPECIFIED if neither the mode nor the body is cached.
   */
  modeOf(digest: string): EnforcementMode {
    const known = this.#modes.get(digest) ?? this.#cache.get(digest)?.policy.mode;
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

  /** Abandons assemblies that have a missing part and are not `needed`. */
  abandonUnneeded(needed: (digest: string) => boolean): void {
    for (const digest of [...this.#assemblies.keys()]) {
      if (this.isMissing(digest) && !needed(digest)) this.abandon(digest);
    }
  }

  /** Cancels a body's assembly, and the reads of parts that no other assembly needs. */
  abandon(digest: string): void {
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

  /**
   * Keeps a used body's parts in the object cache, because its successor will share most of them.
   */
  #keepParts(digest: string): void {
    const manifest = this.#objects.get(digest);
    for (const object of manifest === undefined ? [] : references(manifest)) {
      this.#objects.get(object);
    }
  }

  #requirePart(digest: string, assembly: Assembly, object: string): void {
    const bytes = this.#objects.get(object);
    if (bytes !== undefined) {
      assembly.parts.set(object, bytes);
      return;
    }
    assembly.missing.add(object);
    const waiting = this.#waiting.get(object) ?? new Set();
    waiting.add(digest);
    this.#waiting.set(object, waiting);
    this.#objects.load(object);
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
    const policy = assemble(manifest, (object) => assembly.parts.get(object), 0n);
    let weight = 1000;
    for (const part of assembly.parts.values()) weight += part.length * MEMORY_PER_BYTE;
    this.#cache.set(digest, { digest, policy, manifest, weight, snapshot: undefined });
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
