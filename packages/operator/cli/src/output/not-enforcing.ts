import { fileBackendText, type NotEnforcing, type WorkloadView } from "@ringwall/client";
import { NOT_ENFORCING_FIX, NOT_ENFORCING_REASONS } from "@ringwall/problems";
import { foldLine } from "./fold-line.ts";
import type { Out } from "./out.ts";
import type { Paint } from "./paint.ts";
import { paintMode } from "./states.ts";

/** Returns a warning for real hosts that filter no packets, and a plain line for the example's. */
export function notEnforcingLines(workloads: readonly NotEnforcing[], paint: Paint): string[] {
  const title = "not enforcing: ";
  const hosts = fileBackendText(workloads);
  const hasExample = workloads.some(({ cause }) => cause === "example");
  return [
    ...(hosts === undefined ? [] : [title + paint.red(`${hosts}; ${NOT_ENFORCING_FIX}`)]),
    ...(hasExample ? [title + NOT_ENFORCING_REASONS.example] : []),
  ];
}

/** Like `notEnforcingLines`, for a table of workloads. */
export function notEnforcingSummary(
  { paint, columns }: Out,
  views: readonly WorkloadView[],
): string[] {
  const workloads = views.flatMap(({ id, notEnforcing: cause }) => (cause ? { id, cause } : []));
  return notEnforcingLines(workloads, paint).flatMap((line) => foldLine(line, columns, 2));
}

/** Colours a workload's mode, in red for a real host that filters no packets. */
export function modeCell({ mode, notEnforcing }: WorkloadView, paint: Paint): string {
  return notEnforcing === "file-backend" ? paint.red(mode) : paintMode(mode, paint);
}
