/** Formats an ISO 8601 timestamp for tables: `2026-05-04 09:30:12`. */
export function timeText(iso: string): string {
  return iso.slice(0, 19).replace("T", " ");
}

/** Formats a time for a sentence, which may be read beside local times: `2026-05-04 09:30:12 UTC`. */
export function utcText(unixMs: bigint | number): string {
  return `${timeText(isoTime(unixMs))} UTC`;
}

/** Formats the first whole second of a period like `timeText`, so that it can be asked for as it is printed. */
export function firstSecondText(fromUnixMs: bigint | number): string {
  return timeText(isoTime(Number(fromUnixMs) + 999));
}

/** Formats the UTC time of day for event lines: `09:30:12.123`. */
export function clockText(unixMs: bigint): string {
  return new Date(Number(unixMs)).toISOString().slice(11, 23);
}

/** Formats Unix milliseconds as ISO 8601. */
export function isoTime(unixMs: bigint | number): string {
  return new Date(Number(unixMs)).toISOString();
}
