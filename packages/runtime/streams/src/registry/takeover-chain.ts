import type { PartitionOwner } from "@ringwall/wire";

/** Maximum takeovers in a partition's chain. The oldest are dropped. */
export const TAKEOVER_CHAIN_MAX = 64;

/** One takeover of a partition. */
export interface ChainLink {
  readonly revision: number;
  readonly id: number;
}

/** The fields of an OWNER value that hold the partition's chain of takeovers. */
export type StoredChain = Pick<PartitionOwner, "takeoverIds" | "takeoverRevisions">;

/** Returns the chain in the OWNER record at `revision`, oldest first. A stored record may have none. */
export function readChain(stored: StoredChain, revision: number): ChainLink[] {
  const { takeoverIds, takeoverRevisions } = stored;
  return takeoverIds.map((id, at) => ({ id, revision: Number(takeoverRevisions[at] ?? revision) }));
}

/** Returns the chain for the next OWNER record. With `takeoverId`, that record is a takeover. */
export function writeChain(chain: readonly ChainLink[], takeoverId?: number): StoredChain {
  const added = takeoverId === undefined ? [] : [takeoverId];
  const kept = chain.slice(added.length - TAKEOVER_CHAIN_MAX);
  return {
    takeoverIds: [...kept.map(({ id }) => id), ...added],
    takeoverRevisions: kept.map(({ revision }) => BigInt(revision)),
  };
}
