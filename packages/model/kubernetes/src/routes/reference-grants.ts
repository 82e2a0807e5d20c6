import { memoize } from "@ringwall/wire";
import { attempt, readFields, readList, UntranslatableError } from "../policies/fields.ts";
import type { Json } from "../workloads/json.ts";
import { readMeta } from "../workloads/meta.ts";
import { isServiceKind, type RouteObject } from "./read-route.ts";
import { GATEWAY_GROUP, isRouteKind } from "./route-kinds.ts";

/** What one grant allows one kind of route in one namespace. */
interface Permission {
  readonly key: string;
  /** The names of Services. `null` stands for all. */
  readonly names: ReadonlySet<unknown>;
}

/** The ReferenceGrants of a cluster. */
export class ReferenceGrants {
  readonly #permissions: ReadonlyMap<string, readonly Permission[]>;

  /** Ignores objects of other kinds. */
  constructor(objects: readonly Json[]) {
    const grants = objects.filter(({ kind }) => kind === "ReferenceGrant");
    this.#permissions = Map.groupBy(grants.flatMap(permissionsOf), ({ key }) => key);
  }

  /** True if a route may send calls to a Service, given as `namespace/name`, in another namespace. */
  allows({ kind, namespace }: RouteObject, service: string): boolean {
    const [target, name] = service.split("/");
    const permissions = this.#permissions.get(keyOf(kind, namespace, target)) ?? [];
    return permissions.some(({ names }) => names.has(name) || names.has(null));
  }
}

/** A grant with an unknown field grants nothing, because that field could narrow it. */
const permissionsOf = memoize((grant: Json): Permission[] => {
  const target = readMeta(grant)?.namespace;
  const permissions = attempt(() => {
    const spec = readFields(grant.spec, "spec", ["from", "to"]);
    const entries = (field: string, last: string) =>
      readList(spec[field], field).map((each) => readFields(each, field, ["group", "kind", last]));
    const services = entries("to", "name").filter(({ group, kind }) => isServiceKind(group, kind));
    const names = new Set(services.map(({ name = null }) => name));
    return entries("from", "namespace")
      .filter(({ group, kind }) => group === GATEWAY_GROUP && isRouteKind(kind))
      .map(({ kind, namespace }) => ({ key: keyOf(kind, namespace, target), names }));
  });
  return permissions instanceof UntranslatableError ? [] : permissions;
});

function keyOf(kind: unknown, from: unknown, target: unknown): string {
  return JSON.stringify([kind, from, target]);
}
