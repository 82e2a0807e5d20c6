import { create, toBinary } from "@bufbuild/protobuf";
import { NAMESPACE_LABEL, podWorkloadId } from "@ringwall/kubernetes";
import { PARTITIONS, partitionOf } from "@ringwall/streams";
import {
  CommitPlaceSchema,
  PartitionOwnerSchema,
  RemovedKind,
  ReportWorkloadRequestSchema,
  WorkloadRecordSchema,
  WorkloadSource,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { MemoryStream } from "../testing/memory-stream.ts";
import { instance, NAMES, type WriterInstance } from "../testing/writer-instance.ts";
import { RemovedFlags } from "./removed-flags.ts";

const { KUBERNETES, OPERATOR } = WorkloadSource;
const at = create(CommitPlaceSchema, { generation: 1n, configSequence: 900n });

/** Returns the first `count` ids of a series that belong to the writer's partition. */
function idsOf(count: number, idOf: (index: number) => string): string[] {
  const ids: string[] = [];
  for (let index = 0; ids.length < count; index += 1) {
    if (partitionOf(idOf(index)) === 7) ids.push(idOf(index));
  }
  return ids;
}

function suffix(index: number): string {
  return [...String(index).padStart(5, "0")].map((digit) => "bcdfghjklm"[Number(digit)]).join("");
}

const replica = (index: number) => `shop_checkout-frontend-7d9c8b6f54-${suffix(index)}`;
const HOSTS = ["web-", "shop_db-", "ip-10__ec2__"].flatMap((stem) => idsOf(1, (n) => stem + n));

function register(writer: WriterInstance, id: string, source: WorkloadSource): void {
  const labels = source === KUBERNETES ? { [NAMESPACE_LABEL]: "shop" } : {};
  const request = create(ReportWorkloadRequestSchema, { id, source, labels });
  writer.submit(id, { kind: "report", request });
  writer.settle();
}

/** Registers, enforces and removes each workload. Returns the most bytes that one removal wrote. */
function churn(writer: WriterInstance, ids: readonly string[], source: WorkloadSource): number {
  const written = ids.map((id) => {
    register(writer, id, source);
    writer.submit(id, { kind: "enforced", enforced: true, at });
    writer.settle();
    writer.submit(id, { kind: "deregister" });
    let bytes = 0;
    for (let append = writer.inFlight(); append !== undefined; append = writer.inFlight()) {
      bytes += append.subject.length + append.payload.length;
      writer.perform();
      writer.fold();
    }
    expect(writer.registry.get(id)).toBeUndefined();
    writer.stream.expire(NAMES.registryWorkload(7, id));
    return bytes;
  });
  return Math.max(...written);
}

function takeOver(stream = new MemoryStream()): WriterInstance {
  const writer = instance(stream, `registrar-${stream.sequence}`);
  writer.settle();
  return writer;
}

function expectEnforcedOnReturn(stream: MemoryStream, ids: readonly string[]): void {
  const writer = takeOver(stream);
  for (const id of ids) {
    register(writer, id, OPERATOR);
    expect(writer.registry.get(id)?.record, id).toMatchObject({ enforced: true, enforcedAt: at });
  }
}

/** Stores an OWNER key without kinds, as releases up to 0.8.0 did. */
function storeOldKey(writer: WriterInstance, entries: readonly string[]): void {
  const owner = writer.owner();
  owner.enforcedRemoved.push(...entries);
  for (const id of entries) if (!id.startsWith("END-")) owner.enforcedRemovedAt[id] = at;
  const [subject, payload] = [NAMES.registryOwner(7), toBinary(PartitionOwnerSchema, owner)];
  writer.stream.append({ kind: "append", tag: "", stream: "REGISTRY", subject, payload });
}

describe("the enforced marks of removed workloads", () => {
  it.each([
    { pods: "a Deployment", idOf: replica, takeovers: 130 },
    { pods: "a StatefulSet", idOf: (n: number) => `shop_checkout-database-${n}`, takeovers: 10 },
  ])("cost under 5 KB per deletion after 40,000 pods of $pods", ({ idOf, takeovers }) => {
    let writer = takeOver();
    churn(writer, HOSTS, OPERATOR);
    for (let count = 1; count < takeovers; count += 1) writer = takeOver(writer.stream);
    expect(churn(writer, idsOf(40_000 / PARTITIONS, idOf), KUBERNETES)).toBeLessThan(5_000);
    expectEnforcedOnReturn(writer.stream, HOSTS);
  });

  it("prefer a StatefulSet's pods, and always include the newest pod", () => {
    const numbered = idsOf(20, (n) => `shop_queue-${n}`);
    const bare = idsOf(1, (n) => `shop_debug${n}`);
    const first = takeOver();
    churn(first, numbered, KUBERNETES);
    churn(takeOver(first.stream), [...idsOf(40, replica), ...bare], KUBERNETES);
    expectEnforcedOnReturn(first.stream, [...numbered.slice(-15), ...bare]);
  });

  it.each<[string, (index: number) => string]>([
    ["a Deployment in a deleted namespace", (n) => `preview_web-7d9c8b6f54-${suffix(n)}`],
    ["a CronJob", (n) => `batch_report-29034510-${suffix(n)}`],
    ["a DaemonSet", (n) => `shop_logs-${suffix(n)}`],
    ["a workflow", (n) => `shop_etl-step-${1_000_000 + n}`],
    ["long names", (n) => podWorkloadId("other", `${"long".repeat(16)}-${n}`)],
  ])("shrink in a key that an earlier release filled with pods of %s", (_, idOf) => {
    const hosts = [...HOSTS, ...idsOf(20, (n) => `rack_server-${24_000 + n}`)];
    const old = takeOver();
    for (const id of idsOf(1, replica)) register(old, id, KUBERNETES);
    const pods = Array.from({ length: 512 - hosts.length }, (_, index) => idOf(index));
    storeOldKey(old, [...hosts, ...pods]);
    const { enforcedRemovedAt } = takeOver(old.stream).owner();
    expect(Object.keys(enforcedRemovedAt).sort()).toEqual([...hosts, ...pods.slice(-16)].sort());
    expectEnforcedOnReturn(old.stream, hosts);
  });

  it("keep a host that is named like a pod", () => {
    const ids = idsOf(60, replica);
    const writer = takeOver();
    churn(writer, ids.slice(0, 1), OPERATOR);
    churn(takeOver(writer.stream), ids.slice(1), KUBERNETES);
    expectEnforcedOnReturn(writer.stream, ids.slice(0, 1));
  });

  it("get the kinds of the sections in a key of 0.8.0", () => {
    const [pod = "", host = ""] = idsOf(2, replica);
    const [numbered = ""] = idsOf(1, (n) => `shop_queue-${n}`);
    const old = takeOver();
    storeOldKey(old, [pod, "END-PODS", numbered, "END-NUMBERED-PODS", host, "END-HOSTS", ...HOSTS]);
    const { HOST, NUMBERED_POD, POD } = RemovedKind;
    expect(takeOver(old.stream).owner()).toMatchObject({
      enforcedRemoved: [pod, numbered, host, ...HOSTS],
      enforcedRemovedKinds: [POD, NUMBERED_POD, HOST, ...HOSTS.map(() => HOST)],
    });
    expectEnforcedOnReturn(old.stream, [pod, numbered, host, ...HOSTS]);
  });

  it("keep another instance's newer pods when a partition returns to its former owner", () => {
    const ids = idsOf(32, (n) => `shop_queue-${n}`);
    const first = takeOver();
    churn(first, ids.slice(0, 16), KUBERNETES);
    first.writer.release();
    churn(takeOver(first.stream), ids.slice(16), KUBERNETES);
    first.fold();
    first.writer.acquire();
    first.settle();
    expectEnforcedOnReturn(first.stream, ids.slice(16));
  });

  it("count VMs as hosts, of which the newest 512 stay", () => {
    const marks = new RemovedFlags(() => true);
    const ids = Array.from({ length: 600 }, (_, index) => `vm-${index}`);
    for (const id of ids) marks.add(create(WorkloadRecordSchema, { id, host: "hypervisor" }));
    marks.trim();
    expect(marks.encode().enforcedRemoved).toEqual(ids.slice(-512));
  });
});
