import type { RouteSpec } from "@ringwall/policy";
import { isGatewayKind } from "../routes/route-kinds.ts";
import { objectTitle } from "../routes/route-objects.ts";
import { routeProblems } from "../routes/route-problems.ts";
import {
  type RouteInputs,
  type RouteVerdict,
  translateRoutes,
} from "../routes/translate-routes.ts";
import { asObject, type Json } from "../workloads/json.ts";
import { type PolicyEdit, problemsOfEdit, type TranslatedEdit } from "./translate-edit.ts";

/** True if an edit has a route or a ReferenceGrant. */
export function editsRoutes({ applied, deleted }: PolicyEdit): boolean {
  return routeObjects([...applied, ...deleted]).length > 0;
}

/** Adds what an edit does to the followed routes to what it does to the policies. */
export function withRouteEdit(
  ofPolicies: TranslatedEdit,
  inputs: RouteInputs,
  edit: PolicyEdit,
): TranslatedEdit {
  if (ofPolicies.error !== undefined) return ofPolicies;
  const current = new Map(inputs.objects.map((object) => [objectTitle(object), object]));
  const deleted = routeObjects(edit.deleted).map(objectTitle);
  const absent = deleted.find((title) => !current.has(title));
  if (absent !== undefined) {
    return { error: { code: "not_found", message: `the cluster has no ${absent}` } };
  }
  const draft = new Map(current);
  for (const title of deleted) draft.delete(title);
  const applied = routeObjects(edit.applied).map((object) => {
    const title = objectTitle(object);
    // An object keeps its age, which decides ties.
    draft.set(title, { ...object, metadata: (current.get(title) ?? object).metadata });
    return title;
  });
  const before = translateRoutes(inputs);
  const after = translateRoutes({ ...inputs, objects: [...draft.values()] });
  const [old, next] = [textsOf(before.routes), textsOf(after.routes)];
  const edited = new Set(applied);
  return {
    rulesets: ofPolicies.rulesets ?? [],
    removedRulesets: ofPolicies.removedRulesets ?? [],
    routes: [...next].flatMap(([name, text]) => (old.get(name) === text ? [] : text)),
    removedRoutes: [...old.keys()].filter((name) => !next.has(name)),
    added: [...(ofPolicies.added ?? []), ...applied.filter((title) => !current.has(title))],
    replaced: [...(ofPolicies.replaced ?? []), ...applied.filter((title) => current.has(title))],
    deleted: [...(ofPolicies.deleted ?? []), ...deleted],
    problems: [
      ...(ofPolicies.problems ?? []),
      ...problemsOfEdit(problemsOf(before.verdicts), problemsOf(after.verdicts), edited),
      ...after.verdicts
        .filter(({ route, parents }) => edited.has(route.title) && parents.length === 0)
        .filter(({ route }) => !route.lacksGroup)
        .map(({ route }) => ({ object: route.title, message: "ignored: no parent is a Service" })),
    ],
  };
}

function routeObjects(values: readonly unknown[]): Json[] {
  return values.map(asObject).filter(({ kind }) => isGatewayKind(kind));
}

function textsOf(routes: readonly RouteSpec[]): Map<string, string> {
  return new Map(
    routes.map((route) => [`${route.namespace}/${route.name}`, JSON.stringify(route)]),
  );
}

function problemsOf(verdicts: readonly RouteVerdict[]): { object: string; message: string }[] {
  return routeProblems(verdicts).map(({ route, message }) => ({ object: route.title, message }));
}
