import { listeningPorts } from "@ringwall/host-network";
import type { KernelSupport, Table } from "@ringwall/nftables";
import type { Endpoint } from "@ringwall/routes";

/**
 * Names an endpoint on this host that routed calls cannot reach. If the kernel does not let `table` hand
 * calls to other NAT rules, they reach only a port on which a process listens.
 */
export async function findUnreachableEndpoint(
  kernel: KernelSupport,
  table: (Table & { readonly ownEndpoints: readonly Endpoint[] }) | undefined,
): Promise<string | undefined> {
  const lack = kernel.explain("own endpoints", table);
  if (lack === undefined) return undefined;
  const listening = await listeningPorts();
  const found = table?.ownEndpoints.find(({ protocol, port }) => !listening[protocol].has(port));
  return (
    found &&
    `${lack}, so calls that pick this host's ${found.protocol}/${found.port} fail: no process listens there`
  );
}
