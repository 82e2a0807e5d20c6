import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_BROWSER } from "../../../support/browser/browser.ts";
import { allow, apply, Fleet, startAgent, VAULTS } from "./fleet.ts";
import { Places, WAIT } from "./places.ts";

const SHORT_LEASES = { RINGWALL_HEARTBEAT_MS: "1000", RINGWALL_STALE_AFTER_MS: "6000" };
const BEHIND = "enforced, offline and behind";

// A third lapse within a minute freezes all leases, so the test that wants a freeze comes last.
describe.skipIf(NO_BROWSER !== "")("the problems of hosts whose agent has stopped", () => {
  let places: Places;

  beforeAll(async () => {
    places = await Places.start({ settings: { "control-plane": { environment: SHORT_LEASES } } });
    await apply(places.plane, VAULTS, allow("vault", 22));
  });

  afterAll(() => places?.[Symbol.asyncDispose]());

  it("a host that is not enforced, until a commit enforces it", async () => {
    await using fleet = new Fleet(places.plane);
    const host = await fleet.join("web-1", "10.1.0.1");
    await host[Symbol.asyncDispose]();
    await places.expectProblem("offline", "web-1");
    await places.plane.must(["mode", "web-1", "enforced", "--expect-closed", "1"]);
    await places.expectProblem("behind", BEHIND, { inAlert: "web-1", inCheck: "web-1" });
    await startAgent(host, "10.1.0.1");
    await places.expectHealthy();
  });

  it("an enforced host, which then misses a commit", async () => {
    await using fleet = new Fleet(places.plane);
    const host = await fleet.join("vault-1", "10.1.0.2", "role=vault");
    await host[Symbol.asyncDispose]();
    await places.expectProblem("silent", "vault-1");
    await apply(places.plane, allow("vault", 2222));
    await places.expectProblem("behind", BEHIND, { inAlert: "vault-1", inCheck: "vault-1" });
    await fleet[Symbol.asyncDispose]();
    await places.expectHealthy();
  });

  it("a whole rack", async () => {
    const { plane } = places;
    await using fleet = new Fleet(plane);
    const rack = await Promise.all([1, 2, 3].map((n) => fleet.join(`rack-${n}`, `10.1.1.${n}`)));
    await Promise.all(rack.map((host) => host[Symbol.asyncDispose]()));
    await places.expectProblem("frozen-leases", "3 workloads", { inAlert: "expiry is frozen" });
    expect(await plane.must(["leases", "show"])).toMatch(/rack-1.*rack-2.*rack-3/s);
    await plane.must(["leases", "lift", "--reason", "the rack was retired"]);
    await expect.poll(() => plane.must(["status"]), WAIT).not.toMatch(/^leases /m);
    await fleet[Symbol.asyncDispose]();
    await places.expectHealthy();
  });
});
