import { type GuestGap, isLinkGap } from "@ringwall/wire";

/** Says why guests' packets may skip the kernel's hooks. */
export interface BypassStatus {
  /** Affects all guests. */
  readonly problem: string;
  readonly gaps?: readonly GuestGap[];
}

/** Returns why the kernel may not see a guest's packets. Empty if it sees them. */
export function bypassOf({ problem, gaps }: BypassStatus, guest: string): string {
  if (problem !== "") return problem;
  return gaps?.find((gap) => gap.workload === guest && isLinkGap(gap))?.detail ?? "";
}
