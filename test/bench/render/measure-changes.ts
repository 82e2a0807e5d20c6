import { Engine, type Head, type SourceChange } from "@ringwall/engine";
import { flush, runFlush } from "@ringwall/engine/testing";
import type { Configuration, WorkloadSpec } from "@ringwall/policy";
import {
  addressOf,
  changingEstate,
  type Estate,
  makeRow,
  WORKLOADS_PER_APP,
} from "@ringwall/testkit";
import { percentiles } from "../../support/timing.ts";
import { collectGarbage, report, threadCpu } from "../harness.ts";
import { withOrderedRules } from "./ordered-rules.ts";
import { assertSameHeads, snapshotOf } from "./snapshot.ts";
import { type Taken, takeObjects } from "./take-objects.ts";

/** Number of workloads affected by a change to the shared ruleset's peers. */
const SHARED = 10_000;
/** Number of applications that have a routed service. */
const ROUTED = 100;
const FEW = { warmUp: 1_000, samples: 3_000 };
const MANY = { warmUp: 100, samples: 400 };

/** Returns the change for a step. Every call changes the fleet, even with the same step number. */
type ChangeMaker = (step: number) => SourceChange;

/** Measures each kind of change in a fleet of `size` workloads and prints one line for each. */
export function measureChanges(size: number): void {
  const live = new LiveEstate(
    withOrderedRules(changingEstate({ seed: 1, workloads: size, shared: SHARED })),
  );
  const engine = new Engine();
  const heads = new Map(flush(engine, snapshotOf(live.estate)).heads);
  const apps = Math.ceil(size / WORKLOADS_PER_APP);
  const cases: readonly [string, typeof FEW, ChangeMaker][] = [
    ["label change, ~20 affected", FEW, (step) => live.relabel((step >> 1) % apps)],
    ["address change, ~20 affected", FEW, (step) => live.move(step % apps)],
    ["rule edit, ~20 affected", FEW, (step) => live.editRule(step % apps)],
    [
      "endpoint joins, ~20 affected",
      FEW,
      (step) => live.joinService(step % Math.min(apps, ROUTED)),
    ],
    ["label change, ~10000 affected", MANY, () => live.monitor()],
    ["address change, ~10000 affected", MANY, () => live.moveMonitor()],
  ];
  for (const [name, counts, change] of cases) {
    collectGarbage();
    const timed = measure(engine, counts, change, heads);
    report({
      bench: "render",
      case: `change at ${size}: ${name}`,
      unit: "us",
      ...timed,
    });
  }
  assertSameHeads(heads, live.estate);
}

function measure(
  engine: Engine,
  { warmUp, samples }: typeof FEW,
  change: ChangeMaker,
  heads: Map<string, Head>,
) {
  const durations: number[] = [];
  let cpu = 0;
  const stored = new Set<string>();
  let taken: Taken = { workloads: 0, bodies: 0, bytes: 0 };
  for (let step = 0; step < warmUp + samples; step++) {
    const changes = [change(step)];
    const startCpu = threadCpu();
    const start = performance.now();
    const done = runFlush(engine, changes);
    taken = takeObjects(engine, done, stored);
    const duration = performance.now() - start;
    if (step >= warmUp) {
      durations.push(duration * 1_000);
      cpu += threadCpu() - startCpu;
    }
    for (const { to, workloads } of done.steps) {
      for (const workload of workloads) heads.set(workload, to);
    }
  }
  const { p50, p99 } = percentiles(durations);
  return {
    p50: Number(p50.toPrecision(3)),
    p99: Number(p99.toPrecision(3)),
    cpuMean: Number((cpu / samples).toPrecision(3)),
    samples,
    affected: taken.workloads,
    bodies: taken.bodies,
    bytes: taken.bytes,
  };
}

/** A mutable fleet. Each method makes one change and returns it as engine input. */
class LiveEstate {
  readonly #workloads: WorkloadSpec[];
  #configuration: Configuration;
  #counter = 0;

  constructor({ configuration, workloads }: Estate) {
    this.#configuration = configuration;
    this.#workloads = [...workloads];
  }

  get estate(): Estate {
    return { configuration: this.#configuration, workloads: this.#workloads };
  }

  /** Toggles whether a workload of another application is a client of `app`. */
  relabel(app: number): SourceChange {
    return this.#change(
      this.#parseEntry(app + 7),
      ({ labels: { client, ...labels }, ...rest }) => ({
        ...rest,
        labels: client === undefined ? { ...labels, client: `app-${app}` } : labels,
      }),
    );
  }

  /** Changes the address of a workload that `app` allows. */
  move(app: number): SourceChange {
    return this.#change(this.#parseEntry(app + 1), (workload) => ({
      ...workload,
      addresses: [this.#newAddress()],
    }));
  }

  /** Changes the port in the application's ruleset. */
  editRule(app: number): SourceChange {
    const since = this.#configuration;
    const rulesets = [...since.rulesets];
    const ruleset = rulesets[app];
    const [rule] = ruleset?.rules ?? [];
    this.#counter += 1;
    if (ruleset === undefined || rule === undefined) {
      throw new Error(`application ${app} has no rule`);
    }
    const ports = [String(1 + (this.#counter % 60_000))];
    const edited = { ...ruleset, rules: [{ ...rule, entries: [{ protocol: "tcp", ports }] }] };
    rulesets[app] = edited;
    const configuration = { ...since, rulesets };
    this.#configuration = configuration;
    return { kind: "configuration", configuration };
  }

  /** Toggles whether one workload is an endpoint of the application's service. */
  joinService(app: number): SourceChange {
    return this.#change(app * WORKLOADS_PER_APP + 1, (workload) => ({
      ...workload,
      rows: workload.rows.length === 0 ? [makeRow(`shop/service-${app}`)] : [],
    }));
  }

  /** Toggles whether the last workload is a monitor. */
  monitor(): SourceChange {
    return this.#change(this.#workloads.length - 1, ({ labels: { role, ...labels }, ...rest }) => ({
      ...rest,
      labels: role === undefined ? { ...labels, role: "monitor" } : labels,
    }));
  }

  /** Makes the last workload a monitor and changes its address. */
  moveMonitor(): SourceChange {
    return this.#change(this.#workloads.length - 1, ({ labels, ...rest }) => ({
      ...rest,
      labels: { ...labels, role: "monitor" },
      addresses: [this.#newAddress()],
    }));
  }

  #parseEntry(app: number): number {
    return (app * WORKLOADS_PER_APP + 3) % this.#workloads.length;
  }

  #newAddress(): string {
    this.#counter += 1;
    return addressOf(2 ** 23 + (this.#counter % 2 ** 22));
  }

  #change(index: number, edit: (workload: WorkloadSpec) => WorkloadSpec): SourceChange {
    const before = this.#workloads[index];
    if (before === undefined) throw new Error(`no workload ${index}`);
    const workload = edit(before);
    this.#workloads[index] = workload;
    return { kind: "workload", workload };
  }
}
