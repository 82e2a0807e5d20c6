// What a denial stops, on a host whose packaged agent has untouched settings.
import { runTool } from "@ringwall/devenv";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { chained } from "../../support/vitest/chained.ts";
import type { Machine } from "./machine.ts";
import { enforceWithOldAgent } from "./old-package.ts";
import { missingPrerequisites } from "./prerequisites.ts";
import { DENIED_PORT, documented, HOST, SERVER, Site } from "./site.ts";

const [KEPT, ENDED] = [7001, 7002];
const GUEST = "10.41.0.2";
const TICKS = "while sleep 0.1; do echo; done";
const ECHO = `$s = IO::Socket::INET->new(Proto => "udp", LocalPort => shift); $s->send($_) while $s->recv($_, 9)`;

/** Starts the servers of both ports, with `prefix` before each program. */
const serve = (prefix = "") => `
  systemd-run ${prefix} systemd-socket-activate -a --inetd -l ${KEPT} -l ${ENDED} /bin/sh -c '${TICKS}'
  echo '${ECHO}' >/root/echo.pl
  for port in ${KEPT} ${ENDED}; do systemd-run ${prefix} perl -MIO::Socket::INET /root/echo.pl $port; done`;

describe.skipIf(missingPrerequisites().length > 0)("a host that has upgraded from 0.8.0", () => {
  chained();

  let site: Site;
  let server: Machine;
  let host: Machine;

  const allow = (inbound: number[], outbound: number[], name = "ticks", scope = "role=web") => {
    const rules = (ports: number[]) =>
      `[{ peers: [{ cidr: ${SERVER}/32 }], ports: [${ports.flatMap((port) => [`${port}/tcp`, `${port}/udp`])}] }]`;
    const fields = `name: ${name}, scope: ${scope}, rules: ${rules(inbound)}, outbound: ${rules(outbound)}`;
    return server.run(`echo '{ kind: Ruleset, ${fields} }' | ringwall apply -f - --override flows`);
  };

  /** Starts a TCP caller that ends with its connection, and waits until data arrives. */
  async function listen(
    caller: Machine,
    address: string,
    port: number,
    name = `call${port}`,
    prefix = "",
  ) {
    await caller.run(`systemd-run -u ${name} -p StandardOutput=truncate:/root/${name} ${prefix} \\
      bash -c 'cat </dev/tcp/${address}/${port}'`);
    await expectGrowing(caller, name);
  }

  /** Like `listen`, for one UDP flow. It writes a line for each answer, and `lost` for each missing one. */
  async function ping(caller: Machine, address: string, port: number, name: string, prefix = "") {
    await caller.run(`systemd-run -u ${name} -p StandardOutput=truncate:/root/${name} ${prefix} \\
      bash -c 'exec 3<>/dev/udp/${address}/${port}
        while sleep 0.1; do echo 2>/dev/null >&3 && read -t 1 -u 3 && echo ok || echo lost; done'`);
    await expectLast(caller, name, "ok");
  }

  async function expectGrowing(caller: Machine, name: string): Promise<void> {
    const lines = await caller.run(`wc -l <${name}`);
    await caller.waitFor(`test $(wc -l <${name}) -gt $((${lines.trim()} + 3))`);
  }

  async function expectLast(caller: Machine, name: string, line: "ok" | "lost"): Promise<void> {
    await expectGrowing(caller, name);
    const last = `test "$(tail -n 2 ${name} | uniq)" = ${line}`;
    await (line === "ok" ? caller.waitFor(last) : caller.run(last));
  }

  const expectReset = (caller: Machine, name: string) =>
    caller.waitFor(`systemctl is-failed ${name} && systemctl reset-failed ${name}`);

  beforeAll(async () => {
    site = await Site.start();
    ({ server, host } = site);
    await enforceWithOldAgent(site);
    await host.run(documented("install=deb"));
    await server.waitFor(`ringwall get workloads web-1 --json | grep '"fallback"'`);
    for (const machine of [server, host]) await machine.run(serve());
    await allow([KEPT, ENDED], [KEPT, ENDED]);
    for (const port of [KEPT, ENDED]) {
      await listen(server, HOST, port);
      await listen(host, SERVER, port);
      await ping(server, HOST, port, `ping${port}`);
      await ping(host, SERVER, port, `ping${port}`);
    }
  });

  afterAll(() => site?.[Symbol.asyncDispose]());

  it("ends the connections that lose their rule, in both directions", async () => {
    expect(await allow([KEPT], [KEPT])).toContain("open connections will end");
    for (const caller of [server, host]) {
      await expectReset(caller, `call${ENDED}`);
      await expectGrowing(caller, `call${KEPT}`);
      await expectLast(caller, `ping${ENDED}`, "lost");
      await expectLast(caller, `ping${KEPT}`, "ok");
    }
  });

  it("ends them after its agent was down", async () => {
    await allow([KEPT, ENDED], [KEPT]);
    await listen(server, HOST, ENDED);
    await host.run("systemctl stop ringwall-agent");
    await allow([KEPT], [KEPT]).catch(() => undefined);
    await expectGrowing(server, `call${ENDED}`);
    await host.run("systemctl start ringwall-agent");
    await expectReset(server, `call${ENDED}`);
    await expectGrowing(server, `call${KEPT}`);
  });

  it("ends those of a guest, in both directions", async () => {
    const inGuest = "nsenter --net=/run/netns/vm";
    using network = host.nameNetwork();
    await runTool("ip", ["netns", "exec", network.name, "sysctl", "net.ipv4.ip_forward=1"]);
    await host.run(`ip netns add vm; ip link add vm0 up type veth peer name eth0 netns vm
      ip address add 10.41.0.1/24 dev vm0
      ${inGuest} sh -ec 'ip link set eth0 up; ip address add ${GUEST}/24 dev eth0; ip route add default via 10.41.0.1'
      ${serve(inGuest)}
      systemd-run ${inGuest} systemd-socket-activate -a --inetd -l ${DENIED_PORT} /bin/echo hello
      echo 'vm: ${GUEST}' >/etc/ringwall/guests.yaml
      echo RINGWALL_GUESTS=/etc/ringwall/guests.yaml >>/etc/ringwall/agent.env
      systemctl restart ringwall-agent`);
    await server.run(`ip route add ${GUEST} via ${HOST}
      timeout 60 cat </dev/tcp/${GUEST}/${DENIED_PORT}
      ringwall workload admit vm --host web-1 role=vm --no-wait`);
    await server.waitFor(`ringwall get workloads vm --json | grep -F ${GUEST}`);
    await allow([KEPT, ENDED], [KEPT, ENDED], "vm", "role=vm");
    await server.run("ringwall mode vm enforced --override probes");
    const ends = [
      [server, GUEST, ""],
      [host, SERVER, inGuest],
    ] as const;
    for (const [caller, address, prefix] of ends) {
      for (const port of [KEPT, ENDED]) {
        await listen(caller, address, port, `vmcall${port}`, prefix);
        await ping(caller, address, port, `vmping${port}`, prefix);
      }
    }
    await allow([KEPT], [KEPT], "vm", "role=vm");
    for (const [caller] of ends) {
      await expectReset(caller, `vmcall${ENDED}`);
      await expectGrowing(caller, `vmcall${KEPT}`);
      await expectLast(caller, `vmping${ENDED}`, "lost");
      await expectLast(caller, `vmping${KEPT}`, "ok");
    }
  });

  it("lets no denied call through while nftables.service reloads", async () => {
    const knock = (address: string) =>
      `timeout 0.03 bash -c "cat </dev/tcp/${address}/${DENIED_PORT}"`;
    await server.run(`systemd-run -u knock -p StandardOutput=truncate:/root/knock \\
      bash -c 'while :; do timeout 0.03 cat </dev/tcp/${HOST}/443 >/dev/null; ${[HOST, GUEST].map(knock).join("; ")}; done'`);
    for (let reloads = 0; reloads < 5; reloads++) {
      await host.run("systemctl restart nftables.service");
      await host.waitFor("nft list chain inet ringwall input; nft list table inet ringwall_guests");
    }
    expect(await server.run("systemctl stop knock; grep -c hello knock || true")).toBe("0\n");
    for (const caller of [server, host])
      for (const name of ["call", "vmcall"]) await expectGrowing(caller, `${name}${KEPT}`);
    await site.expectEnforced();
  });

  it("names another firewall that drops what its rules allow", async () => {
    await host.run(`nft 'table inet former { chain input {
      type filter hook input priority 10; ct state established accept; tcp dport ${KEPT} drop; }; }'`);
    const { output } = await host.attempt("ringwall doctor --host");
    expect(output.replaceAll(/\s+/g, " ")).toMatch(/former.* drops tcp\/7001/);
    await server.waitFor(`ringwall explain ${SERVER} web-1:${KEPT} | grep former`);
    await expectGrowing(server, `call${KEPT}`);
  });
});
