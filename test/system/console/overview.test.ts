import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { freePort } from "@ringwall/testkit";
import axe from "axe-core";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_BROWSER } from "../../support/browser/browser.ts";
import { ConsoleProcess } from "../../support/browser/console-process.ts";
import { runCommand } from "../../support/cli/command.ts";
import { ServiceProcess } from "../../support/plane/service-process.ts";
import { type OpenShop, openShop } from "./open-shop.ts";

interface UnusedRules {
  readonly rules: readonly { readonly rule: string; readonly status: string }[];
  readonly sample: boolean;
}

interface Flows {
  readonly flows: readonly { readonly connections: number }[];
}

const WAIT = { timeout: 60_000 };

describe.skipIf(NO_BROWSER !== "")("the Overview screen with sample traffic", () => {
  let shop: OpenShop;
  let page: Page;

  beforeAll(async () => {
    shop = await openShop({ hasSampleTraffic: true });
    page = shop.page;
    await page.locator(".readiness li").first().waitFor();
  });

  afterAll(() => shop?.[Symbol.asyncDispose]());

  const group = (name: string) => page.locator(".readiness li", { hasText: name });

  it("labels the traffic as sample data, as the CLI does", async () => {
    await page.getByRole("region", { name: "Sample data" }).waitFor();
    const { stderr } = await runCommand(["flows", "role=cache", ...shop.dev.reach]);
    expect(stderr).toMatch(/^sample data: /);
  });

  it("lists the same unused rules as the CLI", async () => {
    const names = [
      "operations/ping-from-the-office",
      "payments/settlement-callback",
      "web/from-the-office",
    ];
    expect(await shop.dev.read<UnusedRules>("flows", "--unused-rules")).toMatchObject({
      rules: names.map((rule) => ({ rule, status: "unused" })),
      sample: true,
    });
    expect(await page.locator(".unused-rules .rule-name").allTextContents()).toEqual(names);
  });

  it("calls no rule unused if the window is longer than the record", async () => {
    const { rules } = await shop.dev.read<UnusedRules>("flows", "--unused-rules", "--since=12d");
    expect(rules.map(({ status }) => status)).toEqual(["unknown", "unknown", "unknown"]);
  });

  it("gives a group the verdict of `ringwall mode`", async () => {
    for (const [role, text, verdict] of [
      ["cart", "Safe", "safe"],
      ["api", "Not safe", "unsafe"],
    ] as const) {
      const row = group(`shop / prod / ${role}`);
      expect(await row.locator(".state").textContent()).toContain(text);
      const command = await row.locator(".command").getAttribute("data-command");
      const [, selector = "", count = ""] =
        /mode '(.+)' enforced --expect (\d+)/.exec(command ?? "") ?? [];
      const args = [
        "mode",
        selector,
        "enforced",
        "--expect",
        count,
        "--dry-run",
        "--override=a preview",
      ];
      expect(await shop.dev.read(...args)).toMatchObject({ seen: { verdict } });
    }
  });

  it("counts the denied connections that the CLI lists", async () => {
    const list = (...more: string[]) =>
      shop.dev.read<Flows>("flows", "--not-allowed", "--since=7d", ...more);
    const numbers = (texts: readonly string[]) =>
      texts.map((text) => Number(text.replaceAll(",", "")));
    // The counts grow every minute, so both sides are read again until they are of the same minute.
    const differences = async () => {
      const flows = (await Promise.all([list(), list("--outbound")])).flatMap((each) => each.flows);
      await page.reload();
      await page.locator(".top-denied td").first().waitFor();
      const counts = flows.map(({ connections }) => connections).sort((a, b) => b - a);
      const top = numbers(await page.locator(".top-denied td:nth-child(3)").allTextContents());
      const titles = await page
        .locator(".chart li")
        .evaluateAll((bars) => bars.map((bar) => bar.getAttribute("title")));
      const daily = numbers(titles.join(" ").match(/[\d,]+(?= denied| would)/g) ?? []);
      const sum = (all: readonly number[]) => all.reduce((a, b) => a + b, 0);
      return [sum(daily) - sum(counts), ...top.map((count, at) => count - (counts[at] ?? 0))];
    };
    await expect.poll(differences, WAIT).toEqual(new Array(11).fill(0));
  });

  it("has no axe findings and does not scroll sideways", async () => {
    const folder = process.env.RINGWALL_SCREENSHOTS;
    if (folder !== undefined) await mkdir(folder, { recursive: true });
    await page.evaluate(axe.source);
    for (const colorScheme of ["dark", "light"] as const) {
      for (const width of [390, 1440]) {
        await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
        await page.setViewportSize({ width, height: 900 });
        if (folder !== undefined) {
          await page.screenshot({
            path: join(folder, `overview-${colorScheme}-${width}.png`),
            fullPage: true,
          });
        }
        expect(await page.evaluate("axe.run().then(({ violations }) => violations)")).toEqual([]);
        expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(width);
      }
    }
  });

  it("follows a commit that enforces a group", async () => {
    const production = page.locator(".progress li", { hasText: "shop / prod" });
    expect(await production.textContent()).toContain("6 of 15 enforced");
    await shop.dev.read("mode", "cart-1", "enforced", "-m", "Enforce the cart");
    await production.getByText("7 of 15 enforced").waitFor(WAIT);
    await group("shop / prod / cart").waitFor({ state: "detached", ...WAIT });
    await page.locator(".earlier-commits li").waitFor(WAIT);
  });

  it("opens a denied flow on the Flows screen by keyboard", async () => {
    await page.locator(".top-denied a", { hasText: "stg-api-1 → payments-1" }).first().focus();
    await page.keyboard.press("Enter");
    await page.locator("h1", { hasText: "Flows" }).waitFor();
    await page.getByText("card-data/only-production").first().waitFor();
    expect(shop.complaints).toEqual([]);
  });

  it("says once that the example is not enforcing, and warns of a real host that is not", async () => {
    await page.goto(shop.server.url);
    await page.getByRole("region", { name: "Not enforcing" }).waitFor(WAIT);
    expect(await page.getByText(/not enforcing/i).count()).toBe(1);
    for (const command of [["status"], ["get", "workloads"], ["doctor"]]) {
      const { stdout } = await shop.dev.run(...command);
      expect(stdout.match(/.*not enforcing.*/g)).toEqual([expect.stringMatching(/^[^!].*example/)]);
    }

    const token = await shop.dev.run("token", "create", "--id", "host-1");
    await using started = new AsyncDisposableStack();
    const agent = new ServiceProcess({
      service: "agent",
      name: "host-1",
      args: ["--workload", "host-1", "--state-dir", join(shop.directory, "host-1")],
      environment: { RINGWALL_JOIN: token.stdout.trim() },
      logFile: join(shop.directory, "host-1.log"),
      httpPort: await freePort(),
    });
    started.defer(() => agent.stop());
    agent.start();
    await shop.dev.shows("host-1", (all) => all.some(({ id }) => id === "host-1"));
    await shop.dev.read("mode", "host-1", "enforced", "--expect-closed=1", "--no-wait");
    const issue = page.locator(".needs li", { hasText: "Not enforcing" });
    await issue.getByText("--backend nftables").waitFor(WAIT);
    await issue.getByRole("link", { name: "host-1" }).click();
    await page.locator(".figures .mode", { hasText: "not enforcing" }).waitFor(WAIT);
    await page.getByText(/^All other traffic is allowed too: the agent only/).waitFor(WAIT);
  });

  it("shows a viewer the progress, and nothing that comes from flows", async () => {
    const [keys, folder] = [join(shop.directory, "state", "keys"), join(shop.directory, "viewer")];
    await shop.dev.read("operator", "add", "viewer", "--keys", keys, "--out", folder);
    const server = await ConsoleProcess.start(["--context", folder]);
    const viewer = await shop.browser.newPage();
    try {
      await viewer.goto(server.url);
      await viewer.getByText("Your role may not see flows.").waitFor(WAIT);
      expect(await viewer.locator(".tile h2").allTextContents()).toEqual([
        "Enforcement by application",
      ]);
    } finally {
      await viewer.close();
      await server.stop();
    }
  });
});
