/**
 * New connections a second, and the throughput of one: direct, through a route, and through HAProxy in TCP
 * mode on the caller. The caller has the same table in all three. One server has all endpoints' addresses.
 */
import { spawn } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { inNetns, Netlab } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { Machine } from "../../support/kernel/machine.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { report } from "../harness.ts";
import { installServers } from "./install-servers.ts";

const ROUNDS = 7;
const SECONDS = 2;
const [HTTP, IPERF] = [8080, 5201];
const PATHS = { direct: "10.1.0.2", route: "240.0.0.1", haproxy: "127.0.0.1" };
const TIMEOUTS = "timeout connect 5s\n timeout client 30s\n timeout server 30s";

const MEASURES = {
  "connections/s": async (caller: Machine, address: string) => {
    const url = `http://${address}:${HTTP}/`;
    const text = await caller.sh(`wrk -t1 -c32 -d${SECONDS} -H 'Connection: close' ${url}`);
    if (/Socket errors|Non-2xx/.test(text)) throw new Error(`calls failed:\n${text}`);
    return Number(/Requests\/sec:\s+([\d.]+)/.exec(text)?.[1]);
  },
  "Gbit/s": async (caller: Machine, address: string) => {
    const text = await caller.sh(`iperf3 --json -t ${SECONDS} -c ${address} -p ${IPERF}`);
    return JSON.parse(text).end.sum_received.bits_per_second / 1e9;
  },
};

export async function measureDatapath(): Promise<void> {
  installServers("haproxy", "wrk", "iperf3");
  for (const size of [2, 1000]) await measureSize(size);
}

async function measureSize(size: number): Promise<void> {
  // The lab ends the processes in its namespaces.
  await using lab = await Netlab.open("rb");
  await using caller = await Machine.add(lab, "caller", { addresses: ["10.1.0.1/16"] });
  await using server = await Machine.add(lab, "server", { addresses: ["10.1.0.2/16"] });
  await server.sh("ip route add local 10.2.0.0/15 dev lo");
  await caller.sh(`ip route add 10.2.0.0/15 via ${server.address()}`);
  // Each path has its own addresses. Otherwise one path's closed sockets would delay the next one's handshakes.
  const addresses = Array.from({ length: size }, (_, at) => `${(at + 1) >> 8}.${(at + 1) & 255}`);
  const endpoints = [HTTP, IPERF].flatMap((port) =>
    addresses.map((each) => `tcp/10.2.${each}:${port}@${port}`),
  );
  const splits = [{ key: "", weight: 100, endpoints }];
  await caller.enforce(enforced([], [{ outbound: "shop/api", v4: PATHS.route, v6: "", splits }]));

  await startHaproxy(
    server,
    `frontend api\n mode http\n bind :${HTTP}\n http-request return status 200`,
  );
  start(server, ["iperf3", "--server", "-p", `${IPERF}`]);
  const proxy = (port: number) =>
    [
      `listen to${port}\n mode tcp\n balance roundrobin\n option splice-auto\n bind ${PATHS.haproxy}:${port}`,
      ...addresses.map((each) => ` server ${each} 10.3.${each}:${port}`),
    ].join("\n");
  await startHaproxy(caller, `${proxy(HTTP)}\n${proxy(IPERF)}`);

  for (const [unit, measure] of Object.entries(MEASURES)) {
    const samples = new Map<string, number[]>();
    for (let round = 0; round < ROUNDS; round += 1) {
      for (const [path, address] of Object.entries(PATHS)) {
        await caller.forgetFlows();
        samples.set(path, [...(samples.get(path) ?? []), await measure(caller, address)]);
      }
    }
    const median = (path: string) => samples.get(path)?.toSorted((a, b) => a - b)[ROUNDS >> 1] ?? 0;
    const figures = Object.keys(PATHS).map((path) => [path, Number(median(path).toPrecision(3))]);
    report({
      bench: "routes",
      case: `${size} endpoints`,
      unit,
      ...Object.fromEntries(figures),
      ofDirect: Number((median("route") / median("direct")).toFixed(2)),
      ofHaproxy: Number((median("route") / median("haproxy")).toFixed(2)),
    });
  }
}

async function startHaproxy(machine: Machine, sections: string): Promise<void> {
  const file = join(machine.directory, "haproxy.cfg");
  await writeFile(file, `global\n maxconn 1000\ndefaults\n ${TIMEOUTS}\n${sections}\n`);
  start(machine, ["haproxy", "-db", "-f", file]);
  const sockets = () => machine.sh("ss -ltn");
  await eventually("HAProxy listens", sockets, (text) => text.includes(`:${HTTP}`), 60_000);
}

function start({ host }: Machine, command: readonly string[]): void {
  const [binary = "ip", ...args] = inNetns(host.netns, command);
  spawn(binary, args, { stdio: ["ignore", "ignore", "inherit"] });
}
