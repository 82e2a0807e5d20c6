import {
  type Bus,
  connectBus,
  type RunningService,
  serviceOptions,
  startService,
} from "@ringwall/bus";
import { containsCidr, pathOf, quarantineRulesets, rulesetText } from "@ringwall/policy";
import { decideOne, rulesInOrder } from "@ringwall/rendered";
import { eventually, type NatsServer, startNats } from "@ringwall/testkit";
import { EnforcementMode, Protocol, RuleDirection } from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { rendererService } from "../index.ts";
import { lastDigest, RendererHarness } from "../testing/renderer-harness.ts";

type Files = Record<string, string | undefined>;

const ADDRESSES = { web: "10.0.0.1", db: "10.0.0.2", lab: "10.0.0.3", bastion: "10.0.0.4" };
const IDS = ["web", "db", "lab"] as const;
const ANY = [{ protocol: "any" }];

const file = (
  kind: "Ruleset" | "Inventory" | "KubernetesPolicies",
  name: string,
  fields: object,
): Files => ({
  [pathOf({ kind, spec: { name } })]: JSON.stringify({ kind, name, ...fields }),
});
const deleted = (files: Files): Files =>
  Object.fromEntries(Object.keys(files).map((path) => [path, undefined]));

/** `web` and `db` may call each other. The guardrail resembles a forensics rule, and must stay. */
const POLICIES: Files = {
  ...file("Ruleset", "apps", {
    scope: "app=web|db",
    rules: [{ peers: [{ workloads: "app=web|db" }], entries: [{ protocol: "tcp" }] }],
  }),
  ...file("Ruleset", "bastion", {
    ...{ scope: "*", tier: "admin", priority: 0 },
    rules: [{ peers: [{ cidr: `${ADDRESSES.bastion}/32` }], entries: ANY }],
  }),
  ...file("Inventory", "enforced", { selector: "app=db|lab", mode: "enforced" }),
};

/** Takes every workload over the limit on domains. */
const OVERSIZED = file("Ruleset", "large", {
  scope: "app=*",
  outbound: Array.from({ length: 17 }, (_, rule) => ({
    peers: Array.from({ length: 64 }, (_, at) => ({ domain: `site-${rule}-${at}.test` })),
    entries: [{ protocol: "tcp" }],
  })),
});

/** No registrar has stored the cluster's policies. */
const UNAVAILABLE = file("KubernetesPolicies", "cluster", { scope: "app=*" });

function quarantine(workload: string, address: string, admitsLab = false): Files {
  const specs = quarantineRulesets({
    ...{ workload, addresses: [`${address}/32`] },
    allowedPrefixes: admitsLab ? [`${ADDRESSES.lab}/32`] : [],
    allowedWorkloads: admitsLab ? ["lab"] : [],
  });
  const labels = { "ringwall/quarantine": workload };
  return {
    ...Object.fromEntries(
      specs.map((spec) => [pathOf({ kind: "Ruleset", spec }), rulesetText([spec])]),
    ),
    ...file("Inventory", workload, { workload, labels, mode: "enforced" }),
    ...(admitsLab &&
      file("Inventory", "lab", { workload: "lab", labels: { "ringwall/forensics": "lab" } })),
  };
}

const QUARANTINE = quarantine("web", ADDRESSES.web);
const WITH_FORENSICS = quarantine("web", ADDRESSES.web, true);

let nats: NatsServer;
let bus: Bus;
let plane: RendererHarness;
let service: RunningService | undefined;

async function restart(): Promise<void> {
  await service?.stop();
  const flags = [...nats.flags, "--instance", "one", "--env", "prod"];
  const options = serviceOptions(flags, { RINGWALL_LOG_LEVEL: "silent" }, rendererService.own);
  service = await startService({ ...rendererService, createsStreams: true, options });
}

async function commit(files: Files, weakens: string[] = []): Promise<void> {
  const sequence = await plane.commit(files, { weakens });
  for (const id of IDS)
    await eventually(
      id,
      () => plane.reached(),
      (at) => at >= sequence,
      60_000,
    );
}

const digestOf = async (id: string) => lastDigest(await plane.batches(), id);

async function digests(): Promise<(string | undefined)[]> {
  const found = [];
  for (const id of IDS) found.push(await digestOf(id));
  return found;
}

/** Returns the peers that a workload's own body admits or may call; "all" unless it is enforced. */
async function peersOf(id: string, direction: RuleDirection): Promise<string> {
  const policy = await plane.policy(await digestOf(id));
  if (policy.mode !== EnforcementMode.ENFORCED) return "all";
  const traffic = { direction, protocol: Protocol.TCP, port: 80 };
  const isAllowed = (address: string) =>
    decideOne(rulesInOrder(policy, direction), traffic, ({ peerCidrs }) =>
      peerCidrs.some((cidr) => containsCidr(cidr, address)),
    ).allowed;
  const peers = Object.entries(ADDRESSES).filter(([peer, at]) => peer !== id && isAllowed(at));
  return peers.map(([peer]) => peer).join();
}

