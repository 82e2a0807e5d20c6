import assert from "node:assert/strict";
import { freePort } from "@ringwall/testkit";
import { launchBrowser, NO_BROWSER } from "../../support/browser/browser.ts";
import { check, skip } from "./checks.ts";
import type { User } from "./user.ts";

const PAGE_DEADLINE_MS = 120_000;

/** An installed `ringwall` command. */
export interface Installed {
  /** Names the installation in the titles of checks. */
  readonly title: string;
  readonly user: User;
  /** What the user types to run it. */
  readonly typed: string;
  /** The executable file. */
  readonly file: string;
}

/** Checks a new user's first minutes: `dev` converges, its hints work and the console opens. */
export async function checkFirstRun({ title, user, typed, file }: Installed): Promise<void> {
  await check(`${title}: dev --exit-when-synced`, async () => {
    const printed = user.run(`${typed} dev --exit-when-synced --port ${await freePort()}`);
    assert.match(printed, /every workload is SYNCED \(18\)/);
  });
  await using dev = await user.startDev(file);
  await check(`${title}: the commands that dev suggests work as printed`, () => {
    assert.equal(dev.hints.length, 3);
    for (const hint of dev.hints) {
      assert.ok(hint.startsWith(`${typed} `), hint);
      user.run(hint);
    }
  });
  const name = `${title}: the console opens`;
  if (NO_BROWSER !== "") skip(name, NO_BROWSER);
  else await check(name, () => openConsole(dev.page));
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
