import { spawnSync } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { NetworkReader } from "@ringwall/host-network";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ownPoolChecks } from "../../../packages/host/host-setup/src/checks/routed-checks.ts";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { commandBlocks } from "../../support/docs/commands.ts";
import { DockerEngine } from "../../support/kernel/docker-engine.ts";
import { FollowerProcess } from "../../support/kernel/follower-process.ts";
import type { Host } from "../../support/lab/host.ts";
import { Lab } from "../../support/lab/lab.ts";
import { chained } from "../../support/vitest/chained.ts";
import { kernelSuite } from "./kernel-suite.ts";

const DEADLINE_MS = 100_000;
const SQL = { protocol: "tcp", port: 5432 } as const;
const POOL = "10.88.0.0/16";
const [WEB, VM] = ["10.88.1.10", "10.30.0.2"];
const RULES = `kind: Ruleset
name: hosts
scope: role=hv
rules:
  - peers: [{ workloads: role=hv }, { workloads: role=web }]
    entries: [{ protocol: tcp, ports: [5432] }]
---
kind: Ruleset
name: web
scope: role=web
rules:
  - peers: [{ workloads: role=hv }]
    entries: [{ protocol: tcp, ports: [8080] }]
---
kind: Ruleset
name: keep-lab-out
tier: admin
scope: role=hv
rules:
  - action: deny
    peers: [{ workloads: role=lab }]
    entries: [{ protocol: any }]
`;
const PROJECTS = `kind: Containers
name: plain
project: plain
hosts: engine=docker
labels: { role: lab }
---
kind: Containers
name: web
project: web
hosts: engine=docker
labels: { role: web }
`;
const [PLAIN_ID, WEB_ID] = ["plain_hv-1", "web_hv-1"];

