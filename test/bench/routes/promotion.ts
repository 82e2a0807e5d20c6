/**
 * The time from a standby's promotion until all connections of a pool write again. One caller has the
 * guide's route, and the baseline has the same without `resetConnections`. Neither sets a timeout.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { RouteClient } from "../../support/kernel/route-client.ts";
import { monotonicMs } from "../../support/kernel/route-client-calls.ts";
import {
  DATABASE_RULES,
  DatabaseHost,
  DB,
  guideFile,
} from "../../support/kernel/route-database.ts";
import { RouteFleet } from "../../support/kernel/route-fleet.ts";
import type { RouteHost } from "../../support/kernel/route-host.ts";
import { report } from "../harness.ts";
import { installServers } from "./install-servers.ts";

const ROUNDS = 3;
/** The baseline is watched for this long after a promotion. */
const BASELINE_MS = 14_000;
/** The timers' phase decides much of a figure, so the rounds start at different points of it. */
const PHASE_MS = 3000;

const BASELINE_ROUTE = `kind: TrafficRoute
namespace: shop
name: baseline
sources: [{ service: shop/batch }]
destinations: [{ service: ${DB} }]
refuseFailing: true
split: [{ weight: 100, tags: { service: ${DB} } }]
`;

/** How the primary loses its role, and how it becomes the standby afterwards. */
interface Fault {
  begin(primary: DatabaseHost): Promise<void>;
  end(former: DatabaseHost): Promise<void>;
}

const FAULTS: Readonly<Record<string, Fault>> = {
  switchover: { begin: (primary) => primary.demote(), end: (former) => former.untilStreaming() },
  // The promotion follows at once, so the figure includes all the time until the host counts as silent.
  "dead primary": {
    begin: ({ host }) => host.setCut(true),
    async end(former) {
      await former.stop("immediate");
      await former.host.setCut(false);
      await former.rebuildAsStandby();
    },
  },
};

export async function measurePromotion(): Promise<void> {
  installServers("postgresql", "nginx");
  await using cleanup = new AsyncDisposableStack();
  const fleet = cleanup.use(await RouteFleet.start());
  const web = await fleet.add("web", { service: "shop/web" });
  const batch = await fleet.add("batch", { service: "shop/batch" });
  let [primary, standby] = await DatabaseHost.startPair(fleet, cleanup);
  const documents = [DATABASE_RULES, guideFile("db.yaml"), BASELINE_ROUTE];
  await fleet.ringwall("apply -f -", documents.join("---\n"));

  /** Returns the seconds of both callers. The baseline's are Infinity if it did not recover. */
  async function measureRound(fault: Fault, phaseMs: number): Promise<[number, number]> {
    // An agent that remembered the earlier rounds would take its check for flapping, and pass it later.
    await Promise.all([primary.host, standby.host].map(restartAgent));
    await fleet.untilHealth({ [primary.name]: "healthy", [standby.name]: "failing" }, DB);
    await using writer = new RouteClient(web, "writer");
    await using baseline = new RouteClient(batch, "writer");
    await Promise.all([writer.until(primary.name), baseline.until(primary.name), sleep(phaseMs)]);
    await fault.begin(primary);
    const startMs = monotonicMs();
    await standby.promote();
    [primary, standby] = [standby, primary];
    await Promise.all([writer.until(primary.name), sleep(startMs + BASELINE_MS - monotonicMs())]);
    const secondsOf = (client: RouteClient) =>
      Math.round((client.reachedMs(primary.name, startMs) - startMs) / 100) / 10;
    const seconds: [number, number] = [secondsOf(writer), secondsOf(baseline)];
    await fault.end(standby);
    return seconds;
  }

  for (const [name, fault] of Object.entries(FAULTS)) {
    const rounds: [number, number][] = [];
    for (let round = 0; round < ROUNDS; round += 1)
      rounds.push(await measureRound(fault, (PHASE_MS * (round + 1)) / ROUNDS));
    const sorted = (at: 0 | 1) => rounds.map((each) => each[at]).sort((a, b) => a - b);
    const [least = 0, median = 0, most = 0] = sorted(0);
    const baseline = sorted(1)
      .map((seconds) => (seconds < Infinity ? seconds : `over ${BASELINE_MS / 1000}`))
      .join(", ");
    const label = `promotion after a ${name}`;
    report({ bench: "routes", case: label, unit: "s", least, median, most, baseline });
  }
}

async function restartAgent(host: RouteHost): Promise<void> {
  await host.stopAgent();
  await host.annotate(host.annotations);
  host.startAgent();
}
