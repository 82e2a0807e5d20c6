import type { ServerReport, ServiceStatusResponse } from "@ringwall/wire";

/** Version-keepers check twice a minute. An older report is from one that has stopped checking. */
const MAX_REPORT_AGE_MS = 90_000;

/** Returns the newest of the version-keepers' reports on the NATS servers, if any is recent. */
export function latestServerReport(
  services: readonly ServiceStatusResponse[],
): ServerReport | undefined {
  return services
    .flatMap(({ servers }) => servers ?? [])
    .filter(({ ageMs }) => ageMs <= MAX_REPORT_AGE_MS)
    .sort((a, b) => a.ageMs - b.ageMs)[0];
}

/**
 * Returns what to do about a held control plane if a faulty server may be the cause. A restore or
 * `accept-state` would then give up commits that the other servers still have.
 */
export function adviceForHold(report: ServerReport | undefined): string | undefined {
  const faulty =
    report?.problems.filter(({ kind }) => kind !== "clock").map(({ server }) => server) ?? [];
  if (faulty.length === 0) return undefined;
  return `repair ${faulty.join(" and ")} first, and restart services that stay held; a restore or accept-state could give up commits`;
}
