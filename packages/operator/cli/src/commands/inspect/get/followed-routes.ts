import { OperatorError } from "@ringwall/basics";
import { followedRouteMerger } from "@ringwall/client";
import {
  type Configuration,
  NAMESPACE_LABEL,
  type RouteSpec,
  readsCluster,
} from "@ringwall/policy";
import { routeName, serviceOf, WILDCARD } from "@ringwall/routes";
import type { Session } from "../../../session.ts";

/** Lists the routes that come from a cluster's Gateway API routes. Returns undefined if there are none. */
export async function followedRouteListing(
  session: Session,
  configuration: Configuration,
): Promise<{ fields: object; lines: string[] } | undefined> {
  const { routes } = await withRoutes(session, configuration);
  const followedRoutes = routes
    .filter(({ followed }) => followed)
    .sort((a, b) => (routeName(a) < routeName(b) ? -1 : 1));
  if (followedRoutes.length === 0) return undefined;
  const table = session.out.table(
    [
      { title: "FOLLOWED", cell: (row: Row) => row.object },
      { title: "FROM", cell: (row) => row.from },
      { title: "TO", cell: (row) => row.to, flexible: true },
      { title: "SPLIT", cell: (row) => row.split, flexible: true },
    ],
    followedRoutes.flatMap(rowsOf),
  );
  return { fields: { followedRoutes }, lines: ["", ...table] };
}

/** The documents can be listed without a registrar, so it is asked only once. */
async function withRoutes(session: Session, configuration: Configuration): Promise<Configuration> {
  if (readsCluster(configuration)) return configuration;
  try {
    return (await followedRouteMerger(await session.operator(), { once: true }))(configuration);
  } catch (error) {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    session.out.warn(`routes from a Kubernetes cluster are not listed: ${error.message}`);
    return configuration;
  }
}

type Row = Readonly<Record<"object" | "from" | "to" | "split", string>>;

/** Returns one row for each dialled port. */
function rowsOf({ sources, destinations: [called = {}], split }: RouteSpec): Row[] {
  const namespace = sources[0]?.[NAMESPACE_LABEL];
  return Array.from(
    Map.groupBy(split, ({ port }) => port?.dialled),
    ([dialled, shares]) => {
      const sum = shares.reduce((all, { weight }) => all + weight, 0);
      const texts = shares.map(({ weight, tags, port }) => {
        const target = port?.invalid ? "refused" : `${serviceOf(tags)}:${port?.backend}`;
        return `${Math.round((weight / sum) * 100)}% ${target}`;
      });
      return {
        object: shares[0]?.port?.object ?? "",
        from: namespace === WILDCARD ? "all pods" : `pods in ${namespace}`,
        to: `${serviceOf(called)} ${dialled}`,
        split: sum === 0 ? "refused" : texts.join(", "),
      };
    },
  );
}
