import { hash, randomBytes } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { api, fetchBallast } from "@ringwall/bus/client";
import type { ServiceName } from "@ringwall/keys";
import { eventually, freePort, type NatsServer, startNats } from "@ringwall/testkit";
import { afterEach, describe, expect, it } from "vitest";
import { document } from "../../support/chaos/estate.ts";
import { Fleet } from "../../support/chaos/fleet.ts";
import { NatsCluster } from "../../support/chaos/nats-cluster.ts";
import { SmallDisk } from "../../support/chaos/small-disk.ts";
import { Witness } from "../../support/chaos/witness.ts";
import { runCommand } from "../../support/cli/command.ts";
import {
  ControlPlane,
  DELIVERY_SERVICES,
  type PlaneOptions,
} from "../../support/plane/control-plane.ts";
import type { Document } from "../../support/plane/operator.ts";

const HOST = "db-1";
const CLIENTS = ["10.0.0.1/32", "10.0.0.2/32"];
const FILLER_BYTES = 64 * 1024;
/** A blob part number that no real file in these tests has. */
const FILLER_PART = 99;
const REJECTS_WRITES = /rejects writes/;

interface Ground {
  readonly nats: NatsServer;
  readonly plane: ControlPlane;
  readonly fleet: Fleet;
  readonly witness: Witness;
  readonly folder: string;
}

const cleanUps: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const cleanUp of cleanUps.splice(0).reverse()) await cleanUp();
});

/** Starts a NATS server, a control plane, and one enforced host that allows both clients. */
async function build(
  options: Parameters<typeof startNats>[0],
  environment: PlaneOptions["environment"] = {},
): Promise<Ground> {
  const nats = await startNats(options);
  cleanUps.push(() => nats.stop());
  return buildOn(nats, { environment });
}

async function buildOn(nats: NatsServer, options: PlaneOptions): Promise<Ground> {
  const plane = await ControlPlane.start({ ...options, nats, separate: DELIVERY_SERVICES });
  cleanUps.push(() => plane.close());
  const witness = new Witness({ ever: new Set(CLIENTS) });
  await plane.operator.commit([lets(CLIENTS), ENFORCED], "both clients");
  await plane.operator.report({ id: HOST, labels: { app: "db" }, addresses: ["10.0.1.1"] });
  const fleet = await Fleet.start({
    url: nats.url,
    connections: 1,
    workloads: [HOST],
    witness,
  });
  cleanUps.push(() => fleet.stop());
  const folder = await mkdtemp(join(tmpdir(), "ringwall-full-"));
  cleanUps.push(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, "clients.yaml"), lets(CLIENTS.slice(1)).text);
  await plane.ready();
  const ground = { nats, plane, fleet, witness, folder };
  await letsIn(ground, CLIENTS);
  return ground;
}

const ENFORCED = document("inventory", "all", {
  kind: "Inventory",
  selector: { app: ["db"] },
  mode: "enforced",
});

function lets(cidrs: readonly string[]): Document {
  const peers = cidrs.map((cidr) => ({ cidr }));
  const rules = [{ name: "in", peers, entries: [{ protocol: "tcp", ports: ["5432"] }] }];
  return document("ruleset", "clients", { kind: "Ruleset", scope: { app: ["db"] }, rules });
}

/** Waits until the host allows exactly these clients. */
function letsIn({ witness }: Ground, clients: readonly string[]): Promise<unknown> {
  return eventually(
    `the host lets in ${clients.join(", ")}`,
    () => witness.current(HOST)?.policy.inboundRules.flatMap(({ peerCidrs }) => peerCidrs) ?? [],
    (peers) => String(peers) === String(clients),
    60_000,
  );
}

/** Returns the CLI options to connect to a server as an admin. */
const reach = (nats: NatsServer) => ["--context", nats.keysOf("admin"), "--nats-url", nats.url];

/** Applies a tighter policy that denies the first client. */
function tighten({ nats, folder }: Ground) {
  return runCommand(["apply", "-f", folder, ...reach(nats)]);
}

/**
 * Checks that the service's readiness and metrics, `status` and `doctor` all report a stream that
 * refuses writes.
 */
async function isLoud({ plane, nats }: Ground, service: ServiceName, stream: string) {
  const [instance] = plane.instances(service);
  await eventually(
    `${service} says that ${stream} rejects writes`,
    async () => (await instance?.problem()) ?? "",
    (problem) => REJECTS_WRITES.test(problem) && problem.includes(stream),
    60_000,
  );
  const gauge = () => instance?.metric("ringwall_streams_refusing") ?? Promise.resolve(0);
  await eventually("the metric", gauge, (streams) => streams > 0);
  const [status, doctor] = await Promise.all(
    ["status", "doctor"].map((command) => runCommand([command, ...reach(nats)])),
  );
  expect(status?.stdout).toMatch(REJECTS_WRITES);
  expect(doctor?.stdout).toMatch(REJECTS_WRITES);
  expect(doctor?.code).not.toBe(0);
}