const expectPeers = (id: string, direction: RuleDirection, peers: string) =>
  expect.poll(() => peersOf(id, direction), { timeout: 60_000 }).toBe(peers);

const expectDigests = (wanted: unknown) =>
  expect.poll(digests, { timeout: 60_000 }).toEqual(wanted);

function register(id: string, address: string, labels: Record<string, string> = {}) {
  return plane.workload(id, {
    labels: { app: id, "kubernetes.io/namespace": "shop", ...labels },
    addresses: [address],
  });
}

beforeEach(async () => {
  nats = await startNats();
  bus = await connectBus({ ...nats.access, name: "test" });
  plane = await new RendererHarness(bus).open();
  plane.markEnforced();
  for (const id of IDS) await register(id, ADDRESSES[id]);
  await restart();
  await commit(POLICIES);
});

afterEach(async () => {
  await service?.stop();
  service = undefined;
  await bus.close();
  await nats.stop();
});

const { INBOUND, OUTBOUND } = RuleDirection;

describe.each([
  ["exceed a limit", OVERSIZED],
  ["lack a cluster's policies", UNAVAILABLE],
])("workloads that %s", { timeout: 240_000 }, (_, cause) => {
  it("get a quarantine and its changes, and their former bodies at its release", async () => {
    const before = await digests();
    await commit(cause);
    await commit(QUARANTINE);
    await expectPeers("web", INBOUND, "");
    await expectPeers("web", OUTBOUND, "");
    await expectPeers("db", INBOUND, "bastion");
    await expectPeers("lab", OUTBOUND, "db,bastion");

    // A new instance finds the last bodies in VERSIONS.
    await plane.version(IDS);
    await restart();
    await commit(WITH_FORENSICS);
    await expectPeers("web", INBOUND, "lab");
    await expectPeers("lab", OUTBOUND, "web,db,bastion");
    await expectPeers("db", OUTBOUND, "lab,bastion");

    await plane.version(IDS);
    await restart();
    await commit(deleted(WITH_FORENSICS), ["web"]);
    await expectDigests(before);
  });

  it("get the release of an earlier quarantine", async () => {
    const before = await digests();
    await commit(WITH_FORENSICS);
    await commit(cause);
    await commit(deleted(WITH_FORENSICS), ["web"]);
    await expectDigests(before);
  });

  it("get no older body back while VERSIONS lags behind RENDERED", async () => {
    await plane.version(IDS);
    await commit(deleted(file("Ruleset", "bastion", {})));
    await commit(cause);
    const before = await digests();
    await restart();
    await commit(QUARANTINE);
    expect(await digests()).toEqual(before);
    await plane.version(IDS);
    await expectPeers("db", INBOUND, "");
  });

  it("are isolated even if they never had a policy, and stay closed after the release", async () => {
    await commit(cause);
    await commit(file("Inventory", "enforced", { selector: "app=*", mode: "enforced" }));
    await register("new", "10.0.0.5");
    await plane.version(["new"]);
    const files = quarantine("new", "10.0.0.5");
    await commit(files);
    await plane.version(["new"]);
    await expectPeers("new", OUTBOUND, "");
    const isolated = await digestOf("new");
    await commit(deleted(files));
    await expect.poll(() => digestOf("new"), { timeout: 60_000 }).not.toBe(isolated);
    await expectPeers("new", OUTBOUND, "");
    await expectPeers("new", INBOUND, "");
  });
});

it("gives an oversized workload the endpoints of a released workload back", async () => {
  const labels = { app: "web" };
  await plane.workload("web", {
    labels,
    addresses: [ADDRESSES.web],
    rows: [{ service: "shop/web", port: 80, ports: [80], portClasses: { 80: 1 }, weight: 1 }],
  });
  await commit(file("Inventory", "db", { workload: "db", outbounds: ["shop/web"] }));
  const endpoints = async () =>
    (await plane.policy(await digestOf("db"))).outboundRoutes.flatMap(({ splits }) =>
      splits.flatMap((split) => split.endpoints),
    );
  const before = await digests();
  expect(await endpoints()).toHaveLength(1);
  await commit(OVERSIZED);
  await commit(QUARANTINE);
  await expect.poll(endpoints, { timeout: 60_000 }).toEqual([]);
  await commit(deleted(QUARANTINE), ["web"]);
  await expectDigests(before);
}, 240_000);
