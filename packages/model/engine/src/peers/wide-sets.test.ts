import type { Configuration, RulesetSpec, WorkloadSpec } from "@ringwall/policy";
import { assemble, listedSets, WIDE_SETS_ID, wideSetNames, withWideSets } from "@ringwall/rendered";
import { expect, it } from "vitest";
import type { Head, SourceChange } from "../body-source.ts";
import { Engine } from "../engine.ts";
import { flush, renderPolicies } from "../testing/render-policies.ts";

const WIDE_GUESTS = 4;

const workload = (id: string, role: string, slot: number): WorkloadSpec => ({
  id,
  labels: { role },
  addresses: [`10.0.0.${slot}`],
  rows: [],
  outbounds: [],
  presence: "live",
  enforced: true,
});
const HOST = workload("hv", "host", 1);
const MONITOR = workload("monitor", "monitor", 3);
const guest = (at: number) => ({ ...workload(`db-${at}`, "db", 10 + at), host: "hv" });
const guests = (count: number) => Array.from({ length: count }, (_, at) => guest(at));

const rule = (role: string) => ({
  name: role,
  peers: [{ workloads: { role: [role] } }],
  entries: [{ protocol: "tcp" }],
});

function configure(lists: Partial<RulesetSpec> = { rules: [rule("monitor")] }): Configuration {
  const rulesets = [{ name: "all", scope: { role: ["host", "db"] }, ...lists }];
  return { rulesets, services: [], addressGroups: [], routes: [], inventory: [] };
}

/** An engine with wide sets. After each flush, every policy must be that of an engine without them. */
class Run {
  readonly engine = new Engine({ wideGuests: WIDE_GUESTS });
  readonly #heads = new Map<string, Head>();
  readonly #workloads = new Map<string, WorkloadSpec>();
  #configuration: Configuration;

  constructor(configuration: Configuration, workloads: readonly WorkloadSpec[]) {
    this.#configuration = configuration;
    this.engine.apply([{ kind: "configuration", configuration }]);
    this.put(HOST, MONITOR, ...workloads);
  }

  /** Returns the ids that got a new head. */
  put(...workloads: readonly WorkloadSpec[]): string[] {
    for (const each of workloads) this.#workloads.set(each.id, each);
    return this.#flush(workloads.map((each) => ({ kind: "workload", workload: each })));
  }

  commit(configuration: Configuration): string[] {
    this.#configuration = configuration;
    return this.#flush([{ kind: "configuration", configuration }]);
  }

  /** The ids whose bodies name a wide set. */
  get naming(): string[] {
    const named = [...this.#heads].filter(([, head]) => head.kind === "body" && head.namesWideSets);
    return named.map(([id]) => id).sort();
  }

  get sets() {
    const { wideSets } = this.engine;
    return wideSets === undefined ? new Map() : listedSets(this.#body(wideSets));
  }

  #flush(changes: readonly SourceChange[]): string[] {
    const { heads, removed } = flush(this.engine, changes);
    for (const id of removed) this.#heads.delete(id);
    for (const [id, head] of heads) this.#heads.set(id, head);
    const { sets } = this;
    for (const [id, policy] of renderPolicies(this.#configuration, [...this.#workloads.values()])) {
      const head = this.#heads.get(id);
      if (head?.kind !== "body") expect.fail(`${id} has no body`);
      const body = this.#body(head.digest);
      expect(wideSetNames(body).length > 0, id).toBe(head.namesWideSets === true);
      expect(
        withWideSets(body, (name) => sets.get(name)?.members),
        id,
      ).toEqual(policy);
    }
    return [...heads.keys()].sort();
  }

  #body(digest: string) {
    const objects = new Map(
      this.engine.objectsOf(digest).map((each) => [each.digest, each.encode()]),
    );
    return assemble(objects.get(digest) ?? new Uint8Array(), (each) => objects.get(each), 0n);
  }
}

it("gives a new head only to the list, and to those that cannot name the set", () => {
  const run = new Run(configure(), guests(WIDE_GUESTS));
  expect(run.naming).toEqual(["db-0", "db-1", "db-2", "db-3"]);
  const changed = run.put({ ...MONITOR, addresses: ["10.0.0.4"] });
  expect(changed).toEqual(["hv", WIDE_SETS_ID]);
  expect(run.engine.usersOfChangedSets().toSorted()).toEqual(run.naming);
});

it("keeps a set wide until fewer than half as many guests allow it", () => {
  const run = new Run(configure(), guests(WIDE_GUESTS - 1));
  const leave = (at: number) => run.put({ ...guest(at), labels: { role: "other" } });
  expect(run.engine.wideSets).toBeUndefined();
  run.put(guest(3));
  leave(3);
  leave(2);
  expect(run.naming).toEqual(["db-0", "db-1"]);
  expect(leave(1)).toEqual(["db-0", "db-1"]);
  expect(run.engine.wideSets).toBeUndefined();
});

it.each<[string, Partial<RulesetSpec>]>([
  ["a deny rule", { tier: "admin", rules: [{ ...rule("monitor"), action: "deny" }] }],
  ["a pass rule", { tier: "admin", rules: [{ ...rule("monitor"), action: "pass" }] }],
  ["a rule without a selector", { rules: [{ ...rule("net"), peers: [{ cidr: "10.9.0.0/16" }] }] }],
])("names no set in %s", (_title, lists) => {
  expect(new Run(configure(lists), guests(WIDE_GUESTS)).engine.wideSets).toBeUndefined();
});

it("names a set after its selector, whatever the engine has seen before", () => {
  const used = new Run(configure({ rules: [rule("web"), rule("db")] }), guests(WIDE_GUESTS));
  used.commit(configure());
  expect(used.engine.wideSets).toBe(new Run(configure(), guests(WIDE_GUESTS)).engine.wideSets);
});

it("lists at most 128 sets, and fills a place that becomes free", () => {
  const rules = Array.from({ length: 130 }, (_, at) => rule(`role-${at}`));
  const run = new Run(configure({ rules }), guests(WIDE_GUESTS));
  expect(run.sets.size).toBe(128);
  run.commit(configure({ rules: rules.slice(2) }));
  expect(run.sets.size).toBe(128);
});

it("renders the same policies as without wide sets while everything changes", () => {
  const roles = ["db", "db", "monitor", "web"];
  const configurations = [
    configure(),
    configure({ rules: [rule("db"), rule("web")], outbound: [rule("monitor")] }),
    configure({ tier: "admin", rules: [{ ...rule("web"), action: "deny" }, rule("db")] }),
  ];
  let state = 1;
  const below = (bound: number) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % bound;
  };
  const run = new Run(configure(), guests(8));
  const sizes = new Set<number>();
  for (let step = 0; step < 300; step += 1) {
    if (step % 20 === 0) run.commit(configurations[below(3)] ?? configure());
    const labels = { role: roles[below(4)] ?? "" };
    const addresses = [`10.0.1.${step % 250}`];
    run.put({ ...guest(below(12)), host: below(3) === 0 ? undefined : "hv", labels, addresses });
    sizes.add(run.sets.size);
  }
  expect([...sizes].sort()).toEqual([0, 1, 3]);
});
