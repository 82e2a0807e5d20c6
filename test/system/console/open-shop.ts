import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runCli } from "@ringwall/cli/testing";
import { eventually, freePort } from "@ringwall/testkit";
import type { Browser, Page } from "playwright-core";
import { launchBrowser } from "../../support/browser/browser.ts";
import { ConsoleProcess } from "../../support/browser/console-process.ts";
import type { CommandOutcome } from "../../support/cli/command.ts";
import { DevProcess } from "../../support/cli/dev-process.ts";

/** Options of `openShop`. */
interface ShopOptions {
  /** If true, each service runs in its own process. Default: false. */
  readonly isSeparate?: boolean;
  /** Port of the console; default: a free one. */
  readonly port?: number;
  /** If true, the agents report the example's sample traffic. Default: false. */
  readonly hasSampleTraffic?: boolean;
}

/** The shop under `ringwall dev`, with a console and a page that shows it. */
export interface OpenShop extends AsyncDisposable {
  readonly directory: string;
  readonly dev: DevProcess;
  readonly browser: Browser;
  readonly page: Page;
  /** Errors that the page has thrown or logged. */
  readonly complaints: readonly string[];
  /** The console process. A test may replace it. */
  server: ConsoleProcess;
}

/** Runs its CLI commands in this process, because the tests compare many answers with the page. */
class ShopProcess extends DevProcess {
  override run(...args: readonly string[]): Promise<CommandOutcome> {
    return runCli([...this.reach, ...args]);
  }
}

/** Waits until the flow data of the last week has no gaps. */
export function sampleTrafficStored(dev: DevProcess): Promise<unknown> {
  const args = ["flows", "--since", "7d", "--group-by", "role", "--json"];
  const gaps = async (): Promise<unknown> =>
    JSON.parse((await dev.run(...args)).stdout).withoutEvidence;
  return eventually("the sample traffic is stored", gaps, (count) => count === 0, 120_000);
}

/** Starts everything and waits until the page shows the fleet's status. */
export async function openShop({
  isSeparate,
  port,
  hasSampleTraffic,
}: ShopOptions = {}): Promise<OpenShop> {
  await using started = new AsyncDisposableStack();
  const directory = await mkdtemp(join(tmpdir(), "ringwall-console-"));
  started.defer(() => rm(directory, { recursive: true, force: true }));
  const dev = new ShopProcess(
    join(directory, "state"),
    await freePort(),
    isSeparate,
    hasSampleTraffic,
  );
  started.defer(async () => void (await dev.stop()));
  await dev.synced();
  if (hasSampleTraffic) await sampleTrafficStored(dev);
  const server = await ConsoleProcess.start(dev.reach, port);
  started.defer(() => shop.server.stop());
  const browser = await launchBrowser();
  started.defer(() => browser.close());
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 } });
  const page = await context.newPage();
  const complaints: string[] = [];
  page.on("pageerror", (error) => complaints.push(String(error)));
  page.on("console", (message) => {
    if (message.type() === "error") complaints.push(`${message.location().url}: ${message.text()}`);
  });
  const shop: OpenShop = {
    directory,
    dev,
    server,
    browser,
    page,
    complaints,
    [Symbol.asyncDispose]: () => all.disposeAsync(),
  };
  // The token URL redirects to the page.
  await page.goto(server.url);
  await page.locator(".sentence").waitFor();
  const all = started.move();
  return shop;
}
