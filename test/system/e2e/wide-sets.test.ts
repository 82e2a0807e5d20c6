// A change of a wide set gives no guest a version, so nothing that reports on it may rely on versions alone.

import { api } from "@ringwall/bus";
import { DEFAULT_OPTIONS } from "@ringwall/renderer";
import { AgentStateSchema } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { ControlPlane, DELIVERY_SERVICES } from "../../support/plane/control-plane.ts";
import { GuestHost } from "../../support/plane/guest-host.ts";
import { chained } from "../../support/vitest/chained.ts";

chained();

const POLL = { timeout: 120_000, interval: 250 };
const GUESTS = DEFAULT_OPTIONS.wideGuests;
const IDS = Array.from({ length: GUESTS }, (_, at) => `db-${at + 1}`);
const GUEST = "db-1";
/** NATS picks a gateway at random for each call. */
const CALLS_TO_REACH_ALL = 16;

const cleanup = new AsyncDisposableStack();
let plane: ControlPlane;
let host: GuestHost;

const documents = (partners: readonly string[]) => `kind: AddressGroup
name: partners
cidrs: [${partners}]
---
kind: Ruleset
name: to-db
scope: role=db
rules: [{ name: web, peers: [{ workloads: role=web }, { addressGroup: partners }], entries: [tcp/5432] }]
---
kind: Inventory
name: db
selector: role=db
mode: enforced
`;

const putWeb = (id: string, address: string) =>
  plane.operator.report({ id, labels: { role: "web" }, addresses: [address] });
const shownPolicy = async () => JSON.parse(await plane.must(["get", "policy", GUEST, "--json"]));

function installedPeers(): readonly string[] | undefined {
  const policy = host.rulesOf("10.88.0.1");
  return typeof policy === "object" ? policy.inboundRules[0]?.peerCidrs : undefined;
}

/** Waits until every gateway shows the state for every guest. */
async function allShow(state: "SYNCED" | "PENDING"): Promise<void> {
  const answers = async () => {
    const found = new Set<string | undefined>();
    for (let n = 0; n < CALLS_TO_REACH_ALL; n += 1) {
      const { workloads } = await api(plane.bus).call("status.list", { ids: IDS });
      expect(workloads).toHaveLength(GUESTS);
      for (const each of workloads) found.add(AgentStateSchema.value[each.state]?.localName);
    }
    return [...found];
  };
  await vi.waitFor(async () => expect(await answers()).toEqual([state]), POLL);
}

/** The host installs nothing until `meanwhile` has ended. */
async function whileHostStalls(meanwhile: () => Promise<void>): Promise<void> {
  const { backend } = host.guests;
  const install = backend.install.bind(backend);
  const { promise, resolve } = Promise.withResolvers<void>();
  const spy = vi
    .spyOn(backend, "install")
    .mockImplementation((table) => promise.then(() => install(table)));
  try {
    await meanwhile();
  } finally {
    spy.mockRestore();
    resolve();
  }
  await allShow("SYNCED");
}

beforeAll(async () => {
  plane = cleanup.use(await ControlPlane.start({ separate: DELIVERY_SERVICES }));
  await plane.add("agent-gateway");
  host = cleanup.use(new GuestHost("host-0", plane.nats.url, plane.directory));
  await host.start();
  await plane.operator.report({ id: host.id, labels: {}, addresses: ["10.30.0.1"] });
  host.setAddress("10.30.0.1");
  const guests = IDS.map((id, at) => ({
    id,
    labels: { role: "db" },
    addresses: [`10.88.0.${at + 1}`],
    host: host.id,
  }));
  await plane.operator.reportAll(guests);
  for (const { id, addresses } of guests) await host.setGuest(id, addresses[0]);
  await host.connect();
  await putWeb("web-1", "10.40.0.1");
  await plane.must(["apply", "-f", "-"], documents(["192.0.2.0/24"]));
  await plane.ready();
  const isWide = (id: string) => host.link?.policyOf(id)?.inputs?.wideSets;
  await vi.waitUntil(() => IDS.every(isWide), POLL);
  expect(installedPeers()).toEqual(["10.40.0.1/32", "192.0.2.0/24"]);
  await allShow("SYNCED");
}, 300_000);

