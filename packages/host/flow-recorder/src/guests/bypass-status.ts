import { type GuestGap, isLinkGap } from "@ringwall/wire";

/** Says why guests' packets may skip the kernel's hooks. */
export interface BypassStatus {
  /** Affects all guests, unless it only sums up `gaps`. */
  readonly problem: string;
  readonly problemIsSummary?: boolean;
  readonly gaps?: readonly GuestGap[];
}

/** Returns why the kernel may not see a guest's packets. Empty if it sees them. */
export function bypassOf({ problem, problemIsSummary, gaps }: BypassStatus, guest: string): string {
  if (!problemIsSummary) return problem;
  return gaps?.find((gap) => gap.workload === guest && isLinkGap(gap))?.detail ?? "";
}
