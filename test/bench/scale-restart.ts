// Measures the CPU time of a registrar that restarts beside an unchanged cluster, without the other
// services. It takes the sizes and the profile directory of `scale`. RINGWALL_BENCH_BASELINE names
// another checkout, whose registrar then restarts on the same store.
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { api, type Bus, connectBus, recordStore } from "@ringwall/bus";
import { partitionOf, purgeHeaders } from "@ringwall/streams";
import { freePort, type NatsServer, startNats } from "@ringwall/testkit";
import { type Cluster, startCluster } from "../support/plane/cluster.ts";
import { ROOT } from "../support/plane/paths.ts";
import { ServiceProcess } from "../support/plane/service-process.ts";
import { cpuMs, statusKiB } from "../support/process-figures.ts";
import { until } from "../support/scale/deadline.ts";
import { Estate } from "../support/scale/estate.ts";
import { SETTINGS } from "../support/scale/measure.ts";
import { readSettings } from "../support/scale/settings.ts";

/** A registrar is idle once it uses less than this share of a core for `IDLE_WINDOW_MS`. */
const IDLE_SHARE = 0.08;
const IDLE_WINDOW_MS = 3_000;
/** Markers last for a day, so this is one replaced pod a second. */
const MARKERS = 86_400;
const MARKERS_IN_FLIGHT = 64;

interface Setup {
  readonly estate: Estate;
  readonly cluster: Cluster;
  readonly nats: NatsServer;
  readonly bus: Bus;
  readonly logDirectory: string;
  readonly profileDirectory: string | undefined;
}

export async function bench(): Promise<void> {
  const { sizes, profileDirectory, baseline } = readSettings(process.env);
  const checkouts = Object.entries({ current: ROOT, ...(baseline && { baseline }) });
  for (const pods of sizes) {
    await using stack = new AsyncDisposableStack();
    const estate = new Estate(pods);
    const cluster = stack.use(await startCluster());
    cluster.server.forbidden.clear();
    for (const object of estate.objects()) cluster.server.put(object);
    const nats = stack.adopt(await startNats(), (each) => each.stop());
    const connection = await connectBus({ ...nats.access, name: "bench" });
    const bus = stack.adopt(connection, (each) => each.close());
    const logDirectory = await mkdtemp(join(tmpdir(), "ringwall-restart-"));
    const setup = { estate, cluster, nats, bus, logDirectory, profileDirectory };
    await createStreams(setup, baseline || ROOT);
    await measureStart(setup, "empty-store", ROOT);
    for (const [name, root] of checkouts) await measureStart(setup, name, root);
    await addMarkers(bus, MARKERS);
    for (const [name, root] of checkouts) await measureStart(setup, `${name}-with-markers`, root);
    await rm(logDirectory, { recursive: true });
  }
}

async function startService(
  { nats, cluster, logDirectory }: Setup,
  service: keyof typeof SETTINGS,
  name: string,
  root: string,
): Promise<ServiceProcess> {
  const started = new ServiceProcess({
    ...SETTINGS[service],
    service,
    root,
    name,
    isInstance: true,
    httpPort: await freePort(),
    logFile: join(logDirectory, `${name}.log`),
    args: ["--keys", nats.keysOf(service)],
    environment: { RINGWALL_NATS_URL: nats.url, ...cluster.environment },
  });
  started.start();
  return started;
}

/** `root` must be the older checkout, whose services may refuse a newer store. */
async function createStreams(setup: Setup, root: string): Promise<void> {
  const keeper = await startService(setup, "version-keeper", "keeper", root);
  const findProblem = async () =>
    /does not answer|exited|starting|topology/.exec(await keeper.problem())?.input ?? "";
  await until("the streams are missing", findProblem).finally(() => keeper.stop());
}

/** Runs a registrar until it has found the one pod that changed, and has become idle. */
async function measureStart(setup: Setup, name: string, root: string): Promise<void> {
  const { estate, cluster, bus, profileDirectory } = setup;
  const last = estate.pods - 1;
  cluster.server.put(estate.pod(last, { run: name }));
  const listsBefore = cluster.server.podLists;
  const registrar = await startService(setup, "registrar", name, root);
  await using _running = { [Symbol.asyncDispose]: () => registrar.stop() };
  const pid = registrar.pid ?? 0;
  if (profileDirectory !== undefined) await registrar.profile("start");
  await until("the registrar is not ready", () => registrar.problem());
  const readyMs = cpuMs(pid);
  const findProblem = async () => {
    const filter = { ids: [estate.workloadId(last)] };
    const { workloads } = await api(bus).call("workload.list", { filter });
    if (workloads[0]?.labels.run !== name) return "the last pod lacks its new label";
    const count = await registrar.metric("ringwall_registry_workloads");
    return count === estate.pods ? "" : `${count} are registered`;
  };
  await until("the pods are not registered", () => findProblem().catch(String), 1_000);
  await until("the registrar is not idle", async () => {
    const beforeMs = cpuMs(pid);
    await delay(IDLE_WINDOW_MS);
    return cpuMs(pid) - beforeMs < IDLE_SHARE * IDLE_WINDOW_MS ? "" : "it uses the CPU";
  });
  const [ready, idle] = [readyMs, cpuMs(pid)].map((ms) => (ms / 1000).toFixed(1));
  const peakMiB = Math.round(statusKiB(pid, "VmHWM") / 1024);
  const lists = cluster.server.podLists - listsBefore;
  process.stdout.write(
    `${estate.pods} pods, ${name}: ${ready} s of CPU until ready, ${idle} s until idle, peak ${peakMiB} MiB, ${lists} lists of pods\n`,
  );
  if (profileDirectory === undefined) return;
  await mkdir(profileDirectory, { recursive: true });
  const file = join(profileDirectory, `${estate.pods}-${name}.cpuprofile`);
  await writeFile(file, await registrar.profile("stop"));
}

/** Stores the removal markers of `count` deleted pods. */
async function addMarkers(bus: Bus, count: number): Promise<void> {
  const registry = recordStore(bus, "REGISTRY");
  const marker = { payload: new Uint8Array(), headers: purgeHeaders("24h") };
  const ids = Array.from({ length: count }, (_, index) => `team-0_deleted-${index}`).values();
  const work = async (): Promise<void> => {
    for (const id of ids) {
      const subject = bus.names.registryWorkload(partitionOf(id), id);
      await registry.append({ ...marker, subject, expect: { sequence: 0 } });
    }
  };
  await Promise.all(Array.from({ length: MARKERS_IN_FLIGHT }, work));
}
