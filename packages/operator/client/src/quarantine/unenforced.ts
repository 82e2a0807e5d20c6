import {
  hasStandardRulesets,
  QUARANTINE_LABEL,
  quarantineKey,
  type StoredQuarantine,
} from "@ringwall/policy";
import { EnforcementMode, type WorkloadStatus } from "@ringwall/wire";
import type { FleetSnapshot } from "../fleet/fleet.ts";

/** A quarantined workload whose own policy does not isolate it. */
export interface UnenforcedQuarantine {
  readonly workload: string;
  readonly reason: string;
  /** The command to run next. */
  readonly command: string;
}

const WEAKER_MODES: readonly EnforcementMode[] = [
  EnforcementMode.VISIBILITY,
  EnforcementMode.SIMULATION,
];

/** Finds the quarantines that their own workloads do not enforce. */
export function findUnenforced(
  { workloads }: Pick<FleetSnapshot, "workloads">,
  statuses: readonly WorkloadStatus[],
  quarantines: readonly StoredQuarantine[],
): UnenforcedQuarantine[] {
  // Without its label, a quarantine is listed under its key.
  const byKey = new Map(workloads.map((each) => [quarantineKey(each.workload.id), each]));
  const weaker = new Set(
    statuses.filter(({ mode }) => WEAKER_MODES.includes(mode)).map(({ workload }) => workload),
  );
  return quarantines.flatMap((quarantine) => {
    const key = quarantineKey(quarantine.workload);
    const found = byKey.get(key);
    const workload = found?.workload.id ?? quarantine.workload;
    const allowed = quarantine.allowedPrefixes.map((prefix) => ` --allow ${prefix}`).join("");
    const because = (reason: string, command = `ringwall quarantine ${workload}${allowed}`) => [
      { workload, reason, command },
    ];
    if (found === undefined)
      return because(
        "it is not in the registry, so only its peers' rules are certain",
        "ringwall status",
      );
    if (found.mode !== "enforced") return because(`it is in ${found.mode} mode`);
    if (found.labels[QUARANTINE_LABEL] !== key)
      return because(`it lacks the label ${QUARANTINE_LABEL}`);
    if (!hasStandardRulesets(quarantine)) return because("its rulesets were changed");
    if (weaker.has(workload)) return because("it has no enforced policy yet", "ringwall status");
    return [];
  });
}
