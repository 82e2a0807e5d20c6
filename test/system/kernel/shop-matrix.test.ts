import { mkdir, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import {
  type Cell,
  cellsOf,
  isDeclared,
  matrixText,
  Netlab,
  observe,
  type Target,
} from "@ringwall/devenv";
import { renderPolicies } from "@ringwall/engine/testing";
import type { Configuration } from "@ringwall/policy";
import { afterAll, beforeAll, expect, it } from "vitest";
import { Machine } from "../../support/kernel/machine.ts";
import { type Example, enforceAll, readExample, targetsOf } from "./example.ts";
import { kernelSuite } from "./kernel-suite.ts";

const SHOP = fileURLToPath(new URL("../../../examples/shop", import.meta.url));

kernelSuite("the shop example", () => {
  let lab: Netlab;
  let example: Example;
  let targets: readonly Target[];
  const machines = new Map<string, Machine>();

  beforeAll(async () => {
    example = await readExample(SHOP, "prod");
    targets = targetsOf(example);
    const ports = targets.flatMap(({ protocol, port }) =>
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

  it.each([
    ["as it is declared", "declared", (configuration: Configuration) => configuration],
    ["with every workload enforced", "enforced", enforceAll],
  ])(
    "lets through exactly what is declared, for every pair, port and protocol, %s",
    { timeout: 600_000 },
    async (_what, name, change) => {
      const configuration = change(example.configuration);
      for (const [id, policy] of renderPolicies(configuration, example.workloads)) {
        await machines.get(id)?.enforce(policy);
      }
      const cells = cellsOf(example.workloads, () => targets);
      const declared = (cell: Cell) => isDeclared(configuration, example.workloads, cell);
      const wanted = matrixText(cells, declared);
      await expect(wanted).toMatchFileSnapshot(`shop/${name}.matrix.txt`);

      const peers = new Map([...machines].map(([id, { peer }]) => [id, peer]));
      // Probes may reuse a source port from before the policy change, so flush conntrack.
      await Promise.all([...machines.values()].map((machine) => machine.forgetFlows()));
      const outcomes = await observe(peers, cells);
      const observed = matrixText(cells, (cell) => outcomes.get(cell) === "open");
      const directory = join(tmpdir(), "ringwall-kernel");
      await mkdir(directory, { recursive: true });
      await writeFile(join(directory, `shop-${name}.observed.txt`), observed);
      expect(observed).toBe(wanted);
      // When its own outbound rules drop a datagram, the sender gets EPERM. Other drops are silent.
      const isDroppedLocally = (cell: Cell) =>
        cell.from.startsWith("payments-") && cell.protocol !== "tcp" && !declared(cell);
      const refused = cells.filter(
        (cell) => outcomes.get(cell) === "refused" && !isDroppedLocally(cell),
      );
      expect(refused).toEqual([]);
      process.stdout.write(`shop ${name}: ${cells.length} connections tried\n`);
    },
  );
});
