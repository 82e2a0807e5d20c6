import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { awaitConvergence } from "../../../../support/kernel/convergence.ts";
import { withUfw } from "../../../../support/kernel/ufw.ts";
import { DEADLINE_MS } from "../../../../support/lab/lab.ts";
import { chained } from "../../../../support/vitest/chained.ts";
import { BusyHost, type Results } from "./busy-host.ts";
import { build, type Case, casesOf } from "./cases.ts";
import { DOCUMENTS, type Variant } from "./layout.ts";

const STEP_MS = 400_000;
const WORKLOADS = ["hv-1", ...["web", "db", "cache", "edge"].map((name) => `shop_${name}_hv-1`)];

/** Defines the differential test for one engine. */
export function bystanderSteps(variant: Variant): void {
  chained();
  const cases = casesOf(variant);
  /** The cases that need no engine command, and so are quick. */
  const calls = Object.fromEntries(Object.entries(cases).filter(([, each]) => "from" in each));
  let busy: BusyHost;
  let ufwBaseline: Results;
  const step = (title: string, body: () => Promise<void>) => it(title, body, STEP_MS);
  const closing = (by: Case["closedBy"], results: Results): Results => {
    const closed = Object.keys(cases).filter((title) => cases[title]?.closedBy === by);
    return { ...results, ...Object.fromEntries(closed.map((title) => [title, "closed"])) };
  };
  const allOpen = Object.fromEntries(Object.keys(cases).map((title) => [title, "open"]));
  const baseline = closing("engine", allOpen);

  async function expectResults(expected: Results, tried = cases): Promise<void> {
    const results = Object.entries(await busy.probe(tried, expected));
    const differing = results.filter(([title, result]) => result !== expected[title]);
    expect(
      differing.map(([title, result]) => `${title}: ${result}, not ${expected[title]}`),
    ).toEqual([]);
  }

  async function awaitSynced(ids = WORKLOADS): Promise<void> {
    const unsynced = async () => {
      const rows: Record<"id" | "state" | "detail", string>[] = JSON.parse(
        await busy.fleet.ringwall("get workloads --json"),
      ).workloads;
      return ids.flatMap((id) => {
        const row = rows.find((each) => each.id === id);
        return row?.state === "SYNCED" ? [] : `${id}: ${row?.state} ${row?.detail}`;
      });
    };
    await eventually("all are SYNCED", unsynced, ({ length }) => length === 0, DEADLINE_MS);
    await awaitConvergence(busy.fleet.plane, ids);
  }

  async function withUfwOn(work: () => Promise<void>): Promise<void> {
    // Podman's rules do not get its containers past ufw, so these bridges have the fix that `doctor --host` names.
    const bridges = variant.kind === "Podman" ? ["podman+", "apps+", "lan0"] : [];
    const rules = bridges.map((name) => `ufw route allow in on ${name} out on ${name}`);
    await withUfw(busy.host, [...rules, "ufw allow 22/tcp", "ufw --force enable"].join("\n"));
    try {
      await work();
    } finally {
      await withUfw(busy.host, "ufw disable");
    }
  }

  beforeAll(async () => {
    busy = await BusyHost.start(variant);
  });

  afterAll(() => busy?.[Symbol.asyncDispose]());

  step("without Ringwall, all works that the engine does not close", async () => {
    expect(await busy.host.sh("nft list tables")).not.toContain("ringwall");
    await expectResults(baseline);
  });

  step("without Ringwall, ufw closes some calls, and not others", () =>
    withUfwOn(async () => {
      ufwBaseline = await busy.probe(calls, {});
      expect(new Set(Object.values(ufwBaseline))).toEqual(new Set(["open", "closed"]));
      expect(ufwBaseline).toMatchObject({
        "LAN: to the host's SSH port": "open",
        "LAN: to another port of the host": "closed",
        "shared: to a neighbour": "open",
        "shared: to the enforced": "open",
      });
    }),
  );

  step("an enforced project changes only the calls that its rules deny", async () => {
    busy.host.startAgent();
    await busy.host.startFollower();
    await busy.fleet.shows("get workloads hv-1", /PENDING/);
    await busy.fleet.ringwall("apply -f - --wait=90", DOCUMENTS);
    await awaitSynced();
    await expectResults(closing("ringwall", baseline));
  });

  step("the same holds after a restart of the follower and the agent", async () => {
    await busy.host.agent.stop();
    await busy.host.stopFollower();
    await busy.host.startFollower();
    busy.host.startAgent();
    // The new agent must connect over the LAN bridge to acknowledge this.
    await busy.fleet.ringwall(
      "apply -f - --wait=90",
      DOCUMENTS.replace("tcp/80", "tcp/80, tcp/81"),
    );
    await awaitSynced();
    await expectResults(closing("ringwall", baseline));
  });

  step("the same holds with ufw", () =>
    withUfwOn(() => expectResults(closing("ringwall", ufwBaseline), calls)),
  );

  step("an enforced container on the default network leaves builds their network", async () => {
    await busy.host.engine.sh(
      "docker run -d --label ringwall.io/guest=shop peer perl /serve.pl vault",
    );
    await busy.fleet.shows("get workloads compose/project=shop", /5 workloads, 5 synced/);
    const tried: Record<string, Case> = Object.fromEntries(
      Object.entries(cases).filter(([title]) => /^(bridge|podman):/.test(title)),
    );
    const expected = { ...baseline };
    for (const [name, builder] of Object.entries(variant.builders)) {
      tried[name] = build(builder);
      expected[name] = "open";
      tried[`${name} in the host's network`] = build(builder, "--network=host");
      expected[`${name} in the host's network`] = "open";
    }
    await expectResults(expected, tried);
  });
}
