import { type Operator, unwrapResponse } from "@ringwall/client";
import { type Check, listed, MAX_LISTED, warn } from "@ringwall/host-setup/check";

/** Warns about the addresses that several live workloads have, apart from local and private ones. */
export async function sharedAddressChecks(operator: Operator): Promise<Check[]> {
  const { claims, more } = unwrapResponse(
    "workload.claims",
    await operator.call("workload.claims", { limit: MAX_LISTED }),
  );
  if (claims.length === 0) return [];
  const shown = claims.map(({ address, workloads }) => `${address} (${listed(workloads)})`);
  const found = [...shown, ...(more ? ["and more"] : [])].join(", ");
  const todo =
    "a rule for one of them applies to all; set RINGWALL_ADDRESSES on those hosts, or deregister a workload that is gone";
  return [warn("shared addresses", found, todo)];
}
