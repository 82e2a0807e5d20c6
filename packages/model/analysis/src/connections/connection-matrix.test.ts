import type { Configuration, WorkloadSpec } from "@ringwall/policy";
import { configurations, workloadLists } from "@ringwall/policy/testing";
import { Protocol } from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { explainConnection } from "../explain/explain-connection.ts";
import { prefixesOf } from "./compared-fleet.ts";
import { addressRow, connectionMatrix, type MatrixCell } from "./connection-matrix.ts";
import { Reachability } from "./reachability.ts";
import { groupWorkloads } from "./workload-groups.ts";

const PORTS = [0, 21, 22, 79, 80, 85, 90, 91, 443, 65_535];
const PROTOCOLS = [Protocol.TCP, Protocol.UDP, Protocol.ICMP];
const PROBES = PROTOCOLS.flatMap((protocol) => PORTS.map((port) => ({ protocol, port })));

function pairsOn({ ports }: MatrixCell, protocol: Protocol, port: number): number {
  return ports
    .filter((each) => each.protocol === protocol && each.start <= port && port <= each.end)
    .reduce((sum, { pairs }) => sum + pairs, 0);
}

describe("connectionMatrix", () => {
  it("agrees with explainConnection over all pairs and ports of 300 random fleets", async () => {
    await fc.assert(
      fc.property(
        configurations,
        workloadLists,
        fc.constantFrom("app", "env", "tier"),
        (configuration, workloads, key) => {
          const reach = new Reachability(configuration, workloads);
          const groups = groupWorkloads(
            [...workloads.keys()],
            (at) => workloads[at]?.labels[key],
            40,
          );
          const members = groups.map((group) => group.members);
          const matrix = connectionMatrix(reach, members, members);
          for (const [row, callers] of members.entries()) {
            for (const [column, called] of members.entries()) {
              const cell = matrix[row]?.[column];
              expect(summary(cell)).toEqual(
                expected(
                  configuration,
                  workloads,
                  idsOf(workloads, callers),
                  idsOf(workloads, called),
                ),
              );
            }
          }
        },
      ),
      { numRuns: 300 },
    );
  });

  it("agrees with explainConnection for addresses that no workload has", async () => {
    await fc.assert(
      fc.property(configurations, workloadLists, (configuration, workloads) => {
        const reach = new Reachability(configuration, workloads);
        // Of the generated prefixes, only 10.0.0.0/8 contains the probe address 10.200.0.1.
        if (!prefixesOf(configuration).includes("10.0.0.0/8")) return;
        const row = addressRow(
          reach,
          ["10.0.0.0/8"],
          workloads.map((_each, at) => [at]),
        );
        for (const [at, cell] of row.entries()) {
          const to = workloads[at]?.id ?? "";
          const open = PROBES.filter(({ protocol, port }) =>
            isRule(configuration, workloads, "10.200.0.1", to, protocol, port),
          );
          expect([cell.pairs - cell.partly, cell.of]).toEqual([open.length > 0 ? 1 : 0, 1]);
        }
      }),
      { numRuns: 300 },
    );
  });
});

describe("groupWorkloads", () => {
  it("keeps the largest groups, sorted by name, and merges the rest into one", () => {
    const values = ["c", "a", "b", "c", "a", "d", undefined];
    const groups = groupWorkloads([...values.keys()], (at) => values[at], 3);
    expect(groups).toEqual([
      { value: "a", isRest: false, groups: 1, members: [1, 4] },
      { value: "c", isRest: false, groups: 1, members: [0, 3] },
      { value: undefined, isRest: true, groups: 3, members: [2, 5, 6] },
    ]);
  });
});

function idsOf(workloads: readonly WorkloadSpec[], members: readonly number[]): string[] {
  return members.flatMap((at) => workloads[at]?.id ?? []);
}

function isRule(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
  from: string,
  to: string,
  protocol: Protocol,
  port: number,
): boolean {
  return explainConnection(configuration, workloads, from, to, port, protocol).by === "rule";
}

function summary(cell: MatrixCell | undefined) {
  return cell === undefined
    ? undefined
    : {
        of: cell.of,
        pairs: cell.pairs,
        ports: PROBES.map(({ protocol, port }) => pairsOn(cell, protocol, port)),
        partly: PROBES.map(({ protocol, port }) =>
          cell.ports
            .filter((each) => each.protocol === protocol && each.start <= port && port <= each.end)
            .reduce((sum, { partly }) => sum + partly, 0),
        ),
      };
}

function expected(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
  callers: readonly string[],
  called: readonly string[],
) {
  const pairs = callers.flatMap((from) =>
    called.filter((to) => to !== from).map((to) => [from, to]),
  );
  // The matrix lists an expired workload's last addresses among those outside the fleet.
  const current = workloads.map((each) =>
    each.presence === "expired" ? { ...each, addresses: [] } : each,
  );
  const explained = pairs.map(([from = "", to = ""]) =>
    PROBES.map(({ protocol, port }) =>
      explainConnection(configuration, current, from, to, port, protocol),
    ),
  );
  const open = explained.map((each) => each.map(({ by }) => by === "rule"));
  return {
    of: pairs.length,
    pairs: open.filter((each) => each.includes(true)).length,
    ports: PROBES.map((_probe, at) => open.filter((each) => each[at] === true).length),
    partly: PROBES.map(
      (_probe, at) => explained.filter((each) => (each[at]?.uncovered.length ?? 0) > 0).length,
    ),
  };
}
