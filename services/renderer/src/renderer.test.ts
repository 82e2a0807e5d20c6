import { createHash } from "node:crypto";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { quarantineEdits } from "@ringwall/policy";
import { commitId, names, partitionOf } from "@ringwall/streams";
import {
  ConfigCommitSchema,
  ConfigRecordSchema,
  Layer,
  Presence,
  type RenderBatch,
  RenderBatchSchema,
  WorkloadRecordSchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { createRenderer } from "./renderer.ts";
import { type Append, ScriptedBus } from "./testing/scripted-bus.ts";

const NAMES = names("rw");
const TEXT = "kind: Service\nname: pg\nentries: [{protocol: tcp}]\n";

function storeCommit(
  bus: ScriptedBus,
  parent: Uint8Array<ArrayBuffer> = new Uint8Array(),
  text = TEXT,
  path = "policy/service/pg/service.yaml",
) {
  const bytes = new TextEncoder().encode(text);
  const sha256 = new Uint8Array(createHash("sha256").update(bytes).digest());
  const hex = Buffer.from(sha256).toString("hex");
  bus.store("BLOBS", NAMES.blob(hex, 0), bytes, { "Rw-Count": "1" });
  const value = create(ConfigCommitSchema, {
    parent,
    puts: [{ layer: Layer.CORE, path, sha256 }],
    ...(parent.length === 0 ? { generation: 5n, environment: "prod" } : {}),
  });
  const id = commitId(value);
  value.id = id;
  const record = create(ConfigRecordSchema, { record: { case: "commit", value } });
  bus.store("CONFIG", NAMES.configCommit, toBinary(ConfigRecordSchema, record));
  return id;
}

function storeWorkload(bus: ScriptedBus, id: string, outbounds: string[] = []): void {
  const record = create(WorkloadRecordSchema, { id, presence: Presence.LIVE, outbounds });
  const subject = NAMES.registryWorkload(partitionOf(id), id);
  bus.store("REGISTRY", subject, toBinary(WorkloadRecordSchema, record));
}

function begin(prepare: (bus: ScriptedBus) => void = storeCommit): ScriptedBus {
  const bus = new ScriptedBus(
    createRenderer({ names: NAMES, instance: "one", environment: "prod", options: {} }),
  );
  prepare(bus);
  bus.deliver({ kind: "start" });
  bus.advance(1_000);
  return bus;
}

const isBatch = ({ stream }: Append) => stream === "RENDERED";
const batchesOf = (bus: ScriptedBus): RenderBatch[] =>
  bus.appends.filter(isBatch).map(({ payload }) => fromBinary(RenderBatchSchema, payload));
const workloadsOf = ({ set }: RenderBatch) => set.flatMap(({ workloads }) => workloads).sort();

describe("a renderer that takes over from another", () => {
  function takeOver(keeperDelayMs: number): ScriptedBus {
    const batches = begin().appends.filter(isBatch);
    return begin((bus) => {
      storeCommit(bus);
      storeWorkload(bus, "db");
      for (const { stream, subject, payload, headers } of batches)
        bus.store(stream, subject, payload, headers);
      bus.keeperDelayMs = keeperDelayMs;
    });
  }
  const served = (bus: ScriptedBus) => batchesOf(bus).length;
  const queries = (bus: ScriptedBus) =>
    bus.effects.filter((each) => each.kind === "request" && each.subject.endsWith(".held")).length;

  it("waits for a slow version-keeper, and repeats its query every 5 s at most", () => {
    const bus = takeOver(22_000);
    bus.advance(50_000);
    expect(served(bus)).toBe(1);
    expect(queries(bus)).toBeLessThanOrEqual(10);
  });

  it("finishes even if each answer takes minutes", () => {
    const bus = takeOver(200_000);
    bus.advance(900_000);
    expect(served(bus)).toBe(1);
  });

  it("repeats a query after 5 s if the version-keeper has lost it", () => {
    const bus = takeOver(2_000);
    bus.keeperDelayMs = Number.POSITIVE_INFINITY;
    bus.advance(2_000);
    expect([queries(bus), served(bus)]).toEqual([2, 0]);
    bus.keeperDelayMs = 0;
    bus.advance(5_000);
    expect(served(bus)).toBe(1);
  });
});

describe("while no registrar stores the flag of an enforced workload", () => {
  const INVENTORY = "kind: Inventory\nname: db\nworkload: db\nmode: enforced\n";

  function withEnforcedDb(): ScriptedBus {
    return begin((bus) => {
      storeCommit(bus, undefined, INVENTORY, "policy/inventory/db/inventory.yaml");
      storeWorkload(bus, "db");
      storeWorkload(bus, "web");
    });
  }

  it("only that workload waits", () => {
    const bus = withEnforcedDb();
    storeWorkload(bus, "api");
    bus.advance(5_000);
    expect(batchesOf(bus).map((batch) => [workloadsOf(batch), batch.waiting])).toEqual([
      [["web"], ["db"]],
      [["api"], []],
    ]);
  });

  it("its body follows in a batch whose inputs have the flag", () => {
    const bus = withEnforcedDb();
    const record = create(WorkloadRecordSchema, {
      id: "db",
      presence: Presence.LIVE,
      enforced: true,
    });
    const subject = NAMES.registryWorkload(partitionOf("db"), "db");
    const revision = bus.store("REGISTRY", subject, toBinary(WorkloadRecordSchema, record));
    bus.advance(200);
    const last = batchesOf(bus).at(-1);
    expect([workloadsOf(last), last.inputs.registryRevision]).toEqual([["db"], BigInt(revision)]);
  });
});

describe("a new quarantine", () => {
  function storeQuarantine(bus: ScriptedBus, parent: Uint8Array<ArrayBuffer>): void {
    const added = [{ workload: "db", addresses: [], allowedPrefixes: [], allowedWorkloads: [] }];
    const change = { added, released: [], isUnenforced: () => false };
    const { rulesets } = quarantineEdits({ rulesets: [], inventory: [] }, change);
    rulesets.reduce((last, { path, text }) => storeCommit(bus, last, text, path), parent);
  }

  it("is urgent in one batch only", () => {
    const bus = begin((each) => {
      storeQuarantine(each, storeCommit(each));
      storeWorkload(each, "db");
      storeWorkload(each, "web");
    });
    storeWorkload(bus, "api");
    bus.advance(1_000);
    expect(batchesOf(bus).map(({ urgent }) => urgent)).toEqual([["db"], []]);
  });

  it("replaces a batch whose content is being stored, and takes its changes along", () => {
    let head = new Uint8Array();
    const bus = begin((each) => {
      head = storeCommit(each);
      storeWorkload(each, "db");
      storeWorkload(each, "web");
    });
    // The content is stored again once it is a minute old.
    bus.advance(61_000);
    // After this render, the next two records share one.
    storeWorkload(bus, "db");
    bus.advance(0);
    const before = batchesOf(bus).length;
    bus.withhold = ({ stream }) => stream === "CONTENT";
    const web = NAMES.registryWorkload(partitionOf("web"), "web");
    bus.store("REGISTRY", web, new Uint8Array(), { "KV-Operation": "DEL" });
    storeWorkload(bus, "api");
    bus.advance(200);
    storeQuarantine(bus, head);
    bus.advance(200);
    bus.withhold = () => false;
    bus.release();
    const later = batchesOf(bus).slice(before);
    expect(later.map((batch) => [batch.urgent, workloadsOf(batch), batch.removed])).toEqual([
      [["db"], ["api", "db"], ["web"]],
    ]);
  });

  it("has its workload's flag requested without those of others", () => {
    const ids = Array.from({ length: 500 }, (_, at) => `web-${at}`);
    const units = [...ids.filter((id) => partitionOf(id) === partitionOf("db")).slice(0, 2), "db"];
    const bus = begin((each) => {
      let head = storeCommit(each);
      for (const id of units) {
        const text = `kind: Inventory\nname: ${id}\nworkload: ${id}\nmode: enforced\n`;
        head = storeCommit(each, head, text, `policy/inventory/${id}/inventory.yaml`);
        storeWorkload(each, id);
      }
      storeQuarantine(each, head);
    });
    const { payload } = bus.effects.find(
      (each) => each.kind === "request" && !each.subject.endsWith(".held"),
    );
    expect(units).toHaveLength(3);
    expect(units.filter((id) => Buffer.from(payload).includes(id))).toEqual(["db"]);
  });
});

describe("Renderer", () => {
  it("renders nothing after a skipped registry record until its reader has caught up", () => {
    const bus = begin();
    const before = batchesOf(bus).length;
    // The reader does not receive this subject, like a replica that lacks these records.
    const storeUnread = () => bus.store("REGISTRY", "unread", new Uint8Array());
    storeUnread();
    storeWorkload(bus, "db");
    storeUnread();
    bus.advance(20_000);
    expect(batchesOf(bus)).toHaveLength(before);
    storeWorkload(bus, "db", ["shop/api"]);
    bus.advance(1_000);
    expect(batchesOf(bus).slice(before).map(workloadsOf)).toEqual([["db"]]);
  });

  it("renders an isolated change at once, and debounces bursts for 10 to 100 ms", () => {
    const bus = begin();
    const before = batchesOf(bus).length;
    storeWorkload(bus, "db");
    bus.advance(0);
    expect(batchesOf(bus)).toHaveLength(before + 1);
    for (let change = 1; change <= 12; change += 1) {
      storeWorkload(bus, "db", Array(change).fill("shop/api"));
      storeWorkload(bus, "db", [`shop/s${change}`]);
      bus.advance(9);
    }
    expect(batchesOf(bus)).toHaveLength(before + 2);
  });

  it("stores content before the batch that references it", () => {
    const bus = begin((each) => {
      storeCommit(each);
      storeWorkload(each, "db");
    });
    const [batch] = batchesOf(bus);
    const digest = Buffer.from(batch?.set[0]?.digest ?? []).toString("hex");
    const put = bus.appends.findIndex(({ subject }) => subject === NAMES.content(digest, 0));
    const named = bus.appends.findIndex(({ subject }) => subject === NAMES.rendered);
    expect(put).toBeGreaterThanOrEqual(0);
    expect(put).toBeLessThan(named);
  });

  it("stores content again when it references it more than a minute later", () => {
    const bus = begin((each) => {
      storeCommit(each);
      storeWorkload(each, "db");
    });
    const puts = () => bus.appends.filter(({ stream }) => stream === "CONTENT").length;
    expect(puts()).toBe(1);
    storeWorkload(bus, "db2");
    bus.advance(200);
    expect(puts()).toBe(1);
    bus.advance(60_000);
    storeWorkload(bus, "db3");
    bus.advance(200);
    expect(puts()).toBe(2);
  });

  it("sends a full batch within a minute after another instance has appended", () => {
    const bus = begin((each) => {
      storeCommit(each);
      storeWorkload(each, "db");
    });
    const own = bus.appends.findLast(({ subject }) => subject === NAMES.rendered);
    const before = batchesOf(bus).length;
    bus.advance(60_000);
    expect(batchesOf(bus)).toHaveLength(before);
    bus.store("RENDERED", NAMES.rendered, own?.payload ?? new Uint8Array());
    bus.advance(60_000);
    const [answer, ...more] = batchesOf(bus).slice(before);
    expect(answer?.full).toBe(true);
    expect(more).toEqual([]);
  });

  it("emits no new batch after a temporary store outage", () => {
    const bus = begin();
    const before = bus.appends.filter(isBatch).length;
    bus.isStoreDown = true;
    bus.advance(120_000);
    bus.isStoreDown = false;
    bus.advance(120_000);
    expect(bus.appends.filter(isBatch)).toHaveLength(before);
  });

  it("emits nothing when it stops during a rebuild", () => {
    const bus = new ScriptedBus(
      createRenderer({ names: NAMES, instance: "one", environment: "prod", options: {} }),
    );
    storeCommit(bus);
    storeWorkload(bus, "db");
    bus.runSlices = false;
    bus.deliver({ kind: "start" });
    bus.advance(10_000);
    bus.deliver({ kind: "stop" });
    bus.resumeSlices();
    bus.advance(10_000);
    expect(bus.appends.filter(isBatch)).toEqual([]);
  });

  it("keeps one append in flight and coalesces changes that arrive meanwhile", () => {
    const bus = begin();
    bus.withhold = ({ subject }) => subject === NAMES.rendered;
    const before = batchesOf(bus).length;
    storeWorkload(bus, "db");
    bus.advance(200);
    const others = someIds(3);
    for (const id of others) {
      storeWorkload(bus, id);
      bus.advance(200);
    }
    expect(bus.withheld).toHaveLength(1);
    bus.withhold = () => false;
    bus.release();
    bus.advance(200);
    const batches = batchesOf(bus).slice(before);
    expect(batches.map(workloadsOf)).toEqual([["db"], others]);
  });

  it("splits a batch at 512 KiB and numbers its parts", () => {
    const bus = begin((each) => {
      storeCommit(each);
      for (const id of someIds(9_000, 60)) storeWorkload(each, id);
    });
    const batches = batchesOf(bus);
    expect(batches.map(({ index, count, full }) => [index, count, full])).toEqual([
      [0, 2, true],
      [1, 2, true],
    ]);
    expect(batches.flatMap(workloadsOf)).toHaveLength(9_000);
    const sizes = bus.appends.filter(isBatch).map(({ payload }) => payload.length);
    expect(Math.max(...sizes)).toBeLessThanOrEqual(512 * 1024);
  });

  it("emits the head commit's generation and sequence", () => {
    const bus = begin((each) => {
      const parent = storeCommit(each);
      storeCommit(each, parent, `${TEXT}# again\n`);
    });
    const batches = bus.appends.filter(isBatch).map(({ payload }) => payload);
    expect(batches).toHaveLength(1);
    for (const payload of batches) {
      const { inputs, full, set } = fromBinary(RenderBatchSchema, payload);
      expect([inputs?.generation, inputs?.configSequence]).toEqual([5n, 2n]);
      expect([full, set]).toEqual([true, []]);
    }
  });

  it("ignores a commit whose parent is not the head", () => {
    const bus = begin((each) => {
      storeCommit(each);
      storeCommit(each, new Uint8Array(32).fill(1), `${TEXT}# other\n`);
    });
    const batches = bus.appends.filter(isBatch).map(({ payload }) => payload);
    expect(batches).toHaveLength(1);
    for (const payload of batches) {
      expect(fromBinary(RenderBatchSchema, payload).inputs?.configSequence).toBe(1n);
    }
  });

  it("becomes unready when a stream is lost, then recovers with full batches", () => {
    const bus = begin((each) => {
      storeCommit(each);
      storeWorkload(each, "db");
    });
    const before = batchesOf(bus).length;
    bus.lose("REGISTRY");
    expect(bus.effects.findLast(({ kind }) => kind === "ready")).toMatchObject({ ready: false });
    bus.advance(3_000);
    const after = batchesOf(bus).slice(before);
    expect(after.map(({ full }) => full)).toEqual([true]);
    expect(after.flatMap(workloadsOf)).toEqual(["db"]);
  });

  it("counts a malformed request for content as unreadable", () => {
    const bus = begin();
    const payload = new Uint8Array([0xff]);
    bus.send(NAMES.internal("content.want"), payload, "r1");
    expect(bus.effects.filter(({ kind }) => kind === "reply")).toHaveLength(1);
    const unreadable = bus.effects.filter(
      (effect) => effect.kind === "count" && effect.name === "ringwall_unreadable_requests_total",
    );
    expect(unreadable).toHaveLength(1);
  });
});

/** Returns sorted ids that are at least `chars` long. */
function someIds(count: number, chars = 0): string[] {
  return Array.from({ length: count }, (_, at) => `w${at}`.padEnd(chars, "x")).sort();
}
