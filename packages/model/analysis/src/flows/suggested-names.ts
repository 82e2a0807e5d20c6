import type { ObservedFlow } from "./stored-day.ts";

/** A client must reach its resolver before any name is known. */
const RESOLVER_PORTS = [53, 853];

/** Returns the names by which to allow each of one workload's flows. Without any, use its address. */
export function suggestedNames(
  flows: Iterable<ObservedFlow>,
): (flow: ObservedFlow) => readonly string[] {
  const keyOf = ({ source, protocol, port }: ObservedFlow) => `${source.cidr} ${protocol} ${port}`;
  const latest = new Map<string, ObservedFlow>();
  for (const flow of flows) if (flow.source.names) latest.set(keyOf(flow), flow);
  return (flow) => {
    if (latest.size === 0 || RESOLVER_PORTS.includes(flow.port)) return [];
    // The earlier days of a flow may be from before its host observed names.
    const named = latest.get(keyOf(flow));
    return flow.source.names ?? (named && named.lastS > flow.lastS ? named.source.names : []) ?? [];
  };
}
