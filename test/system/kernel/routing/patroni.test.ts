import { rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import {
  PREVIOUS_COMMIT,
  unpackRelease,
} from "../../../release/compatibility/released-agent/unpack-release.ts";
import { RouteClient } from "../../../support/kernel/route-client.ts";
import { type ClientKind, monotonicMs } from "../../../support/kernel/route-client-calls.ts";
import { DATABASE_RULES, DB, guideFile, REPLICA } from "../../../support/kernel/route-database.ts";
import { RouteFleet } from "../../../support/kernel/route-fleet.ts";
import type { RouteHost } from "../../../support/kernel/route-host.ts";
import {
  hasPatroni,
  PatroniHost,
  patroniAnnotations,
} from "../../../support/kernel/route-patroni.ts";
import { kernelSuite } from "../kernel-suite.ts";

/** Longer than the 10 s after which a host is silent. */
const UPGRADE_MS = 13_000;
const GET_PRIMARY = `0x${Buffer.from("GET /primary").toString("hex")}`;

vi.setConfig({ testTimeout: 900_000, hookTimeout: 400_000 });

// The annotations and routes are those of the guide. Each test leaves a primary and a streaming standby.
kernelSuite("routes to a database under Patroni", () => {
  describe.skipIf(!hasPatroni())("with Debian's patroni, etcd and postgresql", () => {
    const cleanup = new AsyncDisposableStack();
    let fleet: RouteFleet;
    let web: RouteHost;
    let primary: PatroniHost;
    let standby: PatroniHost;

    beforeAll(async () => {
      const root = await unpackRelease(PREVIOUS_COMMIT);
      cleanup.defer(() => rm(root, { recursive: true, force: true }));
      const agent = { main: join(root, "services/agent/src/main.ts") };
      fleet = cleanup.use(await RouteFleet.start());
      web = await fleet.add("web-1", { service: "shop/web", agent });
      [primary, standby] = await PatroniHost.startPair(fleet, cleanup, { agent });
      const rules = DATABASE_RULES.replace(", shop/api]", "]");
      await fleet.ringwall("apply -f -", `${rules}---\n${guideFile("db.yaml")}`);
      await untilRoles();
    });

    afterAll(() => cleanup.disposeAsync());

    async function untilRoles(): Promise<void> {
      await fleet.untilHealth({ [primary.name]: "healthy", [standby.name]: "failing" }, DB);
      await fleet.untilHealth({ [primary.name]: "failing", [standby.name]: "healthy" }, REPLICA);
    }

    async function startClient(kind: ClientKind, first: string): Promise<RouteClient> {
      const client = new RouteClient(web, kind);
      onTestFinished(() => client[Symbol.asyncDispose]());
      await client.until(first);
      return client;
    }

    async function annotateBoth(annotations: string): Promise<void> {
      for (const { host } of [primary, standby]) await host.annotate(annotations);
      await fleet.settle();
    }

    /** Lets only so many more of the agent's probes for the primary's role reach Patroni. The next one waits. */
    async function limitProbes({ host }: PatroniHost, count: number | "none"): Promise<void> {
      const probe = `iif lo tcp dport 8008 @ih,0,96 ${GET_PRIMARY}`;
      const allowed = count === 0 ? "" : `${probe} limit rate 1/day burst ${count} packets accept;`;
      const chain = `chain in { type filter hook input priority -500; ${allowed} ${probe} drop; }`;
      const table = count === "none" ? "" : `table inet probes { ${chain}; }`;
      await host.sh(`nft 'table inet probes; delete table inet probes; ${table}'`);
    }

    it("resets nothing in a slow upgrade of each agent from 0.8.0, even if its first probe is late", async () => {
      const writer = await startClient("writer", primary.name);
      const reader = await startClient("reader", standby.name);
      for (const server of [standby, primary, undefined]) {
        const host = server?.host ?? web;
        await host.stopAgent();
        await sleep(UPGRADE_MS);
        await host.annotate(host.annotations);
        if (server === primary) await limitProbes(primary, 0);
        host.startAgent({});
        await fleet.settle();
        if (server !== primary) continue;
        await fleet.shows(`get endpoints ${DB}`, /its check has not passed since/);
        await limitProbes(primary, "none");
      }
      await untilRoles();
      await Promise.all([writer.until(primary.name), reader.until(standby.name)]);
      expect(writer.outcomes()).toEqual([primary.name]);
      expect(reader.outcomes()).toEqual([standby.name]);
      expect(await fleet.ringwall("status")).not.toMatch(/^(annotations|routes) /m);
    });

    it("resets no writer while Patroni pauses for 9 s", async () => {
      const writer = await startClient("writer", primary.name);
      primary.setPaused(true);
      await sleep(9000);
      primary.setPaused(false);
      await primary.until("primary");
      await untilRoles();
      await writer.until(primary.name);
      expect(writer.outcomes()).toEqual([primary.name]);
    });

    it("follows a switchover before the patient check of the former primary fails", async () => {
      await annotateBoth(patroniAnnotations().replace('failures="30"', 'failures="100"'));
      const writer = await startClient("writer", primary.name);
      await primary.switchOverTo(standby);
      [primary, standby] = [standby, primary];
      await writer.until(primary.name);
      const followedMs = monotonicMs();
      await fleet.untilHealth({ [primary.name]: "healthy", [standby.name]: "healthy" }, DB);
      expect(await fleet.ringwall("status")).not.toContain("several endpoints pass");
      await standby.untilStreaming();
      await writer.until(primary.name);
      expect(writer.outcomes(followedMs)).toEqual([primary.name]);
    });

    it("needs two probes for the first switchover, and two for the tenth", async () => {
      // Each demotion then counts as a failure, and a probe that is held back does not.
      await annotateBoth(patroniAnnotations().replace('failures="30"', 'timeout="30s"'));
      const writer = await startClient("writer", primary.name);
      for (let round = 1; round <= 10; round += 1) {
        const isCounted = round === 1 || round === 10;
        await fleet.untilHealth({ [standby.name]: "failing" }, DB);
        if (isCounted) await limitProbes(standby, 0);
        await primary.switchOverTo(standby);
        [primary, standby] = [standby, primary];
        if (isCounted) await limitProbes(primary, 2);
        await writer.until(primary.name);
        const followedMs = monotonicMs();
        if (round === 10) await fleet.untilHealth({ [primary.name]: "flapping" }, DB);
        if (isCounted) await limitProbes(primary, "none");
        await standby.untilStreaming();
        await writer.until(primary.name);
        expect(writer.outcomes(followedMs), `round ${round}`).toEqual([primary.name]);
      }
    });

    it("follows a failover, and sends no write to the former primary when it returns", async () => {
      // Another timeout also makes the agents forget the replicas' flapping.
      await annotateBoth(`${patroniAnnotations()}endpoint.ringwall.io/check-timeout="2s"\n`);
      await untilRoles();
      const writer = await startClient("writer", primary.name);
      await primary.host.setCut(true);
      await Promise.all([primary.host.stopAgent("crash"), primary.crash()]);
      [primary, standby] = [standby, primary];
      await writer.until(primary.name);
      const followedMs = monotonicMs();
      await standby.host.setCut(false);
      standby.host.startAgent({});
      await fleet.shows(`get endpoints ${DB}`, /its check has not passed since/);
      standby.start();
      await standby.untilStreaming();
      await untilRoles();
      await writer.until(primary.name);
      expect(writer.outcomes(followedMs)).toEqual([primary.name]);
    });
  });
});
