/** The shipped alert rules and dashboard queries, on a real Prometheus. */

import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ADMITTED } from "../../support/plane/estate.ts";
import { GuestHost } from "../../support/plane/guest-host.ts";
import { chained } from "../../support/vitest/chained.ts";
import { HAS_PROMETHEUS, PANELS, Prometheus, RULES_FILE } from "./prometheus.ts";

const WAIT = { timeout: 90_000, interval: 250 };
const ALERTS = ["RingwallGuestsUnfiltered", "RingwallHostsNotEnforcing", "RingwallHostsOffline"];
const HEALTHY = {
  "Agents synced": 2,
  "Agents not synced": 0,
  "Hosts offline": 0,
  "Hosts not enforcing": 0,
  "Unfiltered guests": 0,
};

describe.skipIf(!HAS_PROMETHEUS)("Prometheus with two gateways", { timeout: 360_000 }, () => {
  chained();

  let plane: ControlPlane;
  let host: GuestHost;
  let prometheus: Prometheus;

  async function ringwall(...args: readonly string[]): Promise<void> {
    const { code, output } = await runAsAdmin(plane, args);
    expect(code, output).toBe(0);
  }

  async function readDashboard(): Promise<Record<string, number>> {
    const values = Object.keys(HEALTHY).map(async (name) => {
      const query = PANELS.find(({ title }) => title === name)?.targets?.[0]?.expr ?? "absent";
      return [name, Number((await prometheus.query(query))[0]?.value[1])];
    });
    return Object.fromEntries(await Promise.all(values));
  }

  /** Returns the time at which each of the active `ALERTS` began. */
  async function readAlerts(): Promise<Record<string, string>> {
    const active = await prometheus.query(`ALERTS_FOR_STATE{alertname=~"${ALERTS.join("|")}"}`);
    return Object.fromEntries(active.map(({ metric, value }) => [metric.alertname, value[1]]));
  }

  const activeAlerts = async () => Object.keys(await readAlerts()).sort();

  beforeAll(async () => {
    const environment = { RINGWALL_HEARTBEAT_MS: "2000" };
    plane = await ControlPlane.start({ workloads: ["web-1"], hasRealHosts: true, environment });
    await plane.add("agent-gateway");
    prometheus = await Prometheus.start(
      plane.directory,
      plane.all.map(({ httpPort }) => `127.0.0.1:${httpPort}`),
    );
    host = new GuestHost("host-1", plane.nats.url, plane.directory);
    for (const id of ["web-1", host.id])
      await ringwall("workload", "admit", id, ...ADMITTED, "a=b");
    await ringwall("workload", "admit", "vm-1", "role=vm", "--host", host.id);
    await ringwall("workload", "admit", "printer", "role=printer");
    await host.start();
    await host.connect();
    await host.setGuest("vm-1", "10.88.1.2");
    await ringwall("mode", "vm-1", "enforced", "--expect-closed=1");
  }, 240_000);

  afterAll(async () => {
    for (const part of [prometheus, host, plane]) await part?.[Symbol.asyncDispose]();
  });

  it("counts each host once, and no workload without an agent", async () => {
    const gateways = () => prometheus.query("ringwall_fleet_hosts_offline");
    await expect.poll(gateways, WAIT).toHaveLength(2);
    await expect.poll(readDashboard, WAIT).toEqual(HEALTHY);
  });

  it("does not report a lost store in a new installation", async () => {
    const [epochs] = await prometheus.query("sum(ringwall_epochs_begun_total)");
    expect(epochs?.value[1]).toBe("0");
    expect(await prometheus.query('ALERTS{alertname="RingwallEpochBegun"}')).toEqual([]);
  });

  it("alerts on an unfiltered guest, a host that is not enforcing, and a dead agent", async () => {
    // The host no longer lists the guest, and does not report it as stopped either.
    host.guests.enforcer.replace([]);
    await ringwall("mode", "web-1", "enforced", "--expect-closed=1");
    const open = { ...HEALTHY, "Hosts not enforcing": 1, "Unfiltered guests": 1 };
    await expect.poll(readDashboard, WAIT).toEqual(open);
    await plane.process("agent").kill();
    await expect
      .poll(readDashboard, WAIT)
      .toEqual({ ...open, "Agents synced": 1, "Agents not synced": 1, "Hosts offline": 1 });
    await expect.poll(activeAlerts, WAIT).toEqual(ALERTS);
  });

  it("keeps the alerts active when every gateway is killed and restarted", async () => {
    const [alerts, dashboard] = [await readAlerts(), await readDashboard()];
    expect(Object.keys(alerts).sort()).toEqual(ALERTS);
    await Promise.all([
      plane.process("control-plane").kill(),
      plane.process("agent-gateway").kill(),
    ]);
    await expect.poll(() => prometheus.query("ringwall_fleet_agents"), WAIT).toEqual([]);
    plane.process("control-plane").start();
    await expect.poll(readDashboard, WAIT).toEqual(dashboard);
    expect(await readAlerts()).toEqual(alerts);
  });

  it("stops counting a removed host and a guest that is listed again", async () => {
    await ringwall("workload", "deregister", "web-1", "--override", "test");
    await host.setGuest("vm-1", "10.88.1.2");
    await expect.poll(readDashboard, WAIT).toEqual({ ...HEALTHY, "Agents synced": 1 });
  });

  it("fires after five minutes despite a restart, and not for a short outage", async () => {
    const cases = ["guests_unfiltered", "hosts_not_enforcing", "hosts_offline"].flatMap(
      (metric, at) =>
        [
          { values: "1x9 stale _x3 0 1x20", firing: 1 },
          { values: "0x9 1x4 0x20", firing: 0 },
        ].map(({ values, firing }) => ({
          interval: "15s",
          input_series: [{ series: `ringwall_fleet_${metric}`, values }],
          promql_expr_test: [
            {
              expr: `count(max_over_time(ALERTS{alertname="${ALERTS[at]}",alertstate="firing"}[1h])) or vector(0)`,
              eval_time: "8m",
              exp_samples: [{ labels: "{}", value: firing }],
            },
          ],
        })),
    );
    const file = join(plane.directory, "rule-tests.json");
    const tests = { rule_files: [RULES_FILE], evaluation_interval: "15s", tests: cases };
    await writeFile(file, JSON.stringify(tests));
    const { stdout } = await promisify(execFile)("promtool", ["test", "rules", file]);
    expect(stdout).toContain("SUCCESS");
  });
});
