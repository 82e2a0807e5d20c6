/** The Gateway API's definitions, and the status that Ringwall gives a route. */
import { GATEWAY_GROUP, GATEWAY_KINDS, pluralOf } from "@ringwall/kubernetes/routes";
import { serveKind } from "./custom-kinds.ts";
import { kubectl } from "./kubectl.ts";
import { retry, run } from "./shell.ts";

/** Applies the files that RINGWALL_TEST_GATEWAY_CRDS lists, and defines the other kinds without a schema. */
export async function serveGatewayApi(): Promise<void> {
  const files = process.env.RINGWALL_TEST_GATEWAY_CRDS;
  const applied = files ? await kubectl("apply", "--server-side", "-f", files) : "";
  for (const kind of GATEWAY_KINDS) {
    const names = { kind, plural: pluralOf(kind) };
    if (applied.includes(names.plural)) await retry(() => kubectl("get", names.plural));
    else await serveKind({ group: GATEWAY_GROUP, version: "v1", scope: "Namespaced", names });
  }
}

export function removeGatewayApi(): Promise<string> {
  return kubectl(
    "delete",
    "crd",
    ...GATEWAY_KINDS.map((kind) => `${pluralOf(kind)}.${GATEWAY_GROUP}`),
  );
}

/** Turns one of the chart's values for routes off. */
export function stopFollowing(value: "gatewayRoutes" | "httpRoutesByConnection"): Promise<string> {
  const upgrade = `helm upgrade ringwall "$CHART" -n ringwall --reuse-values --wait`;
  return run("bash", ["-c", `${upgrade} --set ${value}=false`]);
}
