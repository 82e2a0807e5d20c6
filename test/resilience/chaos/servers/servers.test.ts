import { SeededRandom } from "@ringwall/testkit";
import { describe, expect, it } from "vitest";
import { ThreeServers } from "../../../support/chaos/three-servers.ts";
import { Witness } from "../../../support/chaos/witness.ts";
import { SEED } from "../../../support/seed.ts";
import { CliWriter } from "./cli-writer.ts";
import { doctorNames, doctorPasses } from "./doctor.ts";
import { FAULTS, type Fault, type FaultName } from "./faults.ts";
import { hasQuarantine, Prober } from "./prober.ts";

const TIMEOUT_MS = 45 * 60_000;
const SUSPECT = "host-1";
// Object.keys forgets the type of the keys.
const ALL = Object.keys(FAULTS) as FaultName[];

function report(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Injects each fault into a random server, and quarantines a host while it lasts. */
async function survive(names: readonly FaultName[]): Promise<void> {
  const random = new SeededRandom(SEED);
  await using site = await ThreeServers.start();
  site.keepsLogs = true;
  report(`seed ${SEED}; a failure leaves its logs in ${site.directory}`);
  const writer = new CliWriter(site);
  const witness = new Witness(writer);
  const prober = new Prober(site.hosts, witness);
  const deliver = async (commit: () => Promise<unknown>) => {
    const earlier = new Set(writer.ever);
    await commit();
    await prober.everyHost("a new commit", ({ policy }) =>
      policy.inboundRules.some(({ peerCidrs }) => peerCidrs.some((peer) => !earlier.has(peer))),
    );
  };
  try {
    await deliver(() => Promise.all([site.addHosts(), writer.start()]));
    for (const [round, name] of random.shuffled(names).entries()) {
      const fault: Fault = FAULTS[name];
      const [server, ...others] = random.shuffled(site.servers);
      if (server === undefined) throw new Error("there is no server");
      if (round > 0) {
        // Earlier faults have moved the agents.
        await site.hosts[site.servers.indexOf(server)]?.connectTo(server);
        await deliver(() => writer.change());
      }

      await fault.begin(server, others);
      const sinceMs = performance.now();
      const seconds = () => ((performance.now() - sinceMs) / 1000).toFixed(1);
      prober.mayRelease = false;
      await writer.commit(["quarantine", SUSPECT]);
      const committed = seconds();
      expect(writer.failures, name).toEqual([]);
      const deliverQuarantine = async () => {
        await prober.everyHost(`${name}: the quarantine`, hasQuarantine);
        report(
          `${server.address} ${name}: quarantined after ${committed} s, on all hosts after ${seconds()} s`,
        );
      };
      await Promise.all([deliverQuarantine(), doctorNames(site, server)]);

      await fault.end(server, others);
      await site.ready();
      prober.mayRelease = true;
      await writer.commit(["quarantine", SUSPECT, "--release"]);
      await Promise.all([
        prober.everyHost(`${name}: the release`, (record) => !hasQuarantine(record)),
        doctorPasses(site),
      ]);
    }
    await writer.stop();
    await prober.everyHost("the last commit", ({ policy }) =>
      policy.inboundRules.some(({ peerCidrs }) => peerCidrs.includes(writer.peer)),
    );
  } finally {
    await Promise.all([writer.stop(), prober.stop()]);
  }
  expect(writer.failures).toEqual([]);
  expect(witness.wrong).toEqual([]);
  const history: { commits: { message: string }[] } = JSON.parse(
    await site.must(["history", "--limit", "1000", "--json"]),
  );
  expect(history.commits.map(({ message }) => message).reverse()).toEqual(writer.acknowledged);
  site.keepsLogs = false;
}

describe.skipIf(process.getuid?.() !== 0)("three servers", { timeout: TIMEOUT_MS }, () => {
  it("lose no commit and deliver a quarantine while one is cut off", () => survive(["cut off"]));

  it("lose no commit and deliver a quarantine under every fault, in random order", () =>
    survive(ALL));
});
