import axe from "axe-core";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_BROWSER } from "../../support/browser/browser.ts";
import { type OpenShop, openShop } from "./open-shop.ts";

const POLL = { timeout: 90_000, interval: 500 };

describe.skipIf(NO_BROWSER !== "")("the map", () => {
  let shop: OpenShop;
  let page: Page;

  beforeAll(async () => {
    shop = await openShop({ hasSampleTraffic: true });
    ({ page } = shop);
  });

  afterAll(() => shop?.[Symbol.asyncDispose]());

  async function open(search) {
    await page.goto(`${new URL(page.url()).origin}/?view=map&${search}`);
    await page.locator(".diagram .edge.used .line").first().waitFor({ state: "attached" });
  }

  /** Returns the table's rows as "SOURCE → DESTINATION" and their kind. */
  const shownEdges = async () =>
    new Map(
      await page
        .locator(".edges tbody tr")
        .evaluateAll((rows) => rows.map((row) => [row.cells[0].textContent, row.dataset.kind])),
    );

  it("draws the traffic that `flows --group-by` lists, and the rest of the matrix as unused", async () => {
    await open("by=role&everywhere=show");
    const shown = await shownEdges();
    const nodes = await page.locator(".diagram .node strong").allTextContents();
    const { groups } = await shop.dev.read("flows", "--group-by", "role");
    const outbound = await shop.dev.read(
      "flows",
      "--group-by",
      "role",
      "--outbound",
      "--not-allowed",
    );
    const wanted = new Map();
    for (const { callers, called, notAllowed } of [...groups, ...outbound.groups]) {
      const name = `${callers[0]} → ${called[0]}`;
      if (!nodes.includes(callers[0]) || !nodes.includes(called[0])) continue;
      if (wanted.get(name) !== "denied") wanted.set(name, notAllowed > 0 ? "denied" : "used");
    }
    expect(wanted.get("web → api")).toBe("used");
    expect(wanted.get("batch → api")).toBe("denied");
    expect(new Map([...shown].filter(([, kind]) => kind !== "unused"))).toEqual(wanted);
    expect(shown.get("10.90.14.0/28 → payments")).toBe("unused");
    expect(await page.locator(".diagram g.edge").count()).toBe(shown.size);
  });

  it.each(["by=role", "by=role&everywhere=show", "by=env"])(
    "draws every edge and group inside the picture, for %s",
    async (search) => {
      await open(search);
      for (const width of [390, 1440]) {
        await page.setViewportSize({ width, height: 900 });
        const clipped = await page.locator(".diagram svg").evaluate((svg) => {
          const frame = svg.getBoundingClientRect();
          return [...svg.querySelectorAll("g.edge, .node")].flatMap((part) => {
            const { top, right, bottom, left } = part.getBoundingClientRect();
            const isInside =
              top > frame.top && bottom < frame.bottom && left > frame.left && right < frame.right;
            return isInside ? [] : [part.textContent];
          });
        });
        expect(clipped).toEqual([]);
      }
    },
  );

  it("lists each port of an edge once", async () => {
    await open("by=role");
    const cells = page.locator(".edges tr", { hasText: "corporate → api" }).locator("td");
    expect(await cells.nth(2).textContent()).toBe("icmp; for some: 443, 5432, 8000-8999/tcp");
  });

  it("drills down from a group and from an edge with the keyboard", async () => {
    await open("by=role");
    await page.locator(".diagram .node", { hasText: /^api/ }).press("Enter");
    await page.getByRole("region", { name: "Traffic to api" }).getByText("by env").press("Enter");
    await expect.poll(async () => (await shownEdges()).get("prod → prod"), POLL).toBeDefined();
    expect(await page.getByLabel("Destinations").inputValue()).toBe("role=api");

    await open("by=role");
    await page.getByRole("button", { name: "api → payments" }).press("Enter");
    await page.locator(".panel .cell-rules li").first().waitFor();
    await page.getByRole("link", { name: "Split by env" }).press("Enter");
    await expect.poll(async () => (await shownEdges()).get("staging → prod"), POLL).toBe("denied");
    expect(await page.locator("h1").textContent()).toBe("Map");
  });

  it.each([
    ["light", 1440],
    ["dark", 390],
  ])("passes axe-core in %s mode at %i px", async (colorScheme, width) => {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 900 });
    await open("by=role&group=api");
    await page.evaluate(axe.source);
    const violations = await page.evaluate(async () =>
      (await globalThis.axe.run()).violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`),
    );
    expect(violations).toEqual([]);
    expect(shop.complaints).toEqual([]);
  });

  it("moves a relabelled workload's flows to its new group, as `flows` does", async () => {
    await open("by=role");
    for (const [role, kind] of [
      ["web", "used"],
      ["cart", "denied"],
    ]) {
      await shop.dev.read("label", "batch-1", `role=${role}`, "--wait");
      const { groups } = await shop.dev.read("flows", "role=api", "--group-by", "role");
      expect(groups.filter(({ callers }) => callers[0] === "batch")).toEqual([]);
      const callersOf = async (peer) =>
        (await shop.dev.read("flows", "role=api", "--peer", peer)).flows.map(({ from }) => from);
      expect(await callersOf("role=batch")).toEqual([]);
      expect(await callersOf(`role=${role}`)).toContain("batch-1");
      await expect.poll(async () => (await shownEdges()).has("batch → api"), POLL).toBe(false);
      await expect.poll(async () => (await shownEdges()).get(`${role} → api`), POLL).toBe(kind);
    }
  });
});
