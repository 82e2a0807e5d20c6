import { readFileSync } from "node:fs";

/** How full the kernel's connection tracking table is. */
export interface ConntrackUsage {
  /** Tracked connections in this network namespace. */
  readonly entries: number;
  /** `nf_conntrack_max`. At this number the kernel drops packets of new connections. 0 means no limit. */
  readonly limit: number;
}

/**
 * Returns undefined where connection tracking is not loaded or its settings cannot be read.
 * See https://docs.kernel.org/networking/nf_conntrack-sysctl.html.
 */
export function conntrackUsage(): ConntrackUsage | undefined {
  const read = (name: string) => Number(readFileSync(`/proc/sys/net/netfilter/${name}`, "utf8"));
  try {
    return { entries: read("nf_conntrack_count"), limit: read("nf_conntrack_max") };
  } catch {
    return undefined;
  }
}
