import { connectBus } from "@ringwall/bus";
import { startNats } from "@ringwall/testkit";
import { describe, expect, it } from "vitest";
import { RenderPipeline } from "../../bench/pipeline/render-pipeline.ts";
import { watchVersions } from "../../bench/pipeline/version-watch.ts";

describe("a renderer that is killed during a rebuild", { timeout: 180_000 }, () => {
  it("creates no new versions: the next commit changes only the inputs", async () => {
    const nats = await startNats();
    const bus = await connectBus({ ...nats.access, name: "rebuild" });
    const plane = new RenderPipeline(bus, nats, { workloads: 2_000, classes: 20 });
    try {
      await plane.start();
      const versions = await watchVersions(bus);
      expect(await versions.reached(await plane.commit(80))).toBe(2_000);
      for (const afterMs of [300, 600, 900]) {
        await plane.killRenderer();
        plane.startRenderer();
        await new Promise((resolve) => setTimeout(resolve, afterMs));
      }
      await plane.killRenderer();
      plane.startRenderer();
      // This file affects no policy, so every partition's inputs advance but no version does.
      expect(await versions.reached(await plane.commitService("unused"))).toBe(0);
    } finally {
      await plane.stop();
      await bus.close();
      await nats.stop();
    }
  });
});
