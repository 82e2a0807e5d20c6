/** What the way to the kernel costs, beside the previous release: one set element, and an idle agent. Needs root. */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { inNetns, Netlab } from "@ringwall/devenv";
import * as current from "@ringwall/nftables";
import { bundlePrograms } from "../../scripts/release/bundles.ts";
import {
  loadReleased,
  PREVIOUS_COMMIT,
  unpackRelease,
} from "../release/compatibility/released-agent/unpack-release.ts";
import { addressTable } from "../support/kernel/batch-cases.ts";
import { Lab } from "../support/lab/lab.ts";
import { familyMemory } from "../support/process-figures.ts";
import { program } from "../support/programs.ts";
import { percentiles } from "../support/timing.ts";
import { report, reportMachine } from "./harness.ts";

const [WARM_UP, ROUNDS] = [200, 1000];
/** Longer than the least time that the driver leaves between two updates. */
const PAUSE_MS = 3;
const GUESTS = 100;
/** Long enough for a reading of flows, a few drift checks, and V8's collection of an idle heap. */
const IDLE_MS = 120_000;

export async function bench(): Promise<void> {
  reportMachine("netlink");
  const root = await unpackRelease(PREVIOUS_COMMIT);
  try {
    await measureElement({
      [PREVIOUS_COMMIT]: loadReleased(root, "nftables/src/index.ts"),
      current,
    });
    await bundlePrograms(root, join(root, "dist"), ["agent"]);
    await measureMemory({
      [PREVIOUS_COMMIT]: join(root, "dist/agent.mjs"),
      current: program("agent"),
    });
  } finally {
    await rm(root, { recursive: true });
  }
}

/** The releases take turns to add an address to a watched table, and to remove it again. */
async function measureElement(releases: Record<string, typeof current>): Promise<void> {
  await using lab = await Netlab.open("bn");
  const one = addressTable("inet bench", ["10.0.0.1"]);
  const two = addressTable("inet bench", ["10.0.0.1", "10.0.0.2"]);
  const version = (round: number) => (round % 2 === 0 ? one : two);
  const subjects = [];
  for (const [release, { TableDriver, planUpdate }] of Object.entries(releases)) {
    const { netns } = await lab.addHost(`h${subjects.length}`, []);
    const driver = new TableDriver({ table: "inet bench", nft: inNetns(netns, ["nft"]) });
    await driver.install(version(1));
    driver.watch(() => undefined);
    subjects.push({ release, driver, planUpdate, times: [] as number[] });
  }
  for (let round = 0; round < WARM_UP + ROUNDS; round += 1) {
    for (const { driver, planUpdate, times } of subjects) {
      await sleep(PAUSE_MS);
      const next = version(round);
      const update = planUpdate(version(round + 1), next);
      const startMs = performance.now();
      if (!(await driver.load(next, update)).ok) throw new Error("an update was refused");
      if (round >= WARM_UP) times.push(performance.now() - startMs);
    }
  }
  for (const { release, driver, times } of subjects) {
    const { p50, p99 } = percentiles(times);
    report({
      bench: "netlink",
      case: "one element",
      release,
      unit: "ms",
      p50: p50.toFixed(3),
      p99: p99.toFixed(3),
    });
    await driver.remove();
  }
}

async function measureMemory(programs: Record<string, string>): Promise<void> {
  await using lab = await Lab.start();
  const hosts = [];
  for (const [release, main] of Object.entries(programs)) {
    const at = hosts.length + 1;
    const host = await lab.addHost(`hv${at}`, {
      addresses: [`10.20.6.${at}/24`],
      labels: "role=hv",
      hasGuests: true,
    });
    const guests = Array.from({ length: GUESTS }, (_, n) => [
      `vm${at}-${n}`,
      `10.3${at}.0.${n + 1}`,
    ]);
    await host.sh(
      `ip link add guests up type veth peer name peer; ip link set peer up; ip route add 10.3${at}.0.0/24 dev guests`,
    );
    for (const [n, [id]] of guests.entries())
      await lab.admit(`${id}`, `role=vm app=a${n % 10}`, host.name);
    await host.listGuests(Object.fromEntries(guests));
    hosts.push({ release, agent: host.startAgent({ main }) });
  }
  const rulesets = Array.from(
    { length: 10 },
    (_, n) =>
      `{ kind: Ruleset, name: a${n}, scope: app=a${n}, rules: [{ peers: [app=a${(n + 1) % 10}], ports: [${8000 + n}] }] }`,
  );
  await lab.apply(rulesets.join("\n---\n"), "--no-wait");
  await lab.synced();
  await lab.ringwall(`mode role=vm enforced --expect ${GUESTS * hosts.length} --no-wait`);
  await lab.synced();
  await sleep(IDLE_MS);
  for (const { release, agent } of hosts) {
    const title = `idle with ${GUESTS} guests`;
    report({
      bench: "netlink",
      case: title,
      release,
      unit: "MiB",
      ...familyMemory(agent.pid ?? 0),
    });
  }
}
