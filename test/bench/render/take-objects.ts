import type { BodyChanges, Engine } from "@ringwall/engine";

/** Totals of one flush: affected workloads, new bodies and encoded bytes. */
export interface Taken {
  readonly workloads: number;
  readonly bodies: number;
  readonly bytes: number;
}

/**
 * Encodes the objects of new bodies that are not yet in `stored`, as a renderer does after a flush.
 */
export function takeObjects(engine: Engine, { steps }: BodyChanges, stored: Set<string>): Taken {
  let workloads = 0;
  let bytes = 0;
  for (const step of steps) {
    workloads += step.workloads.length;
    for (const { digest, encode } of step.to.kind === "body"
      ? engine.objectsOf(step.to.digest)
      : []) {
      if (!stored.has(digest)) {
        stored.add(digest);
        bytes += encode().length;
      }
    }
  }
  return { workloads, bodies: steps.length, bytes };
}
