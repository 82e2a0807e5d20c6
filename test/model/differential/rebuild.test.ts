import { connectBus } from "@ringwall/bus";
import { PARTITIONS } from "@ringwall/streams";
import { eventually, startNats } from "@ringwall/testkit";
import { describe, expect, it } from "vitest";
import { FaultyProxy } from "../../support/chaos/faulty-proxy.ts";
import { RenderPipeline } from "../../support/pipeline/render-pipeline.ts";
import { watchVersions } from "../../support/pipeline/version-watch.ts";

const DEADLINE_MS = 90_000;

describe("a renderer that is killed during a rebuild", { timeout: 480_000 }, () => {
  it("creates no new versions: the next commit changes only the inputs", async () => {
    await using stack = new AsyncDisposableStack();
    const nats = stack.adopt(await startNats(), (each) => each.stop());
    const bus = await connectBus({ ...nats.access, name: "rebuild" });
    stack.defer(() => bus.close());
    const plane = new RenderPipeline(bus, nats, { workloads: 2_000, classes: 20 });
    stack.defer(() => plane.stop());
    const stream = bus.names.stream("RENDERED");
    const lastSequence = async () => (await bus.jsm.streams.info(stream)).state.last_seq;

    async function countPartitionsAfter(sequence: number): Promise<number> {
      const latest = Array.from({ length: PARTITIONS }, (_, partition) =>
        bus.jsm.streams.getMessage(stream, { last_by_subj: bus.names.rendered(partition) }),
      );
      return (await Promise.all(latest)).filter((batch) => (batch?.seq ?? 0) > sequence).length;
    }

    await plane.start();
    const versions = await watchVersions(bus);
    expect(await versions.reached(await plane.commit(80))).toBe(2_000);
    await plane.killRenderer();

    // A rebuild writes one full batch to each partition. The proxy lets only some of them through.
    for (const rebuilt of [1, PARTITIONS / 2, PARTITIONS - 1]) {
      const proxy = await FaultyProxy.start(Number(new URL(nats.url).port));
      stack.defer(() => proxy.close());
      proxy.limitSubjects("rw.rendered.", rebuilt);
      const before = await lastSequence();
      plane.startRenderer(proxy.url);
      await eventually("a dropped batch", () => proxy.dropped > 0, Boolean, DEADLINE_MS);
      await eventually(
        `${rebuilt} rebuilt partitions`,
        () => countPartitionsAfter(before),
        (count) => count >= rebuilt,
        DEADLINE_MS,
      );
      await plane.killRenderer();
      expect(await countPartitionsAfter(before)).toBe(rebuilt);
    }

    plane.startRenderer();
    // This file affects no policy, so every partition's inputs advance but no version does.
    expect(await versions.reached(await plane.commitService("unused"))).toBe(0);
  });
});
