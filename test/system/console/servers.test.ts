import { join } from "node:path";
import { it, onTestFinished } from "vitest";
import { launchBrowser, NO_BROWSER } from "../../support/browser/browser.ts";
import { ConsoleProcess } from "../../support/browser/console-process.ts";
import { LoopbackCluster } from "../e2e/loopback-cluster.ts";

const WAIT = { timeout: 100_000 };

it.skipIf(NO_BROWSER !== "")(
  "the console names a dead server until it is back",
  { timeout: 400_000 },
  async () => {
    await using cluster = new LoopbackCluster();
    const { A, B, C } = cluster.hosts;
    await cluster.install();
    for (const host of [A, B, C]) cluster.startNats(host);
    cluster.startServices(A);
    await cluster.retry("ringwall token create --id web-1");
    const served = await ConsoleProcess.start(["--context", join(cluster.directory, "keys/admin")]);
    onTestFinished(() => served.stop());
    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    await page.goto(served.url);
    const banner = page.locator(".bar", { hasText: "The servers need attention" });

    await cluster.kill(C);
    await banner
      .filter({ hasText: `${C} is down or unreachable` })
      .filter({ hasText: "one more failure would stop changes" })
      .waitFor(WAIT);

    cluster.startNats(C);
    await banner.waitFor({ ...WAIT, state: "detached" });
  },
);
