import { isWorkloadId } from "@ringwall/wire";
import { type Names, PARTITIONS } from "../names.ts";
import { partitionOf } from "../partition.ts";

/** Key of a partition's owner record. It cannot collide with workload ids, which are lower case. */
export const OWNER_KEY = "OWNER";

/** A parsed REGISTRY subject. */
export type RegistryKey =
  | { readonly kind: "owner"; readonly partition: number }
  | { readonly kind: "workload"; readonly partition: number; readonly id: string };

/** Parses a REGISTRY subject. Returns undefined if it is not one that a registrar would write. */
export function parseRegistryKey(names: Names, subject: string): RegistryKey | undefined {
  const head = names.registryAll.slice(0, -1);
  if (!subject.startsWith(head)) return undefined;
  const [kind, number, key, ...rest] = subject.slice(head.length).split(".");
  if (kind !== "w" || number === undefined || key === undefined || rest.length > 0) {
    return undefined;
  }
  const partition = Number(number);
  if (!/^\d{1,3}$/.test(number) || partition >= PARTITIONS) return undefined;
  if (key === OWNER_KEY) return { kind: "owner", partition };
  return isWorkloadId(key) && partitionOf(key) === partition
    ? { kind: "workload", partition, id: key }
    : undefined;
}
