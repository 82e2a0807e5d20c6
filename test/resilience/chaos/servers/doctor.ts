import { eventually } from "@ringwall/testkit";
import type { ServerMachine } from "../../../support/chaos/server-machine.ts";
import type { ThreeServers } from "../../../support/chaos/three-servers.ts";

const DEADLINE_MS = 180_000;

interface Check {
  readonly subject: string;
  readonly verdict: string;
  readonly found: string;
}

/**
 * Returns the checks that did not pass, except those of the machine that runs the test, and that of
 * the file backend, which the test's agents have on purpose.
 */
async function findings(site: ThreeServers): Promise<Check[]> {
  const { stdout } = await site.ringwall(["doctor", "--json"]);
  const { checks }: { checks: Check[] } = JSON.parse(stdout);
  const first = checks.findIndex(({ subject }) => /^(nats-server|NATS)$/.test(subject));
  return checks
    .slice(Math.max(0, first))
    .filter(({ subject, verdict }) => verdict !== "ok" && subject !== "not enforcing");
}

/** Waits until `doctor` fails no check, and has no doubt about the servers. */
export async function doctorPasses(site: ThreeServers): Promise<void> {
  const isHarmless = ({ subject, verdict }: Check) =>
    verdict === "warn" && !/^(servers|quorum)$/.test(subject);
  const isGreen = (checks: readonly Check[]) => checks.every(isHarmless);
  await eventually("doctor passes", () => findings(site), isGreen, DEADLINE_MS);
}

/** Waits until `doctor` names only the faulty server. Throws if it passes even once. */
export async function doctorNames(site: ThreeServers, { address }: ServerMachine): Promise<void> {
  const namesIt = (checks: readonly Check[]) => {
    const failed = checks.filter(({ verdict }) => verdict === "fail");
    if (failed.length === 0 && !checks.some(({ subject }) => subject === "servers"))
      throw new Error(`doctor passes although ${address} is faulty: ${JSON.stringify(checks)}`);
    const blamed = failed.filter(({ subject }) => subject === "server");
    return blamed.length > 0 && blamed.every(({ found }) => found.includes(address));
  };
  await eventually(`doctor names ${address}`, () => findings(site), namesIt, DEADLINE_MS);
}
