import { afterAll, beforeAll, describe, it } from "vitest";
import { NO_BROWSER } from "../../../support/browser/browser.ts";
import { allow, apply, Fleet, startAgent } from "./fleet.ts";
import { Places } from "./places.ts";

const SHORT_LEASES = { RINGWALL_HEARTBEAT_MS: "1000", RINGWALL_STALE_AFTER_MS: "6000" };

describe.skipIf(NO_BROWSER !== "")("the problems of quarantines and documents", () => {
  let places: Places;

  beforeAll(async () => {
    places = await Places.start({ settings: { "control-plane": { environment: SHORT_LEASES } } });
  });

  afterAll(() => places?.[Symbol.asyncDispose]());

  it("a quarantine that its host lacks, and then has", async () => {
    const { plane, page } = places;
    await using fleet = new Fleet(plane);
    const host = await fleet.join("web-1", "10.1.0.1", "role=web");
    await host[Symbol.asyncDispose]();
    await places.expectProblem("offline", "web-1");
    await plane.ringwall(["quarantine", "web-1"]);
    await places.expectProblem("quarantine-not-in-force", "may not be isolated");

    await page.locator(".needs").getByRole("link", { name: "web-1" }).first().click();
    await page.locator(".unconfirmed", { hasText: "may not be in force" }).waitFor();
    await page.locator(".note", { hasText: "quarantined, but may not be isolated" }).waitFor();
    await page.goBack();

    await startAgent(host, "10.1.0.1");
    await places.expectProblem("quarantine", "web-1");
    await plane.must(["quarantine", "web-1", "--release"]);
    await places.expectHealthy();
  });

  it("a selector that matches no workload", async () => {
    await apply(places.plane, allow("typo", 22));
    await places.expectProblem("unmatched", "role=typo matches no workload", {
      except: { doctor: "it shows no notice" },
    });
  });
});
