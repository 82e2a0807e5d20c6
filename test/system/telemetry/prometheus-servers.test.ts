import { expect, it } from "vitest";
import { LoopbackCluster } from "../e2e/loopback-cluster.ts";
import { HAS_PROMETHEUS, PANELS, Prometheus } from "./prometheus.ts";

const WAIT = { timeout: 100_000, interval: 500 };

it.skipIf(!HAS_PROMETHEUS)(
  "Prometheus alerts on a dead server and a lost quorum, and the dashboard shows both",
  { timeout: 400_000 },
  async () => {
    await using cluster = new LoopbackCluster();
    const { A, B, C } = cluster.hosts;
    await cluster.install();
    for (const host of [A, B, C]) cluster.startNats(host);
    cluster.startServices(A);
    await using prometheus = await Prometheus.start(cluster.shell.home, [cluster.healthAddress(A)]);
    const describeSeries = async (query = "") =>
      (await prometheus.query(query))
        .map(({ metric: { alertname, server, kind, state } }) =>
          [alertname, server, kind, state].filter(Boolean).join(" "),
        )
        .sort();
    const panel = (name: string) =>
      describeSeries(PANELS.find(({ title }) => title === name)?.targets?.[0]?.expr);
    const read = async () => ({
      alerts: await describeSeries('ALERTS{alertname=~"Ringwall(ServerUnhealthy|Quorum.*)"}'),
      faults: await panel("Server faults"),
      quorum: await panel("Quorum"),
    });
    const healthy = { alerts: [], faults: [], quorum: ["ok"] };
    await expect.poll(read, WAIT).toEqual(healthy);

    await cluster.kill(C);
    await expect.poll(read, WAIT).toEqual({
      alerts: ["RingwallQuorumAtRisk", `RingwallServerUnhealthy ${C} down`],
      faults: [`${C} down`],
      quorum: ["at-risk"],
    });

    await cluster.kill(B);
    await expect
      .poll(read, WAIT)
      .toMatchObject({ alerts: expect.arrayContaining(["RingwallQuorumLost"]), quorum: ["lost"] });

    for (const host of [B, C]) cluster.startNats(host);
    await expect.poll(read, WAIT).toEqual(healthy);
  },
);
