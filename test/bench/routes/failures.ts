/** How long calls fail after a crash and after a host's death, and how many fail in a rolling restart. */
import { setTimeout as sleep } from "node:timers/promises";
import {
  API,
  apiCall,
  BASE_DOCUMENTS,
  callsDuring,
  RINGWALL,
  RouteFleet,
} from "../../support/kernel/route-fleet.ts";
import type { RouteHost } from "../../support/kernel/route-host.ts";
import { report } from "../harness.ts";

const CALL = apiCall(8080);
const NAMES = ["api-1", "api-2", "api-3", "api-4", "api-5"];
/** The timers' phase decides much of a figure, so the rounds start at different points of it. */
const PHASE_MS = 3000;

export async function measureFailures(): Promise<void> {
  await using fleet = await RouteFleet.start();
  const web = await fleet.add("web", { service: "shop/web" });
  const servers: RouteHost[] = [];
  const annotations = { "endpoint.aether.io/port": "8080", "endpoint.ringwall.io/check": "tcp" };
  for (const name of NAMES)
    servers.push(
      await fleet.add(name, {
        service: API,
        annotations,
        ports: [{ protocol: "tcp", port: 8080 }],
      }),
    );
  await fleet.ringwall("apply -f -", BASE_DOCUMENTS);
  const untilHealthy = () =>
    fleet.untilHealth(Object.fromEntries(NAMES.map((name) => [name, "healthy"])));

  /** Returns the time until the start of the first of five batches of calls in a row that all succeed. */
  async function secondsOfFailures(): Promise<number> {
    const startMs = performance.now();
    let goodSinceMs = startMs;
    for (let good = 0; good < 5;) {
      const counts = await web.peer.spread(CALL, 40, 40, 200);
      good = Object.keys(counts).every((name) => NAMES.includes(name)) ? good + 1 : 0;
      await sleep(20);
      if (good === 0) goodSinceMs = performance.now();
    }
    return Math.round((goodSinceMs - startMs) / 100) / 10;
  }

  const faults = {
    "crashed backend": (host: RouteHost, isOn: boolean) =>
      isOn ? host.killServer() : host.startServer(),
    "dead host": (host: RouteHost, isOn: boolean) => host.setCut(isOn),
  };
  for (const [name, setFault] of Object.entries(faults)) {
    const seconds: number[] = [];
    for (const host of servers) {
      await untilHealthy();
      await sleep(Math.random() * PHASE_MS);
      await setFault(host, true);
      seconds.push(await secondsOfFailures());
      await setFault(host, false);
    }
    const [least = 0, , median = 0, , most = 0] = seconds.sort((a, b) => a - b);
    report({ bench: "routes", case: name, unit: "s", least, median, most });
  }

  for (const drains of [true, false]) {
    await untilHealthy();
    const counts = await callsDuring(web, CALL, async () => {
      for (const host of servers) {
        if (drains) await host.sh(`${RINGWALL} agent drain --wait`);
        await host.killServer();
        await sleep(1000);
        await host.startServer();
        if (drains) await host.sh(`${RINGWALL} agent drain --undo --wait`);
      }
    });
    const calls = Object.values(counts).reduce((sum, count) => sum + count, 0);
    const failed = (counts.refused ?? 0) + (counts.silent ?? 0);
    report({
      bench: "routes",
      case: `rolling restart ${drains ? "with" : "without"} drain`,
      calls,
      failed,
    });
  }
}
