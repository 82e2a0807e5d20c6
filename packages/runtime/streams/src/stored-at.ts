import type { StepClock, StoredRecord } from "@ringwall/actor";

/**
 * Returns the monotonic time at which a record was stored. The local wall clock, which may be wrong,
 * is used only for a record that did not come from a reader.
 */
export function storedAtMs(
  record: Pick<StoredRecord, "timeUnixMs" | "storedAtMs">,
  { wallMs, monotonicMs }: StepClock,
): number {
  return record.storedAtMs ?? monotonicMs - Math.max(0, wallMs - record.timeUnixMs);
}
