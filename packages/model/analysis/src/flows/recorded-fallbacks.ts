import type { ProtocolPorts } from "@ringwall/wire";
import type { FleetExemptions, HostExemptions } from "../connections/exemption-rules.ts";
import type { FlowTable } from "./flow-table.ts";
import { protocolOf } from "./protocol.ts";

/** Returns each host's fallback as far as its flows show it. The flow-keeper does not read agents' facts. */
export function recordedFallbacks(...tables: readonly (FlowTable | undefined)[]): FleetExemptions {
  const known = new Map<string, HostExemptions>();
  const portsOf = (id: string, direction: FlowTable["direction"]): ProtocolPorts[] => {
    const days = tables.find((table) => table?.direction === direction)?.days(id) ?? [];
    const targets = days.flatMap(({ fallbackTargets }) => fallbackTargets);
    return [...Map.groupBy(targets, ({ protocol }) => protocolOf(protocol))].flatMap(
      ([protocol, some]) => {
        const ports = [...new Set(some.map(({ port }) => port))].sort((a, b) => a - b);
        return protocol
          ? { protocol, ports: ports.map((port) => ({ start: port, end: port })) }
          : [];
      },
    );
  };
  return {
    get(id) {
      const [inbound, outbound] = [portsOf(id, "inbound"), portsOf(id, "outbound")];
      if (inbound.length + outbound.length === 0) return undefined;
      const key = JSON.stringify([inbound, outbound]);
      const exemptions = known.get(key) ?? {
        inbound: { absolute: [], fallback: inbound },
        outbound: { absolute: [], fallback: outbound },
      };
      known.set(key, exemptions);
      return exemptions;
    },
  };
}
