import { join } from "node:path";
import { connectBus } from "@ringwall/bus";
import { contextFile, keysIn, readContext } from "@ringwall/keys";
import { freePort } from "@ringwall/testkit";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_BROWSER } from "../../support/browser/browser.ts";
import { ConsoleProcess } from "../../support/browser/console-process.ts";
import type { DevProcess } from "../../support/cli/dev-process.ts";
import { type OpenShop, openShop } from "./open-shop.ts";

const NOTICED_MS = 30_000;
const BACK_MS = 60_000;

/** Each test causes a real outage, and the same page must recover without a reload. */
describe.skipIf(NO_BROWSER !== "")("during an outage, the console", () => {
  let shop: OpenShop;
  let directory: string;
  let dev: DevProcess;
  let browser: Browser;
  let page: Page;

  beforeAll(async () => {
    shop = await openShop({ isSeparate: true, port: await freePort() });
    ({ directory, dev, browser, page } = shop);
    await isWell();
    // A reload would clear this marker.
    await page.evaluate(() => Object.assign(globalThis, { isSamePage: true }));
  });

  afterAll(() => shop?.[Symbol.asyncDispose]());

  async function isWell(): Promise<void> {
    await page.locator(".sentence", { hasText: "18 SYNCED; commit" }).waitFor({ timeout: BACK_MS });
    await page.locator("h1", { hasText: /No issues$/ }).waitFor({ timeout: BACK_MS });
    await page.locator(".bar").first().waitFor({ state: "detached", timeout: BACK_MS });
  }

  const bar = (text: string) =>
    page.locator(".bar", { hasText: text }).first().waitFor({ timeout: NOTICED_MS });

  async function loseStream(name: string): Promise<void> {
    const keys = join(directory, "state", "keys", "admin");
    const { url } = readContext(contextFile(keys));
    const bus = await connectBus({ url, keys: keysIn(keys), name: "outages" });
    await bus.jsm.streams.delete(name);
    await bus.close();
  }

  const isSamePage = () => page.evaluate(() => "isSamePage" in globalThis);

  function signal(name: string, what: NodeJS.Signals): void {
    const pid = dev.pids.get(name);
    if (pid === undefined) throw new Error(`${name} does not run`);
    process.kill(pid, what);
  }

  it("keeps showing the last state with its timestamp while NATS is unreachable", async () => {
    signal("nats-server", "SIGSTOP");
    try {
      await bar("NATS is unreachable");
      await bar("Showing data as of");
      expect(await page.locator(".sentence").textContent()).toContain("18 workloads: 18 SYNCED");
      expect(await page.locator(".verdict .good").count()).toBe(0);
    } finally {
      signal("nats-server", "SIGCONT");
    }
    await isWell();
    expect(await isSamePage()).toBe(true);
  });

  it("keeps the overview's panels while NATS is unreachable, and does not blame the flow-keeper", async () => {
    await page.locator(".readiness").waitFor();
    signal("nats-server", "SIGSTOP");
    try {
      await bar("NATS is unreachable");
      // This makes the page ask for the panels again.
      await page.evaluate(() => document.dispatchEvent(new Event("visibilitychange")));
      await page
        .locator(".old-panels", { hasText: "control plane is unreachable" })
        .waitFor({ timeout: BACK_MS });
      expect(await page.locator(".readiness").count()).toBe(1);
    } finally {
      signal("nats-server", "SIGCONT");
    }
    await isWell();
  });

  it("keeps showing data fetched from services while NATS is unreachable", async () => {
    await page.getByRole("link", { name: "Changes" }).click();
    const arrived = page.locator(".commits tbody tr", { hasText: /host/ }).first();
    await arrived.waitFor({ timeout: NOTICED_MS });
    signal("nats-server", "SIGSTOP");
    try {
      await bar("NATS is unreachable");
      expect(await page.locator(".note").count()).toBe(0);
      // The rollout's progress is polled, so it may be unknown by now. The commit stays.
      expect(await page.locator(".commits tbody").textContent()).toContain("the example estate");
    } finally {
      signal("nats-server", "SIGCONT");
    }
    await page.getByRole("link", { name: "Overview", exact: true }).click();
    await isWell();
  });

  it("names an unresponsive service, and shows its data as unknown", async () => {
    signal("agent-gateway", "SIGSTOP");
    try {
      await bar("The agent-gateway is not responding");
      await bar("Showing data as of");
      expect(await page.locator(".link-state").textContent()).toContain("out of date");
      const sentence = page.locator(".sentence", { hasText: "agent states are unknown" });
      await sentence.waitFor({ timeout: NOTICED_MS });
      expect(await page.locator(".verdict .good").count()).toBe(0);
    } finally {
      signal("agent-gateway", "SIGCONT");
    }
    await isWell();
    signal("renderer", "SIGSTOP");
    try {
      await bar("The renderer is not responding");
    } finally {
      signal("renderer", "SIGCONT");
    }
    await isWell();
    expect(await isSamePage()).toBe(true);
  });

  it("reports that its own process has exited, and shows the command to restart it", async () => {
    const { port: own } = shop.server;
    await shop.server.stop();
    await bar("The console has stopped");
    await bar(`console --port ${own}`);
    shop.server = await ConsoleProcess.start(dev.reach, own);
    await bar("Open the new URL that it printed");
    const another = await page.context().newPage();
    await another.goto(shop.server.url);
    await another.close();
    await isWell();
    expect(await isSamePage()).toBe(true);
  });

  it("reports a missing permission only in the affected section", async () => {
    const reach = ["--context", join(directory, "state", "keys", "monitor")];
    const monitors = await ConsoleProcess.start(reach);
    const guest = await browser.newPage();
    try {
      await guest.goto(monitors.url);
      const unknown = guest.locator(".unknown", { hasText: "may not call workload.watch" });
      await unknown.waitFor({ timeout: NOTICED_MS });
      await guest.locator(".count-list", { hasText: "SYNCED" }).waitFor({ timeout: NOTICED_MS });
      await guest.getByRole("link", { name: "Changes" }).click();
      await guest.locator(".note", { hasText: "may not call config.commits" }).waitFor();
      for (const search of ["view=workloads", "view=workloads&id=db-1"]) {
        await guest.goto(new URL(`/?${search}`, monitors.url).href);
        await guest.locator(".note", { hasText: "Permission denied" }).waitFor();
      }
    } finally {
      await guest.close();
      await monitors.stop();
    }
  });

  it("shows a banner with both recovery options while the control plane is held", async () => {
    await page.getByRole("link", { name: "Explain" }).click();
    await loseStream("rw-CONFIG");
    await bar("The control plane is held");
    await bar("hosts keep their policy");
    await bar("restore the missing stream");
    // The commit count is unknown until a keeper serves the new, empty configuration.
    await page.locator('.bar .command[data-command*="accept-state --expect-commits 0"]').waitFor();
    await dev.read("accept-state", "--expect-commits", "0");
    await dev.read("apply", "-f", "examples/shop", "--wait=60");
    await page.getByRole("link", { name: "Overview", exact: true }).click();
    await isWell();
    expect(await isSamePage()).toBe(true);
  });
});
