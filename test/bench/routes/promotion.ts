/**
 * The time from a standby's promotion by Patroni until all connections of a pool write again. One caller has
 * the guide's route, and the baseline has the same without `singleEndpoint`. Neither sets a timeout.
 */
import { RouteClient } from "../../support/kernel/route-client.ts";
import { DATABASE_RULES, DB, guideFile } from "../../support/kernel/route-database.ts";
import { RouteFleet } from "../../support/kernel/route-fleet.ts";
import { PATRONI_PACKAGES, PatroniHost } from "../../support/kernel/route-patroni.ts";
import { report } from "../harness.ts";
import { installServers } from "./install-servers.ts";

const SWITCHOVERS = 10;

const BASELINE_ROUTE = `kind: TrafficRoute
namespace: shop
name: baseline
sources: [{ service: shop/batch }]
destinations: [{ service: ${DB} }]
refuseFailing: true
resetConnections: true
split: [{ weight: 100, tags: { service: ${DB} } }]
`;

export async function measurePromotion(): Promise<void> {
  installServers(...PATRONI_PACKAGES);
  await using cleanup = new AsyncDisposableStack();
  const fleet = cleanup.use(await RouteFleet.start());
  const web = await fleet.add("web", { service: "shop/web" });
  const batch = await fleet.add("batch", { service: "shop/batch" });
  let [primary, standby] = await PatroniHost.startPair(fleet, cleanup);
  const documents = [DATABASE_RULES, guideFile("db.yaml"), BASELINE_ROUTE];
  await fleet.ringwall("apply -f -", documents.join("---\n"));
  await fleet.untilHealth({ [primary.name]: "healthy" }, DB);
  const pools = [web, batch].map((host) => cleanup.use(new RouteClient(host, "writer")));

  async function measure(label: string, moveRole: () => Promise<unknown>): Promise<void> {
    // The former primary's check must have failed, or no round would count as flapping.
    await standby.untilStreaming();
    await fleet.untilHealth({ [standby.name]: "failing" }, DB);
    await Promise.all(pools.map((pool) => pool.until(primary.name)));
    await moveRole();
    [primary, standby] = [standby, primary];
    await Promise.all(pools.map((pool) => pool.until(primary.name)));
    const startMs = await primary.promotedMs();
    const [seconds = 0, baseline = 0] = pools.map(
      (pool) => Math.round((pool.reachedMs(primary.name, startMs) - startMs) / 100) / 10,
    );
    report({ bench: "routes", case: label, unit: "s", seconds, baseline });
  }

  for (let round = 1; round <= SWITCHOVERS; round += 1)
    await measure(`switchover ${round}`, () => primary.switchOverTo(standby));
  await measure("failover from a host that is cut off", async () => {
    await primary.host.setCut(true);
    await primary.crash();
  });
}
