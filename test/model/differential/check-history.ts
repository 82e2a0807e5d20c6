import assert from "node:assert/strict";
import type { SourceChange } from "@ringwall/engine";
import type { Configuration } from "@ringwall/policy";
import { derivedSeed, HistoryGenerator, SeededRandom } from "@ringwall/testkit";
import type { OracleResult } from "../../support/oracle/render.ts";
import { EngineRun } from "./engine-run.ts";
import { expectedOf } from "./expected.ts";
import { after, EMPTY_STATE, type SourceState } from "./source-state.ts";

/**
 * One way to split a history into flushed batches. `end` is the number of changes covered after a
 * batch, or NaN if that state is not a prefix of the history.
 */
interface Expansion {
  readonly name: string;
  readonly batches: readonly { readonly changes: readonly SourceChange[]; readonly end: number }[];
}

/** The inputs after each prefix of a history, and their reference renders, computed lazily. */
class Outcomes {
  readonly states: readonly SourceState[];
  readonly #expected = new Map<number, OracleResult>();

  constructor(history: readonly SourceChange[]) {
    const states = [EMPTY_STATE];
    for (const change of history) states.push(after(states.at(-1) ?? EMPTY_STATE, change));
    this.states = states;
  }

  after(count: number): OracleResult {
    let expected = this.#expected.get(count);
    if (expected === undefined) {
      expected = expectedOf(this.states[count] ?? EMPTY_STATE);
      this.#expected.set(count, expected);
    }
    return expected;
  }
}

/**
 * Runs one random history through the engine in every batching and order. Throws if any flush
 * differs from the reference renderer.
 */
export function checkHistory(seed: number): void {
  const writer = new HistoryGenerator(derivedSeed(seed, "history"), {
    ordered: seed % 4 !== 0,
    quarantines: seed % 3 === 0,
    pods: seed % 5 < 2,
    local: seed % 7 < 3,
    containers: seed % 11 < 5,
  });
  const chance = new SeededRandom(derivedSeed(seed, "expansion"));
  const history = writer.begin();
  const edits = chance.between(2, 8);
  for (let edit = 0; edit < edits; edit++) history.push(writer.next());
  if (chance.happens(0.5)) shareUnits(history);
  const outcomes = new Outcomes(history);
  for (const expansion of expansionsOf(history, chance)) {
    try {
      runExpansion(expansion, outcomes, chance);
    } catch (cause) {
      throw new Error(`history ${seed}, ${expansion.name}: ${String(cause)}`, { cause });
    }
  }
}

/** Makes equal units of the configurations the same objects, which the engine skips. */
function shareUnits(history: SourceChange[]): void {
  const known = new Map<string, unknown>();
  const share = <T>(units: readonly T[]): T[] =>
    units.map((unit) => {
      const text = JSON.stringify(unit);
      if (!known.has(text)) known.set(text, unit);
      return known.get(text) as T; // It has the same JSON.
    });
  history.forEach((change, index) => {
    if (change.kind !== "configuration") return;
    const { rulesets, services, addressGroups, routes, inventory } = change.configuration;
    const configuration: Configuration = {
      ...change.configuration,
      rulesets: share(rulesets),
      services: share(services),
      addressGroups: share(addressGroups),
      routes: share(routes),
      inventory: share(inventory),
      containers: share(change.configuration.containers ?? []),
    };
    history[index] = { ...change, configuration };
  });
}

function expansionsOf(history: readonly SourceChange[], chance: SeededRandom): Expansion[] {
  const all = history.length;
  const each = history.map((change, index) => ({ changes: [change], end: index + 1 }));
  const net = new Map(history.map((change) => [keyOf(change), change]));
  return [
    { name: "flushed after each", batches: each },
    { name: "flushed at the end", batches: [{ changes: history, end: all }] },
    {
      name: "each repeated",
      batches: each.map(({ changes, end }) => ({ changes: [...changes, ...changes], end })),
    },
    { name: "random batches", batches: cut(each, chance) },
    {
      name: "reversed",
      batches: [{ changes: [...net.values()].reverse(), end: all }],
    },
    {
      name: "reversed, flushed after each",
      batches: [...net.values()].reverse().map((change) => ({ changes: [change], end: NaN })),
    },
  ];
}

function cut(each: Expansion["batches"], chance: SeededRandom): Expansion["batches"] {
  const batches: { changes: SourceChange[]; end: number }[] = [];
  for (const { changes, end } of each) {
    const last = batches.at(-1);
    if (last === undefined || chance.happens(0.4)) {
      batches.push({ changes: [...changes], end });
    } else {
      last.changes.push(...changes);
      last.end = end;
    }
  }
  return batches;
}

function runExpansion({ batches }: Expansion, outcomes: Outcomes, chance: SeededRandom): void {
  const run = new EngineRun();
  const last = outcomes.states.length - 1;
  let changes = run.flush();
  for (const batch of batches) {
    run.apply(batch.changes);
    changes = run.flush();
    if (!Number.isNaN(batch.end)) run.check(outcomes.after(batch.end), changes);
  }
  run.check(outcomes.after(last), changes);
  run.apply(chance.shuffled(restated(outcomes.states[last] ?? EMPTY_STATE, chance)));
  const again = run.flush();
  assert.deepEqual([again.steps.length, again.removed.length], [0, 0], "the same inputs again");
  run.check(outcomes.after(last), again);
}

/** Returns the same inputs as new objects in a different order. */
function restated({ configuration, workloads }: SourceState, chance: SeededRandom): SourceChange[] {
  const copy = structuredClone(configuration);
  return [
    {
      kind: "configuration",
      configuration: {
        rulesets: chance.shuffled(copy.rulesets),
        services: chance.shuffled(copy.services),
        addressGroups: chance.shuffled(copy.addressGroups),
        routes: chance.shuffled(copy.routes),
        inventory: chance.shuffled(copy.inventory),
        containers: chance.shuffled(copy.containers ?? []),
        clusterServices: chance.shuffled(copy.clusterServices ?? []),
      },
    },
    ...Array.from(workloads.values(), (workload): SourceChange => {
      const { rows, addresses, ...rest } = structuredClone(workload);
      return {
        kind: "workload",
        workload: { ...rest, rows: chance.shuffled(rows), addresses: chance.shuffled(addresses) },
      };
    }),
  ];
}

function keyOf(change: SourceChange): string {
  switch (change.kind) {
    case "configuration":
      return "configuration";
    case "workload":
      return `workload ${change.workload.id}`;
    case "removal":
      return `workload ${change.id}`;
  }
}
