import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { inNetns } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Host } from "../../support/lab/host.ts";
import { Lab } from "../../support/lab/lab.ts";
import type { ControlPlane } from "../../support/plane/control-plane.ts";
import { chained } from "../../support/vitest/chained.ts";
import { kernelSuite } from "./kernel-suite.ts";

const DEADLINE_MS = 120_000;
const FLOATING = "10.20.5.100";
const WEB = { protocol: "tcp", port: 8080 } as const;

const ruleset = (rules: string) => `kind: Ruleset\nname: lb\nscope: role=lb\n${rules}`;

/** Advertisements go to the VRRP multicast group, so that is what the outbound rule names. */
const VRRP = `rules:
  - name: vrrp
    peers: [{ workloads: role=lb }]
    entries: [{ protocol: vrrp }]
outbound:
  - name: advertise
    peers: [{ cidr: 224.0.0.18/32 }]
    entries: [{ protocol: vrrp }]
`;

const keepalivedConfig = (priority: number) => `vrrp_instance lb {
  interface eth0
  virtual_router_id 51
  priority ${priority}
  advert_int 1
  virtual_ipaddress {
    ${FLOATING}/24
  }
}
`;

// Real agents and a real control plane.
kernelSuite("two load balancers with outbound rules", () => {
  chained();

  let lab: Lab;
  let plane: ControlPlane;
  let master: Host;
  let backup: Host;
  const daemons: ChildProcess[] = [];

  const applyRules = (rules: string) => lab.apply(ruleset(rules));

  /** Starts keepalived and returns a function that reads its log. */
  async function startKeepalived(machine: Host, priority: number): Promise<() => string> {
    const path = (suffix: string) => join(machine.directory, `keepalived.${suffix}`);
    await writeFile(path("conf"), keepalivedConfig(priority));
    const files = ["-f", path("conf"), "-p", path("pid"), "-r", path("vrrp.pid")];
    const command = [
      "keepalived",
      "--vrrp",
      "--dont-fork",
      "--log-console",
      "--no-syslog",
      ...files,
    ];
    const [ip = "ip", ...args] = inNetns(machine.host.netns, command);
    const daemon = spawn(ip, args, { stdio: ["ignore", "ignore", "pipe"] });
    daemons.push(daemon);
    let log = "";
    daemon.stderr.setEncoding("utf8").on("data", (part: string) => {
      log += part;
    });
    return () => log;
  }

  async function stopKeepalived(): Promise<void> {
    const running = daemons.splice(0).filter((daemon) => daemon.exitCode === null);
    const ended = running.map((daemon) => once(daemon, "close"));
    for (const daemon of running) daemon.kill();
    await Promise.all(ended);
  }

  const holdsAddress = async (machine: Host) =>
    (await machine.sh("ip -o address")).includes(FLOATING);
  const tableOf = (machine: Host) => machine.nft("list", "table", "inet", "ringwall");
  const until = (what: string, read: () => Promise<boolean>) =>
    eventually(what, read, Boolean, DEADLINE_MS);

  beforeAll(async () => {
    const balancer = (address: string) => ({
      addresses: [`${address}/24`],
      labels: "role=lb",
      agent: { environment: { RINGWALL_ADDRESSES: address } },
    });
    lab = await Lab.start({
      hosts: { "lb-1": balancer("10.20.5.11"), "lb-2": balancer("10.20.5.12") },
      ports: [WEB],
      documents: ruleset(VRRP),
    });
    plane = lab.plane;
    [master, backup] = [lab.host("lb-1"), lab.host("lb-2")];
  });

  afterAll(async () => {
    await stopKeepalived();
    await lab?.[Symbol.asyncDispose]();
  });

  it("keep exactly one keepalived master through enforcement", async () => {
    await startKeepalived(master, 200);
    await until("the first host is master", () => holdsAddress(master));
    const backupLog = await startKeepalived(backup, 100);
    await plane.must(["mode", "role=lb", "enforced", "--expect", "2"]);
    for (const machine of [master, backup]) {
      await until("the host is enforced", async () =>
        (await tableOf(machine)).includes('drop comment "denied"'),
      );
    }
    const advertisements = async () =>
      Number(
        /packets (\d+) bytes \d+ accept comment "[^"]*\/vrrp"/.exec(await tableOf(backup))?.[1],
      );
    // A backup takes over after it has missed three advertisements.
    const enough = (await advertisements()) + 5;
    await until("five advertisements arrive", async () => (await advertisements()) >= enough);
    expect([await holdsAddress(master), await holdsAddress(backup)]).toEqual([true, false]);
    expect(backupLog()).toContain("Entering BACKUP STATE");
    expect(backupLog()).not.toContain("Entering MASTER STATE");
  });

  it("both become master once no rule allows VRRP", async () => {
    await applyRules("rules: []\noutbound: []\n");
    await until("the second host is master too", () => holdsAddress(backup));
    expect(await holdsAddress(master)).toBe(true);
    await stopKeepalived();
  });

  it("reconnect after a reboot with `outbound: []`, and take the next policy", async () => {
    await plane.synced(2);
    for (const machine of [master, backup]) {
      await machine.stopAgent("crash");
      await machine.nft("flush ruleset");
      await machine.forgetFlows();
      await lab.net.flushNeighbours(machine.host);
      // As with a dynamic user and a moved server, the boot script names another user and port.
      const boot = await readFile(join(machine.stateDir, "boot.nft"), "utf8");
      expect(boot).toMatch(/meta skuid \d+ tcp dport 4222 /);
      const otherUser = boot.replaceAll(/meta skuid \d+/g, "meta skuid 61234");
      await machine.nft(otherUser.replace("dport 4222", "dport 4223"));
    }
    // One host has lost its stored policy, so its agent leaves the boot rules in force.
    for (const file of ["policy", "policy.before"]) await rm(join(master.stateDir, file));
    for (const machine of [master, backup]) machine.startAgent();
    const web = { ...WEB, address: backup.address() };
    expect(await master.peer.try(web, 250)).toBe("silent");
    const rule =
      "[{ peers: [{ workloads: role=lb }], entries: [{ protocol: tcp, ports: [8080] }] }]";
    await applyRules(`rules: ${rule}\noutbound: ${rule}\n`);
    await until("the new rule holds", async () => (await master.peer.try(web, 500)) === "open");
    await plane.synced(2);
  });

  it("report what they always send", async () => {
    const status = await plane.must(["get", "workloads", "--json"]);
    expect(status).toMatch(/"always_send": ?"((udp|tcp)\/53@[^,"]+,?)*"/);
    expect(status).toMatch(/"always_send_agent": ?"tcp\/4222(,(udp|tcp)\/53@[^,"]+)*"/);
  });
});
