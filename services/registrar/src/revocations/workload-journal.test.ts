import { create } from "@bufbuild/protobuf";
import { serviceContext } from "@ringwall/bus";
import { names } from "@ringwall/streams";
import { Presence, TakeoverSchema, WorkloadRecordSchema } from "@ringwall/wire";
import { beforeEach, describe, expect, it } from "vitest";
import { WorkloadJournal } from "./workload-journal.ts";

const DAY_MS = 86_400_000;

let workloads: WorkloadJournal;
let revision: number;
beforeEach(() => {
  const env = { names: names(), instance: "a", environment: "prod" };
  const context = serviceContext(env, {}, () => ({ wallMs: 0, monotonicMs: 0, random: () => 0 }));
  workloads = new WorkloadJournal(context, undefined);
  revision = 0;
});

const host = (id: string, key = `${id}-key`) =>
  create(WorkloadRecordSchema, { id, keys: [key], presence: Presence.LIVE });

function record(day: number, id: string, { isRemoved = false, key = `${id}-key` } = {}) {
  revision += 1;
  workloads.record(host(id, key), isRemoved, { revision, timeMs: day * DAY_MS }, 2);
}

/** The repairs of a host's first record, if a restore brings it back. */
const repairsOf = (id: string) => workloads.repairsOf(host(id), () => true).map(({ kind }) => kind);

describe("the workload journal", () => {
  it("keeps a removal for a year", () => {
    record(1, "web-1", { isRemoved: true });
    record(366, "web-2");
    expect(repairsOf("web-1")).toEqual(["remove"]);
    record(368, "web-3");
    expect(repairsOf("web-1")).toEqual([]);
    expect(workloads.journal.entries.size).toBe(2);
  });

  it("repeats a removal that followed a correction of the clock, and names its takeover", () => {
    const manual = create(WorkloadRecordSchema, { id: "db-1", timeUnixMs: 300_000n });
    const takeover = create(TakeoverSchema, { partition: 3, revision: 4n, id: 7 });
    workloads.record(manual, true, { revision: 9, timeMs: 1000 }, 2, { takeover });
    const repairs = workloads.repairsOf(
      manual,
      ({ registryTakeover }) => registryTakeover?.id === 7,
    );
    expect(repairs).toEqual([{ kind: "remove" }]);
  });

  it("keeps the key of a registered host for longer", () => {
    record(1, "web-1", { key: "renewed" });
    record(800, "web-2");
    expect(repairsOf("web-1")).toEqual(["keys"]);
  });

  it("repeats a list of services that a restore has lost, unless the record has a newer one", () => {
    const listed = (setUnixMs: bigint) =>
      create(WorkloadRecordSchema, {
        id: "web-1",
        keys: ["web-1-key"],
        allowedServices: { patterns: ["shop/api"], setUnixMs },
      });
    record(1, "web-1");
    workloads.record(listed(7n), false, { revision: 2, timeMs: DAY_MS }, 2);
    const repair = { kind: "services", patterns: ["shop/api"], setMs: 7 };
    const restored = [host("web-1"), listed(6n), listed(7n), listed(8n)];
    expect(restored.map((each) => workloads.repairsOf(each, () => true))).toEqual([
      [repair],
      [repair],
      [],
      [],
    ]);
    expect(workloads.repairsOf(host("web-1"), () => false)).toEqual([]);
    record(2, "web-1");
    expect(repairsOf("web-1")).toEqual([]);
  });

  it("keeps 10,000 entries more than there are workloads, and drops the oldest", () => {
    for (let index = 0; index < 10_003; index += 1) record(1, `web-${index}`, { isRemoved: true });
    expect(workloads.journal.entries.size).toBe(10_002);
    expect([repairsOf("web-0"), repairsOf("web-1")]).toEqual([[], ["remove"]]);
  });
});
