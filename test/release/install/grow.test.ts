import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { chained } from "../../support/vitest/chained.ts";
import { whileChecking } from "../../support/while-checking.ts";
import { addServer, createLan, startInstalled, startSsh } from "./lan.ts";
import type { Machine } from "./machine.ts";
import { LAN_PROGRAMS, missingPrerequisites } from "./prerequisites.ts";
import { documented, SERVER, Site } from "./site.ts";

const VARIABLES = {
  A: SERVER,
  B: "10.0.0.3",
  C: "10.0.0.4",
  BACKUP: "my backup",
  TREE: "web.yaml",
};
const UNITS = "ringwall-control-plane ringwall-nats";
const HISTORY = "ringwall history --json 2>/dev/null";
const IDENTITY = "sha256sum /var/lib/ringwall/keys/agents.creds";

const stack = new AsyncDisposableStack();
let site: Site;
let server: Machine;
let identity = "";
let history = "";

async function paste(name: string, variables: Record<string, string> = {}): Promise<void> {
  const block = documented(`drill=${name}`, { ...VARIABLES, ...variables });
  const { code, output } = await server.paste(block);
  if (code !== 0) throw new Error(`exit code ${code}\n${output}`);
}

/** Sends packets to the host all through `work`. The host must end up in sync, with its first key. */
async function whileEnforced(work: () => Promise<unknown>): Promise<void> {
  await whileChecking(
    () => site.expectEnforced(),
    async () => {
      await work();
      await server.waitFor("ringwall get workloads | grep 'web-1 .*enforced .*SYNCED'");
    },
  );
  expect(await site.host.run(IDENTITY)).toBe(identity);
}

/** Allows a second port, as an operator from before the cluster, and waits for the host's rule. */
async function commitPort(port: number): Promise<void> {
  await server.run(`sed -i 's/ports: [^]]*]/ports: [443, ${port}]/' web.yaml`);
  await server.waitFor("ringwall apply -f web.yaml --context alice");
  await site.host.waitFor(`nft list table inet ringwall | grep 'dport.* ${port}'`);
}

describe.skipIf(missingPrerequisites(LAN_PROGRAMS).length > 0)(
  "growing from one server to three",
  () => {
    chained();

    beforeAll(async () => {
      site = stack.use(await Site.start());
      server = site.server;
      await createLan(server, SERVER);
      await server.run("ip address flush eth0; ip link set eth0 master lan");
      for (const name of ["B", "C"] as const)
        await addServer(server, await startInstalled(stack, name), VARIABLES[name]);
      await site.install();
      await site.handOverToken();
      await site.host.run(documented("install=join"));
      for (const name of ["policy", "enforce", "operator"])
        await server.run(documented(`install=${name}`));
      await server.run(
        "ringwall operator revoke $(ringwall operator add bob --role admin --json | jq -r .key)",
      );
      identity = await site.host.run(IDENTITY);
    });

    afterAll(() => stack.disposeAsync());

    it("keeps the single server if the backup fails", () =>
      whileEnforced(async () => {
        await paste("grow-init");
        await paste("grow-copy");
        await expect(paste("grow-switch", { BACKUP: "/missing/file" })).rejects.toThrow("code 2");
        await server.run("systemctl start ringwall-control-plane");
        await commitPort(7001);
        history = await server.run(HISTORY);
      }));

    it("keeps the history, and holds no host", async () => {
      await whileEnforced(async () => {
        await paste("grow-switch");
        await paste("grow-restore");
      });
      await server.waitFor("ringwall doctor");
      expect(await server.run(`${HISTORY} --context alice`)).toBe(history);
    });

    it("stops nothing if the switch is pasted again", async () => {
      await expect(paste("grow-switch")).rejects.toThrow("No such file");
      await server.run("systemctl is-active ringwall-control-plane");
    });

    it("refuses a revoked person at a new server", async () => {
      const { output } = await server.attempt(
        `ringwall history --context bob --nats-url ${VARIABLES.B}`,
      );
      expect(output).toContain("refuses the credentials");
    });

    it("delivers commits without the first server, also to an agent that restarts", async () => {
      await whileEnforced(async () => {
        await server.run(`systemctl stop ${UNITS}`);
        await commitPort(7002);
        await site.host.run("systemctl restart ringwall-agent");
        await commitPort(7003);
      });
      await server.run(`systemctl start ${UNITS}`);
      await server.waitFor("ringwall doctor");
    });

    it("restores the three servers, and holds the host that is ahead", () =>
      whileEnforced(async () => {
        const COMMITS = await server.run(`${HISTORY} | jq -j '.commits | length'`);
        await paste("backup");
        await commitPort(7004);
        await startSsh(server, server, SERVER);
        await paste("cluster-restore");
        await server.waitFor("ringwall get workloads | grep 'web-1 .*HELD'");
        await paste("accept", { COMMITS });
      }));

    it("goes back to the single server, and brings the cluster's changes along", () =>
      whileEnforced(async () => {
        const latest = await server.run(HISTORY);
        const stop = "systemctl stop ringwall-control-plane";
        await server.run(`${stop}; ssh ${VARIABLES.B} ${stop}; ssh ${VARIABLES.C} ${stop}`);
        await paste("backup");
        await paste("grow-back");
        await server.waitFor("ringwall get workloads | grep 'web-1 .*HELD'");
        expect(await server.waitFor(HISTORY)).toBe(history);
        await paste("restore");
        expect(await server.waitFor(HISTORY)).toBe(latest);
        await commitPort(7005);
      }));
  },
);
