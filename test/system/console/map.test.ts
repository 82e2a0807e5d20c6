import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import axe from "axe-core";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_BROWSER } from "../../support/browser/browser.ts";
import { expectToFit } from "./expect-to-fit.ts";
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
    await open("by=role&everywhere=show&unused=hide");
    const shown = await shownEdges();
    const nodes = await page
      .locator(".diagram .node")
      .evaluateAll((all) => all.map((node) => node.title));
    const { groups } = await shop.dev.read("flows", "--group-by", "role,env");
    const outbound = await shop.dev.read(
      "flows",
      "--group-by",
      "role,env",
      "--outbound",
      "--not-allowed",
    );
    const wanted = new Map();
    for (const { callers, called, notAllowed } of [...groups, ...outbound.groups]) {
      const [from, to] = [callers, called].map(([name, env]) => (env ? `${name} (${env})` : name));
      const name = `${from} → ${to}`;
      if (!nodes.includes(from) || !nodes.includes(to)) continue;
      if (wanted.get(name) !== "denied") wanted.set(name, notAllowed > 0 ? "denied" : "used");
    }
    expect(wanted.get("web (prod) → api (prod)")).toBe("used");
    expect(wanted.get("web (staging) → api (staging)")).toBe("used");
    expect(wanted.get("batch (prod) → api (prod)")).toBe("denied");
    expect(shown).toEqual(wanted);
    await open("by=role");
    const withUnused = await shownEdges();
    expect(withUnused.get("10.90.14.0/28 → payments (prod)")).toBe("unused");
    expect(await page.locator(".diagram g.edge").count()).toBe(withUnused.size);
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
    await open("by=role&everywhere=show&around=api@staging");
    const cells = page.locator(".edges tr", { hasText: "corporate → api (staging)" }).locator("td");
    expect(await cells.nth(2).textContent()).toBe("443, 5432, 8000-8999/tcp, icmp");
  });

  it("drills down from a group and from an edge with the keyboard", async () => {
    await open("by=role");
    await page.locator(".diagram .node", { hasText: /^api prod/ }).press("Enter");
    await page
      .getByRole("region", { name: "Traffic to api (prod)" })
      .getByText("by env")
      .press("Enter");
    await expect.poll(async () => (await shownEdges()).get("prod → prod"), POLL).toBeDefined();
    expect(await page.getByLabel("Destinations").inputValue()).toBe("env=prod role=api");

    await open("by=role");
    await page.getByRole("button", { name: "api (staging) → payments (prod)" }).press("Enter");
    await page.locator(".panel", { hasText: "The rules deny this traffic." }).waitFor();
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
    await open("by=role&group=api@prod");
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
      await shop.dev.read("label", "batch-1", `role=${role}`, "--wait", "--override=a new job");
      const { groups } = await shop.dev.read("flows", "role=api", "--group-by", "role");
      expect(groups.filter(({ callers }) => callers[0] === "batch")).toEqual([]);
      const callersOf = async (peer) =>
        (await shop.dev.read("flows", "role=api", "--peer", peer)).flows.map(({ from }) => from);
      expect(await callersOf("role=batch")).toEqual([]);
      expect(await callersOf(`role=${role}`)).toContain("batch-1");
      await expect
        .poll(async () => (await shownEdges()).has("batch (prod) → api (prod)"), POLL)
        .toBe(false);
      await expect
        .poll(async () => (await shownEdges()).get(`${role} (prod) → api (prod)`), POLL)
        .toBe(kind);
    }
  });

  it("shows one of 50 applications with its neighbours, and steps from there", async () => {
    const apps = Array.from({ length: 50 }, (_, at) => `app${at}`);
    const documents = [];
    const hosts = ["hostname,address,app,env"];
    for (const [at, app] of apps.entries()) {
      for (const [place, env] of ["prod", "staging"].entries()) {
        const id = `${app}-${env}`;
        hosts.push(`${id},10.77.${place}.${at + 1},${app},${env}`);
        const callers = app === "app0" ? apps : [apps[at - 1], apps[(at + 7) % 50]];
        const rules = [{ peers: [`app=${callers.join("|")} env=${env}`], ports: [8080] }];
        documents.push(
          JSON.stringify({ kind: "Ruleset", name: id, scope: `app=${app} env=${env}`, rules }),
        );
      }
    }
    await writeFile(join(shop.directory, "apps.csv"), hosts.join("\n"));
    await shop.dev.read(
      "import",
      "csv",
      join(shop.directory, "apps.csv"),
      "--labels",
      "app,env",
      "--apply",
    );
    const file = join(shop.directory, "apps.yaml");
    await writeFile(file, documents.join("\n---\n"));
    await shop.dev.read("apply", file, "--override", "more applications");
    await page.setViewportSize({ width: 1440, height: 900 });
    await page.goto(`${new URL(page.url()).origin}/?view=map&by=app`);
    const centre = () => page.locator(".diagram .node.centre").getAttribute("title");
    const nodes = page.locator(".diagram .node");
    await expect
      .poll(() => page.getByLabel("Show", { exact: false }).locator("option").count(), POLL)
      .toBeGreaterThan(100);

    await page.locator(".centre select").selectOption("app20@prod");
    await expect.poll(centre, POLL).toBe("app20 (prod)");
    const neighbours = ["app0", "app13", "app19", "app20", "app21", "app27"].map(
      (app) => `${app} (prod)`,
    );
    expect((await nodes.evaluateAll((all) => all.map((node) => node.title))).sort()).toEqual(
      neighbours,
    );
    await expectToFit(page, "map-50-applications");

    await page.locator('.diagram .node[title="app0 (prod)"]').press("Enter");
    await expect.poll(centre, POLL).toBe("app0 (prod)");
    expect(await nodes.count()).toBeLessThanOrEqual(21);
    expect((await shownEdges()).size).toBeGreaterThan(49);
    await expectToFit(page, "map-hub");
    await page.goBack();
    await expect.poll(centre, POLL).toBe("app20 (prod)");
  }, 300_000);
});
