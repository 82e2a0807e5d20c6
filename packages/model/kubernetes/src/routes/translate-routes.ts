/** Translates the Gateway API's routes whose parent is a Service into followed routes. */

import { followedRoute, type RouteSpec } from "@ringwall/policy";
import { memoize } from "@ringwall/wire";
import { UntranslatableError } from "../policies/fields.ts";
import { asObject, type Json } from "../workloads/json.ts";
import { DEFINITION_KIND, PORT_DROPPED } from "./dropped-ports.ts";
import { type ParentRef, type RouteObject, readRoute } from "./read-route.ts";
import { ReferenceGrants } from "./reference-grants.ts";
import {
  type Backend,
  type Failure,
  fail,
  findIgnoredSettings,
  resolveBackend,
  resolveParent,
  type ServiceLookup,
} from "./resolve-refs.ts";
import { type Claim, findExcess, ROUTE_BUDGETS, type RouteBudgets } from "./route-budgets.ts";
import { type RouteKind, UNFOLLOWED_REASONS } from "./route-kinds.ts";

/** Everything that a translation depends on. */
export interface RouteInputs {
  /** `RouteObjects.inputs`. Neither the list nor an object may be changed in place. */
  readonly objects: readonly Json[];
  readonly services: ServiceLookup;
  /** The kinds that the operator has turned on. It must be the same list in each call. */
  readonly followed: readonly RouteKind[];
}

/** Where an accepted route sends the calls to one Service. */
export interface RouteTarget {
  readonly service: string;
  /** Such as `tcp/80`. */
  readonly ports: readonly string[];
  readonly backends: readonly Backend[];
}

/** What became of a route for one of its parentRefs. */
export interface ParentVerdict {
  readonly parentRef: Json;
  /** Undefined if the route is accepted. */
  readonly rejected: Failure | undefined;
  /** Undefined if all backends are valid, or were not looked up. */
  readonly unresolved: Failure | undefined;
  /** False if the route was rejected before its backends were looked up. */
  readonly isResolved: boolean;
  /** Says which ports an accepted route has lost to an older one. */
  readonly lost: Failure | undefined;
  /** Names the settings of Services that an accepted route does not follow. */
  readonly ignored?: Failure | undefined;
  /** Says why calls fail although the backends are valid. `checkBackends` finds more causes. */
  readonly fault?: Failure | undefined;
  readonly target?: RouteTarget;
}

/** What became of a route object. */
export interface RouteVerdict {
  readonly route: RouteObject;
  /** Empty if no parent is a Service, or if the route is left to another controller. */
  readonly parents: readonly ParentVerdict[];
}

/** The result of `translateRoutes`. */
export interface RouteTranslation {
  /** A consumer route has only its own ports. `withClusterPolicies` adds the producer's others. */
  readonly routes: readonly RouteSpec[];
  /** One for each route object. */
  readonly verdicts: readonly RouteVerdict[];
}

/** A route object's attachment to those ports of one Service that no earlier route has. */
interface Attachment extends Claim, RouteTarget {
  readonly route: RouteObject;
  /** The verdicts, as they are if the attachment is within the budgets. */
  readonly parents: readonly ParentVerdict[];
}

const NO_BACKENDS = fail("BackendNotFound", "the route has no backends");
const NO_WEIGHT = fail("NoWeight", "all weights are 0, so every call is refused");

/** The result does not depend on the order of the objects. */
export function translateRoutes(
  { objects, services, followed }: RouteInputs,
  budgets: RouteBudgets = ROUTE_BUDGETS,
): RouteTranslation {
  const { counted, surplus, grants, dropsPorts } = sortObjects(budgets)(followed)(objects);
  const attacher = new Attacher(services, grants, dropsPorts);
  const results = counted.map((route) => ({ route, result: attacher.attach(route) }));
  const claims = results
    .flatMap(({ result }) => (Array.isArray(result) ? result : []))
    .filter(({ ports }) => ports.length > 0);
  const excess = findExcess(claims, budgets);
  const parentsOf = (attachment: Attachment) => {
    const message = excess.get(attachment);
    if (message === undefined) return attachment.parents;
    const rejected = fail("OverBudget", message);
    return attachment.parents.map((each) => ({ ...each, rejected: each.rejected ?? rejected }));
  };
  const verdicts = results.map(({ route, result }) =>
    Array.isArray(result) ? { route, parents: result.flatMap(parentsOf) } : reject(route, result),
  );
  const admitted = claims.filter((claim) => !excess.has(claim));
  return {
    routes: Array.from(Map.groupBy(admitted, audienceOf).values(), routeOf).flat(),
    verdicts: verdicts.concat(surplus),
  };
}

