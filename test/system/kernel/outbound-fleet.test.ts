import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BUS_URLS, BusRelay, inNetns, Netlab, runTool } from "@ringwall/devenv";
import { AGENT_KEY, eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { AgentProcess } from "../../support/kernel/agent-process.ts";
import { Machine } from "../../support/kernel/machine.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { kernelSuite } from "./kernel-suite.ts";

const DEADLINE_MS = 120_000;
const FLOATING = "10.20.5.100";
const WEB = { protocol: "tcp", port: 8080 } as const;
const NAMES = ["lb-1", "lb-2"] as const;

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
  let plane: ControlPlane;
  let lab: Netlab;
  let bus: BusRelay;
  let directory: string;
  let master: Machine;
  let backup: Machine;
  const agents = new Map<Machine, AgentProcess>();
  const daemons: ChildProcess[] = [];

  const stateDirOf = (machine: Machine) => join(directory, machine.host.name);
  const applyRules = (rules: string) =>
    plane.must(["apply", "-f", "-"], `kind: Ruleset\nname: lb\nscope: role=lb\n${rules}`);

  function startAgent(machine: Machine): void {
    const environment = { RINGWALL_ADDRESSES: machine.address() };
    const options = { stateDir: stateDirOf(machine), natsUrl: BUS_URLS.v4, environment };
    agents.set(machine, new AgentProcess(machine.host, options));
  }

  function runIn(machine: Machine, command: readonly string[]): Promise<string> {
    const [ip = "ip", ...args] = inNetns(machine.host.netns, command);
    return runTool(ip, args);
  }

  /** Starts keepalived and returns a function that reads its log. */
  async function startKeepalived(machine: Machine, priority: number): Promise<() => string> {
    const path = (suffix: string) => join(directory, `${machine.host.name}.${suffix}`);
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

  const holdsAddress = async (machine: Machine) =>
    (await runIn(machine, ["ip", "-o", "address"])).includes(FLOATING);
  const tableOf = (machine: Machine) => machine.nft("list", "table", "inet", "ringwall");
  const until = (what: string, read: () => Promise<boolean>) =>
    eventually(what, read, Boolean, DEADLINE_MS);

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "ringwall-outbound-"));
    plane = await ControlPlane.start();
    lab = await Netlab.open("v");
    bus = await BusRelay.open(lab, directory, Number(new URL(plane.nats.url).port));
    master = await Machine.add(lab, NAMES[0], { addresses: ["10.20.5.11/24"], ports: [WEB] });
    backup = await Machine.add(lab, NAMES[1], { addresses: ["10.20.5.12/24"], ports: [WEB] });
    for (const name of NAMES) {
      await plane.must(["workload", "admit", name, "--key", AGENT_KEY, "role=lb"]);
    }
    await applyRules(VRRP);
    for (const machine of [master, backup]) startAgent(machine);
    await plane.synced(2);
  }, DEADLINE_MS);

  afterAll(async () => {
    await stopKeepalived();
    await Promise.all([...agents.values()].map((agent) => agent.stop()));
    for (const machine of [master, backup]) await machine?.[Symbol.asyncDispose]();
    bus?.[Symbol.dispose]();
    await lab?.[Symbol.asyncDispose]();
    await plane?.[Symbol.asyncDispose]();
    await rm(directory, { recursive: true, force: true });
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
      await agents.get(machine)?.crash();
      await machine.nft("flush ruleset");
      await machine.forgetFlows();
      await lab.flushNeighbours(machine.host);
      // As with a dynamic user and a moved server, the boot script names another user and port.
      const boot = await readFile(join(stateDirOf(machine), "boot.nft"), "utf8");
      expect(boot).toMatch(/meta skuid \d+ tcp dport 4222 /);
      const otherUser = boot.replaceAll(/meta skuid \d+/g, "meta skuid 61234");
      await machine.nft(otherUser.replace("dport 4222", "dport 4223"));
    }
    // One host has lost its stored policy, so its agent leaves the boot rules in force.
    for (const file of ["policy", "policy.before"]) await rm(join(stateDirOf(master), file));
    for (const machine of [master, backup]) startAgent(machine);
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
    expect(status).toMatch(/"always_send": ?"udp\/53,tcp\/53"/);
    expect(status).toMatch(/"always_send_agent": ?"tcp\/4222,udp\/53,tcp\/53"/);
  });
});
