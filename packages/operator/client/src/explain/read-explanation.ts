import { type ConnectionQuery, ExplainError, FleetModel, translate } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import { isAddress } from "@ringwall/policy";
import type { WorkloadStatus } from "@ringwall/wire";
import type { FleetSnapshot } from "../fleet/fleet.ts";
import { NOT_SYNCED, tryListStatus } from "../fleet/status.ts";
import type { Operator } from "../operator.ts";
import { readClusterIndex } from "../tree/cluster-policies.ts";
import {
  type Explanation,
  explainQuestion,
  parseQuestion,
  type QuestionText,
} from "./explain-question.ts";

/** Answers a question, and returns the model that it used. Throws OperatorError. */
export async function readExplanation(
  operator: Operator,
  fleet: FleetSnapshot,
  text: QuestionText,
): Promise<{ readonly explanation: Explanation; readonly model: FleetModel }> {
  const { from, to, target } = parseQuestion(fleet, text);
  const mayBeClusterIp = to.kind === "prefixes" || isAddress(to.text.replace(/\/\d+$/, ""));
  const services = mayBeClusterIp
    ? (await readClusterIndex(operator))?.selectorlessServices
    : undefined;
  const records = fleet.registry.workloads;
  const statuses =
    from.kind === "one" && to.kind === "one" && target !== undefined
      ? await readDecidingStatuses(operator, fleet, new FleetModel(records, [], services), {
          from: from.text,
          to: to.text,
          ...target.traffic,
        })
      : await tryListStatus(operator);
  const model = new FleetModel(records, statuses, services);
  const known = { fleet, model, areStatesKnown: statuses !== undefined };
  return { explanation: explainQuestion(known, text), model };
}

/** Reads only the statuses that can decide one connection. */
async function readDecidingStatuses(
  operator: Operator,
  { configuration }: FleetSnapshot,
  registered: FleetModel,
  query: ConnectionQuery,
): Promise<WorkloadStatus[]> {
  try {
    const endpoints = translate(configuration, registered, query)?.endpoints;
    const names = [query.from, ...(endpoints?.map(({ address }) => address) ?? [query.to])];
    const ids = names
      .flatMap((name) => registered.find(name))
      .flatMap((spec) => [spec, ...(registered.publishers.get(spec.id) ?? [])])
      .flatMap(({ id }) => [id, registered.hosts.get(id) ?? registered.networkOwnerOf(id)]);
    // Only its status has the address of a guest that has moved, and that guest is not SYNCED.
    const mayBeLost =
      registered.hosts.size > 0 &&
      names.some((name) => isAddress(name) && registered.recordOf(name) === undefined);
    const statuses = await Promise.all([
      mayBeLost ? tryListStatus(operator, [], NOT_SYNCED) : [],
      ids.length > 0 ? tryListStatus(operator, [...new Set(ids)]) : [],
    ]);
    return statuses.flatMap((some) => some ?? []);
  } catch (error) {
    if (!(error instanceof ExplainError)) throw error;
    throw new OperatorError("usage", error.message);
  }
}
