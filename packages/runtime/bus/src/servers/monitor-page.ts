const TIMEOUT_MS = 2000;

/** Fetches a nats-server monitoring page as JSON. Rejects on failure or timeout. */
export async function fetchMonitorPage(
  monitorUrl: string,
  path: string,
  timeoutMs: number = TIMEOUT_MS,
): Promise<unknown> {
  const response = await fetch(new URL(path, monitorUrl), {
    signal: AbortSignal.timeout(timeoutMs),
  });
  return response.json();
}

/** Reads a property of an unknown JSON value. Returns undefined if there is no such property. */
export function field(value: unknown, name: string): unknown {
  return typeof value === "object" && value !== null && name in value
    ? (value as Record<string, unknown>)[name] // Any JSON object may be read by key.
    : undefined;
}
