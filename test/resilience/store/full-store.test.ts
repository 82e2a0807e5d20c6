import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ServiceName } from "@ringwall/keys";
import { eventually, type NatsServer, startNats } from "@ringwall/testkit";
import { afterEach, describe, expect, it } from "vitest";
import { document } from "../../support/chaos/estate.ts";
import { Fleet } from "../../support/chaos/fleet.ts";
import { SmallDisk } from "../../support/chaos/small-disk.ts";
import { Witness } from "../../support/chaos/witness.ts";
import { runCommand } from "../../support/cli/command.ts";
import { ControlPlane, DELIVERY_SERVICES } from "../../support/plane/control-plane.ts";
import type { Document } from "../../support/plane/operator.ts";

const HOST = "db-1";
const CLIENTS = ["10.0.0.1/32", "10.0.0.2/32"];
const BALLAST_BYTES = 64 * 1024;
/** A blob part number that no real file in these tests has. */
const BALLAST_PART = 99;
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
async function build(options: Parameters<typeof startNats>[0]): Promise<Ground> {
  const nats = await startNats(options);
  cleanUps.push(() => nats.stop());
  const plane = await ControlPlane.start({ nats, separate: DELIVERY_SERVICES });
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

let ballast = 0;

/** Fills the store with unreferenced blobs until it refuses writes. */
async function fill({ plane }: Ground): Promise<void> {
  const { nc } = plane.bus;
  for (let size = BALLAST_BYTES; size >= 64; size /= 2) {
    for (let isFull = false; !isFull; ) {
      ballast += 1;
      const subject = plane.bus.names.blob(`${ballast}`, BALLAST_PART);
      const answer = await nc.request(subject, new Uint8Array(size)).catch(() => undefined);
      isFull = answer?.json<{ error?: object }>().error !== undefined || answer === undefined;
    }
  }
}

function empty({ plane }: Ground): Promise<unknown> {
  const filter = plane.bus.names.blob("*", BALLAST_PART);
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
    const ground = await build({ storeDir, jetstream: "max_file_store: 10GB" });
    await disk.fill();
    await eventually(
      "somebody says that a stream rejects writes",
      async () => {
        await tighten(ground);
        return (await ground.plane.problems()).join("\n");
      },
      (problems) => REJECTS_WRITES.test(problems),
      120_000,
    );
    await disk.empty();
    await ground.nats.restart();
    await ground.plane.ready();
    await eventually("the change is made", async () => (await tighten(ground)).code, isZero);
    await letsIn(ground, CLIENTS.slice(1));
  });
});

function isZero(code: number): boolean {
  return code === 0;
}
