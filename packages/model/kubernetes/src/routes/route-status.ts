/** Computes `status.parents` of a route. */
import { asArray, asObject, asString, type Json } from "../workloads/json.ts";
import { PARENTS_MAX } from "./read-route.ts";
import type { Failure } from "./resolve-refs.ts";
import type { ParentVerdict, RouteVerdict } from "./translate-routes.ts";

/** Marks Ringwall's entries in `status.parents`. */
export const CONTROLLER_NAME = "ringwall.io/registrar";

/**
 * Returns the `status.parents` that `object` should have, or undefined if it has them. The entries of
 * other controllers stay as they are, and go first for the places in the list.
 */
export function wantedParents(
  object: Json,
  { route, parents }: RouteVerdict,
  now: Date,
): Json[] | undefined {
  const entries = asArray(asObject(object.status).parents).map(asObject);
  const others = entries.filter(({ controllerName }) => controllerName !== CONTROLLER_NAME);
  const own = entries.filter(({ controllerName }) => controllerName === CONTROLLER_NAME);
  const time = now.toISOString().replace(/\.\d+Z$/, "Z");
  const wanted = parents.slice(0, Math.max(PARENTS_MAX - others.length, 0)).map((verdict) => {
    const { parentRef } = verdict;
    const former = own.find((entry) => textOf(entry.parentRef) === textOf(parentRef));
    const conditions = conditionsOf(verdict).map((condition) => {
      const same = asArray(former?.conditions)
        .map(asObject)
        .find(({ type, status }) => type === condition.type && status === condition.status);
      const lastTransitionTime = asString(same?.lastTransitionTime) || time;
      return { ...condition, observedGeneration: route.generation, lastTransitionTime };
    });
    return { parentRef, controllerName: CONTROLLER_NAME, conditions };
  });
  // Another controller may reorder the list.
  const sorted = (list: readonly Json[]) => list.map(textOf).sort().join();
  return sorted(own) === sorted(wanted) ? undefined : [...others, ...wanted];
}

function conditionsOf({ rejected, unresolved, isResolved, lost, ignored }: ParentVerdict): Json[] {
  const condition = (type: string, failure: Failure | undefined, message: string): Json =>
    failure
      ? { type, status: "False", ...failure }
      : { type, status: "True", reason: type, message };
  const unread = { status: "Unknown", reason: "Pending", message: "the route is not accepted" };
  return [
    condition("Accepted", rejected, (lost ?? ignored)?.message ?? "Ringwall has stored the route"),
    isResolved
      ? condition("ResolvedRefs", unresolved, "all backends are valid")
      : { type: "ResolvedRefs", ...unread },
  ];
}

/** JSON with sorted keys, as the API server returns it. */
function textOf(value: unknown): string {
  return JSON.stringify(value, (_, each: unknown) =>
    each === asObject(each)
      ? Object.fromEntries(Object.entries(asObject(each)).sort(([a], [b]) => (a < b ? -1 : 1)))
      : each,
  );
}
