import { writeFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { readPage } from "../../support/docs/pages.ts";
import { chained } from "../../support/vitest/chained.ts";
import { addServer, createLan, startInstalled } from "./lan.ts";
import type { Machine } from "./machine.ts";
import { LAN_PROGRAMS, missingPrerequisites } from "./prerequisites.ts";
import { documented, TAR_COPY } from "./site.ts";

const SERVERS = { A: "10.0.0.1", B: "10.0.0.2", C: "10.0.0.3" };
const VARIABLES = { BACKUP: "/root", TREE: "web.yaml" };

const stack = new AsyncDisposableStack();
const servers: Machine[] = [];
let admin: Machine;

// The first two servers are also the hosts of docs/setup/import.md.
describe.skipIf(missingPrerequisites(LAN_PROGRAMS).length > 0)(
  "three servers, managed over SSH",
  () => {
    chained();

    beforeAll(async () => {
      admin = await startInstalled(stack, "admin");
      await createLan(admin, "10.0.0.9");
      await admin.run(
        `printf '${SERVERS.A} web-1.example.com\\n${SERVERS.B} db-1.example.com\\n' >>/etc/hosts`,
      );
      for (const [name, address] of Object.entries(SERVERS)) {
        const server = await startInstalled(stack, name);
        await addServer(admin, server, address);
        servers.push(server);
      }
    });

    afterAll(() => stack.disposeAsync());

    it("docs/setup/install.md: the cluster starts and issues a join token", async () => {
      await admin.run(documented("install=cluster-init", SERVERS));
      await admin.run(documented("install=cluster-copy", SERVERS));
      expect(await admin.waitFor(`${documented("install=token")}ringwall token list`)).toContain(
        "web-1",
      );
    });

    it("docs/setup/import.md: all hosts join unattended", async () => {
      const csv = /```csv\n([^`]*)/.exec(readPage("docs/setup/import.md"))?.[1] ?? "";
      writeFileSync(admin.path("root/hosts.csv"), csv);
      expect(await admin.run(documented("import=join"))).not.toContain("failed:");
      await admin.run(documented("install=policy"));
      await admin.waitFor("ringwall get workloads | grep '2 synced'");
    });

    it("CHANGELOG.md: the cluster returns to the newest of its tar copies", async () => {
      const commits = "ringwall history --json | jq -j '.commits | length'";
      const COMMITS = await admin.run(commits);
      for (const server of servers) {
        await server.run(TAR_COPY);
        await admin.waitFor("ringwall doctor");
      }
      await admin.waitFor(documented("install=simulate"));
      for (const server of servers)
        await server.run("systemctl stop ringwall-control-plane ringwall-nats");
      const [first, second, newest] = servers as [Machine, Machine, Machine];
      for (const server of [first, second]) server.upload(newest.path("root/ringwall.tar"));
      for (const server of servers) await server.run(documented("drill=restore-tar", VARIABLES));
      await admin.waitFor("ringwall get workloads | grep 'web-1 .*HELD'");
      await admin.waitFor("ringwall get workloads | grep -E 'db-1 .*(HELD|SYNCED)'");
      expect(await admin.run(commits)).toBe(COMMITS);
      await admin.run(documented("drill=accept", { ...VARIABLES, COMMITS }));
      await admin.waitFor("ringwall get workloads | grep '2 synced'");
    });

    it("docs/operations/servers.md: the last server's store outlives the other two", async () => {
      const history = "ringwall history --json | jq -c .commits";
      await admin.waitFor("ringwall doctor");
      const before = await admin.run(history);
      const [last, ...lost] = servers as [Machine, Machine, Machine];
      for (const server of lost) {
        await server.run(`cd /etc/ringwall-server && systemctl disable --now *.service &&
          rm -r /etc/ringwall-server /var/lib/private/ringwall-{nats,control-plane} /var/lib/ringwall-{nats,control-plane}`);
      }
      await last.run("systemctl restart ringwall-nats");
      await admin.run(documented("drill=two-lost", SERVERS));
      await admin.waitFor("ringwall doctor");
      expect(await admin.run(history)).toBe(before);
      await admin.waitFor("ringwall get workloads | grep '2 synced'");
    });

    it("docs/operations/servers.md: a lost server is replaced at a new address", async () => {
      const D = "10.0.0.4";
      const [first, , lost] = servers as [Machine, Machine, Machine];
      const stop = "systemctl disable --now ringwall-control-plane ringwall-nats";
      await admin.waitFor("ringwall doctor");
      await lost.run(stop);
      await admin.waitFor(`(ringwall doctor || true) | grep '${SERVERS.C} is down'`);
      await addServer(admin, await startInstalled(stack, "D"), D);
      const output = await admin.run(documented("install=cluster-replace", { A: SERVERS.C, D }));
      expect(output).toContain("3 of 3 servers are current");
      await first.run(stop);
      await admin.waitFor("ringwall token create --id web-2");
    });
  },
);