let fillers = 0;

/** Fills the store with unreferenced blobs until it refuses writes. */
async function fill({ plane }: Ground): Promise<void> {
  const { nc } = plane.bus;
  for (let size = FILLER_BYTES; size >= 64; size /= 2) {
    for (let isFull = false; !isFull; ) {
      fillers += 1;
      const subject = plane.bus.names.blob(`${fillers}`, FILLER_PART);
      const answer = await nc.request(subject, new Uint8Array(size)).catch(() => undefined);
      isFull = answer?.json<{ error?: object }>().error !== undefined || answer === undefined;
    }
  }
}

function empty({ plane }: Ground): Promise<unknown> {
  const filter = plane.bus.names.blob("*", FILLER_PART);
  return plane.bus.jsm.streams.purge(plane.bus.names.stream("BLOBS"), { filter });
}

/** Limits a stream's growth to `bytes`. Undefined removes the limit. */
async function limit(
  { plane }: Ground,
  stream: "RENDERED" | "VERSIONS",
  bytes: number | undefined,
): Promise<void> {
  const { jsm, names } = plane.bus;
  const { config, state } = await jsm.streams.info(names.stream(stream));
  // A stream that discards old records never refuses a write, so copy the discard policy of
  // VERSIONS.
  const { discard } = (await jsm.streams.info(names.stream("VERSIONS"))).config;
  const maxBytes = bytes === undefined ? -1 : state.bytes + bytes;
  await jsm.streams.update(config.name, { ...config, discard, max_bytes: maxBytes });
}

describe("a tightening change while the store is full", () => {
  it("is refused with the server's error message, and succeeds once there is room", async () => {
    const ground = await build({ jetstream: "max_file_store: 16MB" });
    await fill(ground);
    const refused = await tighten(ground);
    expect(refused.code).not.toBe(0);
    expect(refused.stderr).toMatch(/insufficient resources/);
    await isLoud(ground, "version-keeper", "rw-");
    const admitted = await runCommand(["workload", "admit", "db-2", ...reach(ground.nats)]);
    expect(admitted.stderr).toMatch(/insufficient resources/);
    expect(admitted.stderr).not.toContain("start the control plane");
    await empty(ground);
    await ground.plane.ready();
    expect((await tighten(ground)).code).toBe(0);
    await letsIn(ground, CLIENTS.slice(1));
  });

  it.each([
    ["VERSIONS", "version-keeper"],
    ["RENDERED", "renderer"],
  ] as const)("is delivered once the size limit of %s is lifted", async (stream, service) => {
    const ground = await build({});
    await limit(ground, stream, 1);
    expect((await tighten(ground)).code).toBe(0);
    await isLoud(ground, service, `rw-${stream}`);
    const again = await tighten(ground);
    expect(again.stderr).toMatch(REJECTS_WRITES);
    await limit(ground, stream, undefined);
    await letsIn(ground, CLIENTS.slice(1));
    await ground.plane.ready();
  });

  it("can be applied after the server's disk was full", async (context) => {
    const disk = await SmallDisk.mount(48);
    if (typeof disk === "string") return context.skip(disk);
    cleanUps.push(() => disk.unmount());
    const storeDir = join(disk.directory, "store");
    const { config, environment } = await monitoring();
    const ground = await build(
      { storeDir, jetstream: "max_file_store: 10GB", config },
      environment,
    );
    expect(await doctor(ground)).toMatch(/disk .*a full disk refuses even quarantines/s);
    await disk.fill();
    // A small write may still fit into a file's last block. This one does not, and gets no answer.
    const { nc, names } = ground.plane.bus;
    await nc.request(names.blob("0", FILLER_PART), new Uint8Array(FILLER_BYTES)).catch(() => {});
    await eventually(
      "somebody says that a stream rejects writes",
      async () => {
        await tighten(ground);
        return (await ground.plane.problems()).join("\n");
      },
      (problems) => REJECTS_WRITES.test(problems),
      120_000,
    );
    const refused = await ground.plane.ringwall(["quarantine", HOST]);
    expect(refused.stderr).toMatch(/rejects writes: .*the disk of NATS may be full/);
    expect(await doctor(ground)).toMatch(/the disk of NATS is or was full/);
    await disk.empty();
    await ground.nats.restart();
    await ground.plane.ready();
    await eventually("the change is made", async () => (await tighten(ground)).code, isZero);
    await letsIn(ground, CLIENTS.slice(1));
  });
});

