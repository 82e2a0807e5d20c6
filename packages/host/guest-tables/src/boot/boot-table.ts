import { prefixMatcher } from "@ringwall/addresses";
import type { GuestBinding, GuestTable } from "../guest-backend.ts";
import { closedNetworks, isClosed, isEnforcing, isPod } from "../table/compile-table.ts";
import { closedSubnets } from "../table/engine-bridges.ts";

/**
 * Returns what applies from boot until the agent runs, or undefined if nothing is closed. It has no
 * policies, so a change of rules or peers leaves it as it is. Pods and an engine's containers get new
 * addresses after a reboot, so only their networks are closed, unless their bridge is one of `unclosedBridges`.
 */
export function bootTableOf(
  table: GuestTable,
  unclosedBridges: readonly string[] = [],
): GuestTable | undefined {
  const networks = closedNetworks(table);
  const isInNetworks = prefixMatcher([
    ...networks,
    ...closedSubnets(table.engine, unclosedBridges),
  ]);
  const bindings = new Map<string, GuestBinding>();
  for (const [address, binding] of table.bindings) {
    if (isPod(binding)) continue;
    if (binding.run !== undefined && (!isClosed(binding) || isInNetworks(address))) continue;
    const rules = isClosed(binding) ? "closed" : "open";
    bindings.set(address, { workload: binding.workload, rules });
  }
  const engine = table.engine && {
    ...table.engine,
    withUnknownPorts: [],
    buildPorts: new Map(),
    publishedPorts: table.engine.publishedPorts.filter(({ addresses }) =>
      addresses.some((address) => bindings.has(address)),
    ),
  };
  const closesUnbound = networks.length > 0;
  const { vms } = table;
  const optional = { ...(engine && { engine }), ...(vms && { vms }) };
  const boot = { bindings, bodies: [], networks, closesUnbound, ...optional };
  return isEnforcing(boot) ? boot : undefined;
}
