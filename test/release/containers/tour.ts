import assert from "node:assert/strict";
import { eventually } from "@ringwall/testkit";
import { describe, it } from "vitest";
import { matchesOutput } from "../../support/docs/examples.ts";
import { deviations } from "../../support/kernel/route-fleet.ts";
import { type Connection, expectConnection, listenIn } from "./connection.ts";
import { readExamples } from "./documented.ts";
import type { Compose } from "./fixture.ts";
import type { ContainerPlane } from "./plane.ts";
import type { Workstation } from "./workstation.ts";

export const SYNCED_MS = 60_000;

/** The outcomes under the example's rules. A call to db-1's port 5432 would make the guard refuse the tour's change. */
const CONNECTIONS: readonly Connection[] = [
  ["web-1", "api-1", 8080, "open"],
  ["web-1", "api.shop.ringwall.internal", 8080, "open"],
  ["bastion-1", "db-1", 22, "open"],
  ["bastion-1", "web-1", 22, "refused"],
  ["web-1", "db-1", 5432, "dropped"],
  ["api-1", "db-1", 22, "dropped"],
  ["db-1", "api-1", 8080, "dropped"],
];

/** Defines the tests of the example's rules and routes, and of the documented commands with their output. */
export function defineTourTests({ plane, workstation }: Compose): void {
  it("packets pass or are dropped as the example's rules say", { tags: "core" }, async () => {
    await listenInDatabase(plane);
    await Promise.all(CONNECTIONS.map((each) => expectConnection(plane, each)));
  });

  it("calls by name are split 90:10", async () => {
    await untilBothServe(workstation);
    const { output } = await plane.exec("web-1", ["call", "api.shop.ringwall.internal", "500"]);
    const counts = Array.from(output.matchAll(/(\d+) (.+)/g), ([, count, answer]) => [
      answer,
      Number(count),
    ]);
    assert.deepEqual(
      deviations(Object.fromEntries(counts), { "v1 on api-1": 0.9, "v2 on api-2": 0.1 }),
      [],
    );
  });

  for (const [block, title] of [
    ["tour", "the README's tour"],
    ["look", "the Compose guide"],
  ] as const) {
    describe(title, { tags: block === "tour" ? "core" : [] }, () => {
      for (const [index, { command, output }] of readExamples(block).entries()) {
        it(`step ${index + 1}: ${command}`, async () => {
          if (block === "tour" && index === 0) await untilBothServe(workstation);
          const actual = await workstation.run(command);
          assert.ok(
            matchesOutput(withoutCounts(actual), withoutCounts(output)),
            `documented:\n${output}\nactual:\n${actual}`,
          );
          if (command.includes(" start ")) await untilBothServe(workstation);
        });
      }
    });
  }
}

/** Repeats a listing of the workloads until all are synced. Routes follow the API's first health checks. */
export function untilSynced(workstation: Workstation, command: string): Promise<string> {
  const isSynced = (output: string) => /^5 workloads, 5 synced$/m.test(output);
  return eventually("the workloads", () => workstation.run(command), isSynced, SYNCED_MS);
}

/** The number of each answer is a matter of chance. */
function withoutCounts(output: string): string {
  return output.replaceAll(/\d+ (?=v\d on )/g, "N ");
}

/** Waits until web-1 reaches both versions, which takes a moment after a start. */
async function untilBothServe(workstation: Workstation): Promise<void> {
  const call = () =>
    workstation.run("docker compose exec web-1 call api.shop.ringwall.internal 100");
  await eventually("both versions", call, (output) => /v1 on.*v2 on/s.test(output), SYNCED_MS);
}

/** Listens on the ports of db-1 that the tests connect to. */
export function listenInDatabase(plane: ContainerPlane): Promise<void> {
  return listenIn(plane, "db-1", [22, 5432, 6432]);
}
