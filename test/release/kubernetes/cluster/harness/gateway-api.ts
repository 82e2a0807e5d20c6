/** The Gateway API's definitions, and the status that Ringwall gives a route. */
import {
  DEFINITION_NAME,
  GATEWAY_GROUP,
  GATEWAY_KINDS,
  pluralOf,
} from "@ringwall/kubernetes/routes";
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

/** Gives HTTPRoutes a schema that drops a parent's port, as the standard CRDs 1.0 do. Returns a function that undoes it. */
export async function dropParentPorts(): Promise<() => Promise<string>> {
  const read = async () => JSON.parse(await kubectl("get", `crd/${DEFINITION_NAME}`, "-o", "json"));
  const { spec } = await read();
  const open = (properties: object) => {
    return { type: "object", "x-kubernetes-preserve-unknown-fields": true, properties };
  };
  const fields = ["group", "kind", "name", "namespace", "sectionName"];
  const properties = Object.fromEntries(fields.map((name) => [name, { type: "string" }]));
  const parentRefs = { type: "array", items: { type: "object", properties } };
  const schema = { openAPIV3Schema: open({ spec: open({ parentRefs }) }) };
  const install = async (versions: object[]) => {
    const current = await read();
    const next = JSON.stringify({ ...current, spec: { ...current.spec, versions } });
    return run("kubectl", ["replace", "-f", "-"], next);
  };
  await install(spec.versions.map((version: object) => ({ ...version, schema })));
  return () => install(spec.versions);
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
