import { hash } from "node:crypto";

/** Number of partitions. It is part of the storage format and cannot be configured. */
export const PARTITIONS = 64;

/** The partition of a workload: first 4 bytes of SHA-256 of its id, big-endian, modulo 64. */
export function partitionOf(workload: string): number {
  // 64 divides 256, so only the fourth byte matters. The one-shot hash to a string is fastest.
  return hash("sha256", workload, "binary").charCodeAt(3) % PARTITIONS;
}
