/** Ringwall's entries in `status.parents` of routes. */
import { asArray, asObject, asString, type Json } from "../workloads/json.ts";
import { ROUTE_KINDS, type RouteKind } from "./route-kinds.ts";

/** Marks Ringwall's entries. */
export const CONTROLLER_NAME = "ringwall.io/registrar";

/** A write fails if the route has changed since its list, so the list is repeated. */
const PASSES_MAX = 5;

/** A cluster's routes. */
export interface RouteAccess {
  /** Returns none for a kind that is not installed. */
  list(kind: RouteKind): Promise<readonly unknown[]>;
  /** Rejects unless `object` has the current resource version. */
  writeStatus(
    target: { readonly kind: RouteKind; readonly namespace: string; readonly name: string },
    object: Json,
  ): Promise<unknown>;
}

/** Divides a route's status into Ringwall's entries and those of other controllers. */
export function statusEntries(status: unknown): Record<"own" | "others", Json[]> {
  const entries = asArray(asObject(status).parents).map(asObject);
  return {
    own: entries.filter(({ controllerName }) => controllerName === CONTROLLER_NAME),
    others: entries.filter(({ controllerName }) => controllerName !== CONTROLLER_NAME),
  };
}

/**
 * Removes Ringwall's entries from all routes, and returns the number of routes that had any. If some
 * cannot be listed or written, it goes on with the others, and then rejects with the first failure.
 */
export async function withdrawStatuses(access: RouteAccess): Promise<number> {
  let withdrawn = 0;
  const failures: unknown[] = [];
  for (const kind of ROUTE_KINDS) {
    for (let pass = 1; pass <= PASSES_MAX; pass += 1) {
      const routes = await access.list(kind).catch((error: unknown) => {
        failures.push(error);
        return [];
      });
      const { written, refusals } = await withdrawFrom(access, kind, routes.map(asObject));
      withdrawn += written;
      if (refusals.length === 0) break;
      if (pass === PASSES_MAX) failures.push(...refusals);
    }
  }
  if (failures.length > 0) throw failures[0];
  return withdrawn;
}

async function withdrawFrom(
  access: RouteAccess,
  kind: RouteKind,
  routes: readonly Json[],
): Promise<{ written: number; refusals: unknown[] }> {
  let written = 0;
  const refusals: unknown[] = [];
  for (const route of routes) {
    const { own, others } = statusEntries(route.status);
    if (own.length === 0) continue;
    const { namespace, name } = asObject(route.metadata);
    const target = { kind, namespace: asString(namespace), name: asString(name) };
    try {
      await access.writeStatus(target, { ...route, kind, status: { parents: others } });
      written += 1;
    } catch (error) {
      refusals.push(error);
    }
  }
  return { written, refusals };
}
