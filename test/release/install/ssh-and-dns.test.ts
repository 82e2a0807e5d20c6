// A real sshd and real lookups, on a host whose packaged agent has untouched settings.
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { DnsPeer } from "../../support/dns/dns-peer.ts";
import { chained } from "../../support/vitest/chained.ts";
import type { Machine } from "./machine.ts";
import { enforceWithOldAgent } from "./old-package.ts";
import { missingPrerequisites } from "./prerequisites.ts";
import { DENIED_PORT, documented, HOST, SERVER, Site } from "./site.ts";

/** Further addresses of the server. It answers DNS at all three. */
const [BASTION, OTHER] = ["10.0.0.8", "10.0.0.9"];
const MISSING = missingPrerequisites({ "openssh-server": "sshd", "openssh-client": "ssh" });
const ssh = (from: string, port = 22) => `ssh -b ${from} -p ${port} root@${HOST}`;
const LOOK_UP = "getent ahostsv4 db.example.test";

/** A site with SSH keys, whose server is also the host's resolver. */
async function startSite(stack: AsyncDisposableStack, sshdConfig: string): Promise<Site> {
  const site = stack.use(await Site.start());
  const { server, host } = site;
  const key = await server.run(`
    for each in ${BASTION} ${OTHER}; do ip address add $each/24 dev eth0; done
    mkdir .ssh; echo 'StrictHostKeyChecking no' >.ssh/config
    ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519; cat .ssh/id_ed25519.pub`);
  await host.run(`chmod 700 .; mkdir .ssh; echo '${key}' >.ssh/authorized_keys; ssh-keygen -A
    echo '${sshdConfig}' >/etc/ssh/sshd_config.d/port.conf; systemctl enable --now ssh.service
    echo nameserver ${SERVER} >/etc/resolv.conf`);
  const dns = stack.use(new DnsPeer(stack.use(server.nameNetwork()).name));
  await dns.call("serveDns", [SERVER, BASTION, OTHER]);
  await dns.call("setNames", { "db.example.test": { addresses: [SERVER] } });
  await enforceWithOldAgent(site);
  return site;
}

async function expectClosed(from: Machine, command: string): Promise<void> {
  expect(await from.attempt(`timeout 2 ${command}`)).toEqual({ code: 124, output: "" });
}

/** Waits until the host has reported a fact, which it does once its rules have changed. */
function reported({ server }: Site, fact: string, value: string): Promise<string> {
  return server.waitFor(`ringwall get workloads web-1 --json | grep '"${fact}": *"${value}"'`);
}

