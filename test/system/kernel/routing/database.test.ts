import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { shellEnvironment } from "../../../support/cli/shell-command.ts";
import { commandBlocks } from "../../../support/docs/commands.ts";
import { matchesOutput, parseExamples } from "../../../support/docs/examples.ts";
import { READ_ONLY, RouteClient } from "../../../support/kernel/route-client.ts";
import { type ClientKind, monotonicMs } from "../../../support/kernel/route-client-calls.ts";
import {
  DATABASE_RULES,
  DatabaseHost,
  DB,
  guideFile,
  hasServers,
  REPLICA,
} from "../../../support/kernel/route-database.ts";
import { API, RINGWALL, RouteFleet } from "../../../support/kernel/route-fleet.ts";
import type { RouteHost } from "../../../support/kernel/route-host.ts";
import { DEADLINE_MS } from "../../../support/lab/lab.ts";
import { kernelSuite } from "../kernel-suite.ts";

const REFUSED = "ECONNREFUSED";
const HOSTS = ["db-1", "db-2"];

vi.setConfig({ testTimeout: 400_000 });

// The annotations and routes are those of the guide. Each test leaves a primary and a streaming standby.
kernelSuite("a database beside a web server", () => {
  describe.skipIf(!hasServers())("with Debian's postgresql and nginx", () => {
    const cleanup = new AsyncDisposableStack();
    let fleet: RouteFleet;
    let web: RouteHost;
    let primary: DatabaseHost;
    let standby: DatabaseHost;

    beforeAll(async () => {
      fleet = cleanup.use(await RouteFleet.start());
      web = await fleet.add("web-1", { service: "shop/web" });
      [primary, standby] = await DatabaseHost.startPair(fleet, cleanup);
      await fleet.ringwall("apply -f -", `${DATABASE_RULES}---\n${guideFile("db.yaml")}`);
      await untilRoles();
    });

    afterAll(() => cleanup.disposeAsync());

    /** Waits until the routes follow the roles in `primary` and `standby`. */
    async function untilRoles(): Promise<void> {
      await fleet.untilHealth({ [primary.name]: "healthy", [standby.name]: "failing" }, DB);
      await fleet.untilHealth({ [primary.name]: "failing", [standby.name]: "healthy" }, REPLICA);
      await fleet.untilHealth({ [primary.name]: "healthy", [standby.name]: "healthy" }, API);
    }

    async function startClient(kind: ClientKind, ...first: string[]): Promise<RouteClient> {
      const client = new RouteClient(web, kind);
      onTestFinished(() => client[Symbol.asyncDispose]());
      await client.until(...first);
      return client;
    }

    /** Asserts that from now on, every call of every lane has this outcome. Returns the time. */
    async function expectOnly(client: RouteClient, outcome: string): Promise<number> {
      const sinceMs = monotonicMs();
      await client.until(outcome);
      expect(client.outcomes(sinceMs)).toEqual([outcome]);
      return sinceMs;
    }

    /** Starts calls to nginx. The result asserts that none was lost, and that both hosts still get some. */
    async function watchNginx(): Promise<() => Promise<void>> {
      const [fresh, kept] = await Promise.all([
        startClient("http-fresh", ...HOSTS),
        startClient("http-kept", ...HOSTS),
      ]);
      return async () => {
        const sinceMs = monotonicMs();
        const answers = () => fresh.outcomes(sinceMs);
        await eventually("both hosts answer", answers, ({ length }) => length > 1, DEADLINE_MS);
        await Promise.all([fresh.until(...HOSTS), kept.until(...HOSTS)]);
        expect(fresh.outcomes()).toEqual(HOSTS);
        expect(kept.outcomes().filter((outcome) => !HOSTS.includes(outcome))).toEqual([]);
      };
    }

    async function promoteStandby(): Promise<void> {
      await standby.promote();
      [primary, standby] = [standby, primary];
    }

    it("runs the guide's commands", async () => {
      const shell = { cwd: fleet.plane.directory, env: await shellEnvironment(fleet.plane) };
      for (const name of ["db.annotations", "db.yaml"] as const)
        await writeFile(join(shell.cwd, name), guideFile(name));
      const blocks = commandBlocks().filter(({ name }) => name === "routes-database=admin");
      expect(blocks).not.toEqual([]);
      for (const { command, output } of blocks.flatMap(({ text }) => parseExamples(text))) {
        const { stdout } = await promisify(execFile)("sh", ["-ec", command], shell);
        expect(matchesOutput(stdout, `${output}…`), `${command}\n${stdout}`).toBe(true);
      }
    });

    it("leads each name only to the ports of its own service", async () => {
      const psql = (name: string) =>
        web.sh(`psql -XAt -U postgres -h ${name}.shop.ringwall.internal -c 'SHOW test.host'`);
      const curl = (name: string) => web.sh(`curl -sS http://${name}.shop.ringwall.internal:8080`);
      expect(await psql("db")).toBe(`${primary.name}\n`);
      expect(await psql("replica")).toBe(`${standby.name}\n`);
      expect(HOSTS).toContain(await curl("api"));
      await expect(psql("api")).rejects.toThrow("Connection refused");
      await expect(curl("db")).rejects.toThrow("curl: (7)");
    });

    it("resets no connection when the primary's agent or the caller's restarts", async () => {
      const writer = await startClient("writer", primary.name);
      for (const host of [primary.host, web]) {
        for (const how of ["stop", "crash"] as const) {
          await host.stopAgent(how);
          await fleet.settle();
          await writer.until(primary.name);
          // A new edition tells the restarted agent's report from the former one's.
          await host.annotate(host.annotations);
          host.startAgent();
          await fleet.settle();
        }
      }
      await writer.until(primary.name);
      expect(writer.outcomes()).toEqual([primary.name]);
    });

    it("refuses writes while only shop/db is drained, and loses no other call", async () => {
      const writer = await startClient("writer", primary.name);
      const reader = await startClient("reader", standby.name);
      const expectNginxUndisturbed = await watchNginx();
      await primary.host.sh(`${RINGWALL} agent drain ${DB}`);
      await fleet.untilHealth({ [primary.name]: "draining" }, DB);
      await writer.until(REFUSED);
      await expectNginxUndisturbed();
      await primary.host.sh(`${RINGWALL} agent drain ${DB} --undo --wait=100`);
      await expectOnly(writer, primary.name);
      await reader.until(standby.name);
      expect(writer.outcomes()).not.toContain(READ_ONLY);
      expect(reader.outcomes()).toEqual([standby.name]);
    });

    it("sends readers to the primary only while the standby is down", async () => {
      const writer = await startClient("writer", primary.name);
      const reader = await startClient("reader", standby.name);
      const expectNginxUndisturbed = await watchNginx();
      await standby.stop();
      await fleet.untilHealth({ [standby.name]: "failing" }, REPLICA);
      await expectOnly(reader, primary.name);
      await expectNginxUndisturbed();
      await standby.start();
      await untilRoles();
      await reader.until(standby.name);
      // The readers' connections to the primary were reset. The writers' go to the same port.
      await writer.until(primary.name);
      expect(writer.outcomes()).toEqual([primary.name]);
    });

    it("moves a pool through a switchover, and refuses calls while there is no primary", async () => {
      const writer = await startClient("writer", primary.name);
      const expectNginxUndisturbed = await watchNginx();
      // The route is held back until the pool has reconnected to the demoted host. Only a reset moves it then.
      web.agent.signal("SIGSTOP");
      try {
        await primary.demote();
        await writer.until(READ_ONLY);
      } finally {
        web.agent.signal("SIGCONT");
      }
      await fleet.untilHealth({ "db-1": "failing", "db-2": "failing" }, DB);
      const followedMs = monotonicMs();
      await writer.until(REFUSED);
      await expectOnly(writer, REFUSED);
      await promoteStandby();
      await untilRoles();
      await expectOnly(writer, primary.name);
      expect(writer.outcomes(followedMs)).not.toContain(READ_ONLY);
      await expectNginxUndisturbed();
      await standby.untilStreaming();
    });

    it("moves a pool away from a crashed primary, which returns as the standby", async () => {
      const writer = await startClient("writer", primary.name);
      const expectNginxUndisturbed = await watchNginx();
      await primary.stop("immediate");
      await promoteStandby();
      await fleet.untilHealth({ [primary.name]: "healthy", [standby.name]: "failing" }, DB);
      const followedMs = await expectOnly(writer, primary.name);
      await expectNginxUndisturbed();
      await standby.rebuildAsStandby();
      await untilRoles();
      await writer.until(primary.name);
      expect(writer.outcomes(followedMs)).toEqual([primary.name]);
    });

    it("moves a pool away from a host that vanishes without a reset", async () => {
      const writer = await startClient("writer", primary.name);
      await primary.host.setCut(true);
      await primary.host.stopAgent("crash");
      await primary.stop("immediate");
      await promoteStandby();
      await fleet.untilHealth({ [primary.name]: "healthy", [standby.name]: "silent" }, DB);
      await writer.until(primary.name);
      const followedMs = monotonicMs();
      await standby.host.setCut(false);
      await standby.rebuildAsStandby();
      standby.host.startAgent();
      await untilRoles();
      await writer.until(primary.name);
      expect(writer.outcomes(followedMs)).toEqual([primary.name]);
    });
  });
});
