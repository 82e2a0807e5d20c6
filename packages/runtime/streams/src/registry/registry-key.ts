import { isWorkloadId } from "@ringwall/wire";
import { PARTITIONS, partitionOf } from "@ringwall/wire/node";
import type { Names } from "../names.ts";

/** Key of a partition's owner record. It cannot collide with workload ids, which are lower case. */
export const OWNER_KEY = "OWNER";

const PARTITION_KEY = /^w\.(\d{1,3})\.([^.]+)$/;

/** A parsed REGISTRY subject. */
export type RegistryKey =
  | { readonly kind: "snapshot" }
  | { readonly kind: "owner"; readonly partition: number }
  | { readonly kind: "workload"; readonly partition: number; readonly id: string };

/** Parses a REGISTRY subject. Returns undefined if it is not one that a registrar would write. */
export function parseRegistryKey(names: Names, subject: string): RegistryKey | undefined {
  const head = names.registryAll.slice(0, -1);
  if (!subject.startsWith(head)) return undefined;
  if (subject.startsWith("s.", head.length)) return { kind: "snapshot" };
  const match = PARTITION_KEY.exec(subject.slice(head.length));
  const partition = Number(match?.[1]);
  const key = match?.[2];
  if (key === undefined || partition >= PARTITIONS) return undefined;
  if (key === OWNER_KEY) return { kind: "owner", partition };
  return isWorkloadId(key) && partitionOf(key) === partition
    ? { kind: "workload", partition, id: key }
    : undefined;
}
