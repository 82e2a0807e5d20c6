import { create, toBinary } from "@bufbuild/protobuf";
import { Context, Outbox, type StepClock } from "@ringwall/actor";
import { createRegistrar } from "@ringwall/registrar";
import {
  isRemoval,
  partitionOf,
  purgeHeaders,
  RegistryFollower,
  SNAPSHOT_TTL_MS,
} from "@ringwall/streams";
import { SimBus } from "@ringwall/testkit";
import { WorkloadRecordSchema, WorkloadSource } from "@ringwall/wire";
import { describe, expect, it } from "vitest";

const RENEWAL_MS = 16_000;

/** Stores a fleet, and runs a registrar with default options until it has written a snapshot. */
function fleet(size = 1_000) {
  const bus = new SimBus({ seed: 1 });
  const { names } = bus;
  const stream = bus.stream("REGISTRY");
  const subjectOf = (id: string) => names.registryWorkload(partitionOf(id), id);
  const store = (subject: string, payload: Uint8Array, headers: Record<string, string>) => {
    stream.append(subject, payload, headers, bus.wallMs);
    for (const actor of bus.actors.values()) actor.wakeReaders(stream, subject);
  };
  const put = (id: string, version = "v1") => {
    const source = WorkloadSource.INVENTORY;
    const record = create(WorkloadRecordSchema, { id, source, labels: { version } });
    const payload = toBinary(WorkloadRecordSchema, record);
    store(subjectOf(id), payload, { "Rw-Keys": version });
  };
  const remove = (id: string) => store(subjectOf(id), new Uint8Array(), purgeHeaders("24h"));
  for (let index = 0; index < size; index += 1) put(`web-${index}`);
  const registrar = bus.spawn("registrar", {
    create: (life) =>
      createRegistrar({ names, instance: `r${life}`, environment: "prod", options: {} }),
  });
  bus.run(RENEWAL_MS);

  /** Starts a follower. Checks that it ends with the stream's values, and counts what NATS sent it. */
  const read = (meanwhile = () => {}) => {
    const values = new Map();
    const out = new Outbox();
    const seen = { sent: 0, lost: 0 };
    let now: StepClock;
    const tasks = new Context(out, () => now);
    const follower = new RegistryFollower(
      { names, tasks },
      {
        apply(record, key) {
          if (key?.kind !== "workload") return;
          if (isRemoval(record)) values.delete(record.subject);
          else values.set(record.subject, { ...record, storedAtMs: undefined });
          if (values.size === 10) meanwhile();
        },
        lost() {
          values.clear();
          seen.lost += 1;
        },
      },
    );
    bus.spawn("follower", {
      create: () => ({
        step(message, moment) {
          now = moment;
          if (message.kind === "start") follower.start();
          if (message.kind === "record") seen.sent += 1;
          tasks.handleMessage(message);
          return out.takeEffects();
        },
      }),
    });
    bus.runUntil(
      "the end",
      () => follower.isConsistent && follower.revision === stream.lastSequence,
    );
    bus.remove("follower");
    const stored = [...stream.records].filter((each) => "Rw-Keys" in each.headers);
    expect([...values.values()].sort((a, b) => a.sequence - b.sequence)).toEqual(stored);
    return seen;
  };
  const written = () => registrar.metric("ringwall_registry_snapshots_total");
  const part = () => stream.last(names.snapshot(0));
  const replacePart = (payload: Uint8Array) => store(names.snapshot(0), payload, part().headers);
  return { bus, stream, registrar, subjectOf, put, remove, read, written, part, replacePart };
}