afterAll(() => cleanup.disposeAsync());

it("shows a guest as PENDING until its host has a peer's new address, under the same version", {
  tags: "core",
}, async () => {
  const { version } = (await shownPolicy()).policy;
  const peers = ["10.40.0.2/32", "192.0.2.0/24"];
  await whileHostStalls(async () => {
    await putWeb("web-1", "10.40.0.2");
    await allShow("PENDING");
    const status = JSON.parse((await plane.ringwall(["status", "--json"])).stdout);
    expect(status.agents).toMatchObject({ PENDING: GUESTS });
    expect((await shownPolicy()).policy).toMatchObject({
      version,
      inboundRules: [{ peerCidrs: peers }],
    });
  });
  expect(installedPeers()).toEqual(peers);
  expect((await shownPolicy()).policy.version).toBe(version);
});

it("lists the change in the guest's history, and shows the set's name nowhere", async () => {
  const history = await plane.must(["history", GUEST]);
  expect(history).toMatch(/^still version \d+ .*\n {2}add peers .*10\.40\.0\.2/);
  const explained = await plane.must(["explain", "web-1", GUEST, "tcp/5432"]);
  const status = await plane.ringwall(["status"]);
  const listed = await plane.must(["get", "workloads"]);
  expect(history + explained + status.stdout + listed).not.toMatch(/set:|wide-sets/);
});

it("lets --wait end only once the hosts have the members that a commit has changed", async () => {
  const apply = (seconds: number) =>
    plane.ringwall(
      ["apply", "-f", "-", `--wait=${seconds}`],
      documents([`198.51.${seconds}.0/24`]),
    );
  await whileHostStalls(async () => {
    const { code, stdout, stderr } = await apply(3);
    expect(code, stdout + stderr).toBe(7);
  });
  const { code, stdout, stderr } = await apply(100);
  expect(code, stdout + stderr).toBe(0);
  expect(installedPeers()).toEqual(["10.40.0.2/32", "198.51.100.0/24"]);
});

it("has the members after a reboot without a connection, and then catches up", async () => {
  const before = installedPeers();
  await host.start();
  await putWeb("web-1", "10.40.0.3");
  expect(installedPeers()).toEqual(before);
  host.setAddress("10.30.0.1");
  await host.connect();
  await expect.poll(installedPeers, POLL).toEqual(["10.40.0.3/32", "198.51.100.0/24"]);
  await allShow("SYNCED");
});

it("lets `agent revoke --wait` end only once the hosts have dropped the peer", async () => {
  await putWeb("web-2", "10.40.2.1");
  await expect.poll(installedPeers, POLL).toContain("10.40.2.1/32");
  await allShow("SYNCED");
  const revoke = (seconds: number) =>
    plane.ringwall(["agent", "revoke", "web-2", `--wait=${seconds}`]);
  await whileHostStalls(async () => {
    const { code, stdout, stderr } = await revoke(3);
    expect(code, stdout + stderr).toBe(7);
  });
  const { code, stdout, stderr } = await revoke(100);
  expect(code, stdout + stderr).toBe(0);
  expect(installedPeers()).not.toContain("10.40.2.1/32");
});

it.each(DELIVERY_SERVICES)("delivers a change that was made while no %s ran", async (service) => {
  const address = `10.40.1.${DELIVERY_SERVICES.indexOf(service)}`;
  await plane.stop([service]);
  const report = putWeb("web-1", address);
  if (service !== "registrar") await report;
  await plane.startAll();
  await report;
  await expect.poll(installedPeers, POLL).toEqual([`${address}/32`, "198.51.100.0/24"]);
  await allShow("SYNCED");
});
