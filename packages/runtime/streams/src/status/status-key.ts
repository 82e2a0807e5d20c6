/**
 * The form of STATUS that this build reads. Instances announce it in their leases and beacons.
 * Format 2 added the guest log, and format 3 the marks with which hosts acknowledge for their guests.
 */
export const STATUS_FORMAT = 3;

/** Parses the subject of a STATUS page. `logPosition` is 0 unless it is a page of a guest log. */
export function parseStatusKey(subject: string): { gateway: string; logPosition: number } {
  // $KV.<bucket>.<gateway>.<page>
  const [, , gateway = "", page = ""] = subject.split(".");
  return { gateway, logPosition: /^g\d{1,15}$/.test(page) ? Number(page.slice(1)) : 0 };
}
