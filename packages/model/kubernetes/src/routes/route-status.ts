/** Computes `status.parents` of a route. */

import { asArray, asObject, asString, type Json } from "../workloads/json.ts";
import { PARENTS_MAX, type RouteObject } from "./read-route.ts";
import type { Failure } from "./resolve-refs.ts";
import { CONTROLLER_NAME, statusEntries } from "./status-entries.ts";
import type { ParentVerdict, RouteVerdict } from "./translate-routes.ts";

/**
 * Returns the `status.parents` that `object` should have, or undefined if it has them. The entries of
 * other controllers stay as they are, and go first for the places in the list.
 */
export function wantedParents(
  object: Json,
  { route, parents }: RouteVerdict,
  now: Date,
): Json[] | undefined {
  const { own, others } = statusEntries(object.status);
  const time = now.toISOString().replace(/\.\d+Z$/, "Z");
  const wanted = parents.slice(0, Math.max(PARENTS_MAX - others.length, 0)).map((verdict) => {
    const { parentRef } = verdict;
    const former = own.find((entry) => textOf(entry.parentRef) === textOf(parentRef));
    const conditions = conditionsOf(route, verdict).map((condition) => {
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

function conditionsOf({ kind }: RouteObject, verdict: ParentVerdict): Json[] {
  const { rejected, unresolved, isResolved, lost, ignored, fault } = verdict;
  const condition = (type: string, failure: Failure | undefined, message: string): Json =>
    failure
      ? { type, status: "False", ...failure }
      : { type, status: "True", reason: type.split("/").at(-1), message };
  const unread = { status: "Unknown", reason: "Pending", message: "the route is not accepted" };
  const split = kind === "HTTPRoute" ? ", and splits by connection, not by request" : "";
  const notes = [`Ringwall has stored the route${split}`, lost?.message, ignored?.message];
  return [
    condition("Accepted", rejected, notes.filter((note) => note !== undefined).join("; ")),
    isResolved
      ? condition("ResolvedRefs", unresolved, "all backends are valid")
      : { type: "ResolvedRefs", ...unread },
    // Flagger cannot even roll back while `Accepted` is false, so a backend's fault must not go there.
    condition(
      "ringwall.io/BackendsReachable",
      rejected ?? unresolved ?? fault,
      "each backend with a weight has endpoints that the cluster's policies let its callers reach",
    ),
  ];
}

/** True if two verdicts on a route give the same status. */
export function isSameVerdict(a: RouteVerdict | undefined, b: RouteVerdict): boolean {
  const isSame = (parent: ParentVerdict, at: number) =>
    parent.parentRef === a?.parents[at]?.parentRef &&
    (["rejected", "unresolved", "lost", "ignored", "fault"] as const).every(
      (field) => parent[field]?.message === a.parents[at]?.[field]?.message,
    );
  return a === b || (a?.route === b.route && b.parents.every(isSame));
}

/** JSON with sorted keys, as the API server returns it. */
function textOf(value: unknown): string {
  return JSON.stringify(value, (_, each: unknown) =>
    each === asObject(each)
      ? Object.fromEntries(Object.entries(asObject(each)).sort(([a], [b]) => (a < b ? -1 : 1)))
      : each,
  );
}
