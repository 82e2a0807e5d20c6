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
const JOBS = { count: 60, atOnce: 4, waitS: 5 };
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
rules: [{ peers: [{ workloads: compose/project=shop }], entries: [udp/7000, udp/7002, tcp/80] }]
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

/** Calls once over TCP, and prints the time to the answer, or -1. */
const JOB = `sub now { open(my $file, "<", "/proc/uptime"); (split " ", <$file>)[0] }
my $start = now();
$SIG{ALRM} = sub { print -1; exit };
alarm ${JOBS.waitS};
socket(my $socket, 2, 1, 0) or die $!;
my $isAnswered = connect($socket, pack("S n C4 x8", 2, 80, split /\\./, $ARGV[0]))
  && syswrite($socket, "GET / HTTP/1.0\\r\\n\\r\\n") && sysread($socket, my $data, 1);
printf "%.0f", $isAnswered ? (now() - $start) * 1000 : -1;
`;

/** Sends one datagram, and ends at once. */
const SENDER = `socket(my $socket, 2, 2, 0) or die $!;
send($socket, "1", 0, pack("S n C4 x8", 2, 7002, split /\\./, $ARGV[0]));
`;

/** Runs the jobs, and reports the time of each from its command to its end. */
async function measureJobs(name: string, runJob: () => Promise<string>): Promise<void> {
  const jobs: { totalMs: number; callMs: number }[] = [];
  let left = JOBS.count;
  const work = async (): Promise<void> => {
    while (left-- > 0) {
      const startMs = performance.now();
      const callMs = Number(await runJob());
      jobs.push({ totalMs: performance.now() - startMs, callMs });
    }
  };
  await Promise.all(Array.from({ length: JOBS.atOnce }, work));
  const calls = jobs
    .map(({ callMs }) => callMs)
    .filter((ms) => ms >= 0)
    .sort((a, b) => a - b);
  report({
    bench: "containers",
    case: name,
    unit: "ms",
    failedCalls: JOBS.count - calls.length,
    meanJob: Math.round(jobs.reduce((sum, { totalMs }) => sum + totalMs, 0) / JOBS.count),
    medianCall: calls[calls.length >> 1] ?? 0,
    slowestCall: calls.at(-1) ?? 0,
    load: loadavg()[0] ?? 0,
  });
}

export async function bench(): Promise<void> {
  reportMachine("containers");
  await using fleet = await RouteFleet.start();
  await using host = await ContainerHost.start(fleet, 1, DockerEngine);
  const { engine, directory } = host;
  await writeFile(`${directory}/job.pl`, JOB);
  await writeFile(`${directory}/send.pl`, SENDER);
  await writeFile(`${directory}/call.pl`, PROGRAM);
  await engine.sh(`mkdir ${directory}/image; cp ${directory}/*.pl ${directory}/image
    ${imageScript("call", `${directory}/image`, ["perl", "busybox"])}; docker network create shop`);
  const label = "--label com.docker.compose";
  const run = (flags: string, service: string, command: string) =>
    engine.sh(`docker run ${flags} --network shop ${label}.project=shop ${label}.service=${service} \
      call ${command}`);
  await run("-d --name db", "db", "perl /call.pl");
  await engine.sh("docker exec --detach db httpd -f");
  await run("-d", "job", "httpd -f");
  const format = "{{.NetworkSettings.Networks.shop.IPAddress}}";
  const db = (await engine.sh(`docker inspect -f '${format}' db`)).trim();
  const runJob = () => run("--rm", "job", `perl /job.pl ${db}`);
  await host.agent.crash();
  await host.sh(
    "nft list tables | grep ringwall | while read -r table; do nft delete $table; done",
  );
  await measureJobs("60 jobs without Ringwall", runJob);

  host.startAgent();
  await host.startFollower();
  await fleet.shows("get workloads hv-1", /PENDING/);
  await fleet.ringwall("apply -f - --wait=90", DOCUMENTS);
  await fleet.shows("get workloads compose/project=shop", /2 synced/);
  await measureJobs("60 jobs, enforced", runJob);
  // Nothing listens at that port, so the kernel counts each datagram.
  const arrived = async () =>
    Number(
      /^Udp: \d+ (\d+)/m.exec(await engine.sh("docker exec db busybox cat /proc/net/snmp"))?.[1],
    );
  const before = await arrived();
  for (let job = 0; job < JOBS.count; job++) await run("--rm", "job", `perl /send.pl ${db}`);
  report({
    bench: "containers",
    case: "60 jobs that end right after one datagram",
    arrived: (await arrived()) - before,
    load: loadavg()[0] ?? 0,
  });
  await run("--rm", "web", `perl /call.pl ${db}`);

  const cases = {
    "a container of a known service": () => "web",
    "the first container of a service": (round: number) => `new-${round}`,
  };
  for (const [name, serviceOf] of Object.entries(cases)) {
    const times: number[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      times.push(Number(await run("--rm", serviceOf(round), `perl /call.pl ${db}`)));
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
