/**
 * How a host with guests handles kube-proxy in IPVS mode.
 *
 * A Service's address is local there, so a call to it enters the input hook. IPVS translates it at
 * priority 99, and sends it through the output hook unless the backend is the host itself. In the
 * other modes, such a call is only routed, and the host's policy does not apply. For the same result:
 *
 * 1. The guests' table labels the call with `TO_SERVICE`.
 * 2. The host's tables put off a labelled call until `AFTER_IPVS`, which only the host's own packets reach.
 * 3. On the output hook, they skip what is `FORWARDED_BY_IPVS`.
 */
import type { Chain } from "../table/table.ts";
import { ADDRESSED_HERE, TO_SERVICE } from "./conntrack-labels.ts";

/** The priority on the input hook at which the host's rules see a call to a Service. */
export const AFTER_IPVS = 103;

/** Matches, on the output hook, a packet that arrived for a local address and now goes to a backend. */
export const FORWARDED_BY_IPVS = `ct direction original ${ADDRESSED_HERE} fib saddr type != local`;

/**
 * Returns chains that replace `input`, and apply its rules to calls to Services only at `priority`. The rules
 * in `first` see every packet at once.
 */
export function deferServiceCalls(
  input: Chain,
  priority: number,
  first: readonly string[] = [],
): Chain[] {
  const target = "service_calls";
  return [
    {
      ...input,
      rules: [...first, `${TO_SERVICE.match} accept comment "to a Service"`, ...input.rules],
    },
    { name: target, hook: "", rules: input.rules },
    {
      name: "after_ipvs",
      hook: `type filter hook input priority ${priority}; policy accept;`,
      rules: [`${TO_SERVICE.match} goto ${target} comment "to a Service"`],
    },
  ];
}
