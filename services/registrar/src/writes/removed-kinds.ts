import { RemovedKind, type WorkloadRecord } from "@ringwall/wire";
import { isPod } from "../guests/guest-rules.ts";

const NUMBERED = /-\d{1,4}$/;

/** The alphabet of generated names, from pkg/util/rand/rand.go in k8s.io/apimachinery. */
export const RANDOM: string = "[bcdfghjklmnpqrstvwxz2456789]";
/** Matches a name that ends in the random suffix of `metadata.generateName`. */
export const GENERATED: RegExp = new RegExp(`-${RANDOM}{5}$`);

export function removedKind(record: WorkloadRecord): RemovedKind {
  if (record.container !== undefined) return RemovedKind.NUMBERED_POD;
  return isPod(record) ? podKind(podName(record)) : RemovedKind.HOST;
}

export function hasGeneratedName(record: WorkloadRecord): boolean {
  return isPod(record) && GENERATED.test(podName(record));
}

export function podKind(name: string): RemovedKind {
  return NUMBERED.test(name) ? RemovedKind.NUMBERED_POD : RemovedKind.POD;
}

/** A long id is truncated, so only the attribute has the end of the name. */
function podName({ id, attributes }: WorkloadRecord): string {
  return attributes.pod ?? id;
}
