import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_BROWSER } from "../../support/browser/browser.ts";
import { type OpenShop, openShop } from "./open-shop.ts";
import { openScreen, SCREEN_NAMES } from "./screens.ts";

/** Runs in the page. */
function isInWindow(element: Element): boolean {
  const { left, right, top, bottom } = element.getBoundingClientRect();
  const { innerWidth, innerHeight } = globalThis;
  return right > 0 && bottom > 0 && left < innerWidth && top < innerHeight;
}

/** More than the number of tab stops before any target on any screen. */
const TABS_MAX = 80;

describe.skipIf(NO_BROWSER !== "")("the console by keyboard alone", () => {
  let shop: OpenShop;
  let page: Page;

  beforeAll(async () => {
    shop = await openShop();
    page = shop.page;
  });

  afterAll(() => shop?.[Symbol.asyncDispose]());

  const press = async (...keys: readonly string[]) => {
    for (const key of keys) await page.keyboard.press(key);
  };

  // The calendar button of a date field is not the field itself, and draws its own outline.
  const focused = () => page.locator(":focus, input:focus-within");

  async function tabTo(selector: string): Promise<void> {
    await page.locator(selector).first().waitFor();
    for (let tabs = 0; tabs < TABS_MAX; tabs += 1) {
      if ((await page.locator(selector).and(focused()).count()) > 0) return;
      await press("Tab");
    }
    throw new Error(`no Tab leads to ${selector}`);
  }

  it("Overview: lists the SYNCED workloads", async () => {
    await press("1");
    await tabTo(".count-list a");
    await press("Enter");
    await page.locator(".summary", { hasText: "18 workloads" }).waitFor();
    expect(await page.getByLabel("Filter").inputValue()).toBe("state=SYNCED");
  });

  it("Workloads: opens a workload and shows the peers of a rule", async () => {
    await press("3", "/");
    await page.keyboard.type("role=db-primary|db-replica env=prod");
    await page.locator(".summary", { hasText: "3 of 18" }).waitFor();
    await press("ArrowDown", "ArrowDown", "Enter");
    await page.locator("h1", { hasText: "db-2" }).waitFor();
    await tabTo(".rules summary");
    await press("Enter");
    expect(await page.locator(".rules details[open] .names").textContent()).toMatch(/\w+-1/);
    await press("Escape");
    await page.getByLabel("Filter").waitFor();
  });

  it("Connectivity: shows the rule behind a matrix cell", async () => {
    await press("2");
    await tabTo(".matrix td button");
    const name = () => focused().getAttribute("aria-label");
    for (let steps = 0; steps < 20 && !(await name())?.startsWith("api to payments"); steps += 1) {
      await press("ArrowRight");
    }
    const found = await name();
    expect(found).toMatch(/^api to payments: 4 of 6, 8444\/tcp/);
    await press("Enter");
    await page.locator(".cell-rules", { hasText: "payments/from-api-and-cart" }).waitFor();
    await press("Escape");
    await page.locator(".panel").waitFor({ state: "detached" });
    await expect.poll(name).toBe(found);
  });

  it("Connectivity: filters the matrix by source", async () => {
    await press("2", "/");
    await page.keyboard.type("role=db-primary env=prod");
    const field = page.getByRole("searchbox", { name: "Sources" });
    expect(await field.inputValue()).toBe("role=db-primary env=prod");
    await expect.poll(() => page.locator(".matrix tbody tr").count()).toBe(1);
    await press("Escape");
  });

  it("Changes: shows the diff of a commit", async () => {
    await press("4");
    await tabTo(".commits tbody tr");
    await press("Enter");
    await tabTo("main details summary");
    await press("Enter");
    await page.locator("details[open] .diff .added").first().waitFor();
  });

  it("Explain: shows the verdict for a connection", async () => {
    await press("5", "/");
    await page.keyboard.type("web-1");
    await press("Tab");
    await page.keyboard.type("db-1");
    await press("Tab");
    await page.keyboard.type("5432/tcp");
    await page.locator(".verdict-card", { hasText: "No, it is denied" }).waitFor();
  });

  it("Rules: opens a ruleset and returns to the list", async () => {
    await press("Escape", "9", "/");
    await page.keyboard.type("card");
    await tabTo(".rulesets tbody a:text-is('card-data')");
    await press("Enter");
    await page.locator(".ruleset-source", { hasText: "only-production" }).waitFor();
    await press("Escape");
    await page.locator(".rulesets").waitFor();
  });

  it("Connectivity: keeps a tab stop when a filter removes the focused column", async () => {
    await openScreen(page, "talk");
    await tabTo(".matrix td button");
    await press(...Array(5).fill("ArrowRight"));
    await page.getByRole("searchbox", { name: "Destinations" }).fill("role=db-primary env=prod");
    await expect.poll(() => page.locator(".matrix thead th").count()).toBe(2);
    await tabTo(".matrix td button");
  });

  it.each(["Escape", "Back"])("%s returns to a list as it was left", async (way) => {
    await page.setViewportSize({ width: 1280, height: 500 });
    await openScreen(page, "workloads");
    await press("/");
    await page.keyboard.type("env=prod");
    await page.locator(".summary", { hasText: "of 18" }).waitFor();
    await press("ArrowDown", "End");
    await page.locator("tr:focus", { hasText: "web-2" }).waitFor();
    const scrolled = () => page.locator(".scroller").evaluate((each) => each.scrollTop);
    const before = await scrolled();
    expect(before).toBeGreaterThan(0);
    await press("Enter");
    await page.locator(".versions").waitFor();
    await expect
      .poll(() => page.title(), { timeout: 30_000 })
      .toBe("web-2 · Workloads · prod · Ringwall");
    if (way === "Back") await page.goBack();
    else await press("Escape");
    await page.locator("tr:focus", { hasText: "web-2" }).waitFor();
    expect(await page.getByLabel("Filter").inputValue()).toBe("env=prod");
    await expect.poll(scrolled).toBe(before);
  });

  describe.each([390, 1280])("at %i px", (width) => {
    beforeAll(() => page.setViewportSize({ width, height: 800 }));

    it("Map: shows the panel of the last edge, and returns to its row", async () => {
      await openScreen(page, "map");
      const last = page.locator(".edges button").last();
      await last.focus();
      await press("Enter");
      await page.locator(".panel .cell-rules").waitFor();
      await expect.poll(() => page.locator(".panel h2").evaluate(isInWindow)).toBe(true);
      await press("Escape");
      await last.and(focused()).waitFor();
      await expect.poll(() => last.evaluate(isInWindow)).toBe(true);
    });

    it.each(SCREEN_NAMES)("Tab reaches each control of %s, and shows it", async (name) => {
      await openScreen(page, name);
      await page.locator(".loading").waitFor({ state: "detached" });
      await page.locator(".skip").focus();
      const faults: string[] = [];
      for (let tabs = 0; tabs < 400 && (await focused().count()) > 0; tabs += 1) {
        const fault = await focused().evaluate((element) => {
          element.setAttribute("data-reached", "");
          const { outlineStyle, boxShadow } = getComputedStyle(element);
          const isPlain = outlineStyle === "none" && boxShadow === "none";
          return isPlain && element.matches(":focus") ? element.outerHTML : "";
        });
        if (fault !== "") faults.push(`no outline: ${fault}`);
        if (!(await focused().evaluate(isInWindow))) faults.push(await focused().innerHTML());
        await press("Tab");
        if ((await page.locator(".skip:focus").count()) > 0) break;
      }
      // Arrow keys reach the other cells of a matrix and the other rows of a list.
      const missed = page
        .locator(
          ":is(a, button, input, select, summary):not([data-reached], [tabindex='-1']):visible",
        )
        .and(page.locator(":not(:disabled)"));
      faults.push(...(await missed.evaluateAll((all) => all.map((each) => each.outerHTML))));
      expect(faults).toEqual([]);
      expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(width);
    });
  });

  it("opens and closes the list of keyboard shortcuts", async () => {
    await press("Escape", "1", "?");
    await page.locator("dialog[open]", { hasText: "Escape" }).waitFor();
    await press("Escape");
    await page.locator("dialog[open]").waitFor({ state: "detached" });
  });
});
