/**
 * The standard CRDs of the Gateway API have `parentRefs[].port` only from 1.1. With older ones, the API server
 * drops that field, and a route for one port looks like a route for all.
 */
import { asArray, asObject, type Json } from "../workloads/json.ts";
import { type Failure, fail } from "./resolve-refs.ts";
import { GATEWAY_GROUP, pluralOf } from "./route-kinds.ts";
import { statusEntries } from "./status-entries.ts";

export const DEFINITION_KIND = "CustomResourceDefinition";

/** The only definition that is read. Those of TCPRoutes and UDPRoutes have the field wherever a Service can be a parent. */
export const DEFINITION_NAME = `${pluralOf("HTTPRoute")}.${GATEWAY_GROUP}`;

export const PORT_DROPPED: Failure = fail(
  "PortDropped",
  "the Gateway API's CRDs before 1.1 drop a parent's port; install newer ones, then delete the route and apply it again",
);

/** True if the spec of a definition has a schema for parentRefs, but no `port` in it. */
export function dropsPorts(spec: unknown): boolean {
  const field = (schema: unknown, name: string): Json =>
    asObject(asObject(asObject(schema).properties)[name]);
  return asArray(asObject(spec).versions).some((version) => {
    const root = asObject(asObject(version).schema).openAPIV3Schema;
    const { properties } = asObject(field(field(root, "spec"), "parentRefs").items);
    return properties !== undefined && asObject(properties).port === undefined;
  });
}

/** True if this generation of a route was refused for its port. Newer CRDs do not bring that port back. */
export function hasLostPort(status: unknown, generation: unknown): boolean {
  return statusEntries(status)
    .own.flatMap(({ conditions }) => asArray(conditions).map(asObject))
    .some((each) => each.reason === PORT_DROPPED.reason && each.observedGeneration === generation);
}
