import { OperatorError } from "@ringwall/basics";
import { essentialServiceMessage, readTree } from "@ringwall/policy";
import { textOf } from "./bytes.ts";
import type { Change } from "./change.ts";
import { withLivePolicies } from "./cluster-policies.ts";
import type { Operator } from "./operator.ts";

/**
 * Throws OperatorError `refused` if a route of the change would take over a Service that Ringwall needs. Only
 * the cluster knows them all. The renderer never takes over such a Service, even if this check is skipped.
 */
export async function refuseEssentialServices(
  operator: Operator,
  { puts }: Pick<Change, "puts">,
): Promise<void> {
  const routes = puts
    .filter(({ path }) => path.startsWith("policy/traffic-route/"))
    .map(({ layer, path, bytes }) => ({ layer, path, text: textOf(bytes) }));
  const { configuration } = await withLivePolicies(operator, readTree(routes));
  const [first, ...others] = (configuration.clusterServices ?? []).flatMap(({ name, essential }) =>
    essential === undefined ? [] : essentialServiceMessage(name, essential),
  );
  if (first !== undefined) throw new OperatorError("refused", first, { lines: others });
}