/**
 * Sorts routes by precedence, and sets aside those that are declined or beyond a namespace's number of parents.
 * Nothing bounds how many those are, so each is judged only once.
 */
const sortObjects = memoize(({ parents: max }: RouteBudgets) => {
  const rejectSurplus = memoize((route: RouteObject) =>
    reject(
      route,
      fail("OverBudget", `the routes in ${route.namespace} may have ${max} parents in all`),
    ),
  );
  return memoize((followed: readonly RouteKind[]) => {
    const declined = memoize((route: RouteObject) => decline(route, followed));
    return memoize((objects: readonly Json[]) => {
      const counted: RouteObject[] = [];
      const surplus: RouteVerdict[] = [];
      const counts = new Map<string, number>();
      const routes = objects.map(readRoute).filter((route) => route !== undefined);
      for (const route of routes.sort(byPrecedence)) {
        const verdict = declined(route);
        if (verdict !== null) {
          surplus.push(verdict);
          continue;
        }
        const { length } = route.serviceParents;
        const count = length > 0 ? (counts.get(route.namespace) ?? 0) + length : 0;
        if (count > 0) counts.set(route.namespace, count);
        if (count > max) surplus.push(rejectSurplus(route));
        else counted.push(route);
      }
      const definition = objects.find(({ kind }) => kind === DEFINITION_KIND);
      const dropsPorts = asObject(definition?.spec).dropsPorts === true;
      return { counted, surplus, grants: new ReferenceGrants(objects), dropsPorts };
    });
  });
});

/**
 * Judges a route that is not meant for Ringwall, so that it uses no budget. One of a kind that is off
 * gets no status while a service mesh answers for it: Flagger stops if any controller rejects a route.
 */
function decline(route: RouteObject, followed: readonly RouteKind[]): RouteVerdict | null {
  const { kind, refs, isClaimed } = route;
  if (!followed.includes(kind))
    return isClaimed
      ? { route, parents: [] }
      : reject(route, fail("UnsupportedValue", UNFOLLOWED_REASONS[kind]));
  const needsProxy = kind === "HTTPRoute" && refs instanceof UntranslatableError;
  return needsProxy ? reject(route, fail("UnsupportedValue", refs.message)) : null;
}

/** Rejects a whole object, without looking up its backends. */
function reject(route: RouteObject, rejected: Failure): RouteVerdict {
  const verdict = { rejected, unresolved: undefined, isResolved: false, lost: undefined };
  return { route, parents: route.serviceParents.map((parentRef) => ({ ...verdict, parentRef })) };
}

/** Attaches routes in the order of their precedence. */
class Attacher {
  readonly #services: ServiceLookup;
  readonly #grants: ReferenceGrants;
  /** True if the API server drops the port of an HTTPRoute's parent. */
  readonly #dropsPorts: boolean;
  /**
   * The route that decides each port for each audience. It keeps the port while it is over budget,
   * so that more replicas of a backend never put a newer route in force.
   */
  readonly #owners = new Map<string, RouteObject>();

  constructor(services: ServiceLookup, grants: ReferenceGrants, dropsPorts: boolean) {
    this.#services = services;
    this.#dropsPorts = dropsPorts;
    this.#grants = grants;
  }

