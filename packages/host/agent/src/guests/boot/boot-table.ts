import { containsCidr } from "@ringwall/addresses";
import type { GuestBinding, GuestTable } from "../guest-backend.ts";
import { closedNetworks, isClosed, isEnforcing, isPod } from "../table/compile-table.ts";

/**
 * Returns what applies from boot until the agent runs, or undefined if nothing is closed. It has no
 * policies, so a change of rules or peers leaves it as it is. Pods and an engine's containers get new
 * addresses after a reboot, so only their networks are closed.
 */
export function bootTableOf(table: GuestTable, closesNetworks: boolean): GuestTable | undefined {
  const networks = closesNetworks ? closedNetworks(table) : [];
  const isInNetworks = (address: string) =>
    networks.some((network) => containsCidr(network, address));
  const bindings = new Map<string, GuestBinding>();
  for (const [address, binding] of table.bindings) {
    if (isPod(binding)) continue;
    if (binding.run !== undefined && (!isClosed(binding) || isInNetworks(address))) continue;
    const rules = isClosed(binding) ? "closed" : "open";
    bindings.set(address, { workload: binding.workload, rules });
  }
  const engine = table.engine && {
    ...table.engine,
    publishedPorts: table.engine.publishedPorts.filter(({ addresses }) =>
      addresses.some((address) => bindings.has(address)),
    ),
  };
  const closesUnbound = networks.length > 0;
  const boot = { bindings, bodies: [], networks, closesUnbound, ...(engine && { engine }) };
  return isEnforcing(boot) ? boot : undefined;
}
