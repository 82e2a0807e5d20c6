import { OperatorError } from "@ringwall/basics";
import { readLastCommit } from "../explain/last-commit.ts";
import { type FleetSnapshot, fleetModel, readFleet } from "../fleet/fleet.ts";
import { tryListStatus } from "../fleet/status.ts";
import { type Operator, unwrapResponse } from "../operator.ts";
import { mapParallel } from "../tree/blobs.ts";
import { analysisMerger } from "../tree/cluster-policies.ts";
import { readLiveTree } from "../tree/tree.ts";
import { readParsedFiles } from "../tree/tree-reader.ts";
import { findGrants, type Grant } from "./grant.ts";
import { type GrantPlan, type GrantRequest, planGrant } from "./plan-grant.ts";

/** A grant, and who last set its deadline. */
export interface AuthoredGrant extends Grant {
  readonly author: string;
}

/** Returns the control plane's time. A grant counts from it, so a wrong local clock extends none. */
export async function readKeeperTime(operator: Operator): Promise<number> {
  const answer = await operator.call("config.tree", { limit: 1 });
  const { nowUnixMs } = unwrapResponse("config.tree", answer);
  if (nowUnixMs > 0n) return Number(nowUnixMs);
  throw new OperatorError("refused", "the control plane is too old for grants", {
    hint: "upgrade it; `ringwall doctor` shows the versions",
  });
}

/** Reads the fleet, and plans a grant for it. Throws OperatorError. */
export async function readGrantPlan(
  operator: Operator,
  request: GrantRequest,
): Promise<GrantPlan & { readonly fleet: FleetSnapshot }> {
  const [fleet, statuses] = await Promise.all([readFleet(operator), tryListStatus(operator)]);
  const at = await analysisMerger(operator, [fleet.authored], fleet.registry);
  const model = fleetModel(fleet.registry.workloads, statuses);
  const known = { fleet, model, areStatesKnown: statuses !== undefined };
  return { ...planGrant(known, at, request), fleet };
}

/** Lists the grants that have not ended, starting with the one that ends first. Throws OperatorError. */
export async function listGrants(operator: Operator): Promise<AuthoredGrant[]> {
  const [tree, nowMs] = await Promise.all([readLiveTree(operator), readKeeperTime(operator)]);
  const { configuration } = await readParsedFiles(operator, tree.files);
  const grants = findGrants(configuration).filter(
    ({ expiresUnixS }) => expiresUnixS * 1000 > nowMs,
  );
  const authors = new Map<Grant, string>();
  await mapParallel(grants, async (grant) => {
    const last = await readLastCommit(operator, tree, grant.rulesets[0] ?? "");
    if (last.kind === "commit") authors.set(grant, last.author);
  });
  return grants.map((grant) => ({ ...grant, author: authors.get(grant) ?? "" }));
}
