import assert from "node:assert/strict";
import { freePort } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, it } from "vitest";
import { launchBrowser, NO_BROWSER } from "../../../support/browser/browser.ts";
import { kernelObstacle } from "../../../support/kernel/obstacle.ts";
import type { RunningDev, User } from "./user.ts";

const PAGE_DEADLINE_MS = 120_000;

/** An installed `ringwall` command. */
export interface Installed {
  readonly user: User;
  /** What the user types to run it. */
  readonly typed: string;
  /** The executable file. */
  readonly file: string;
}

/** Defines the tests of a new user's first minutes: `dev`, its hints, the console and `demo --kernel`. */
export function defineFirstRunTests({ user, typed, file }: Installed): void {
  it("dev --exit-when-synced converges", async () => {
    const printed = user.run(`${typed} dev --exit-when-synced --port ${await freePort()}`);
    assert.match(printed, /every workload is SYNCED \(18\)/);
  });

  it("demo --kernel filters real packets as declared", ({ skip }) => {
    const obstacle = kernelObstacle();
    skip(obstacle !== undefined, obstacle);
    const lines = user.run(`${typed} --json demo --kernel --once`).trim().split("\n");
    const matrix = lines
      .map((line) => JSON.parse(line))
      .findLast(({ event }) => event === "matrix");
    assert.deepEqual(matrix.mismatches, []);
    assert.ok(matrix.passed > 0 && matrix.passed < matrix.tried, "some pass and some are dropped");
  });

  describe("while dev runs", () => {
    let dev: RunningDev;
    beforeAll(async () => {
      dev = await user.startDev(file);
    });
    afterAll(() => dev?.[Symbol.asyncDispose]());

    it("the commands that dev suggests work as printed", () => {
      assert.equal(dev.hints.length, 3);
      for (const hint of dev.hints) {
        assert.ok(hint.startsWith(`${typed} `), hint);
        user.run(hint);
      }
    });

    it("the console opens", async ({ skip }) => {
      skip(NO_BROWSER !== "", NO_BROWSER);
      await openConsole(dev.page);
    });
  });
}

async function openConsole(url: string): Promise<void> {
  await using browser = await launchBrowser();
  const page = await browser.newPage();
  const errors: string[] = [];
  page.on("pageerror", (error) => errors.push(String(error)));
  page.setDefaultTimeout(PAGE_DEADLINE_MS);
  await page.goto(url);
  // This sentence needs the page, its worker and the socket to the control plane.
  await page.locator(".sentence", { hasText: "18" }).first().waitFor();
  assert.deepEqual(errors, []);
}
