const INSTANT =
  /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)?) ?(?:(Z|UTC)|([+-]\d\d)(?::?(\d\d))?)?)?$/i;

/** A time as somebody wrote it. */
export interface Instant {
  /** A time without a zone is read as UTC, and a date as its midnight. */
  readonly unixMs: number;
  readonly hasZone: boolean;
}

/** Parses an ISO 8601 date or time, such as `2027-03-01T18:00+01:00`. Undefined if it is invalid. */
export function parseInstant(text: string): Instant | undefined {
  const [, day, clock = "00:00", utc, hours, minutes = "00"] = INSTANT.exec(text) ?? [];
  const unixMs = Date.parse(`${day}T${clock}${hours === undefined ? "Z" : `${hours}:${minutes}`}`);
  if (day === undefined || Number.isNaN(unixMs)) return undefined;
  // `Date` reads 30 February as a day in March.
  if (new Date(day).getUTCDate() !== Number(day.slice(-2))) return undefined;
  return { unixMs, hasZone: (utc ?? hours) !== undefined };
}