describe.skipIf(MISSING.length > 0)("SSH and DNS on a host that has upgraded from 0.8.0", () => {
  chained();

  const stack = new AsyncDisposableStack();
  let site: Site;
  let server: Machine;
  let host: Machine;

  const apply = (fields: string) =>
    server.run(`echo '{ kind: Ruleset, scope: role=web, ${fields} }' |
      ringwall apply -f - --override tests --wait`);
  const dnsTo = (address: string) => `udp/53@${address}/32,tcp/53@${address}/32`;
  const expectNoDns = (address: string) =>
    expectClosed(host, `bash -c ': </dev/tcp/${address}/53'`);
  const expectGrowing = async (file: string) => {
    const lines = await server.run(`wc -l <${file}`);
    await server.waitFor(`test $(wc -l <${file}) -gt $((${lines.trim()} + 3))`);
  };

  beforeAll(async () => {
    site = await startSite(stack, "");
    ({ server, host } = site);
    await apply("name: quiet, outbound: []");
  });

  afterAll(() => stack.disposeAsync());

  it("the upgrade keeps an open session, steady calls and lookups", async () => {
    const repeat = (script: string) => `while sleep 0.1; do ${script}; done`;
    await server.run(`
      systemd-run -u session -E HOME -p StandardOutput=file:/root/session ${ssh(OTHER)} '${repeat("echo")}'
      systemd-run -u calls -p StandardOutput=file:/root/calls \\
        bash -c '${repeat(`timeout 20 cat </dev/tcp/${HOST}/443 || echo failed`)}'`);
    await host.run(`systemd-run bash -c '${repeat(`${LOOK_UP} || touch /root/failed`)}'
      : </dev/tcp/${OTHER}/53`);
    await expectGrowing("session");

    expect(await host.run(documented("install=deb"))).toContain("1 upgraded");
    await reported(site, "fallback", "tcp/22");
    await reported(site, "always_accept", "");
    for (const file of ["session", "calls"]) await expectGrowing(file);
    await server.run(`systemctl stop calls; ! grep failed calls && ${ssh(OTHER)} true`);
    await host.run("test ! -e failed");
    await site.expectEnforced();
  });

  it("DNS needs no rule only towards the resolver, and follows resolv.conf", async () => {
    await expectNoDns(OTHER);
    await host.run(
      `echo nameserver ${OTHER} >/etc/resolv.new; mv /etc/resolv.new /etc/resolv.conf`,
    );
    await reported(site, "always_send", dnsTo(OTHER));
    await host.run(LOOK_UP);
    await expectNoDns(SERVER);
  });

  it("a rule for the bastion closes SSH to others, and keeps their open session", async () => {
    await apply(`name: ssh, rules: [{ peers: [{ cidr: ${BASTION}/32 }], ports: [22] }]`);
    await expectClosed(server, `${ssh(OTHER)} true`);
    await server.run(`${ssh(BASTION)} true`);
    await expectGrowing("session");
    await server.run("systemctl stop session; ringwall delete ruleset ssh --override tests --wait");
    await server.run(`${ssh(OTHER)} true`);
  });

  it("the fallback follows sshd, even if its configuration is unreadable, and no other program", async () => {
    await server.run(`systemd-run -u moved -E HOME -p StandardOutput=file:/root/moved ${ssh(OTHER)} \
      'while echo; do sleep 0.1; done'`);
    await server.waitFor("test -s moved");
    const listen = (port: number) => `systemd-socket-activate -a -l ${port} /bin/echo SSH-2.0`;
    await host.run(`cp /usr/bin/systemd-socket-activate /usr/local/bin/sshd
      systemd-run -p User=nobody ${listen(3333).replace("systemd-socket-activate", "/usr/local/bin/sshd")}
      echo Port 2222 >/etc/ssh/sshd_config.d/port.conf; chmod 600 /etc/ssh/sshd_config
      systemctl restart ssh.service
      ( echo $BASHPID >/sys/fs/cgroup/system.slice/ssh.service/cgroup.procs
        exec ${listen(4444).replace("SSH-2.0", "database")} ) >asked 2>&1 &`);
    await host.waitFor("test $(ss -Hltn 'sport = 3333 or sport = 4444' | wc -l) = 2");
    await host.waitFor("grep -i connection asked");
    await reported(site, "fallback", "tcp/2222");
    await server.run(`${ssh(OTHER, 2222)} true`);
    for (const port of [22, 3333, 4444, DENIED_PORT])
      await expectClosed(server, `bash -c ': </dev/tcp/${HOST}/${port}'`);
  });

  it("a session on sshd's former port outlasts a restart of the agent", async () => {
    await host.run("systemctl restart ringwall-agent");
    await apply("name: more, rules: [{ peers: [10.9.0.0/16], ports: [81] }]");
    await expectGrowing("moved");
    await server.run("systemctl stop moved");
  });

  it("the boot rules have sshd's port and the resolver, before the agent or sshd runs", async () => {
    await host.run("systemctl disable ringwall-agent ssh.service");
    await host.reboot();
    await host.run(`${LOOK_UP}; systemctl start ssh.service`);
    await server.run(`${ssh(OTHER, 2222)} true`);
    await expectNoDns(SERVER);
    await site.expectEnforced();
  });

  it("an agent that starts before DHCP and sshd keeps both, and then follows DHCP", async () => {
    await host.run("systemctl enable ringwall-agent; rm /etc/resolv.conf");
    await host.reboot();
    await host.waitFor("ss -Htn state established 'dport = 4222' | grep .");
    await host.run(
      `: </dev/tcp/${OTHER}/53; nft list table inet ringwall | grep 'dport 2222.*fallback'`,
    );
    await host.run(`echo nameserver ${BASTION} >/etc/resolv.conf`);
    await reported(site, "always_send", dnsTo(BASTION));
    await host.run(LOOK_UP);
    await expectNoDns(OTHER);
  });

  it("the fallback follows ssh.socket", async () => {
    await host.run(`printf '[Socket]\\nListenStream=\\nListenStream=2200\\n' |
        install -D -m644 /dev/stdin /etc/systemd/system/ssh.socket.d/port.conf
      systemctl daemon-reload; systemctl start ssh.socket`);
    await reported(site, "fallback", "tcp/2200");
    await server.run(`${ssh(OTHER, 2200)} true`);
    await expectClosed(server, `${ssh(OTHER, 2222)} true`);
  });

  it("behind a local resolver with unknown upstreams, only the admin tier denies DNS", async () => {
    await host.run("echo nameserver 127.0.0.1 >/etc/resolv.conf");
    await reported(site, "fallback_send", "udp/53,tcp/53");
    await apply(
      `name: block, tier: admin, outbound: [{ action: deny, peers: [{ cidr: ${OTHER}/32 }], ports: [53] }]`,
    );
    await expectNoDns(OTHER);
    await host.run(`: </dev/tcp/${SERVER}/53`);
  });
});

it.skipIf(MISSING.length > 0)(
  "an upgrade does not open the port of an sshd that was closed",
  async () => {
    await using stack = new AsyncDisposableStack();
    const site = await startSite(stack, "Port 2222");
    const { server, host } = site;
    await expectClosed(server, `${ssh(OTHER, 2222)} true`);
    await host.run(documented("install=deb"));
    await reported(site, "fallback", "");
    await host.reboot();
    await host.waitFor("journalctl -u ringwall-agent | grep 'closed before the upgrade'");
    await expectClosed(server, `${ssh(OTHER, 2222)} true`);
    await site.expectEnforced();

    await host.run(`echo RINGWALL_FALLBACK_PORTS=tcp/2222 >>/etc/ringwall/agent.env
    systemctl restart ringwall-agent`);
    await reported(site, "fallback", "tcp/2222");
    await server.run(`${ssh(OTHER, 2222)} true`);
  },
);
