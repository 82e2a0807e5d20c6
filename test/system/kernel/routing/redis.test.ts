import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { runTool } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { RouteClient } from "../../../support/kernel/route-client.ts";
import { monotonicMs, REDIS_PASSWORD } from "../../../support/kernel/route-client-calls.ts";
import { DATABASE_RULES, DB, guideFile } from "../../../support/kernel/route-database.ts";
import { RouteFleet } from "../../../support/kernel/route-fleet.ts";
import type { RouteHost } from "../../../support/kernel/route-host.ts";
import { DEADLINE_MS } from "../../../support/lab/lab.ts";
import { kernelSuite } from "../kernel-suite.ts";

const CACHE = "shop/cache";
const REFUSED = "ECONNREFUSED";
const CHECK_PASSWORD = "only-for-the-check";

vi.setConfig({ testTimeout: 600_000 });

// The annotations and the route are those of the guide. Each test leaves a master and a replica.
kernelSuite("a route to the master of Redis", () => {
  describe.skipIf(!existsSync("/usr/bin/redis-server"))("with Debian's redis-server", () => {
    const annotations = guideFile("cache.annotations").replace("PASSWORD", CHECK_PASSWORD);
    const [route = ""] = guideFile("db.yaml").replaceAll(DB, CACHE).split("---");
    let fleet: RouteFleet;
    let web: RouteHost;
    let master: RouteHost;
    let replica: RouteHost;

    beforeAll(async () => {
      fleet = await RouteFleet.start();
      web = await fleet.add("web-1", { service: "shop/web" });
      [master, replica] = [await startRedis("r1"), await startRedis("r2")];
      await follow(replica, master);
      const rules = DATABASE_RULES.replaceAll("|db", "|cache").replace(
        /\[shop\/.*\]/,
        `[${CACHE}]`,
      );
      await fleet.ringwall("apply -f -", `${rules}---\n${route}`);
      await untilRoles();
    });

    afterAll(() => fleet[Symbol.asyncDispose]());

    async function startRedis(name: string): Promise<RouteHost> {
      const host = await fleet.add(name, { service: CACHE, annotations });
      const file = join(fleet.plane.directory, name, "redis.conf");
      await writeFile(
        file,
        `dir ${join(file, "..")}\ndbfilename ${name}.rdb\nsave ""\nrepl-diskless-sync-delay 0
        requirepass ${REDIS_PASSWORD}\nmasterauth ${REDIS_PASSWORD}\nuser check on >${CHECK_PASSWORD} +info\n`,
      );
      const [binary = "ip", ...args] = host.shellCommand(`exec redis-server ${file}`);
      // The lab ends it.
      spawn(binary, args, { stdio: "ignore" });
      const ping = () => redis(host, "PING").catch(String);
      await eventually(`${name} answers`, ping, (text) => text === "PONG", DEADLINE_MS);
      return host;
    }

    async function redis(host: RouteHost, command: string): Promise<string> {
      return (await host.sh(`REDISCLI_AUTH=${REDIS_PASSWORD} redis-cli -e ${command}`)).trim();
    }

    const follow = (host: RouteHost, other: RouteHost) =>
      redis(host, `REPLICAOF ${other.host.addresses[0]?.split("/")[0]} 6379`);
    const promote = (host: RouteHost) => redis(host, "REPLICAOF NO ONE");

    async function switchOver(): Promise<void> {
      await follow(master, replica);
      await promote(replica);
      [master, replica] = [replica, master];
    }

    async function untilRoles(): Promise<void> {
      await fleet.shows(
        `get endpoints ${CACHE}`,
        new RegExp(`${master.name} .* (healthy|flapping)\n`),
      );
      await fleet.untilHealth({ [replica.name]: "failing" });
    }

    async function startWriter(): Promise<RouteClient> {
      const writer = new RouteClient(web, "redis");
      onTestFinished(() => writer[Symbol.asyncDispose]());
      await writer.until(master.name);
      return writer;
    }

    /** Asserts that every call has this outcome while `work` runs, and afterwards. */
    async function expectOnly(
      writer: RouteClient,
      outcome: string,
      work: () => Promise<unknown>,
    ): Promise<void> {
      await writer.until(outcome);
      const sinceMs = monotonicMs();
      await work();
      await writer.until(outcome);
      expect(writer.outcomes(sinceMs)).toEqual([outcome]);
    }

    it("resets nothing in a slow restart of each agent", async () => {
      await expectOnly(await startWriter(), master.name, async () => {
        await Promise.all(fleet.hosts.map((host) => host.stopAgent()));
        await sleep(13_000);
        for (const host of fleet.hosts) {
          await host.annotate(host.annotations);
          host.startAgent();
        }
        await untilRoles();
      });
    });

    it("does not wait for an agent whose host shuts down", async () => {
      // Only the agent's own mount namespace gets the file that systemd writes at a shutdown.
      const shutdown = "mount -t tmpfs shutdown /run && touch /run/nologin";
      await runTool("nsenter", ["-t", String(master.agent.pid), "-m", "sh", "-c", shutdown]);
      await master.stopAgent();
      // After a mere restart, this would take longer than the deadline.
      await fleet.untilHealth({ [master.name]: "silent" });
      master.startAgent();
      await untilRoles();
    });

    it("refuses calls while two masters pass, and says so", async () => {
      const writer = await startWriter();
      await promote(replica);
      await expectOnly(writer, REFUSED, async () => {
        await fleet.shows("status", /several endpoints pass, calls refused: shop\/cache/);
        await fleet.shows(`explain route web-1 ${CACHE}`, /expects one endpoint.*but has\s+r1/s);
      });
      await follow(replica, master);
      await writer.until(master.name);
      await untilRoles();
      expect(writer.outcomes()).not.toContain(replica.name);
    });

    it.each([
      ["stop", route],
      ["crash", route.replace(/^singleEndpoint.*\n/m, "")],
    ] as const)(
      "does not return to a former master after its agent's %s",
      async (how, document) => {
        await fleet.ringwall("apply -f -", document);
        const writer = await startWriter();
        await master.stopAgent(how);
        await switchOver();
        await fleet.untilHealth({ [replica.name]: how === "stop" ? "stopped" : "silent" });
        await writer.until(master.name);
        const followedMs = monotonicMs();
        await redis(master, "ACL SETUSER check -info");
        await expectOnly(writer, REFUSED, async () => {
          await fleet.shows(`explain route web-1 ${CACHE}`, /another\s+has\s+passed\s+since/);
          await replica.annotate(replica.annotations);
          replica.startAgent();
          await fleet.untilHealth({ r1: "failing", r2: "failing" });
        });
        await redis(master, "ACL SETUSER check +info");
        await writer.until(master.name);
        expect(writer.outcomes(followedMs)).not.toContain("READONLY");
        await fleet.ringwall("apply -f -", route);
        await untilRoles();
      },
    );

    it("shows the caller as DEGRADED while its resets fail, and retries without another push", async () => {
      const [nft, fault] = [fleet.file("nft"), fleet.file("refusals")];
      const script = `#!/bin/sh
        [ "$*" = "-f -" ] && [ -e ${fault} ] || exec nft "$@"
        input=$(cat)
        case "$input" in *ringwall_reset*) echo >> ${fault}; echo "Cannot allocate memory" >&2; exit 1; esac
        printf '%s\\n' "$input" | nft "$@"`;
      await writeFile(nft, script, { mode: 0o755 });
      await web.stopAgent();
      web.startAgent({ args: ["--nft", nft] });
      await untilRoles();
      const writer = await startWriter();
      await writeFile(fault, "");
      await follow(master, replica);
      await fleet.shows("get workloads", /web-1 .*DEGRADED/);
      const refusals = async () => (await readFile(fault, "utf8")).length;
      await eventually("eight attempts", refusals, (count) => count >= 8, DEADLINE_MS);
      await writer.until("READONLY");
      await rm(fault);
      await writer.until(REFUSED);
      await fleet.shows("get workloads", /web-1 .*SYNCED/);
      expect(await web.agent.status()).toMatchObject({ driftCount: 0 });
      await promote(master);
      await untilRoles();
    });

    it("follows ten switchovers, although both hosts then flap", async () => {
      const writer = await startWriter();
      for (let round = 1; round <= 10; round += 1) {
        await switchOver();
        await expectOnly(writer, master.name, untilRoles);
      }
      await fleet.untilHealth({ [master.name]: "flapping" });
      expect(await fleet.ringwall("status")).not.toMatch(/^routes /m);
    });

    it("keeps serving, and warns, when an edit repeats a key", async () => {
      await expectOnly(await startWriter(), master.name, async () => {
        await writeFile(
          master.annotationsFile,
          `${annotations}#[shop/api]\nendpoint.aether.io/port="8080"\n`,
        );
        await fleet.shows("status", /repeats\s+endpoint.aether.io\/port/);
        expect(master.agent.log).toContain("repeats endpoint.aether.io/port");
        await master.annotate(
          `${annotations}endpoint.ringwall.io/check-sent="${CHECK_PASSWORD}"\n`,
        );
        await fleet.shows("status", /unknown\s+annotation/);
      });
    });

    it("has let the check's password into no store, log or answer", async () => {
      const answers = ["status", "get endpoints", "get workloads"].map((line) =>
        fleet.ringwall(`${line} --json`),
      );
      const logs = fleet.hosts.map(({ agent }) => agent?.log).join();
      const pages = await Promise.all([master, replica].map(({ agent }) => agent?.page("/status")));
      for (const text of [...(await Promise.all(answers)), ...pages, logs]) {
        expect(text).toMatch(/\w/);
        expect(text).not.toContain(CHECK_PASSWORD);
      }
      // The first folder has the services' logs and the agents' state.
      const { directory, nats } = fleet.plane;
      const holding = async (text: string) =>
        (await runTool("grep", ["-rlaF", text, directory, nats.storeDir]))
          .trim()
          .split("\n")
          .sort();
      expect(await holding(CHECK_PASSWORD)).toEqual(
        ["r1", "r2"].flatMap((name) =>
          ["annotations", "redis.conf"].map((file) => join(directory, name, file)),
        ),
      );
      expect((await holding("lacks the expected text")).join()).toContain("REGISTRY");
    });
  });
});
