import { connectBus } from "@ringwall/bus";
import { eventually, startNats } from "@ringwall/testkit";
import { describe, expect, it } from "vitest";
import { FaultyProxy } from "../../support/chaos/faulty-proxy.ts";
import { RenderPipeline } from "../../support/pipeline/render-pipeline.ts";
import { watchVersions } from "../../support/pipeline/version-watch.ts";

const DEADLINE_MS = 90_000;
/** A full batch of these has two parts. */
const WORKLOADS = 45_000;

describe("a renderer that is killed during a rebuild", { timeout: 480_000 }, () => {
  it("creates no new versions: the next commit changes only the inputs", async () => {
    await using stack = new AsyncDisposableStack();
    const nats = stack.adopt(await startNats(), (each) => each.stop());
    const bus = await connectBus({ ...nats.access, name: "rebuild" });
    stack.defer(() => bus.close());
    const plane = new RenderPipeline(bus, nats, { workloads: WORKLOADS, classes: 20 });
    stack.defer(() => plane.stop());
    const stream = bus.names.stream("RENDERED");
    const lastSequence = async () => (await bus.jsm.streams.info(stream)).state.last_seq;

    await plane.start();
    const versions = await watchVersions(bus);
    expect(await versions.reached(await plane.commit(80))).toBe(WORKLOADS);
    await plane.killRenderer();
    // With its log, the next renderer would store only what differs from VERSIONS.
    await bus.jsm.streams.purge(stream);

    // The proxy lets only the first part of the full batch through.
    const proxy = await FaultyProxy.start(Number(new URL(nats.url).port));
    stack.defer(() => proxy.close());
    proxy.limitWrites("rw.rendered.", 1);
    const before = await lastSequence();
    plane.startRenderer(proxy.url);
    await eventually("a dropped part", () => proxy.dropped > 0, Boolean, DEADLINE_MS);
    await plane.killRenderer();
    expect(await lastSequence()).toBe(before + 1);

    plane.startRenderer();
    // This file affects no policy, so the inputs advance but no version does.
    expect(await versions.reached(await plane.commitService("unused"))).toBe(0);
  });
});
