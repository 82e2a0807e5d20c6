import { copyFileSync, globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { OLDEST_SUPPORTED } from "../../../packages/cli/src/doctor/host-versions.ts";
import { commandBlocks } from "../../support/docs/commands.ts";
import { readPage } from "../../support/docs/pages.ts";
import { Machine } from "./machine.ts";
import { missingPrerequisites } from "./prerequisites.ts";

const SERVER = "10.0.0.1";
const HOST = "10.0.0.2";
const ALLOWED_PORT = 443;
const DENIED_PORT = 8080;
const COUNTER_ATTEMPTS = 30;
const NODE = "/opt/ringwall/node/bin/node";
const AGENT_PID = "systemctl show --value -p MainPID ringwall-agent";

let server: Machine;
let host: Machine;

/** Returns the commands of the block in docs/install.md that is marked `install=NAME`. */
function documented(name: string): string {
  const block = commandBlocks().find((each) => each.name === `install=${name}`);
  if (block === undefined) throw new Error(`docs/install.md has no block install=${name}`);
  return `SERVER=${SERVER}\n${block.text}`;
}

function releaseFile(pattern: string): string {
  const [file] = globSync(join(process.env.RINGWALL_TEST_RELEASE ?? "", pattern));
  if (file === undefined) throw new Error(`the release has no ${pattern}`);
  return file;
}

/** Creates a join token on the server and copies it to the host. */
async function handOverToken(): Promise<void> {
  await server.run(documented("token"));
  copyFileSync(server.path("root/web-1.token"), host.path("root/web-1.token"));
}

/** Starts two TCP servers on the host, which need neither Node nor the package. */
async function listen(): Promise<void> {
  await host.run(`
    cd /etc/systemd/system
    printf '[Socket]\\nListenStream=${ALLOWED_PORT}\\nListenStream=${DENIED_PORT}\\nAccept=yes\\n' >hello.socket
    printf '[Install]\\nWantedBy=sockets.target\\n' >>hello.socket
    printf '[Service]\\nExecStart=/bin/echo hello\\nStandardOutput=socket\\n' >hello@.service
    systemctl enable --now hello.socket`);
}

async function expectOpen(port: number): Promise<void> {
  expect(await server.run(`timeout 60 cat </dev/tcp/${HOST}/${port}`)).toBe("hello\n");
}

/**
 * Checks that the allowed port answers, and that the denied port times out while the drop counter
 * grows.
 */
async function expectEnforced(): Promise<void> {
  await expectOpen(ALLOWED_PORT);
  // A starting agent reloads its table, which resets the counters. No attempt may get through.
  for (let attempts = 0; attempts < COUNTER_ATTEMPTS; attempts += 1) {
    const before = await droppedPackets();
    const attempt = await server.attempt(
      `timeout 1 bash -c 'cat </dev/tcp/${HOST}/${DENIED_PORT}'`,
    );
    expect(attempt).toEqual({ code: 124, output: "" });
    if ((await droppedPackets()) > before) return;
  }
  throw new Error(`the host counted no dropped packet in ${COUNTER_ATTEMPTS} attempts`);
}

async function droppedPackets(): Promise<number> {
  const rules = await host.run("nft list table inet ringwall");
  return [...rules.matchAll(/counter packets (\d+) .*\bdrop\b/g)].reduce(
    (sum, [, packets]) => sum + Number(packets),
    0,
  );
}

/** A new policy reaches the host's kernel only through a running agent that can read its keys. */
async function expectAgentConnected(): Promise<void> {
  await server.waitFor(documented("simulate"));
  await expectOpen(DENIED_PORT);
  await server.run(documented("enforce"));
  await expectEnforced();
}

it("docs/install.md states the versions that doctor checks", () => {
  for (const [component, version] of Object.entries(OLDEST_SUPPORTED)) {
    expect(readPage("docs/install.md")).toContain(`| ${component} | ${version} |`);
  }
});

// Each test continues from the state that the one before it left.
describe.skipIf(missingPrerequisites().length > 0)("host packages under systemd", () => {
  beforeAll(async () => {
    server = await Machine.start("server");
    host = await Machine.start("web-1");
    server.connect(host);
    await server.run(`ip address add ${SERVER}/24 dev eth0; ip link set eth0 up`);
    await host.run(`ip address add ${HOST}/24 dev eth0; ip link set eth0 up`);
    for (const machine of [server, host]) {
      await machine.run("if command -v node nats-server ringwall; then exit 1; fi");
      machine.upload(releaseFile("*.deb"));
    }
    await listen();
  });

  afterAll(async () => {
    await host?.[Symbol.asyncDispose]();
    await server?.[Symbol.asyncDispose]();
  });

  it("docs/install.md: the control plane starts and issues a join token", async () => {
    await Promise.all([server.run(documented("deb")), host.run(documented("deb"))]);
    await server.run(documented("init"));
    await server.run(documented("start"));
    await handOverToken();
    expect(await server.waitFor("ringwall doctor")).toMatch(/systemd +systemd \d+/);
  });

  it("docs/install.md: a host joins, enforces and drops a real packet", async () => {
    await host.run(documented("join"));
    await expectOpen(DENIED_PORT);
    await server.run(documented("policy"));
    await server.run(documented("simulate"));
    await expectOpen(DENIED_PORT);
    await server.run(documented("enforce"));
    await expectEnforced();
    expect(await host.run("ringwall agent status")).toContain("in force  the stored policy");
  });

  it("the agent runs unprivileged under its system call filter, and no unit has crashed", async () => {
    const status = await host.run(`cat /proc/$(${AGENT_PID})/status`);
    expect(status).toMatch(/^Uid:\t[1-9]/m);
    expect(status).toMatch(/^CapEff:\t0+1000$/m);
    expect(status).toMatch(/^Seccomp:\t2$/m);
    const restarts = "systemctl show --value -p NRestarts";
    expect(await host.run(`${restarts} ringwall-agent`)).toBe("0\n");
    expect(await server.run(`${restarts} ringwall-nats ringwall-control-plane`)).toMatch(
      /^0\s+0\s$/,
    );
  });

  it("the agent follows address events inside its hardened unit", async () => {
    const cgroup = "/sys/fs/cgroup/system.slice/ringwall-agent.service/cgroup.procs";
    const commands = `for pid in $(cat ${cgroup}); do tr '\\0' ' ' </proc/$pid/cmdline; echo; done`;
    await host.run("ip address add 10.98.0.2/32 dev lo");
    await server.waitFor("ringwall get workloads web-1 --json | grep -F 10.98.0.2");
    await host.waitFor(`(${commands}) | grep 'ip -oneline monitor'`);
    expect(await host.run("journalctl -u ringwall-agent")).not.toContain("address events");
    await host.run("ip address del 10.98.0.2/32 dev lo");
  });

  it("the runtime includes its licence and does not refer to the build machine", async () => {
    await host.run("grep -rq 'Node.js is licensed' /opt/ringwall/node/licenses");
    const prefix = join(process.execPath, "../..");
    const search = await host.attempt(`grep -rlF '${prefix}/ssl' /opt/ringwall/node/lib`);
    expect(search.output).toBe("");
  });

  it("the agent can read its keys after root joins again", async () => {
    await handOverToken();
    const [, joinAgain = "", restart = ""] = documented("rejoin").split("\n");
    await host.run(joinAgain);
    expect(await host.run("find /var/lib/ringwall/ -user root")).toBe("");
    await host.run(restart);
    await expectAgentConnected();
  });

  it("the unit takes over state files that belong to root", async () => {
    await host.run("chown -R root /var/lib/ringwall/*; systemctl restart ringwall-agent");
    expect(await host.run("find /var/lib/ringwall/ -user root")).toBe("");
  });

  it("both machines come back after a power cut, and the boot unit loads the policy", async () => {
    await server.reboot();
    await host.reboot();
    await host.run("systemctl is-active ringwall-rules");
    await expectAgentConnected();
  });

  it("`ringwall agent run` leaves no agent behind when it is killed", async () => {
    await host.run(`
      systemctl stop ringwall-agent
      ringwall agent run --workload web-1 --backend nftables >run.log 2>&1 &
      echo $! >cli.pid`);
    await host.waitFor(
      `read -r agent _ </var/lib/ringwall/lock || true
       grep -qx "PPid:.$(cat cli.pid)" "/proc/$agent/status"; echo "$agent" >agent.pid`,
    );
    await host.run("kill -KILL $(cat cli.pid)");
    await host.waitFor("test ! -e /proc/$(cat agent.pid)");
    await expectEnforced();
    await host.run("systemctl start ringwall-agent");
  });

  it("installing the .deb again restarts the agent and keeps the configuration", async () => {
    const before = await host.run(AGENT_PID);
    await host.run("dpkg --install ringwall-agent_*.deb");
    expect(await host.run(AGENT_PID)).not.toBe(before);
    await host.run(
      "systemctl is-active ringwall-agent; grep -x RINGWALL_WORKLOAD=web-1 /etc/ringwall/agent.env",
    );
    await expectEnforced();
  });

  it("the policy stays in force after `apt remove` and a reboot", async () => {
    await host.run(`apt remove ringwall-agent; test ! -e ${NODE}`);
    await expectEnforced();
    await host.reboot();
    await expectEnforced();
  });

  it("`apt purge` deletes the configuration and the state, and a reboot opens the host", async () => {
    await host.run("apt purge ringwall-agent");
    await host.run(
      "test ! -e /etc/ringwall; test ! -L /var/lib/ringwall; test ! -e /var/lib/private/ringwall",
    );
    await expectEnforced();
    await host.reboot();
    await expectOpen(DENIED_PORT);
  });

  it("the .deb upgrades the one without a runtime, whose agent then joins from agent.env", async () => {
    await host.run(readFileSync(join(import.meta.dirname, "previous-package.sh"), "utf8"));
    await handOverToken();
    await host.run(`
      sed -i "s/change-me/web-1/; s#^RINGWALL_JOIN=.*#RINGWALL_JOIN=$(cat web-1.token)#" /etc/ringwall/agent.env
      systemctl enable ringwall-agent`);
    expect(await host.run(documented("deb"))).toContain("1 upgraded");
    await host.run("systemctl start ringwall-agent");
    await host.waitFor("ringwall agent status | grep 'in force  the stored policy'");
    await expectEnforced();
    await host.run("apt purge ringwall-agent; nft flush ruleset");
  });

  it("the .rpm installs, enforces, upgrades, and leaves the policy when it is erased", async () => {
    host.upload(releaseFile("*.rpm"));
    // The dependencies are installed, but only dpkg knows that.
    await host.run("rpm --install --nodeps *.rpm; systemctl is-enabled ringwall-rules");
    await handOverToken();
    await host.run(documented("join"));
    await host.waitFor("ringwall agent status | grep 'in force  the stored policy'");
    await expectEnforced();
    await host.run("rpm --reinstall --nodeps *.rpm; systemctl is-active ringwall-agent");
    await host.run("grep -x RINGWALL_WORKLOAD=web-1 /etc/ringwall/agent.env");
    await host.run("rpm --erase --nodeps ringwall-agent; test ! -e /opt/ringwall");
    await host.reboot();
    await expectEnforced();
    await host.run("rm -r /var/lib/ringwall /var/lib/private/ringwall; nft flush ruleset");
  });

  it("docs/install.md: the tarball installs and enforces", async () => {
    host.upload(releaseFile("*.tar.gz"));
    await host.run(documented("tarball"));
    await handOverToken();
    await host.run(documented("join"));
    await host.waitFor("ringwall agent status | grep 'in force  the stored policy'");
    await expectEnforced();
  });
});
