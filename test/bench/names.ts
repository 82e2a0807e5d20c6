/**
 * What a rule by name costs DNS, with a real agent. A `direct` query goes to an untrusted address of the
 * same resolver, so the agent does not see it. Needs root.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { DOMAINS, NameFleet } from "../support/dns/name-fleet.ts";
import { RESOLVERS } from "../support/dns/name-network.ts";
import type { Name } from "../support/kernel/guest-lab.ts";
import { familyMemory } from "../support/process-figures.ts";
import { report, reportMachine } from "./harness.ts";

const TRAFFIC = join(import.meta.dirname, "names/traffic.ts");
const [TRUSTED, UNTRUSTED] = ["10.1.0.55", "10.1.0.56"];
const ARGS = ["--dns-resolvers", [...RESOLVERS.remote, TRUSTED].join()];
const RESTARTS = 3;
/** As in the agent's unit. */
const RESTART_PAUSE_MS = 2000;
const HANG_MS = 4000;

export async function bench(): Promise<void> {
  reportMachine("names");
  await using fleet = await NameFleet.open([], ARGS);
  const { lab } = fleet.network;

  /** Runs a mode of traffic.ts, and reports its lines. A mode without an end runs `during` some work. */
  async function run(
    title: string,
    on: Name,
    mode: string,
    during?: () => Promise<void>,
  ): Promise<void> {
    const args = [
      "netns",
      "exec",
      lab.netns(on),
      process.execPath,
      TRAFFIC,
      mode,
      TRUSTED,
      UNTRUSTED,
    ];
    const child = spawn("ip", args, { stdio: ["pipe", "pipe", "inherit"] });
    const parts: Buffer[] = [];
    const closed = once(child, "close");
    await Promise.race([
      closed,
      once(
        child.stdout.on("data", (part) => parts.push(part)),
        "data",
      ),
    ]);
    await during?.().finally(() => child.stdin.end());
    await closed;
    for (const line of JSON.parse(parts.join(""))) report({ bench: "names", case: title, ...line });
  }

  function reportMemory(kind: string): void {
    const memory = familyMemory(fleet.node.agent.pid ?? 0);
    report({ bench: "names", case: "memory", kind, unit: "MiB", ...memory });
  }

  const restartAfter =
    (signal: NodeJS.Signals, pauseMs = 0) =>
    async () => {
      for (let n = 0; n < RESTARTS; n++) {
        await fleet.signal(signal);
        await sleep(pauseMs);
        await fleet.start(ARGS);
        await sleep(1000);
      }
    };

  reportMemory("no rule by name");
  await fleet.allow(DOMAINS);
  reportMemory("one rule by name");
  await lab.sh("far", ...[TRUSTED, UNTRUSTED].map((each) => `ip address add ${each} dev eth0`));
  await run("resolver", "far", "serve", async () => {
    await run("guest's latency", "routed1", "latency");
    await run("host's throughput", "node", "throughput");
    reportMemory("after the load");
    report({ bench: "names", case: "seen by the agent", ...(await fleet.learned(TRUSTED)).counts });
    await run(`${RESTARTS} restarts`, "routed1", "steady", restartAfter("SIGTERM"));
    await run(
      `${RESTARTS} crashes`,
      "routed1",
      "steady",
      restartAfter("SIGKILL", RESTART_PAUSE_MS),
    );
    await run(`${RESTARTS} crashes without a pause`, "routed1", "steady", restartAfter("SIGKILL"));
    await run("hang", "routed1", "steady", async () => {
      await fleet.signal("SIGSTOP");
      await sleep(HANG_MS);
      await fleet.signal("SIGCONT");
      await fleet.network.awaitOpening();
    });
  });
}
