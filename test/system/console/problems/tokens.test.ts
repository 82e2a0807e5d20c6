import { expect, it } from "vitest";
import { NO_BROWSER } from "../../../support/browser/browser.ts";
import { Places, WAIT } from "./places.ts";

it.skipIf(NO_BROWSER !== "")("a shared token expires soon", { timeout: 400_000 }, async () => {
  await using places = await Places.start();
  const create = (expires: string) =>
    places.plane.must(`token create --ids web-* --uses 9 --expires ${expires}`.split(" "));
  await create("2m");
  const status = () => places.plane.must(["status"]);
  expect(await status()).not.toContain("join token for");
  await expect.poll(status, { timeout: 120_000, interval: 1000 }).toContain("join token for");
  await places.expectProblem("token-expiring", "the join token for web-* expires");
  await create("30d");
  await expect.poll(status, WAIT).not.toContain("join token for");
});