// Two real agents, a real control plane and a real Docker engine.
kernelSuite("the guests guide", () => {
  chained();

  let lab: Lab;
  let one: Host;
  let two: Host;
  let docker: DockerEngine;

  const block = (name: string) =>
    commandBlocks().find((each) => each.name === name)?.text ?? "false";

  /** Runs doctor's programs on a host. */
  const readOn =
    ({ host }: Host) =>
    (...command: string[]) => {
      const run = spawnSync("ip", ["netns", "exec", host.netns, ...command], { encoding: "utf8" });
      return run.status === 0 ? run.stdout : undefined;
    };

  /** Runs the CLI in this process. The output ends with the exit code. */
  async function ringwall(line: string): Promise<string> {
    const { code, output } = await runAsAdmin(lab.plane, line.split(" "));
    return `${output}exit ${code}`;
  }

  const until = (read: () => Promise<string>, pattern: RegExp) =>
    eventually(String(pattern), read, (text) => pattern.test(text), DEADLINE_MS);
  const shows = (id: string, pattern: RegExp) =>
    until(() => ringwall(`get workloads ${id}`), pattern);

  /** Opens a TCP connection from a host, or from a container of the first host. */
  function dial(from: Host | string, address: string, port: number): Promise<string> {
    const call = `busybox nc -w 2 ${address} ${port} -e /bin/busybox true 2>&1 && echo open || true`;
    return typeof from === "string" ? docker.sh(`docker exec ${from} ${call}`) : from.sh(call);
  }

  beforeAll(async () => {
    const lists = mkdtempSync(join(tmpdir(), "ringwall-guide-"));
    const listOf = (address: string) => join(lists, address, "containers.json");
    const hypervisor = (address: string, ...args: string[]) => ({
      addresses: [`${address}/24`],
      labels: "role=hv",
      hasGuests: true,
      agent: {
        args: ["--addresses", address, "--drift-interval-ms", "3000", ...args],
        environment: { RINGWALL_CONTAINER_LIST: listOf(address) },
      },
    });
    lab = await Lab.start({
      hosts: {
        "hv-1": hypervisor("10.20.8.11", "--routed", POOL),
        "hv-2": hypervisor("10.20.8.12"),
      },
      ports: [SQL],
      documents: RULES,
    });
    [one, two] = [lab.host("hv-1"), lab.host("hv-2")];
    docker = lab.use(await DockerEngine.start(one));
    lab.use(new FollowerProcess([docker.socket], listOf("10.20.8.11")));
    await lab.ringwall("label hv-1 engine=docker");
    await lab.apply(PROJECTS);
    await lab.ringwall("mode hv-2 enforced --wait=60");
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  it("names a container on Docker's default network, and stops it where an admin deny names it", async () => {
    await docker.sh("docker run -d --name plain -l ringwall.io/guest=plain busybox httpd -f");
    await shows(PLAIN_ID, /SYNCED.*masqueraded +172\.17\.0\.2/s);
    expect(await ringwall("doctor")).toMatch(/masqueraded guests.*plain/);
    await lab.synced([PLAIN_ID]);
    expect(await dial("plain", two.address(), SQL.port)).not.toMatch(/open/);
    expect(await ringwall(`explain ${PLAIN_ID} hv-2 5432/tcp --expect-verdict denied`)).toMatch(
      /keep-lab-out.*exit 0$/s,
    );
  });

  it("filters containers by their own labels in a routed pool", async () => {
    await docker.sh(`docker network create guests --subnet 10.88.1.0/24
      docker run -d --name web-1 -l ringwall.io/guest=web --network guests --ip ${WEB} busybox httpd -f -p 8080`);
    const { routes } = await new NetworkReader({ netns: `/run/netns/${one.host.netns}` }).read();
    const poolTodos = () =>
      ownPoolChecks({ RINGWALL_ROUTED: POOL }, routes, readOn(one)).map(({ todo }) => todo);
    expect(poolTodos()).toEqual([expect.stringContaining(block("docker=network").trim())]);
    await docker.sh(block("docker=network"));
    expect(poolTodos()).toEqual([""]);
    expect((await ringwall("doctor")).replace(/\s+/g, " ")).toContain(block("docker=route").trim());
    await two.sh(block("docker=route"));
    await docker.sh(`docker network disconnect bridge plain
      docker network connect --ip 10.88.1.11 guests plain`);
    await shows(PLAIN_ID, /^(?!.*masqueraded)(?=.*10\.88\.1\.11).*SYNCED/s);
    await shows(WEB_ID, /^(?!.*masqueraded)(?=.*10\.88\.1\.10).*SYNCED/s);
    await lab.ringwall(`mode ${WEB_ID} enforced --wait=60`);
    await until(() => dial("web-1", two.address(), SQL.port), /open/);
    await until(() => dial(two, WEB, 8080), /open/);
    expect(await dial("plain", two.address(), SQL.port)).toMatch(/timed out/);
    expect(await dial("plain", WEB, 8080)).toMatch(/timed out/);
    await until(
      () => ringwall(`explain ${PLAIN_ID} hv-2 5432/tcp --expect-verdict denied`),
      /exit 0$/,
    );
    // The agent reports gaps in its own time, and an enforced guest has one until its bridge port is found.
    await until(() => ringwall("doctor"), /^(?!.*(masqueraded|degraded)).*SYNCED/s);
  });

  it("still masquerades the pool's calls to other machines", async () => {
    await two.sh("ip address add 192.0.2.1/32 dev lo");
    await one.sh(`ip route add 192.0.2.1 via ${two.address()}`);
    await two.sh(`nft 'table ip outside { set sources { typeof ip saddr; flags dynamic; }
      chain first { type filter hook prerouting priority -500; ip daddr 192.0.2.1 add @sources { ip saddr }; }; }'`);
    await docker.sh("docker exec plain busybox ping -c 1 -W 1 192.0.2.1 || true");
    expect(await two.sh("nft list set ip outside sources")).toContain(`{ ${one.address()} }`);
  });

  it("drops and shows a container's packets from the address of its neighbour or of another host", async () => {
    await docker.sh(`docker rm -f plain
      docker run -d --name plain -l ringwall.io/guest=plain --network guests --ip 10.88.1.11 --cap-add NET_ADMIN busybox httpd -f`);
    await until(
      () => one.sh("nft list set bridge ringwall_ports own4"),
      /"veth\w+" \. 10\.88\.1\.11/,
    );
    await two.sh(`nft 'table ip seen { set sources { typeof ip saddr; flags dynamic; }
      chain first { type filter hook prerouting priority -500; icmp type echo-request add @sources { ip saddr }; }; }'`);
    // Masquerading would hide a forged source.
    await one.sh(`ip route add 10.20.8.200 via ${two.address()}
      iptables -t nat -I POSTROUTING -d 10.20.8.200 -j ACCEPT`);
    const sources = [WEB, "10.20.8.12", "10.88.1.77"];
    for (const source of sources) {
      await docker.sh(`docker exec plain busybox ip address add ${source}/32 dev lo
        docker exec plain busybox ping -c 1 -W 1 -I ${source} 10.20.8.200 || true`);
    }
    const seen = await two.sh("nft list set ip seen sources");
    expect(sources.filter((source) => seen.includes(source))).toEqual(["10.88.1.77"]);
    await shows(PLAIN_ID, /SYNCED dropped \d+\+ packets that had another workload's address/);
    expect(await ringwall("get workloads")).toMatch(/plain.* dropped \d+\+ packets/);
    expect(await ringwall("doctor")).toMatch(/forged sources +plain/);
    expect(await ringwall(`explain ${PLAIN_ID} ${WEB_ID} 8080/tcp`)).toMatch(
      /for plain_hv-1, hv-1 has dropped/,
    );
    expect(await one.agent.page("/metrics")).toMatch(
      /source_drops_total{kind="forged-address".*} [1-9]/,
    );
    await docker.sh("docker restart -t 0 plain web-1");
    await until(() => dial("web-1", two.address(), SQL.port), /open/);
  });

  it("follows a bridge that stops passing packets to nftables", async () => {
    const setFiltering = (value: number) =>
      one.sh(`echo ${value} > /proc/sys/net/bridge/bridge-nf-call-iptables`);
    await setFiltering(0);
    await until(() => dial("plain", WEB, 8080), /open/);
    await shows(WEB_ID, /DEGRADED.*br_netfilter/);
    await setFiltering(1);
    await shows(WEB_ID, /SYNCED/);
  });

  it("reports and closes a VM that has moved, until it is admitted on its new host", async () => {
    await lab.ringwall("workload admit vm --host hv-1 role=hv");
    await one.listGuests({ vm: [] });
    await shows("vm", /SYNCED/);
    await lab.ringwall("mode vm enforced --wait=60");
    await one.listGuests({});
    await shows("vm", /DEGRADED.*hv-1 does not list this guest/);
    expect(one.agent.log).toContain("the guests file does not list it");

    await lab.addRoutedGuest("vm", { host: "hv-2", address: VM });
    const call = () => dial(one, VM, SQL.port);
    await until(call, /open/);
    await two.listGuests({ vm: VM });
    const fix = "workload admit vm --host hv-2";
    await shows("vm", new RegExp(`DEGRADED.*${fix}`));
    for (const command of ["status", "doctor"]) expect(await ringwall(command)).toContain(fix);
    await until(call, /timed out/);
    await two.stopAgent();
    two.startAgent();
    await until(async () => String((await two.agent.status())?.phase), /open/);
    await shows("vm", new RegExp(`DEGRADED.*${fix}`));
    expect(await call()).toMatch(/timed out/);

    await lab.ringwall(fix);
    await shows("vm", /SYNCED/);
    await until(call, /open/);
  });
});
