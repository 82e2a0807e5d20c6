import { eventually } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { Ring } from "../../support/ring.ts";

/** The gateway sends a beacon every second. Unlike a timer of the test, it slows down with the services. */
const BEACONS_PER_MINUTE = 60;
/** The readers' change to quiet consumers, and the first search for old versions, end before this. */
const SETTLING_BEACONS = 15;

it("an idle minute creates no consumer, and has few heartbeats and requests", async () => {
  await using plane = await ControlPlane.start();
  const ring = new Ring(60, 3);
  await plane.operator.commit(ring.tree(), "the tree");
  await plane.operator.reportAll(ring.hosts());
  await plane.operator.reportAll(ring.workloads());
  await plane.ready();

  const { nc, names } = plane.bus;
  const beacons = nc.subscribe(names.gatewaySession, { callback: () => undefined });
  const creations = nc.subscribe("$JS.API.CONSUMER.CREATE.>", { callback: () => undefined });
  const awaitBeacons = (count: number) => {
    const wanted = beacons.getReceived() + count;
    return eventually("the beacons", () => beacons.getReceived() >= wanted, Boolean, 140_000);
  };
  let heartbeats = 0;
  nc.subscribe("_INBOX.>", {
    callback: (_, { headers }) => {
      if (headers?.code === 100) heartbeats += 1;
    },
  });
  const listen = (subject: string) => nc.subscribe(subject, { callback: () => undefined });
  const polls = [
    listen(`$JS.API.STREAM.MSG.GET.${names.stream("OWNERS")}`),
    listen("$JS.API.STREAM.LIST"),
    listen(names.internal("instance.*.CLOCK")),
  ];
  const countMinute = async () => {
    await awaitBeacons(SETTLING_BEACONS);
    const before = { created: creations.getReceived(), heartbeats, atMs: performance.now() };
    const pollsBefore = polls.map((each) => each.getReceived());
    await awaitBeacons(BEACONS_PER_MINUTE);
    const minutes = Math.max(1, (performance.now() - before.atMs) / 60_000);
    const [ownerReads, streamLists, clockQuestions] = polls.map(
      (each, index) => (each.getReceived() - pollsBefore[index]) / minutes,
    );
    return {
      ownerReads,
      streamLists,
      clockQuestions,
      created: creations.getReceived() - before.created,
      heartbeats: (heartbeats - before.heartbeats) / minutes,
    };
  };

  // On an overloaded machine, a stalled server can make a reader replace its consumer.
  let minute = await countMinute();
  for (let tries = 1; tries < 3 && minute.created > 0; tries += 1) minute = await countMinute();
  expect(minute.created).toBe(0);
  expect(minute.heartbeats).toBeGreaterThan(0);
  expect(minute.heartbeats).toBeLessThanOrEqual(200);
  // The version-keeper checks the ballast, and each service lists the streams, twice a minute.
  expect(minute.ownerReads).toBeLessThanOrEqual(10);
  expect(minute.streamLists).toBeGreaterThan(0);
  expect(minute.streamLists).toBeLessThanOrEqual(20);
  expect(minute.clockQuestions).toBeLessThanOrEqual(10);
}, 600_000);
