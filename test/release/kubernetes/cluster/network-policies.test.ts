import { listStatus } from "@ringwall/client";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { apply, remove, removeNamespaces, twoNodes } from "./harness/kubectl.ts";
import { Admin } from "./harness/ringwall.ts";
import { retry } from "./harness/shell.ts";
import { EGRESS } from "./scenarios/egress.ts";
import { INGRESS } from "./scenarios/ingress.ts";
import { Lane, type NamedPolicy } from "./scenarios/lane.ts";
import type { Scenario } from "./scenarios/scenario.ts";

const SCENARIOS = [...INGRESS, ...EGRESS];
const lanes = [1, 2, 3].map((number) => new Lane(number));
const namespaces = lanes.flatMap((lane) => Object.values(lane.namespaces));
/** A round gives each lane one scenario. */
const rounds = Array.from({ length: Math.ceil(SCENARIOS.length / lanes.length) }, (_, round) => ({
  round: round + 1,
  scenarios: SCENARIOS.slice(round * lanes.length, (round + 1) * lanes.length),
}));

let admin: Admin;
let installed: readonly NamedPolicy[] = [];

beforeAll(async () => {
  admin = await Admin.connect();
  const nodes = await twoNodes();
  await Promise.all(lanes.map((lane) => lane.start(nodes)));
  await admin.converge({ pods: lanes.flatMap(({ pods }) => pods), namespaces });
  // kube-proxy does not report when it has installed a Service.
  for (const lane of lanes) {
    await retry(async () =>
      expect(await lane.packetMismatches({ allows: () => true })).toEqual([]),
    );
  }
});

afterAll(async () => {
  for (const lane of lanes) lane[Symbol.dispose]();
  await admin?.[Symbol.asyncDispose]();
  await removeNamespaces(...namespaces);
});

/** Replaces the lanes' policies, and returns the mismatches of each scenario. */
async function runRound(round: number, scenarios: readonly Scenario[]): Promise<string[][]> {
  const runs = lanes.flatMap((lane, index) => {
    const scenario = scenarios[index];
    return scenario === undefined ? [] : [{ lane, scenario }];
  });
  const previous = installed;
  installed = runs.flatMap(({ lane, scenario }) => lane.policies(scenario, `round-${round}`));
  await Promise.all([
    remove(previous.map(({ object }) => object)),
    apply(installed.map(({ object }) => object)),
  ]);
  const fleet = await admin.converge({ policies: installed.map(({ name }) => name), namespaces });
  const statuses = await listStatus(admin);
  return Promise.all(
    runs.map(async ({ lane, scenario }) => [
      ...(await lane.packetMismatches(scenario)),
      ...lane.explainMismatches(scenario, fleet, statuses),
    ]),
  );
}

describe.each(rounds)("NetworkPolicy, round $round", ({ round, scenarios }) => {
  let mismatches: string[][];

  beforeAll(async () => {
    mismatches = await runRound(round, scenarios);
  });

  for (const [index, { title }] of scenarios.entries()) {
    it(title, () => expect(mismatches[index]).toEqual([]));
  }
});
