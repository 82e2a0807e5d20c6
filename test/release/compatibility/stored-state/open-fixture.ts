import type { ClusterServer } from "@ringwall/testkit";
import { ROOT } from "../../../support/plane/paths.ts";
import type { StateReport } from "./fixture.ts";
import { startFixtureCluster } from "./fixture-cluster.ts";
import { GUEST_FLEET, type Release, ROUTE_FLEET, startRelease } from "./release.ts";

/** The fixtures age, and by default the version-keeper trims version history after a week. */
export const KEEP_HISTORY = { RINGWALL_KEEPER_TRIM_AFTER_MS: String(30 * 365 * 86_400_000) };

/** Runs the current code on an unpacked fixture, with the fleet and the cluster that wrote it. */
export async function openFixture(
  stateDir: string,
  report: StateReport,
): Promise<Release & { readonly cluster?: ClusterServer }> {
  if (report.rulesets === undefined) return startRelease(ROOT, stateDir, KEEP_HISTORY);
  await using stack = new AsyncDisposableStack();
  const hasRoutes = report.callers !== undefined;
  const fleet = hasRoutes ? ROUTE_FLEET : GUEST_FLEET;
  const { environment, server } = stack.use(
    await startFixtureCluster({
      hasRoutes,
      followsRoutes: report.followedRoutes !== undefined,
      hasWideSets: report.widePolicy !== undefined,
    }),
  );
  const variables = { ...KEEP_HISTORY, ...environment };
  const release = stack.use(await startRelease(ROOT, stateDir, variables, fleet));
  const running = stack.move();
  return { ...release, cluster: server, [Symbol.asyncDispose]: () => running.disposeAsync() };
}
