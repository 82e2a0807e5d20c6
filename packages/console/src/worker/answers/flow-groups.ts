import { targetText } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import { type Operator, OutboundFlowsUnavailableError, unwrapResponse } from "@ringwall/client";
import type { FlowGroupsAnswer, FlowQueries } from "../../shared/flows.ts";
import { readFlowFilter } from "./flow-list.ts";

/** Sums flows by labels, like `ringwall flows --group-by`. Throws OperatorError. */
export async function flowGroupsAnswer(
  operator: Operator,
  ask: FlowQueries["flowGroups"]["ask"],
): Promise<FlowGroupsAnswer> {
  const { selection, problems } = readFlowFilter(ask);
  if (selection === undefined) throw new OperatorError("usage", Object.values(problems).join("; "));
  const { selector, outbound, onlyNotAllowed } = ask;
  const verb = "flow.groups";
  const request = {
    filter: { selector },
    sinceUnixMs: BigInt(Math.max(1, Date.now() - selection.windowMs)),
    keys: ask.by.split(",").map((key) => key.trim()),
    outbound,
    onlyNotAllowed,
    sinceInstallation: true,
  };
  const answer = unwrapResponse(verb, await operator.call(verb, request));
  if (answer.outbound !== outbound) throw new OutboundFlowsUnavailableError();
  const name = (values: readonly string[]) => values.map((value) => value || "-").join(" ");
  return {
    rows: answer.groups.map((group) => ({
      from: name(group.caller),
      to: name(group.callee),
      port: targetText(group.protocol, group.port),
      connections: Number(group.connections),
      notAllowed: Number(group.notAllowed),
      lastUnixMs: Number(group.lastUnixS) * 1_000,
    })),
    isTruncated: answer.more,
    missing: answer.missing,
  };
}
