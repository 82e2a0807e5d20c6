/** Which policy holds a followed route, written straight from ADR 50. */
import type { Configuration } from "@ringwall/policy";
import type { Member } from "./authored.ts";
import { byBytes } from "./inventory.ts";
import { isPod, type OracleRoute } from "./routes.ts";

type Routes = (member: Member) => OracleRoute[];

/** Takes the routes that each workload's calls follow, and returns those of its policy. */
export function placedRoutes(
  { routes: all }: Configuration,
  members: readonly Member[],
  routesOf: Routes,
): Routes {
  const followed = new Set(
    all.flatMap((each) => (each.followed ? `${each.namespace}/${each.name}` : [])),
  );
  const held = new Map<string | undefined, OracleRoute[]>();
  for (const node of members.filter(({ workload }) => workload.holdsRoutes)) {
    const labels = { "kubernetes.io/namespace": "a namespace that no route names" };
    const workload = { ...node.workload, id: "", host: node.workload.id, labels, rows: [] };
    const routes = routesOf({ ...node, workload, labels, outbounds: [] });
    held.set(
      node.workload.id,
      routes.filter(({ provenance }) => followed.has(provenance)),
    );
  }
  return (member) => {
    const own = routesOf(member);
    if (isPod(member)) {
      const names = held.get(member.workload.host)?.map(({ provenance }) => provenance);
      return own.map((route) => (names?.includes(route.provenance) ? named(route) : route));
    }
    const forPods = (held.get(member.workload.id) ?? []).map((route) => ({
      ...route,
      outbound: `node:${route.outbound}`,
    }));
    return [...own, ...forPods].sort((a, b) => byBytes(a.outbound, b.outbound));
  };
}

function named({ outbound, provenance, v4, v6, splits }: OracleRoute): OracleRoute {
  const own = splits.filter(({ port }) => port === undefined);
  return { outbound, provenance: `node:${provenance}`, v4, v6, splits: own };
}
