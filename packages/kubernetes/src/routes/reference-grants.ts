import { memoize } from "@ringwall/wire";
import { attempt, readFields, readList, UntranslatableError } from "../policies/fields.ts";
import type { Json } from "../workloads/json.ts";
import { readMeta } from "../workloads/meta.ts";
import { GATEWAY_GROUP, isServiceKind, type RouteObject } from "./read-route.ts";

/** The ReferenceGrants of a cluster. */
export class ReferenceGrants {
  readonly #keys: ReadonlySet<string>;

  /** Ignores objects of other kinds. */
  constructor(objects: readonly Json[]) {
    this.#keys = new Set(objects.filter(({ kind }) => kind === "ReferenceGrant").flatMap(keysOf));
  }

  /** True if a route may send calls to a Service, given as `namespace/name`, in another namespace. */
  allows({ kind, namespace }: RouteObject, service: string): boolean {
    const [target, name] = service.split("/");
    return [name, null].some((each) => this.#keys.has(keyOf(kind, namespace, target, each)));
  }
}

/** A grant with an unknown field grants nothing, because that field could narrow it. */
const keysOf = memoize((grant: Json): string[] => {
  const target = readMeta(grant)?.namespace;
  const keys = attempt(() => {
    const spec = readFields(grant.spec, "spec", ["from", "to"]);
    const entries = (field: string, last: string) =>
      readList(spec[field], field).map((each) => readFields(each, field, ["group", "kind", last]));
    const services = entries("to", "name").filter(({ group, kind }) => isServiceKind(group, kind));
    return entries("from", "namespace")
      .filter(({ group, kind }) => group === GATEWAY_GROUP && isRouteKind(kind))
      .flatMap(({ kind, namespace }) =>
        services.map(({ name = null }) => keyOf(kind, namespace, target, name)),
      );
  });
  return keys instanceof UntranslatableError ? [] : keys;
});

function isRouteKind(kind: unknown): boolean {
  return kind === "TCPRoute" || kind === "UDPRoute";
}

/** `name` is null for all Services of `target`. */
function keyOf(kind: unknown, from: unknown, target: unknown, name: unknown): string {
  return JSON.stringify([kind, from, target, name]);
}
