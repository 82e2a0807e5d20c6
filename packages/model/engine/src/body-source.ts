import type { Configuration, ModeName, WorkloadSpec } from "@ringwall/policy";
import type { Refusal } from "./bodies/refusal.ts";

/** A change to the inputs that policy bodies are rendered from. Applying it is idempotent. */
export type SourceChange =
  /**
   * Replaces the whole configuration, which must already have passed admission. Units that are the
   * same objects as before are skipped.
   */
  | { readonly kind: "configuration"; readonly configuration: Configuration }
  /** Adds or replaces a workload. */
  | { readonly kind: "workload"; readonly workload: WorkloadSpec }
  /** Removes a workload. An unknown id is ignored. */
  | { readonly kind: "removal"; readonly id: string };

/** A workload's current render result: a policy body, or the reason why it cannot have one. */
export type Head = (
  | {
      readonly kind: "body";
      /** Digest of its BodyManifest, 64 hex digits. */
      readonly digest: string;
      /** Set if the body is complete only with `Engine.wideSets`. */
      readonly namesWideSets?: true;
    }
  | {
      readonly kind: "refused";
      /** Names the exceeded limit, with the actual and the allowed value, or the missing input. */
      readonly reason: string;
      /** Absent if an input is missing. */
      readonly exceeded?: Refusal;
      /**
       * Set if some of the workload's rulesets are unavailable, so that its body is unknown. Such a
       * head is reported again whenever its `QuarantinePart` changes.
       */
      readonly isHeld?: true;
    }
) & {
  readonly mode: ModeName;
};

/** A content-addressed part of a stored policy body: its manifest, or a set that bodies share. */
export interface ContentObject {
  /** 64 hex digits. */
  readonly digest: string;
  /** Encodes the object from live engine state. Valid only until the next slice of work. */
  readonly encode: () => Uint8Array;
}

/** The part of a workload's body that concerns quarantines. It is known even if the body is refused. */
export interface QuarantinePart {
  /**
   * The content objects, manifest first, of a body with the workload's mode, its quarantines' rules,
   * and the guardrails that resemble a forensics rule.
   */
  readonly objects: readonly ContentObject[];
  /** The rendered ids of the quarantines' rules. */
  readonly ruleIds: readonly string[];
}

/** A group of workloads whose head changed to the same new value. */
export interface BodyStep {
  readonly to: Head;
  readonly workloads: readonly string[];
}

/** The widest effect of a flush's changes to the members of existing sets. */
export interface ChangeWidth {
  /** Encoded size of the largest changed set. */
  readonly bytes: number;
  /** The highest number of workloads that use one changed peer set or list of routes. */
  readonly workloads: number;
}

/** The net difference between two flushes. Changes that cancel out are omitted. */
export interface BodyChanges {
  /** One step per distinct head. The list of wide sets counts as the workload `WIDE_SETS_ID`. */
  readonly steps: readonly BodyStep[];
  readonly removed: readonly string[];
  /** Stored rows and endpoints that were left out of routes. */
  readonly skippedRows: number;
}