describe("quarantines and revocations while the store is full", () => {
  it("use the ballast's room, whatever has filled the server", async () => {
    const ground = await build({ jetstream: "max_file_store: 16MB" });
    const { plane } = ground;
    const incident = await prepareIncident(ground);
    const ballast = () => fetchBallast(plane.bus);
    const isKept = ({ subjects }: Awaited<ReturnType<typeof ballast>>) => subjects.size > 0;
    await eventually("the ballast", ballast, isKept, 60_000);
    expect(await doctor(ground)).toMatch(/reserve +1 MiB of ballast/);
    await fill(ground);
    await incident();

    // Another client takes the freed room too, and no version-keeper can free more.
    await plane.instances("version-keeper")[0]?.stop();
    await fill(ground);
    const refused = await plane.ringwall(["agent", "revoke", HOST]);
    expect(refused.stderr).toMatch(/the store is full: NATS has reached max_file_store/);
    expect(await doctor(ground)).toMatch(/reserve +the store is full/);

    await empty(ground);
    await plane.add("version-keeper");
    await eventually("the ballast is back", ballast, isKept, 60_000);
    await eventually("a change is made", async () => (await tighten(ground)).code, isZero, 60_000);
  }, 300_000);

  it("use the last part of a visible limit, which uploads cannot fill", async () => {
    const { config, environment } = await monitoring();
    await respondAfterUploads(
      await build({ jetstream: "max_file_store: 32MB", config }, environment),
    );
  }, 300_000);

  it("do so on a cluster, which has no ballast", async () => {
    const { config, environment } = await monitoring();
    const folder = await mkdtemp(join(tmpdir(), "ringwall-full-"));
    cleanUps.push(() => rm(folder, { recursive: true }));
    const cluster = await NatsCluster.start(
      (node) =>
        `jetstream { store_dir: "${folder}/${node}", max_file_store: 32MB }\n${node === 0 ? config : ""}`,
    );
    cleanUps.push(() => cluster.stop());
    const options = { url: cluster.url, environment: { ...environment, RINGWALL_REPLICAS: "3" } };
    await respondAfterUploads(
      await buildOn(cluster.named(`test-${cluster.nodes[0]?.port}`), options),
    );
  }, 300_000);
});

/** Returns the server's configuration for a monitoring endpoint, and the variable that names it. */
async function monitoring() {
  const address = `127.0.0.1:${await freePort()}`;
  const environment = { RINGWALL_NATS_MONITOR_URL: `http://${address}` };
  return { config: `http: "${address}"`, environment };
}

async function doctor({ plane }: Ground): Promise<string> {
  return (await plane.ringwall(["doctor"])).stdout;
}

/** Uploads files, as an author's dry runs do, until even a small one is refused. Then an incident follows. */
async function respondAfterUploads(ground: Ground): Promise<void> {
  const incident = await prepareIncident(ground);
  for (let size = 4 * FILLER_BYTES; size >= 64; ) {
    const data = randomBytes(size);
    const request = { sha256: hash("sha256", data, "buffer"), count: 1, data };
    const { error } = await api(ground.plane.bus).call("config.blob", request, {
      timeoutMs: 60_000,
    });
    if (error !== undefined) size /= 2;
  }
  expect((await tighten(ground)).stderr).toMatch(/above 95% of the server's store/);
  await incident();
  expect(await doctor(ground)).toMatch(/reserve +the last 5% of the store/);
}

/**
 * Makes the first client a workload, and creates a join token. Returns a function that revokes both,
 * quarantines and releases that workload, and checks that each step reaches the host.
 */
async function prepareIncident(ground: Ground): Promise<() => Promise<void>> {
  const { plane, witness } = ground;
  await plane.operator.report({ id: "web", labels: { app: "web" }, addresses: ["10.0.0.1"] });
  const peers = [{ workloads: { app: ["web"] } }, { cidr: CLIENTS[1] }];
  const rules = [{ name: "in", peers, entries: [{ protocol: "tcp", ports: ["5432"] }] }];
  const byLabel = document("ruleset", "clients", {
    kind: "Ruleset",
    scope: { app: ["db"] },
    rules,
  });
  await plane.operator.commit([byLabel], "by label");
  await plane.must(["token", "create", "--id", "web-2"]);
  const { tokens } = await api(plane.bus).call("token.list", {});
  const denies = (rules: number) =>
    eventually(
      `the host has ${rules} deny rules`,
      () => witness.current(HOST)?.policy.orderedRules.length,
      (length) => length === rules,
      60_000,
    );
  return async () => {
    await plane.must(["token", "revoke", tokens[0]?.key ?? ""]);
    await plane.must(["quarantine", "web"]);
    await denies(2);
    // An ordinary change must not take the room that is left.
    const refused = await tighten(ground);
    expect(refused.stderr).toMatch(/the store is full.*raise the storage limit/s);
    expect(refused.stderr).not.toContain("service is missing");
    // The registrar accepts a few more records until it has noticed.
    let hosts = 0;
    const admit = async () =>
      (await plane.ringwall(["workload", "admit", `db-${++hosts}0`])).stderr;
    await expect.poll(admit, { timeout: 60_000 }).toMatch(/the store is full/);
    await plane.must(["agent", "revoke", "web"]);
    await letsIn(ground, CLIENTS.slice(1));
    await plane.must(["quarantine", "web", "--release"]);
    await denies(0);
  };
}

function isZero(code: number): boolean {
  return code === 0;
}
