import { essentialServiceMessage, readTree } from "@ringwall/policy";
import type { Operator } from "../operator.ts";
import { textOf } from "../text/bytes.ts";
import { withLivePolicies } from "../tree/cluster-policies.ts";
import type { Change } from "./change.ts";

/**
 * Names each Service that Ringwall needs, and that a route of the change would take over. Only
 * the cluster knows them all. The renderer never takes over such a Service, even if this check is skipped.
 */
export async function findEssentialServices(
  operator: Operator,
  { puts }: Pick<Change, "puts">,
): Promise<string[]> {
  const routes = puts
    .filter(({ path }) => path.startsWith("policy/traffic-route/"))
    .map(({ layer, path, bytes }) => ({ layer, path, text: textOf(bytes) }));
  const { configuration } = await withLivePolicies(operator, readTree(routes));
  return (configuration.clusterServices ?? []).flatMap(({ name, essential }) =>
    essential === undefined ? [] : essentialServiceMessage(name, essential),
  );
}
