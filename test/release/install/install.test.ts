import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { OLDEST_SUPPORTED } from "../../../packages/host/host-setup/src/checks/host-versions.ts";
import { readPage } from "../../support/docs/pages.ts";
import { chained } from "../../support/vitest/chained.ts";
import { testDomainNames } from "./domain-names.ts";
import { testGuests } from "./guests.ts";
import type { Machine } from "./machine.ts";
import { missingPrerequisites } from "./prerequisites.ts";
import { testRoutes } from "./routes.ts";
import { buildPreviousPackage, DENIED_PORT, documented, releaseFile, Site } from "./site.ts";

const NODE = "/opt/ringwall/node/bin/node";
const AGENT_PID = "systemctl show --value -p MainPID ringwall-agent";

let site: Site;
let server: Machine;
let host: Machine;

/** The test's own probe of the denied port may be a recorded flow by now. */
const enforce = () => server.run(`${documented("install=enforce").trim()} --override probes`);

/** A new policy reaches the host's kernel only through a running agent that can read its keys. */
async function expectAgentConnected(): Promise<void> {
  await server.waitFor(documented("install=simulate"));
  await site.expectOpen(DENIED_PORT);
  await enforce();
  await site.expectEnforced();
}

it("docs/setup/install.md states the versions that doctor checks", { tags: "core" }, () => {
  for (const [component, version] of Object.entries(OLDEST_SUPPORTED)) {
    expect(readPage("docs/setup/install.md")).toContain(`| ${component} | ${version} |`);
  }
});