  /** Returns a Failure if the whole object is rejected. */
  attach(route: RouteObject): Attachment[] | Failure {
    const { refs } = route;
    if (route.serviceParents.length === 0) return [];
    if (refs instanceof UntranslatableError) return fail("UnsupportedValue", refs.message);
    return Array.from(
      Map.groupBy(refs.parents, ({ service }) => service),
      ([service, parents]) => {
        const backends = refs.backends.map((ref) =>
          resolveBackend(route, service, ref, this.#services, this.#grants),
        );
        return this.#attachTo(route, service, parents, backends);
      },
    );
  }

  #attachTo(
    route: RouteObject,
    service: string,
    refs: readonly ParentRef[],
    backends: readonly Backend[],
  ): Attachment {
    const { namespace } = route;
    const unresolved =
      backends.length === 0 ? NO_BACKENDS : backends.find(({ failure }) => failure)?.failure;
    const ignored = findIgnoredSettings(service, backends, this.#services);
    const fault = backends.every(({ weight }) => weight === 0) ? NO_WEIGHT : undefined;
    const won = new Set<string>();
    const isPortUnknown = route.hasLostPort || (this.#dropsPorts && route.kind === "HTTPRoute");
    const parents = refs.map((ref): ParentVerdict => {
      const verdict = { parentRef: ref.written, unresolved, isResolved: true, lost: undefined };
      if (isPortUnknown && ref.section === "") return { ...verdict, rejected: PORT_DROPPED };
      const ports = resolveParent(route, ref, this.#services);
      if (!Array.isArray(ports)) return { ...verdict, rejected: ports };
      let lost: Failure | undefined;
      for (const port of ports) {
        const key = `${audienceOf({ namespace, service })} ${port}`;
        const owner = this.#owners.get(key) ?? route;
        this.#owners.set(key, owner);
        if (owner === route) won.add(port);
        else lost ??= fail("Conflicted", `${owner.title} goes first for ${port} of ${service}`);
      }
      const target = { service, ports: ports.filter((port) => won.has(port)), backends };
      return target.ports.length > 0
        ? { ...verdict, rejected: undefined, lost, ignored, fault, target }
        : { ...verdict, rejected: lost };
    });
    return {
      route,
      namespace,
      service,
      isProducer: refs[0]?.namespace === namespace,
      ports: [...won],
      backends,
      parents,
      shares: won.size * Math.max(backends.length, 1),
      // A backend without weight counts too, so that a new weight never exceeds the budget.
      endpoints: won.size * backends.reduce((sum, { endpoints }) => sum + endpoints, 0),
    };
  }
}

/** An HTTPRoute goes before a TCPRoute, as GEP-1294 asks. Then the oldest goes first, and then the first by name. */
function byPrecedence(a: RouteObject, b: RouteObject): number {
  const rank = ({ kind }: RouteObject) => (kind === "HTTPRoute" ? 0 : 1);
  return rank(a) - rank(b) || a.createdUnixMs - b.createdUnixMs || (a.title < b.title ? -1 : 1);
}

/** Routes compete only with those that have the same namespace and parent. */
function audienceOf({ namespace, service }: Pick<Attachment, "namespace" | "service">): string {
  return `${namespace} ${service}`;
}

function routeOf(attachments: readonly Attachment[]): RouteSpec[] {
  const [first] = attachments;
  return first
    ? [followedRoute(first.namespace, first.service, attachments.flatMap(splitsOf))]
    : [];
}

function splitsOf({ route, service, ports, backends }: Attachment): RouteSpec["split"] {
  const none = { service, port: undefined, weight: 0, failure: NO_BACKENDS };
  // A backend that is listed twice gets the sum of its weights.
  const distinct = Map.groupBy<string, Pick<Backend, keyof typeof none>>(
    backends.length === 0 ? [none] : backends,
    (each) => `${each.service} ${each.port} ${each.failure?.reason}`,
  );
  return ports.flatMap((dialled) =>
    Array.from(distinct.values(), (equal) => {
      const [{ service: name, port = 0, failure } = none] = equal;
      return {
        weight: equal.reduce((sum, { weight }) => sum + weight, 0),
        tags: { service: name },
        port: {
          dialled,
          backend: port,
          object: route.title,
          ...(failure && { invalid: failure.message }),
        },
      };
    }),
  );
}
