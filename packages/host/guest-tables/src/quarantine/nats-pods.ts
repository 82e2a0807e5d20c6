/**
 * A quarantined node needs NATS for its release, also after a restart of either. So a quarantine's rule for
 * its peers does not apply to that port of Ringwall's own NATS pods. All other rules still do.
 */

import { DEFAULT_NATS_PORT, type TrackedConnection } from "@ringwall/host-table";
import { familyOf, L4, type Term } from "@ringwall/nftables";
import type { GuestBinding, GuestTable } from "../guest-backend.ts";
import type { GuestBody } from "../guest-body.ts";
import { checkAddress } from "../table/bindings.ts";

/** Returns the addresses of the chart's NATS pods that have this body. `namespace` is the chart's. */
export function natsAddresses(
  { bindings }: GuestTable,
  body: GuestBody,
  namespace: string | undefined,
): string[] {
  if (!namespace) return [];
  const prefix = `${namespace}_nats-`;
  return [...bindings].flatMap(([address, { workload, rules }]) =>
    workload.startsWith(prefix) && typeof rules === "object" && rules.digest === body.digest
      ? checkAddress(address)
      : [],
  );
}

/** The chart's ports for clients and between servers. */
const PORTS: readonly number[] = [DEFAULT_NATS_PORT, 6222];

/**
 * True if one of Ringwall's own pods has this connection with NATS. It outlasts a policy that denies it,
 * such as a namespace's default deny, or the correction could never arrive.
 */
export function isOwnNatsConnection(
  ends: readonly (GuestBinding | undefined)[],
  { protocol, port }: TrackedConnection,
  namespace: string | undefined,
): boolean {
  const isOwn = (end: GuestBinding | undefined) => end?.workload.startsWith(`${namespace}_`);
  return !!namespace && protocol === L4.tcp && PORTS.includes(port) && ends.some(isOwn);
}

/** Returns alternatives that match what `match` does, except the port of NATS at these addresses. */
export function exceptNats(match: Term[], addresses: readonly string[]): Term[][] {
  const family = match.find((term) => term.kind === "address")?.family;
  const own = addresses.filter((address) => familyOf(address) === family);
  if (own.length === 0) return [match];
  const elsewhere = own.map((address) => `${family} daddr != ${address}`).join(" ");
  return [elsewhere, "meta l4proto != 6", `tcp dport != ${DEFAULT_NATS_PORT}`].map((text) => [
    ...match,
    { kind: "text", text },
  ]);
}
