import type { SourcePatch } from "../patch-sources.ts";

/** A deliberate bug for mutation testing, injected by patching sources at load time. */
export interface Mutation {
  readonly name: string;
  /** Description of the bug. */
  readonly description: string;
  /** The seed at which the search for the bug starts; default 1. */
  readonly firstSeed?: number;
  readonly patches: readonly SourcePatch[];
}
