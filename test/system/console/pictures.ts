/**
 * The last step of `npm run generate pictures`: takes the screenshots for docs/operations/console.md from a development
 * control plane that runs the shop example.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "@ringwall/testkit";
import { launchBrowser } from "../../support/browser/browser.ts";
import { ConsoleProcess } from "../../support/browser/console-process.ts";
import { DevProcess } from "../../support/cli/dev-process.ts";
import { ROOT } from "../../support/plane/paths.ts";
import { sampleTrafficStored } from "./open-shop.ts";
import { openScreen } from "./screens.ts";

const PICTURES = [
  { file: "console-now.png", screen: "now", height: 1060 },
  { file: "console-matrix.png", screen: "cell", height: 860 },
  { file: "console-map.png", screen: "map", height: 1200 },
  { file: "console-service.png", screen: "service", height: 860 },
] as const;
const WIDTH = 1360;

const directory = await mkdtemp(join(tmpdir(), "ringwall-pictures-"));
const dev = new DevProcess(join(directory, ".ringwall", "dev"), await freePort(), undefined, true);
try {
  await dev.synced();
  await sampleTrafficStored(dev);
  // In the control plane's directory the console needs no options, so no local path appears in the
  // screenshots.
  const server = await ConsoleProcess.start([], 0, directory);
  const browser = await launchBrowser();
  const page = await browser.newPage({ colorScheme: "light" });
  await page.goto(server.url);
  // The token URL redirects to the page.
  await page.locator(".sentence").waitFor();
  for (const { file, screen, height } of PICTURES) {
    await page.setViewportSize({ width: WIDTH, height });
    await openScreen(page, screen);
    await page.locator("h1:has-text('Loading'), .loading").first().waitFor({ state: "detached" });
    await page.screenshot({ path: join(ROOT, "docs", "images", file) });
  }
  await browser.close();
  await server.stop();
} finally {
  await dev.stop();
  await rm(directory, { recursive: true, force: true });
}
