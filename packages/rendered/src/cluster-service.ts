import type { WireWriter } from "./wire-writer.ts";

/** The field has the same number in OutboundRoute and in RouteManifest. */
const TAGS = { service: 0x32, address: 0x0a, port: 0x12 };

/** Writes a route's `cluster_service`, if it has one. */
export function writeClusterService(
  writer: WireWriter,
  service: Readonly<Record<"addresses" | "ports", readonly string[]>> | undefined,
): void {
  if (service === undefined) return;
  const begun = writer.begin(TAGS.service);
  for (const address of service.addresses) writer.text(TAGS.address, address);
  for (const port of service.ports) writer.text(TAGS.port, port);
  writer.end(begun);
}
