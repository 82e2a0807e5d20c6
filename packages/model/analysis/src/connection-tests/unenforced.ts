import { isPodWithoutAddress } from "@ringwall/wire";
import { agentDoubt } from "../fleet/agent-doubt.ts";
import { hasNoPolicy, noPolicyText } from "../fleet/enforcement.ts";
import type { FleetModel } from "../fleet/fleet-model.ts";

/** Returns why a workload's rules prove no denial. Undefined if they do, or if it does not run. */
export function unenforcedReason(
  model: FleetModel,
  id: string,
  mode: string | undefined,
): string | undefined {
  const record = model.records.get(id);
  if (record === undefined || isPodWithoutAddress(record)) return undefined;
  if (record.container && record.addresses.length === 0 && !record.runsWithoutAddress)
    return undefined;
  if (mode !== "enforced") return `${id} is in ${mode} mode`;
  if (hasNoPolicy(record, model.statuses.get(id))) return noPolicyText(id);
  return agentDoubt(model, id)?.message;
}
