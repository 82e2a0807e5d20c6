import type { StoredRecord } from "@ringwall/actor";
import { ALL_PARTITIONS, names } from "@ringwall/streams";
import { NodeRole, Presence, WorkloadSource } from "@ringwall/wire";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { Registry } from "../registry/registry.ts";
import { refused } from "../reports/report.ts";
import { storedRecord, storedRemoval } from "../testing/stored.ts";
import type { Job } from "../writes/job.ts";
import { GuestReconciler } from "./guest-reconciler.ts";
import { hostDirectory } from "./host-directory.ts";
import { reconcile } from "./node-rules.ts";

const NAMES = names();

/** A reconciler whose writes wait until the test ends them. */
class Rig {
  readonly registry = new Registry(NAMES);
  readonly hosts = hostDirectory(this.registry, () => this.#hasNodeToken);
  readonly jobs: Omit<Job, "sinceMs">[] = [];
  readonly reconciler = new GuestReconciler({
    registry: this.registry,
    hosts: this.hosts,
    isServing: () => this.#isServing,
    submit: (_, job) => this.jobs.push(job),
  });
  #isServing = false;
  #hasNodeToken = false;

  put(record: Parameters<typeof storedRecord>[2]): void {
    this.#apply(storedRecord(NAMES, this.registry.revision + 1, record));
  }

  remove(id: string): void {
    this.#apply(storedRemoval(NAMES, this.registry.revision + 1, id));
  }

  setServing(isServing: boolean): void {
    this.#isServing = isServing;
    if (isServing) for (const partition of ALL_PARTITIONS) this.reconciler.tookOver(partition);
  }

  setNodeToken(exists: boolean): void {
    this.#hasNodeToken = exists;
    this.reconciler.tokensChanged();
  }

  endWrites(areStored: boolean): void {
    for (const { id, settle } of this.jobs.splice(0)) {
      const record = this.registry.get(id)?.record;
      if (areStored && record !== undefined) {
        this.put(reconcile(record, this.hosts));
        settle({ kind: "done", revision: this.registry.revision, changed: true, problems: [] });
      } else {
        settle(refused("unavailable", "the store is full"));
      }
    }
  }

  /** Checks every workload, and returns those that need a write and have none queued. */
  overlooked(): string[] {
    return [...this.registry.workloads()]
      .filter(({ record }) => this.#isServing && reconcile(record, this.hosts) !== record)
      .map(({ record }) => record.id)
      .filter((id) => !this.jobs.some((job) => job.id === id));
  }

  #apply(record: StoredRecord): void {
    const change = this.registry.apply(record)?.change;
    if (change !== undefined) this.reconciler.changed(change);
  }
}

it("sweeps a large fleet in steps after a takeover, and runs one sweep at a time", () => {
  const rig = new Rig();
  // Their host is not registered, so all of these guests must expire.
  for (let index = 1; index <= 2500; index += 1) rig.put({ id: `vm-${index}`, host: "hv-1" });
  rig.setServing(true);

  const sweep = rig.reconciler.sweep();
  expect(sweep.next().done).toBe(false);
  expect(rig.jobs.length).toBeLessThanOrEqual(1000);
  rig.setServing(true);
  expect(rig.reconciler.sweep().next().done).toBe(true);
  Array.from(sweep);
  expect(rig.jobs).toHaveLength(2500);
  expect(rig.reconciler.sweep().next().done).toBe(false);
});

it("queues every write that a check of all workloads would", async () => {
  const host = fc.constantFrom("host-1", "host-2");
  const guest = fc.constantFrom("guest-1", "guest-2", "guest-3");
  const common = {
    presence: fc.constantFrom(Presence.LIVE, Presence.LIVE, Presence.STALE, Presence.EXPIRED),
    addresses: fc.subarray(["10.0.0.1", "10.0.0.2", "10.0.0.3"], { maxLength: 1 }),
  };
  const nodeRole = fc.constantFrom(NodeRole.UNSPECIFIED, NodeRole.NODE);
  const source = fc.constant(WorkloadSource.KUBERNETES);
  const attributes = fc.constantFrom<Record<string, string>>({}, { provisional_addresses: "true" });
  const record = fc.oneof(
    fc.record({ ...common, id: host, nodeRole, keys: fc.subarray(["key"]) }),
    fc.record({ ...common, id: guest, source, node: host, attributes }),
    fc.record({ ...common, id: guest, host }),
  );
  const event = fc.oneof(
    { weight: 8, arbitrary: fc.record({ put: record }) },
    { weight: 6, arbitrary: fc.record({ areStored: fc.constantFrom(true, true, false) }) },
    fc.record({ remove: fc.oneof(host, guest) }),
    fc.record({ isServing: fc.constantFrom(true, true, false) }),
    fc.record({ hasToken: fc.boolean() }),
  );
  const property = fc.property(fc.array(event, { maxLength: 150, size: "max" }), (events) => {
    const rig = new Rig();
    rig.setServing(true);
    for (const each of events) {
      if ("put" in each) rig.put(each.put);
      else if ("remove" in each) rig.remove(each.remove);
      else if ("areStored" in each) rig.endWrites(each.areStored);
      else if ("isServing" in each) rig.setServing(each.isServing);
      else rig.setNodeToken(each.hasToken);
      Array.from(rig.reconciler.sweep());
      expect(rig.overlooked()).toEqual([]);
    }
  });
  await fc.assert(property, { numRuns: 500 });
});
