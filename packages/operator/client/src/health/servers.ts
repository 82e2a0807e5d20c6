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
