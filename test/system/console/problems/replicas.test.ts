import type { NatsServer } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_BROWSER } from "../../../support/browser/browser.ts";
import { allCurrent, leaderOf, NatsCluster } from "../../../support/chaos/nats-cluster.ts";
import { chained } from "../../../support/vitest/chained.ts";
import { Places, WAIT } from "./places.ts";

describe.skipIf(NO_BROWSER !== "")("the problems of a cluster without replicas", () => {
  chained();

  const started = new AsyncDisposableStack();
  let cluster: NatsCluster;
  let places: Places;

  beforeAll(async () => {
    cluster = started.adopt(await NatsCluster.start(), (each) => each.stop());
    const [nats] = cluster.nodes as [NatsServer];
    const settings = { "control-plane": { args: ["--replicas", "1"] } };
    places = started.use(await Places.start({ nats, url: cluster.url, settings }));
  });

  afterAll(() => started.disposeAsync());

  /** Without CONFIG or OWNERS, every `status` would wait for its requests to time out. */
  async function serverOfOtherStreams(): Promise<NatsServer> {
    const { bus } = places.plane;
    const spared = [
      await leaderOf(bus, bus.names.stream("CONFIG")),
      await leaderOf(bus, bus.names.stream("OWNERS")),
    ];
    for await (const { cluster: { leader = "" } = {} } of bus.jsm.streams.list())
      if (!spared.includes(leader)) return cluster.named(leader);
    throw new Error(`every stream is on ${spared.join(" or ")}`);
  }

  it("a stream whose only server is stopped", { timeout: 300_000 }, async () => {
    const server = await serverOfOtherStreams();
    await server.shutDown();
    // Without RENDERED, one `status` takes most of the deadline, so the first must not have an older report.
    const checked = async () => (await places.check()).stdout;
    await expect.poll(checked, WAIT).toContain("so the quorum is unknown");
    await places.expectProblem("quorum-unknown", "so the quorum is unknown");
    await server.restart();
    await places.expectHealthy("few-replicas");
  });

  it("streams that have one replica", async () => {
    await places.expectProblem("few-replicas", "one more failure would stop changes");
    await places.plane.must(["topology", "apply"]);
    await allCurrent(places.plane.bus);
    await places.expectHealthy();
  });
});
