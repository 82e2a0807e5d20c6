/** Bounds what the routes of one namespace, and those of all, put into the pods' policies. */

/** The cost of some routes. */
export interface RouteCost {
  /** Dialled ports times backends. */
  readonly shares: number;
  /** The endpoints of those shares. */
  readonly endpoints: number;
}

/** The limits on followed routes. */
export interface RouteBudgets {
  /** The parentRefs to Services in one namespace's routes. It bounds the time that they take to translate. */
  readonly parents: number;
  readonly namespace: RouteCost;
  /** Producer routes and consumer routes each have this, so that no consumer displaces a producer. */
  readonly cluster: RouteCost;
}

/** A producer route is in every pod's policy. With two addresses a pod, these still fit `LIMITS.followedEndpoints`. */
export const ROUTE_BUDGETS: RouteBudgets = {
  parents: 100,
  namespace: { shares: 250, endpoints: 5_000 },
  cluster: { shares: 2_000, endpoints: 40_000 },
};

/** The ports of one Service that one route object decides. */
export interface Claim extends RouteCost {
  /** The namespace of the route object, which pays. */
  readonly namespace: string;
  readonly isProducer: boolean;
}

const UNITS = ["shares", "endpoints"] as const;
const FREE: RouteCost = { shares: 0, endpoints: 0 };

/**
 * Returns the claims that do not fit, each with the reason. Within a namespace, earlier claims go first.
 * The cluster's budget is shared by max-min fairness: the namespaces that use the most lose their last claims.
 */
export function findExcess<Own extends Claim>(
  claims: readonly Own[],
  budgets: RouteBudgets,
): Map<Own, string> {
  const excess = new Map<Own, string>();
  const used = new Map<string, RouteCost>();
  const admit = (claim: Own, payer: string, budget: RouteCost): RouteCost | undefined => {
    const { shares, endpoints } = used.get(payer) ?? FREE;
    const sum = { shares: shares + claim.shares, endpoints: endpoints + claim.endpoints };
    const unit = UNITS.find((each) => sum[each] > budget[each]);
    if (unit === undefined) used.set(payer, sum);
    else
      excess.set(claim, `${payer} would need ${sum[unit]} ${unit}; the limit is ${budget[unit]}`);
    return unit === undefined ? sum : undefined;
  };
  const ranked = claims.flatMap((claim) => {
    const sum = admit(claim, `the routes in ${claim.namespace}`, budgets.namespace);
    if (sum === undefined) return [];
    return { claim, load: Math.max(...UNITS.map((unit) => sum[unit] / budgets.cluster[unit])) };
  });
  for (const { claim } of ranked.sort((a, b) => a.load - b.load)) {
    const role = claim.isProducer ? "producer" : "consumer";
    admit(claim, `the cluster's ${role} routes`, budgets.cluster);
  }
  return excess;
}
