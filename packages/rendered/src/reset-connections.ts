import type { WireWriter } from "./wire-writer.ts";

/** The field has the same number in OutboundRoute and in RouteManifest, and comes last in both. */
const TAG = 0x38;

/** Writes a route's `reset_connections`, if it is set. */
export function writeResetConnections(writer: WireWriter, isSet: boolean | undefined): void {
  if (isSet) writer.uint32(TAG, 1);
}
