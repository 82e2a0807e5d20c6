import type { GuestTable } from "@ringwall/guest-tables";
import type { BodyDigest } from "@ringwall/wire";
import type { TableEnforcerOptions } from "./enforcer-options.ts";

/** Like `GuestBackend.install`, but a host that needs a table only for containers keeps none without. */
export async function installTable(
  { backend, kind }: TableEnforcerOptions,
  table: GuestTable,
): Promise<ReadonlyMap<BodyDigest, string>> {
  if (kind !== "containers" || table.engine !== undefined) return backend.install(table);
  await backend.remove();
  return new Map();
}
