/**
 * Root of all simulated hosts' paths. A call's path is the only way to tell which host it is for.
 */
export const ROOT = "/simulated/";

/** Returns the root directory of a workload's host. */
export function directoryOf(workload: string): string {
  return `${ROOT}${workload}`;
}
