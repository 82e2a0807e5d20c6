/** How soon a new container's calls succeed, and what the follower costs. Needs root and dockerd. */
import { globSync, readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { loadavg } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { imageScript } from "../support/kernel/container-engine.ts";
import { ContainerHost } from "../support/kernel/container-host.ts";
import { DockerEngine } from "../support/kernel/docker-engine.ts";
import { RouteFleet } from "../support/kernel/route-fleet.ts";
import { report, reportMachine } from "./harness.ts";

const ROUNDS = 20;
/** Four of the follower's periods. */
const IDLE_MS = 100_000;

const DOCUMENTS = `kind: Containers
name: shop
project: shop
hosts: role=docker
mode: enforced
---
kind: Ruleset
name: db
scope: compose/service=db
rules: [{ peers: [{ workloads: compose/project=shop }], entries: [udp/7000] }]
`;

/** Without an argument, it echoes. With an address, it calls every 5 ms, and prints the time to the first answer. */
const PROGRAM = `sub now { open(my $file, "<", "/proc/uptime"); (split " ", <$file>)[0] }
my $start = now();
my $address = pack("S n C4 x8", 2, 7000, split /\\./, $ARGV[0] // "0.0.0.0");
socket(my $socket, 2, 2, 0) or die $!;
unless (@ARGV) {
  bind($socket, $address) or die $!;
  send($socket, "1", 0, recv($socket, my $data, 1, 0)) while 1;
}
until (defined recv($socket, my $data, 1, 0x40)) {
  die "no answer" if now() - $start > 60;
  send($socket, "1", 0x40, $address);
  select(undef, undef, undef, 0.005);
}
printf "%.0f", (now() - $start) * 1000;
`;

export async function bench(): Promise<void> {
  reportMachine("containers");
  await using fleet = await RouteFleet.start();
  await using host = await ContainerHost.start(fleet, 1, DockerEngine);
  const { engine, directory } = host;
  await host.startFollower();
  await writeFile(`${directory}/call.pl`, PROGRAM);
  await engine.sh(`mkdir ${directory}/image; cp ${directory}/call.pl ${directory}/image
    ${imageScript("call", `${directory}/image`, ["perl"])}; docker network create shop`);
  await fleet.shows("get workloads hv-1", /PENDING/);
  await fleet.ringwall("apply -f - --wait=90", DOCUMENTS);
  const label = "--label com.docker.compose";
  const run = (flags: string, service: string, address = "") =>
    engine.sh(`docker run ${flags} --network shop ${label}.project=shop ${label}.service=${service} \
      call perl /call.pl ${address}`);
  await run("-d --name db", "db");
  const format = "{{.NetworkSettings.Networks.shop.IPAddress}}";
  const db = (await engine.sh(`docker inspect -f '${format}' db`)).trim();
  await run("--rm", "web", db);

  const cases = {
    "a container of a known service": () => "web",
    "the first container of a service": (round: number) => `new-${round}`,
  };
  for (const [name, serviceOf] of Object.entries(cases)) {
    const times: number[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      times.push(Number(await run("--rm", serviceOf(round), db)));
    }
    times.sort((one, other) => one - other);
    const [median = 0, slowest = 0] = [times[ROUNDS / 2], times.at(-1)];
    report({
      bench: "containers",
      case: name,
      unit: "ms",
      median,
      slowest,
      load: loadavg()[0] ?? 0,
    });
  }

  const process = `/proc/${host.follower?.pid}`;
  const cpuMs = () =>
    globSync(`${process}/task/*/schedstat`)
      .map((file) => Number.parseInt(readFileSync(file, "utf8"), 10) / 1e6)
      .reduce((sum, each) => sum + each, 0);
  const mebibytes = (field: string) => {
    const line = new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync(`${process}/status`, "utf8"));
    return Math.round(Number(line?.[1]) / 1024);
  };
  const beforeMs = cpuMs();
  await sleep(IDLE_MS);
  report({
    bench: "containers",
    case: "follower",
    residentMiB: mebibytes("VmRSS"),
    peakMiB: mebibytes("VmHWM"),
    idleCpuPercent: Number(((100 * (cpuMs() - beforeMs)) / IDLE_MS).toFixed(3)),
  });
}