describe("a service that starts", () => {
  it("is sent only the records after the snapshot", { tags: "core" }, () => {
    const { put, remove, read } = fleet();
    put("web-1", "v2");
    remove("web-2");
    put("new");
    expect(read()).toEqual({ sent: 5, lost: 0 });
  });

  it("misses no change that is stored while it applies the snapshot", () => {
    const { put, remove, read } = fleet();
    const seen = read(() => {
      put("web-900", "v2");
      remove("web-901");
    });
    expect(seen).toEqual({ sent: 4, lost: 0 });
  });

  it("starts over if the stream is rolled back while it applies the snapshot", () => {
    const { bus, registrar, put, read } = fleet();
    registrar.crash();
    const copies = [bus.backup()];
    put("lost");
    expect(read(() => copies.length > 0 && bus.restore(copies.pop(), 0)).lost).toBe(1);
  });

  it.each([
    ["truncated", (f) => f.replacePart(f.part().payload.subarray(0, -1))],
    ["empty", (f) => f.replacePart(new Uint8Array())],
    ["garbled", (f) => f.replacePart(f.part().payload.map((byte, at) => byte ^ +(at === 999)))],
    ["missing a part", (f) => f.stream.purge(f.part().subject)],
    ["from another store", (f) => f.replacePart(fleet(1_001).part().payload)],
    ["hiding a value that was purged", (f) => f.stream.purge(f.subjectOf("web-1"))],
    [
      "hiding a removal whose marker was purged",
      (f) => {
        f.remove("web-1");
        f.put("web-2", "v2");
        f.stream.purge(f.subjectOf("web-1"));
      },
    ],
    [
      "older than a removal whose marker has expired",
      (f) => {
        f.remove("web-1");
        f.bus.skipCalendar(2 * SNAPSHOT_TTL_MS + 1);
        // With this marker, the number of records does not reveal the expired one.
        f.remove("never-stored");
      },
    ],
  ])("reads the whole stream if the snapshot is %s", (_, damage) => {
    const made = fleet();
    made.registrar.crash();
    damage(made);
    const { sent, lost } = made.read();
    expect(sent).toBeGreaterThan(1_000);
    expect(lost).toBe(0);
  });

  it("does not use the parts of a history that was rolled back", { tags: "core" }, () => {
    const { bus, registrar, put, read, part, replacePart } = fleet();
    const changeAll = (version: string) => {
      for (let index = 0; index < 200; index += 1) put(`web-${index}`, version);
      bus.run(RENEWAL_MS);
    };
    const backup = bus.backup();
    changeAll("lost");
    const lost = part();
    bus.restore(backup);
    bus.run(RENEWAL_MS);
    changeAll("kept");
    registrar.crash();
    replacePart(lost.payload);
    expect(read().sent).toBeGreaterThan(1_000);
  });
});

describe("the registrar", () => {
  it("writes no snapshot of a small fleet", () => {
    expect(fleet(999).part()).toBeUndefined();
  });

  it("renews the snapshot after a fifth of the fleet has changed, and not for a restart", () => {
    const { bus, registrar, put, written, part } = fleet();
    const first = part();
    registrar.crash();
    registrar.start();
    put("web-0", "v2");
    bus.run(2 * RENEWAL_MS);
    expect(part()).toBe(first);
    for (let index = 0; index < 200; index += 1) put(`web-${index}`, "v3");
    bus.run(2 * RENEWAL_MS);
    expect(written()).toBe(2);
  });

  it("renews it before it expires", () => {
    const { bus, read } = fleet();
    for (let round = 0; round < 3; round += 1) {
      bus.skipCalendar(0.6 * SNAPSHOT_TTL_MS);
      expect(read().sent).toBeLessThan(100);
      bus.run(RENEWAL_MS);
    }
  });

  it("replaces a damaged one when it starts", () => {
    const { bus, registrar, replacePart, read } = fleet();
    registrar.crash();
    replacePart(new Uint8Array());
    registrar.start();
    bus.run(2 * RENEWAL_MS);
    expect(read().sent).toBe(2);
  });

  it("lets no part of a snapshot precede the takeover that reveals a rollback", () => {
    const { bus, stream, put } = fleet();
    for (let index = 0; index < 200; index += 1) put(`web-${index}`, "v2");
    const backup = bus.backup();
    const end = stream.lastSequence;
    const subjects = [];
    bus.runUntil("the next start record", () => stream.lastSequence > end);
    bus.restore(backup);
    bus.onStored((name, record) => name === "REGISTRY" && subjects.push(record.subject));
    bus.run(2 * RENEWAL_MS);
    expect(subjects[0]).toMatch(/\.OWNER$/);
    expect(subjects.at(-1)).toBe(bus.names.snapshot(0));
  });
});
