import { containsCidr, toCidrs } from "@ringwall/addresses";
import { type Connection, L4, PORT_L4 } from "@ringwall/nftables";
import type { GuestTable } from "../guest-backend.ts";
import { isClosed } from "./compile-table.ts";
import { enginePorts } from "./published-ports.ts";

/** Returns a test for the connections that a table exempts from the host's rules. Undefined without an engine. */
export function findExemptCalls(
  table: GuestTable | undefined,
): ((call: Connection) => boolean) | undefined {
  if (table?.engine === undefined) return undefined;
  const published = new Set(
    enginePorts(table.engine).flatMap(({ protocol, hostPort, address, port }) => {
      const binding = table.bindings.get(address);
      return binding && isClosed(binding)
        ? [PORT_L4[protocol], hostPort, address, port].join()
        : [];
    }),
  );
  const resolving = table.engine.networks.flatMap(({ hasResolver, subnets }) =>
    hasResolver ? toCidrs(subnets) : [],
  );
  return ({ protocol, caller, dialledPort, callee, port }) =>
    published.has([protocol, dialledPort, callee, port].join()) ||
    (dialledPort === 53 &&
      (protocol === L4.udp || protocol === L4.tcp) &&
      resolving.some((subnet) => [caller, callee].every((end) => containsCidr(subnet, end))));
}
