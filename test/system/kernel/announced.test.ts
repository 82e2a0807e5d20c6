import { fileURLToPath } from "node:url";
import { connectionChanges } from "@ringwall/analysis";
import { countCoveringChanges } from "@ringwall/analysis/testing";
import { type Cell, cellsOf, Netlab, observe, type Target } from "@ringwall/devenv";
import { renderPolicies } from "@ringwall/engine/testing";
import { effectiveWorkloads, modeChange, parseProtocol, type WorkloadSpec } from "@ringwall/policy";
import { SeededRandom } from "@ringwall/testkit";
import { Protocol } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it } from "vitest";
import { Machine } from "../../support/kernel/machine.ts";
import { SEED } from "../../support/seed.ts";
import { type Example, enforceAll, readExample } from "./example.ts";
import { kernelSuite } from "./kernel-suite.ts";
import { randomChange } from "./shop-changes.ts";

const SHOP = fileURLToPath(new URL("../../../examples/shop", import.meta.url));
const seed = Number(process.env.RINGWALL_SEED ?? SEED);
const CHANGES = Number(process.env.RINGWALL_CHANGES ?? "20");

/**
 * Ports of the shop's services, one in a range that random changes open, and one that no rule uses.
 */
const TARGETS: readonly Target[] = [
  ...[22, 5432, 6379, 8080, 54_321].map((port) => ({ protocol: "tcp", port }) as const),
  { protocol: "icmp", port: 0 },
];

kernelSuite("random changes to the shop example", () => {
  let lab: Netlab;
  let example: Example;
  const machines = new Map<string, Machine>();

  beforeAll(async () => {
    example = await readExample(SHOP, "prod");
    const ports = TARGETS.flatMap(({ protocol, port }) =>
      protocol === "icmp" ? [] : [{ protocol, port }],
    );
    lab = await Netlab.open("m");
    for (const { id } of example.workloads) {
      const addresses = example.addresses.get(id) ?? [];
      machines.set(id, await Machine.add(lab, id, { addresses, ports }));
    }
  });

  afterAll(async () => {
    await Promise.all([...machines.values()].map((machine) => machine[Symbol.asyncDispose]()));
    await lab?.[Symbol.asyncDispose]();
  });

  /** Installs every host's policy and returns the connections that real packets can make. */
  const passing = async (
    configuration: Example["configuration"],
    workloads: readonly WorkloadSpec[],
    cells: readonly Cell[],
  ): Promise<ReadonlySet<Cell>> => {
    for (const [id, policy] of renderPolicies(configuration, workloads)) {
      await machines.get(id)?.enforce(policy);
    }
    await Promise.all([...machines.values()].map((machine) => machine.forgetFlows()));
    const peers = new Map([...machines].map(([id, { peer }]) => [id, peer]));
    const outcomes = await observe(peers, cells, 400);
    return new Set(cells.filter((cell) => outcomes.get(cell) === "open"));
  };

  it("open and close exactly the predicted connections", {
    timeout: 1_200_000,
  }, async () => {
    const chance = new SeededRandom(seed);
    const cells = cellsOf(example.workloads, () => TARGETS);
    let configuration = enforceAll(example.configuration);
    let workloads = marked(configuration, configuration, example.workloads);
    let open = await passing(configuration, workloads, cells);
    let changed = 0;
    for (let turn = 1; turn <= CHANGES; turn += 1) {
      const change = randomChange(configuration, chance);
      const { opens, closes } = connectionChanges(configuration, change.configuration, workloads);
      const announced = (changes: typeof opens, { source, to, protocol, port }: Cell) => {
        const target = parseProtocol(protocol) ?? Protocol.UNSPECIFIED;
        return (
          countCoveringChanges(changes, { from: source, to, protocol: target, port }, true) > 0
        );
      };
      workloads = marked(configuration, change.configuration, workloads);
      const now = await passing(change.configuration, workloads, cells);
      const wrong = cells.filter((cell) => {
        const wanted = open.has(cell) ? !announced(closes, cell) : announced(opens, cell);
        return now.has(cell) !== wanted;
      });
      expect({ turn, what: change.what, wrong }, `seed ${seed}`).toEqual({
        turn,
        what: change.what,
        wrong: [],
      });
      changed += cells.filter((cell) => open.has(cell) !== now.has(cell)).length;
      configuration = change.configuration;
      open = now;
    }
    process.stdout.write(
      `${CHANGES} changes, ${cells.length} connections tried after each, ${changed} changed\n`,
    );
    expect(changed, `seed ${seed}`).toBeGreaterThan(0);
  });
});

/**
 * Updates the enforced marks as the registry does: a workload stays enforced until a change weakens
 * it.
 */
function marked(
  before: Example["configuration"],
  after: Example["configuration"],
  workloads: readonly WorkloadSpec[],
): readonly WorkloadSpec[] {
  const { weakened } = modeChange(before, after, workloads);
  const later = workloads.map((each) =>
    weakened.includes(each.id) ? { ...each, enforced: false } : each,
  );
  return effectiveWorkloads(after, later).map(({ workload, mode }) => ({
    ...workload,
    enforced: mode === "enforced",
  }));
}
