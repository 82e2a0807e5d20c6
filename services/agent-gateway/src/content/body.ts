import type { Canonical } from "@ringwall/rendered";
import type { WorkloadPolicy } from "@ringwall/wire";

/** Estimated memory of a body apart from its parts. */
export const BODY_OVERHEAD_BYTES = 1000;

/** Estimated bytes of memory per stored byte: a body is held decoded, and encoded as a snapshot. */
export const MEMORY_PER_BYTE = 3;

/** A rendered policy without its version. All workloads with that policy share one object. */
export interface Body {
  readonly digest: string;
  /** The policy, with `version` set to 0. */
  readonly policy: Canonical<WorkloadPolicy>;
  /** The encoded BodyManifest. */
  readonly manifest: Uint8Array;
  /** The encoded manifest and sets, by digest. */
  readonly parts: ReadonlyMap<string, Uint8Array>;
  readonly weight: number;
  /** The encoded policy without a version. Filled in when the first snapshot is sent. */
  snapshot: Uint8Array | undefined;
}
