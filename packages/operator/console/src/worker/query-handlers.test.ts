import { expect, it } from "vitest";
import type { Sources } from "./handlers/sources.ts";
import { createQueryHandlers } from "./query-handlers.ts";
import { createTestFleet } from "./testing/test-fleet.ts";

it("lists services again when an agent's state changes, if the filter tests states", () => {
  const { live, fleetView, degrade } = createTestFleet({ "db-1": "db" });
  // The stamp of `services` reads only the fleet.
  const { services } = createQueryHandlers({ live, fleetView } as Sources);
  const before = services.stamp({ filter: "state=DEGRADED" });
  degrade("db-1");
  expect(services.stamp({ filter: "state=DEGRADED" })).not.toBe(before);
});
