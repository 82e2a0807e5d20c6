/**
 * Measures temporary access on a host with a real agent (needs root): how long after a grant's deadline the last
 * packet passes, and what 1,000 active grants cost. The grants are for ten hosts, of which the measured one is one.
 * Phases with and without them take turns. Commands run in this process, so their start is not included.
 *
 * RINGWALL_BENCH_ROUNDS sets the number of changes in each phase (default 10).
 */
import { readFile } from "node:fs/promises";
import { setTimeout as pause } from "node:timers/promises";
import { deadlineText } from "@ringwall/rendered";
import { document } from "../support/chaos/estate.ts";
import { type HeldCall, HeldCalls } from "../support/kernel/held-calls.ts";
import { Lab } from "../support/lab/lab.ts";
import { percentiles } from "../support/timing.ts";
import { report, reportMachine } from "./harness.ts";

const ROUNDS = Number(process.env.RINGWALL_BENCH_ROUNDS ?? 10);
const [GRANTS, HOSTS, ENDS] = [1000, 10, 5];
const PORT = 5432;
const IDLE_MS = 60_000;

const ruleset = (port: number) =>
  `{ kind: Ruleset, name: db, scope: role=db, rules: [{ name: in, peers: [10.9.0.0/16], ports: [${port}] }] }`;

/** Runs the benchmark and prints a line for each measure. */
export async function bench(): Promise<void> {
  reportMachine("grants");
  const hosts = { laptop: { labels: "role=laptop" }, "db-0": { labels: "role=db" } };
  await using lab = await Lab.start({ hosts, documents: ruleset(1) });
  for (let at = 1; at < HOSTS; at++) await lab.ringwall(`workload admit db-${at} role=other`);
  await lab.ringwall("mode db-0 enforced --wait=60");
  await measureEnds(lab);
  const times = new Map<string, number[][]>();
  for (let phase = 0; phase < 4; phase++) {
    const note = (name: string, value: number) =>
      times.getOrInsert(name, [[], []])[phase % 2]?.push(value);
    if (phase > 0) await setGrants(lab, phase);
    for (let round = 0; round < ROUNDS; round++) {
      const port = 1000 + phase * ROUNDS + round;
      note("apply --wait", await timed(() => lab.apply(ruleset(port), "--wait")));
      const allow = `allow 192.0.2.1 db-0:80 --for ${round + 1}h -m bench --wait`;
      note("allow --wait", await timed(() => lab.ringwall(allow)));
      note("get grants", await timed(() => lab.ringwall("get grants")));
    }
    const { grants } = await lab.json("get grants");
    await lab.ringwall(`delete grant ${grants[0].id} --wait`);
    if (phase >= 2) note("wake-ups of an idle agent in a minute", await countWakeUps(lab));
  }
  for (const [name, both] of times) {
    const [without = 0, p50 = 0] = both.map((each) => Math.round(percentiles(each).p50));
    report({ bench: "grants", case: `${name}, with ${GRANTS} grants`, p50, without });
  }
}

async function measureEnds(lab: Lab): Promise<void> {
  using calls = new HeldCalls();
  const { netns } = lab.host("laptop").host;
  for (const each of ["laptop", "db-0"]) await calls.start(lab.host(each).host.netns, [PORT]);
  const address = lab.host("db-0").address();
  let count = 0;
  const dial = (): HeldCall => ({ id: `${count++}`, netns, protocol: "tcp", address, port: PORT });
  const late = { "new call": [] as number[], "held connection": [] as number[] };
  for (let round = 0; round < ENDS; round++) {
    const { grant } = await lab.json(`allow laptop db-0:${PORT} --for 4s -m bench --wait`);
    const endMs = Date.parse(grant.expires);
    const [held, last] = [dial(), { "new call": 0, "held connection": 0 }];
    await calls.try([held], 1000);
    await pause(endMs - 300 - Date.now());
    while (Date.now() < endMs + 2000) {
      const [fresh, sentMs] = [dial(), Date.now()];
      const outcomes = await calls.try([fresh, held], 10);
      if (outcomes.get(fresh.id) === "open") last["new call"] = sentMs;
      if (outcomes.get(held.id) === "open") last["held connection"] = sentMs;
      await calls.drop([fresh]);
    }
    for (const kind of ["new call", "held connection"] as const)
      late[kind].push(last[kind] - endMs);
  }
  for (const [kind, all] of Object.entries(late)) {
    const name = `ms from the deadline to the last packet of a ${kind}`;
    report({ bench: "grants", case: name, p50: percentiles(all).p50, most: Math.max(...all) });
  }
}

/** Adds the grants in an odd phase, and removes them in an even one. They end on the next day, each at its own time. */
async function setGrants(lab: Lab, phase: number): Promise<void> {
  const ids = Array.from({ length: GRANTS }, (_, at) => `${at}`.padStart(8, "0"));
  if (phase % 2 === 0) {
    await lab.ringwall(`delete grant ${ids.join(" ")} --wait`);
    return;
  }
  const documents = ids.map((id, at) => {
    const expires = deadlineText(Math.floor(Date.now() / 1000) + 86_400 + at);
    const rule = { name: "access", peers: [`10.8.${at >> 8}.${at & 255}`], ports: [PORT], expires };
    const scope = `ringwall/workload=db-${at % HOSTS}`;
    return document("ruleset", `grant.${id}`, { kind: "Ruleset", scope, rules: [rule] });
  });
  await lab.plane.operator.commit(documents, `the grants of phase ${phase}`);
  await lab.synced();
}

/** Counts how often the agent's main thread has gone to sleep. */
async function countWakeUps(lab: Lab): Promise<number> {
  const read = async () => {
    const status = await readFile(`/proc/${lab.host("db-0").agent.pid}/status`, "utf8");
    return Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(status)?.[1]);
  };
  await pause(IDLE_MS / 2);
  const before = await read();
  await pause(IDLE_MS);
  return (await read()) - before;
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}
