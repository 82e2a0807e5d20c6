import { isDeepStrictEqual } from "node:util";
import type { Configuration } from "@ringwall/policy";
import { Presence, type WorkloadRecord } from "@ringwall/wire";
import { renderByDefinition } from "../../../support/oracle/render.ts";
import { describeOpenness, opennessOfBody } from "./openness.ts";
import { specOf } from "./registry-oracle.ts";
import { Violation } from "./violation.ts";

type Records = ReadonlyMap<string, WorkloadRecord>;

/**
 * Checks invariant I12 for one write to REGISTRY: if it marks a workload expired, as a revocation also
 * does, every workload's rules allow afterwards only what they allowed before. I6 and I2 then tie
 * the rules to what each host's kernel passes.
 */
export function checkExpiry(configuration: Configuration, before: Records, after: Records): void {
  const isExpired = (record: WorkloadRecord | undefined) => record?.presence === Presence.EXPIRED;
  const expired = [...before].find(
    ([id, record]) => !isExpired(record) && isExpired(after.get(id)),
  );
  if (expired === undefined || isReadmitted(expired[1], after.get(expired[0]))) return;
  const render = (records: Records) =>
    renderByDefinition(
      configuration,
      Array.from(records.values(), (record) => ({ ...specOf(record), enforced: true })),
    ).heads;
  const former = render(before);
  for (const [id, head] of render(after)) {
    const old = former.get(id);
    if (head.kind !== "body" || old?.kind !== "body") continue;
    const opened = opennessOfBody(head) & ~opennessOfBody(old);
    if (opened !== 0n) {
      throw new Violation(
        "I12",
        `${expired[0]} expired, and ${id} allows ${describeOpenness(opened)}`,
      );
    }
  }
}

/** A guest is as present as its host, so it can expire in the write that moves or relabels it. */
function isReadmitted(before: WorkloadRecord, after: WorkloadRecord | undefined): boolean {
  return before.host !== after?.host || !isDeepStrictEqual(before.labels, after.labels);
}
