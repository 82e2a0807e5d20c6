import { afterAll, beforeAll, describe, it } from "vitest";
import { NO_BROWSER } from "../../../support/browser/browser.ts";
import { ADMITTED } from "../../../support/plane/estate.ts";
import { Places } from "./places.ts";

describe.skipIf(NO_BROWSER !== "")("the problems of hosts", () => {
  let places: Places;

  beforeAll(async () => {
    places = await Places.start({ workloads: ["db-1"] });
    await places.plane.must(["workload", "admit", "db-1", ...ADMITTED, "role=db"]);
    await places.plane.synced(1);
  });

  afterAll(() => places?.[Symbol.asyncDispose]());

  it("an agent that writes its rules to a file", async () => {
    await places.expectProblem("file-backend", "db-1");
    await places.plane.must(["mode", "db-1", "enforced", "--expect-closed", "1"]);
    await places.expectProblem("not-enforcing", "db-1");
    await places.plane.must(["mode", "db-1", "visibility"]);
    await places.expectHealthy("file-backend");
  });
});
