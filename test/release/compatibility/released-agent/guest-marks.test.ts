// Whichever release's gateway answers, a guest must not count as having a policy that its host has not
// installed.

import { rm } from "node:fs/promises";
import { api } from "@ringwall/bus";
import { readStatusPage } from "@ringwall/streams";
import { AgentStateSchema } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { ControlPlane, DELIVERY_SERVICES } from "../../../support/plane/control-plane.ts";
import { rules } from "../../../support/plane/estate.ts";
import { GuestHost } from "../../../support/plane/guest-host.ts";
import { chained } from "../../../support/vitest/chained.ts";
import { loadReleased, PREVIOUS_COMMIT, unpackRelease } from "./unpack-release.ts";

chained();

const POLL = { timeout: 120_000, interval: 250 };
const CALL = { timeoutMs: 30_000 };
const GUEST = "db-0";
const ADDRESS = "10.88.0.2";
/** NATS picks a gateway at random for each call. */
const CALLS_TO_REACH_ALL = 16;

const cleanup = new AsyncDisposableStack();
let plane: ControlPlane;
let host: GuestHost;
let port = 5432;

const gateway = (instance: number) => plane.process("agent-gateway", instance);
const [OLD, NEW] = [1, 2];

beforeAll(async () => {
  const root = await unpackRelease(PREVIOUS_COMMIT);
  cleanup.defer(() => rm(root, { recursive: true, force: true }));
  // All servers and clients of this process now use the old release's keys and permissions.
  await loadReleased(root, "test-server/src/test-keys.ts").testKeys();
  plane = cleanup.use(await ControlPlane.start({ root, separate: DELIVERY_SERVICES }));
  host = cleanup.use(new GuestHost("host-0", plane.nats.url, plane.directory));
  await host.start();
  await plane.operator.report({ id: host.id, labels: {}, addresses: ["10.30.0.1"] });
  await host.connect();
  await host.setGuest(GUEST, ADDRESS);
  const labels = (role: string) => ({ app: "shop", role });
  await plane.operator.report({
    id: GUEST,
    labels: labels("db"),
    addresses: [ADDRESS],
    host: host.id,
  });
  await plane.operator.report({ id: "web-0", labels: labels("web"), addresses: ["10.88.9.1"] });
  await plane.must(["apply", "-f", "-"], rules(port));
  await settle("SYNCED");
}, 300_000);

afterAll(() => cleanup.disposeAsync());

function installedPort(): number | undefined {
  const policy = host.rulesOf(ADDRESS);
  return typeof policy === "object" ? policy.inboundRules[0]?.ports[0]?.start : undefined;
}

/** Returns the distinct answers about the guest. Throws if one counts a commit that its host lacks. */
async function answers(): Promise<string[]> {
  const configSequence = (await plane.operator.head())?.inputs?.configSequence ?? 0n;
  const found = new Set<string>();
  for (let n = 0; n < CALLS_TO_REACH_ALL; n += 1) {
    const { workloads } = await api(plane.bus).call("status.list", { ids: [GUEST] }, CALL);
    const { rendered, missing } = await api(plane.bus).call(
      "status.convergence",
      { configSequence },
      CALL,
    );
    const isAcked = rendered && !missing.some(({ workload }) => workload === GUEST);
    if (isAcked) expect(installedPort()).toBe(port);
    const state = AgentStateSchema.value[workloads[0]?.state ?? 0]?.localName;
    found.add(`${state} ${isAcked ? "acked" : "missing"}`);
  }
  return [...found];
}

/** Waits until every gateway shows the state. Unlike `expect.poll`, it does not retry after an error. */
async function settle(state: "SYNCED" | "PENDING"): Promise<void> {
  const wanted = [state === "SYNCED" ? "SYNCED acked" : "PENDING missing"];
  await vi.waitUntil(async () => `${await answers()}` === `${wanted}`, POLL);
}

/** Commits a change that the host installs only after `meanwhile`. */
async function delayChange(meanwhile?: () => Promise<void>): Promise<void> {
  const { backend } = host.guests;
  const install = backend.install.bind(backend);
  const { promise, resolve } = Promise.withResolvers<void>();
  const spy = vi
    .spyOn(backend, "install")
    .mockImplementation((table) => promise.then(() => install(table)));
  try {
    port += 1;
    await plane.must(["apply", "-f", "-"], rules(port));
    await settle("PENDING");
    await meanwhile?.();
  } finally {
    spy.mockRestore();
    resolve();
  }
  await settle("SYNCED");
}

async function storedTicket(): Promise<number | undefined> {
  const { jsm, names } = plane.bus;
  const { workloads } = await api(plane.bus).call("status.list", { ids: [GUEST] }, CALL);
  const log = names.guestStatus(workloads[0]?.gateway ?? "", 0).slice(0, -1);
  const { state } = await jsm.streams.info(names.stream("STATUS"), {
    subjects_filter: names.statusAll,
  });
  for (const subject of Object.keys(state.subjects ?? {})
    .filter((each) => each.startsWith(log))
    .sort()
    .reverse()) {
    const stored = await jsm.streams.getMessage(names.stream("STATUS"), { last_by_subj: subject });
    const row = readStatusPage({ payload: stored?.data ?? new Uint8Array() })?.workloads[0];
    if (row !== undefined) return row.ticket;
  }
  return undefined;
}

it("a new gateway waits for the guest of an old one", async () => {
  await plane.add("agent-gateway");
  await plane.ready();
  await delayChange();
}, 300_000);

it("an old gateway waits for the guest of a new one, and reads its marks", async () => {
  await gateway(OLD).stop();
  await settle("SYNCED");
  gateway(OLD).start();
  await plane.ready();
  await delayChange();
  expect(await storedTicket()).toBeGreaterThan(0);
}, 300_000);

it("an old gateway that starts after the upgrade does not take an old row for the guest's state", async () => {
  await plane.stop();
  for (const service of DELIVERY_SERVICES) await plane.add(service);
  await plane.ready();
  await settle("SYNCED");
  gateway(NEW).start();
  await plane.ready();
  await delayChange();
  await vi.waitUntil(storedTicket, POLL);
  await delayChange(async () => {
    gateway(OLD).start();
    const isReady = async () => (await plane.problems()).length === 0;
    for (let wasReady = false; !wasReady; wasReady = await isReady())
      expect(`${await answers()}`).not.toContain("SYNCED");
    expect(`${await answers()}`).not.toContain("SYNCED");
  });
}, 300_000);