describe.skipIf(missingPrerequisites().length > 0)("host packages under systemd", () => {
  chained();

  beforeAll(async () => {
    site = await Site.start();
    ({ server, host } = site);
  });

  afterAll(() => site?.[Symbol.asyncDispose]());

  it("docs/setup/install.md: the control plane starts and issues a join token", {
    tags: "core",
  }, async () => {
    await site.install();
    await site.handOverToken();
    expect(await server.waitFor("ringwall doctor")).toMatch(/systemd +systemd \d+/);
  });

  it("doctor has no warning on the new server", async () => {
    // On a busy machine, the first estimate of the clock's offset can be wrong.
    const doctor = async () => (await server.attempt("ringwall doctor")).output;
    await expect
      .poll(doctor, { timeout: 60_000, interval: 1000 })
      .toContain(" 0 with warnings, 0 failed");
  });

  it("docs/setup/install.md: a host joins, enforces and drops a real packet", {
    tags: "core",
  }, async () => {
    await host.run(documented("install=join"));
    await site.expectOpen(DENIED_PORT);
    await server.run(documented("install=policy"));
    await server.run(documented("install=simulate"));
    await site.expectOpen(DENIED_PORT);
    await enforce();
    await site.expectEnforced();
    expect(await host.run("ringwall agent status")).toContain("in force  the stored policy");
  });

  it("the agent runs unprivileged under its system call filter, and no unit has crashed", {
    tags: "core",
  }, async () => {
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

  it("the agent follows address and nftables events inside its hardened unit", async () => {
    await host.run("ip address add 10.98.0.2/32 dev lo");
    await server.waitFor("ringwall get workloads web-1 --json | grep -F 10.98.0.2");
    await host.run("ip address del 10.98.0.2/32 dev lo; nft delete table inet ringwall");
    await host.waitFor("nft list table inet ringwall");
    await site.expectEnforced();
    await host.run(
      `grep -F /opt/ringwall/koffi-${process.arch}-glibc.node /proc/$(${AGENT_PID})/maps`,
    );
  });

  describe("rules by domain name and by interface", () => testDomainNames(() => site));

  it("the runtime includes its licence and does not refer to the build machine", async () => {
    await host.run("grep -rq 'Node.js is licensed' /opt/ringwall/node/licenses");
    const prefix = join(process.execPath, "../..");
    const search = await host.attempt(`grep -rlF '${prefix}/ssl' /opt/ringwall/node/lib`);
    expect(search.output).toBe("");
  });

  describe("docs/policies/routes.md", () => testRoutes(() => site));

  it("docs/operations/alerts.md: the control plane reads a secret that is private to root", async () => {
    // A local receiver takes the place of Slack.
    const page = readPage("docs/operations/alerts.md")
      .replaceAll(/^ {3}/gm, "")
      .replaceAll("hooks.slack.com", "chat.example.org");
    const quoted = (pattern: RegExp) => pattern.exec(page)?.[1];
    const receiver = `http.createServer((_, response) => response.end()).listen(80, "127.0.0.1")`;
    await server.run(`
      systemd-run ${NODE} --eval '${receiver}'
      echo '127.0.0.1 chat.example.org' >>/etc/hosts
      echo http://chat.example.org/ | install -Dm600 /dev/stdin ${quoted(/`(\/\S+ops-chat)`/)}
      echo '${quoted(/```ini\n([^`]+)/)}' >>${quoted(/`(\S*control-plane.env)`/)}
      ${quoted(/`(systemctl [^`]+)`/)}`);
    await server.waitFor(`echo '${quoted(/```yaml\n([^`]+)/)}' | ringwall apply -f -`);
    await server.waitFor("ringwall alerts test ops");
  });

  it("the agent can read its keys after root joins again", async () => {
    await site.handOverToken("--replace");
    const [, joinAgain = "", restart = ""] = documented("install=rejoin").split("\n");
    await host.run(joinAgain);
    expect(await host.run("find /var/lib/ringwall/ -user root")).toBe("");
    await host.run(restart);
    await expectAgentConnected();
  });

  it("the unit takes over state files that belong to root", async () => {
    await host.run("chown -R root /var/lib/ringwall/*; systemctl restart ringwall-agent");
    expect(await host.run("find /var/lib/ringwall/ -user root")).toBe("");
  });

  it("without koffi's binary the agent exits with an error, and the rules stay", async () => {
    await host.run("systemctl stop ringwall-agent; mv /opt/ringwall/koffi-*.node .");
    const run = await host.attempt("timeout 60 ringwall agent run --workload web-1");
    expect(run.output).toContain("the module for sockets cannot be loaded");
    expect([0, 124]).not.toContain(run.code);
    await site.expectEnforced();
    await host.run("mv koffi-*.node /opt/ringwall; systemctl start ringwall-agent");
  });

  it("both machines come back after a power cut, and the boot unit loads the policy", {
    tags: "core",
  }, async () => {
    await server.reboot();
    await host.reboot();
    await host.run("systemctl is-active ringwall-rules");
    await expectAgentConnected();
  });

  describe("guests across a reboot", () => testGuests(() => site));

  it("`ringwall agent run` leaves no agent behind when it is killed", async () => {
    await host.run(`
      systemctl stop ringwall-agent
      ringwall agent run --workload web-1 >run.log 2>&1 &
      echo $! >cli.pid`);
    await host.waitFor(
      `read -r agent _ </var/lib/ringwall/lock || true
       grep -qx "PPid:.$(cat cli.pid)" "/proc/$agent/status"; echo "$agent" >agent.pid`,
    );
    await host.run("kill -KILL $(cat cli.pid)");
    await host.waitFor("test ! -e /proc/$(cat agent.pid)");
    await site.expectEnforced();
    await host.run("systemctl start ringwall-agent");
  });

  it("installing the .deb again restarts the agent and keeps the configuration", {
    tags: "core",
  }, async () => {
    const before = await host.run(AGENT_PID);
    await host.run("dpkg --install ringwall-agent_*.deb");
    expect(await host.run(AGENT_PID)).not.toBe(before);
    await host.run(
      "systemctl is-active ringwall-agent; grep -x RINGWALL_WORKLOAD=web-1 /etc/ringwall/agent.env",
    );
    await site.expectEnforced();
  });

  it("the policy stays in force after `apt remove` and a reboot", { tags: "core" }, async () => {
    await host.run(`apt remove ringwall-agent; test ! -e ${NODE}`);
    expect(await host.run("cat /etc/hosts")).not.toContain("ringwall");
    await site.expectEnforced();
    await host.reboot();
    await site.expectEnforced();
  });

  it("`apt purge` deletes the configuration and the state, and a reboot opens the host", async () => {
    await host.run("rm /etc/ringwall/api.annotations; apt purge ringwall-agent");
    await host.run(
      "test ! -e /etc/ringwall; test ! -L /var/lib/ringwall; test ! -e /var/lib/private/ringwall",
    );
    await site.expectEnforced();
    await host.reboot();
    await site.expectOpen(DENIED_PORT);
  });

  it("a host joins from agent.env and enforces", async () => {
    const token = (
      await server.run("ringwall token create --id host-1 --labels role=web 2>/dev/null")
    ).trim();
    const edit = `s/change-me/host-1/; s#^RINGWALL_JOIN=.*#RINGWALL_JOIN=${token}#`;
    await host.run(`${documented("install=deb")}
      sed -i '${edit}' /etc/ringwall/agent.env
      systemctl enable --now ringwall-agent`);
    await server.waitFor("ringwall get workloads host-1 | grep SYNCED");
    await server.run("ringwall mode host-1 simulation\nringwall mode host-1 enforced");
    await site.expectEnforced();
    await host.run("apt purge ringwall-agent; nft flush ruleset");
    // web-1 is enforced and has no agent now, so a wait could end with exit code 7.
    await server.run("ringwall agent revoke host-1 --no-wait");
  });

  it("the .deb upgrades the one without a runtime, whose agent then joins from agent.env", async () => {
    await buildPreviousPackage(host, "deb");
    await host.run("dpkg --install old.deb");
    await site.handOverToken("--replace");
    await host.run(`
      sed -i "s/change-me/web-1/; s#^RINGWALL_JOIN=.*#RINGWALL_JOIN=$(cat web-1.token)#" /etc/ringwall/agent.env
      systemctl enable ringwall-agent`);
    expect(await host.run(documented("install=deb"))).toContain("1 upgraded");
    await host.run("systemctl start ringwall-agent");
    await host.waitFor("ringwall agent status | grep 'in force  the stored policy'");
    await site.expectEnforced();
    await host.run("apt purge ringwall-agent; nft flush ruleset");
  });

  it("the .rpm installs, enforces, upgrades, and leaves the policy when it is erased", async () => {
    host.upload(releaseFile("*.rpm"));
    // The dependencies are installed, but only dpkg knows that.
    await host.run("rpm --install --nodeps *.rpm; systemctl is-enabled ringwall-rules");
    await site.handOverToken("--replace");
    await host.run(documented("install=join"));
    await host.waitFor("ringwall agent status | grep 'in force  the stored policy'");
    await site.expectEnforced();
    await host.run(
      "systemctl is-enabled ringwall-hosts.path; systemctl disable ringwall-hosts.path",
    );
    await host.run("rpm --reinstall --nodeps *.rpm; systemctl is-active ringwall-agent");
    expect((await host.attempt("systemctl is-enabled ringwall-hosts.path")).code).not.toBe(0);
    await host.run("grep -x RINGWALL_WORKLOAD=web-1 /etc/ringwall/agent.env");
    await host.run("rpm --erase --nodeps ringwall-agent; test ! -e /opt/ringwall");
    await host.reboot();
    await site.expectEnforced();
    await host.run("rm -r /var/lib/ringwall /var/lib/private/ringwall; nft flush ruleset");
  });

  it("docs/setup/install.md: the tarball installs and enforces", async () => {
    host.upload(releaseFile("*.tar.gz"));
    await host.run(documented("install=tarball"));
    await site.handOverToken("--replace");
    await host.run(documented("install=join"));
    await host.waitFor("ringwall agent status | grep 'in force  the stored policy'");
    await site.expectEnforced();
  });
});
