import { join } from "node:path";
import { create, toBinary } from "@bufbuild/protobuf";
import { headers } from "@nats-io/nats-core";
import { type Bus, connectBus } from "@ringwall/bus";
import {
  createUser,
  type KeyPair,
  type RoleName,
  readRoot,
  roles,
  SERVICE_NAMES,
  signerOf,
} from "@ringwall/keys";
import { HEADER } from "@ringwall/streams";
import { AGENT_KEY, eventually, testKeys } from "@ringwall/testkit";
import { DownSchema, JoinRequestSchema, SignedJoinSchema, UpSchema } from "@ringwall/wire";
import { startCluster } from "../../support/plane/cluster.ts";
import { ControlPlane, type ProcessName } from "../../support/plane/control-plane.ts";
import { ADMITTED } from "../../support/plane/estate.ts";
import { ROOT } from "../../support/plane/paths.ts";
import { statusKiB } from "../../support/process-figures.ts";
import { LEAST_ROLE } from "../hostile/operations.ts";
import { nonsense } from "./messages.ts";
import { mutated, type Random } from "./mutate.ts";

const HOST = "web-1";
const BATCH = 50;
/**
 * Allowed RSS growth of a process between the end of the warm-up (at most a minute) and the end of
 * the run.
 */
const GROWTH_KIB = 200 * 1024;
const ROLES = ["agent", "join", "relay", "admin"] as const;
const VERBS = Object.keys(LEAST_ROLE).map((name) => `rw.api.${name}`);
/**
 * Internal service-to-service subjects whose requests carry untrusted data from a host or a pod.
 */
const CARRIED = ["rw.internal.agent.join", "rw.internal.pod.review"];

/**
 * Sends malformed messages to every service and to an agent, with valid credentials and signatures
 * where required. Returns a problem if visible state has changed or a process's memory has grown
 * too much.
 */
export async function fuzzBus(seconds: number, random: Random): Promise<readonly string[]> {
  await using cluster = await startCluster();
  const { environment } = cluster;
  await using plane = await ControlPlane.start({ separate: true, workloads: [HOST], environment });
  return await fuzzPlane(plane, seconds, random);
}

async function fuzzPlane(
  plane: ControlPlane,
  seconds: number,
  random: Random,
): Promise<readonly string[]> {
  await plane.must(["workload", "admit", HOST, ...ADMITTED, "app=shop", "role=web"]);
  await plane.must([
    "apply",
    "-f",
    join(ROOT, "deploy", "example", "rules.yaml"),
    "--expect-closed",
    "1",
    "--wait=60",
  ]);
  const before = await pictureOf(plane);
  const senders = await Promise.all(ROLES.map((role) => holderOf(role, plane.nats.url)));
  const sizes = new Map<ProcessName, number>();
  const untilMs = performance.now() + seconds * 1000;
  const firstMs = performance.now() + Math.min(60, seconds / 3) * 1000;
  let sent = 0;
  while (performance.now() < untilMs) {
    for (const sender of senders) {
      for (let index = 0; index < BATCH; index += 1) send(sender, random);
      await sender.bus.nc.flush();
      sent += BATCH;
    }
    if (sizes.size === 0 && performance.now() > firstMs) {
      for (const name of [...SERVICE_NAMES, "agent"] as const) {
        sizes.set(name, statusKiB(plane.process(name).pid ?? 0, "VmRSS"));
      }
    }
  }
  process.stdout.write(`bus: ${sent} messages\n`);
  await Promise.all(senders.map(({ bus }) => bus.close()));
  const faults: string[] = [];
  await eventually(
    "the same picture as before",
    () => pictureOf(plane),
    (now) => now === before,
    60_000,
  ).catch((error: unknown) => faults.push(`was ${before}, ${String(error)}`));
  for (const [name, size] of sizes) {
    const now = statusKiB(plane.process(name).pid ?? 0, "VmRSS");
    if (!(now - size < GROWTH_KIB)) faults.push(`${name} grew from ${size} to ${now} KiB`);
  }
  return faults;
}

/**
 * Returns a snapshot of the host's status and the commit count. Producing it needs every service to
 * work.
 */
async function pictureOf(plane: ControlPlane): Promise<string> {
  const { workloads } = JSON.parse(await plane.must(["get", "workloads", HOST, "--json"]));
  const { commits } = JSON.parse(await plane.must(["history", "--json"]));
  const [{ state, version, acked, labels }] = workloads;
  return JSON.stringify([state, version, acked, labels, commits.length]);
}

interface Sender {
  readonly role: RoleName;
  readonly bus: Bus;
  readonly key: KeyPair;
}

async function holderOf(role: RoleName, url: string): Promise<Sender> {
  const root = await readRoot(await testKeys());
  const account = root?.planes.get("rw")?.[roles("rw")[role].account];
  if (root === undefined || account === undefined) throw new Error("no root keys");
  const parts = { name: role, nowMs: Date.now() };
  const user = createUser(account.key.publicKey, signerOf(account, role), parts);
  const keys = () => ({ ...user, authority: root.authority.certificate });
  return { role, key: user.key, bus: await connectBus({ url, keys, name: `fuzz-${role}` }) };
}

function send({ role, bus, key }: Sender, random: Random): void {
  const own = key.publicKey;
  // Agents and gateways exchange a single envelope type in each direction.
  const schema = role === "agent" ? UpSchema : role === "relay" ? DownSchema : undefined;
  const payload = mutated(nonsense(random, schema), nonsense(random), random);
  const chance = random();
  switch (role) {
    case "agent": {
      // Use an unregistered workload id, so that the gateway parses the message.
      const { hello, up } = bus.names.agent(own, `fuzz-${Math.floor(random() * 100)}`);
      if (chance < 0.1) bus.nc.publish(bus.names.enrol(own).ask, askOf(key, random));
      else bus.nc.publish(chance < 0.5 ? hello : up("gw"), payload);
      break;
    }
    case "join":
      bus.nc.publish(bus.names.enrol(own).ask, chance < 0.5 ? payload : askOf(key, random));
      break;
    case "relay":
      bus.nc.publish(bus.names.agent(AGENT_KEY, HOST).down, payload);
      break;
    default: {
      const subjects = chance < 0.1 ? CARRIED : VERBS;
      const subject = subjects[Math.floor(random() * subjects.length)] ?? "";
      const wire = headers();
      wire.set(HEADER.auth, random() < 0.9 ? bus.sign(subject, payload) : "garbage");
      bus.nc.publish(subject, payload, { headers: wire, reply: `${bus.inboxPrefix}.1` });
    }
  }
}

/**
 * Builds a mutated join request with valid signatures, which it needs in order to be fully parsed.
 */
function askOf(key: KeyPair, random: Random): Uint8Array {
  const wish = create(JoinRequestSchema, {
    token: key.publicKey,
    key: key.publicKey,
    timeUnixMs: BigInt(Date.now()),
    workloads: ["fuzz-1"],
    renews: random() < 0.5,
    podToken: "a.b.c",
  });
  const request = mutated(toBinary(JoinRequestSchema, wish), nonsense(random), random);
  const signature = key.sign(request);
  const signed = { request, tokenSignature: signature, keySignature: signature };
  return toBinary(SignedJoinSchema, create(SignedJoinSchema, signed));
}
