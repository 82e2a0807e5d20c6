import { ALL_PARTITIONS } from "./names.ts";

/** Encodes partitions as the bit mask of a batch's `changed_partitions`. */
export function toPartitionMask(partitions: Iterable<number>): bigint {
  let mask = 0n;
  for (const partition of partitions) mask |= 1n << BigInt(partition);
  return mask;
}

/** Returns the partitions of a bit mask, in ascending order. */
export function fromPartitionMask(mask: bigint): number[] {
  return ALL_PARTITIONS.filter((partition) => ((mask >> BigInt(partition)) & 1n) === 1n);
}

/** Returns the number of partitions in a bit mask. */
export function countPartitions(mask: bigint): number {
  return mask.toString(2).replaceAll("0", "").length;
}
