import { writeFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { readPage } from "../../support/docs/pages.ts";
import { Machine } from "./machine.ts";
import { missingPrerequisites } from "./prerequisites.ts";
import { documented, releaseFile } from "./site.ts";

const SERVERS = { A: "10.0.0.1", B: "10.0.0.2", C: "10.0.0.3" };
const VARIABLES = { BACKUP: "/root", TREE: "web.yaml" };

const stack = new AsyncDisposableStack();
const servers: Machine[] = [];
let admin: Machine;

async function startMachine(name: string): Promise<Machine> {
  const machine = stack.use(await Machine.start(name));
  machine.upload(releaseFile("*.deb"));
  await machine.run(documented("install=deb"));
  return machine;
}

// The first two servers are also the hosts of docs/setup/import.md. Each test continues from the last.
describe.skipIf(missingPrerequisites().length > 0)("three servers, managed over SSH", () => {
  beforeAll(async () => {
    admin = await startMachine("admin");
    const key = await admin.run(`
      ip link add lan type bridge; ip address add 10.0.0.9/24 dev lan; ip link set lan up
      printf '${SERVERS.A} web-1.example.com\\n${SERVERS.B} db-1.example.com\\n' >>/etc/hosts
      mkdir .ssh; echo 'StrictHostKeyChecking accept-new' >.ssh/config
      ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519; cat .ssh/id_ed25519.pub`);
    for (const [name, address] of Object.entries(SERVERS)) {
      const server = await startMachine(name);
      admin.connect(server, `to${name}`);
      await admin.run(`ip link set to${name} master lan up`);
      await server.run(`
        ip address add ${address}/24 dev eth0; ip link set eth0 up
        chmod 700 .; mkdir -p .ssh /etc/dropbear; echo '${key}' >.ssh/authorized_keys
        systemd-run dropbear -F -R -s`);
      await admin.waitFor(`ssh root@${address} true`);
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

  it("docs/operations/backup.md: the cluster returns to copies that were taken one at a time", async () => {
    const commits = "ringwall history --json | jq -j '.commits | length'";
    const COMMITS = await admin.run(commits);
    for (const server of servers) {
      await server.run(documented("drill=backup", VARIABLES));
      await admin.waitFor("ringwall doctor");
    }
    await admin.waitFor(documented("install=simulate"));
    for (const server of servers)
      await server.run("systemctl stop ringwall-control-plane ringwall-nats");
    for (const server of servers.toReversed())
      await server.run(documented("drill=restore", VARIABLES));
    await admin.waitFor("ringwall get workloads | grep 'web-1 .*HELD'");
    await admin.waitFor("ringwall get workloads | grep -E 'db-1 .*(HELD|SYNCED)'");
    expect(await admin.run(commits)).toBe(COMMITS);
    await admin.run(documented("drill=accept", { ...VARIABLES, COMMITS }));
    await admin.waitFor("ringwall get workloads | grep '2 synced'");
  });
});
