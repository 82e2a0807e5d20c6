import axe from "axe-core";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_BROWSER } from "../../support/browser/browser.ts";
import type { DevProcess } from "../../support/cli/dev-process.ts";
import { readExample } from "../kernel/example.ts";
import { explainedCells } from "./explained-cells.ts";
import { type OpenShop, openShop } from "./open-shop.ts";
import { openScreen, SCREEN_NAMES } from "./screens.ts";

interface Listing {
  readonly workloads: readonly {
    readonly id: string;
    readonly mode: string;
    readonly state: string;
    readonly version: number;
  }[];
}

interface MatrixDocument {
  readonly cells: readonly (readonly { readonly pairs: number; readonly of: number }[])[];
}

interface ShownRule {
  readonly id: string;
  readonly tier: string;
  readonly action: string;
}

interface Denial {
  readonly end: string;
  readonly rule?: { readonly ruleset: string };
  readonly closedBy?: readonly string[];
}

/** Generous, because the machine may be busy. The test prints the actual latency. */
const LIVE_MS = 30_000;

describe.skipIf(NO_BROWSER !== "")("the console", () => {
  let shop: OpenShop;
  let dev: DevProcess;
  let page: Page;

  beforeAll(async () => {
    shop = await openShop();
    ({ dev, page } = shop);
  });

  afterAll(() => shop?.[Symbol.asyncDispose]());

  const textOf = (selector: string) => page.locator(selector).first().textContent();

  describe("agrees with the CLI", () => {
    it("on the Overview screen", { tags: "core" }, async () => {
      await openScreen(page, "now");
      const { agents, head } = await dev.read<{
        readonly agents: Record<string, number>;
        readonly head: { readonly sequence: number };
      }>("status");
      expect(agents).toEqual({ SYNCED: 18 });
      expect(await textOf(".sentence")).toBe(
        `18 workloads: 18 SYNCED; commit ${head.sequence} is on every host that is online.`,
      );
      await expect.poll(() => textOf("h1")).toMatch(/No issues$/);
    });

    it("on the workload list, with and without filters", async () => {
      await openScreen(page, "workloads");
      const {
        workloads: [first],
      } = await dev.read<{
        readonly workloads: readonly { addresses: readonly string[]; agent: string }[];
      }>("get", "workloads", "api-1");
      const cells = page.locator("tr[data-index]").first().locator("td");
      await expect
        .poll(async () => (await cells.allTextContents()).slice(4))
        .toEqual([
          expect.stringContaining(first?.addresses[0] ?? "?"),
          expect.stringMatching(/just now|min ago/),
          first?.agent,
        ]);
      for (const filter of ["", "role=api|web env=prod", "mode=enforced state=synced", "b-1"]) {
        await page.getByLabel("Filter").fill(filter);
        const args = filter === "" ? [] : ["--selector", filter];
        const { workloads } = await dev.read<Listing>("get", "workloads", ...args);
        await page.locator(".summary >> text=/^\\d+( of \\d+)? workloads?$/").waitFor();
        const wanted = workloads.map(({ id, mode, version, state }) =>
          [id, mode, `${version}`, state].join(" "),
        );
        await expect.poll(() => rowsOf(page)).toEqual(wanted);
      }
    });

    it("on the details of a workload", { tags: "core" }, async () => {
      await openScreen(page, "workload");
      const { evaluationOrder } = await dev.read<{
        readonly evaluationOrder: Record<"inbound" | "outbound", readonly ShownRule[]>;
      }>("get", "policy", "payments-1");
      for (const direction of ["inbound", "outbound"] as const) {
        // The console has one row for all protocols of a rule.
        const rules = new Map(
          evaluationOrder[direction].map((rule) => [rule.id.split("/")[0], rule]),
        );
        const shown = await page.locator(`.rules.${direction} td:has(.action)`).allTextContents();
        expect(shown.map((text) => text.replace(/^\W+/, ""))).toEqual(
          Array.from(rules.values(), ({ action, tier }) => `${action}${tier}`),
        );
      }
      expect(evaluationOrder.inbound[0]).toMatchObject({ action: "deny", tier: "admin" });
      const { workloads } = await dev.read<{
        readonly workloads: readonly {
          readonly labels: readonly { key: string; value: string; source: string }[];
        }[];
      }>("get", "workloads", "payments-1");
      const labels = page.locator("section", { hasText: "Labels" }).locator("tbody tr");
      expect(await labels.evaluateAll((rows) => rows.map((row) => row.textContent))).toEqual(
        workloads[0]?.labels.map(({ key, value, source }) => `${key}${value}${source}`),
      );
    });

    it("on every matrix cell, which also matches explain for each pair", {
      tags: "core",
    }, async () => {
      const keys = ["role", "env", "id"];
      const explained = explainedCells(await readExample("examples/shop", "prod"), keys);
      for (const by of keys) {
        await page.goto(`${new URL(page.url()).origin}/?view=talk&by=${by}`);
        await page.locator("table.matrix").waitFor();
        const rows = page.locator(".matrix tbody tr");
        const shown = await rows.evaluateAll((all) =>
          all.map((row) =>
            [...row.querySelectorAll("td .verdict-word")].map((cell) => cell.textContent),
          ),
        );
        const { cells } = await dev.read<MatrixDocument>("matrix", "--group-by", by);
        expect(shown).toEqual(cells.map((row) => row.map(wordOf)));
        const labels = await page
          .locator(".matrix tbody tr:not(.addresses) td button")
          .evaluateAll((all) => all.map((cell) => cell.getAttribute("aria-label") ?? ""));
        expect(new Set(labels.map((label) => label.split(",")[0]))).toEqual(explained.get(by));
      }
    });

    it.each([
      ["stg-api-1", "payments-1", "destination", "card-data"],
      ["payments-1", "web-1", "source", "payments"],
    ])("on which end denies %s to %s, and by which ruleset", async (from, to, end, ruleset) => {
      const { deniedBy } = await dev.read<{ readonly deniedBy: Denial }>(
        ...["explain", from, to, "443/tcp"],
      );
      expect([deniedBy.end, deniedBy.rule?.ruleset ?? deniedBy.closedBy?.[0]]).toEqual([
        end,
        ruleset,
      ]);
      const { origin } = new URL(page.url());
      await page.goto(`${origin}/?view=ask&from=${from}&to=${to}&target=443%2Ftcp`);
      expect(await textOf(".verdict-card .big")).toContain(`No, it is denied at the ${end}`);
      expect(await textOf(end === "source" ? ".end.outbound" : ".end.inbound")).toContain(ruleset);
      await page.goto(`${origin}/?view=talk&by=id&from=${from}&to=${to}`);
      expect(await textOf(".panel .answer")).toBe("The rules deny this traffic.");
      expect(await textOf(`.cell-rules.${end}`)).toMatch(new RegExp(`^${ruleset}.*deny`));
    });

    it("on the commit history", { tags: "core" }, async () => {
      await openScreen(page, "changes");
      const { commits } = await dev.read<{
        readonly commits: readonly { readonly sequence: number; readonly message: string }[];
      }>("history");
      expect(
        await page
          .locator(".commit-row")
          .evaluateAll((rows) =>
            rows.map((row) => [
              Number(row.querySelector("td")?.textContent),
              row.querySelector(".message")?.textContent,
            ]),
          ),
      ).toEqual(commits.map(({ sequence, message }) => [sequence, message]));
      await openScreen(page, "commit");
      const { files } = await dev.read<{ readonly files: readonly unknown[] }>("show", "1");
      expect(await page.locator(".change").count()).toBe(files.length);
      const { hops } = await dev.read<{
        readonly hops: readonly { readonly done: number; readonly of: number }[];
      }>("trace", "1");
      const steps = await page.locator(".hops .caption").allInnerTexts();
      for (const [at, { done, of }] of hops.entries()) {
        // The example's commit may be rendered before any host has joined.
        const hosts = of === 0 ? "no hosts affected" : `${done} of ${of} hosts`;
        expect(steps[at + 1]).toContain(at === hops.length - 1 ? hosts : "after ");
      }
    });

    it("on the answer to an explain query", { tags: "core" }, async () => {
      await openScreen(page, "ask");
      const asked = ["batch-1", "payments-1", "8444/tcp"] as const;
      const { allowed, nearest } = await dev.read<{
        readonly allowed: boolean;
        readonly nearest: { readonly misses: readonly { readonly reason: string }[] };
      }>("explain", ...asked);
      expect(allowed).toBe(false);
      expect(await textOf(".verdict-card .big")).toContain("No, it is denied");
      expect(await page.locator(".misses li").allInnerTexts()).toEqual(
        nearest.misses.map(({ reason }) => reason),
      );
      const { selected } = await dev.read<{ readonly selected: { readonly route: string } }>(
        ...["explain", "route", "api-1", "shop/payments"],
      );
      expect(await page.locator(".verdict-card .big").last().textContent()).toContain(
        selected.route,
      );
    });
  });

  it.each([
    ["light", 1440],
    ["dark", 390],
    ["light", 390],
    ["dark", 1440],
  ])(
    "fits the window and passes axe-core on every screen in %s mode at %i px",
    async (colorScheme, width) => {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize({ width, height: 900 });
      const all: string[] = [];
      for (const name of SCREEN_NAMES) {
        await openScreen(page, name);
        // The page's content security policy blocks foreign scripts, so axe is injected with
        // evaluate().
        await page.evaluate(axe.source);
        const violations = await page.evaluate(async () => {
          const found = await (globalThis as unknown as { axe: typeof axe }).axe.run();
          return found.violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`);
        });
        all.push(...violations.map((each) => `${name}: ${each}`));
        const pageWidth = await page.evaluate<number>("document.documentElement.scrollWidth");
        if (pageWidth > width) all.push(`${name}: the page is ${pageWidth} px wide`);
      }
      await page.emulateMedia({ colorScheme: "light" });
      await page.setViewportSize({ width: 1440, height: 900 });
      expect(all).toEqual([]);
    },
  );

  it("has no animations or transitions with prefers-reduced-motion", async () => {
    await page.emulateMedia({ reducedMotion: "reduce" });
    await openScreen(page, "now");
    const moving = await page.evaluate<number>(`
      [...document.querySelectorAll("*")].map((each) => getComputedStyle(each)).filter(
        ({ transitionDuration, animationName }) =>
          transitionDuration !== "0s" || animationName !== "none",
      ).length`);
    expect(moving).toBe(0);
    await page.emulateMedia({ reducedMotion: "no-preference" });
  });

  it("shows a label and a mode set with the CLI without a reload", { tags: "core" }, async () => {
    await openScreen(page, "workloads");
    await page.getByLabel("Filter").fill("web-1");
    const row = page.locator("tr[data-index]", {
      has: page.getByRole("link", { name: "web-1", exact: true }),
    });
    for (const [args, text] of [
      [["label", "web-1", "shelf=upper", "--wait"], "shelf=upper"],
      [["mode", "web-1", "enforced", "--wait"], "enforced"],
    ] as const) {
      const { code, stdout, stderr } = await dev.run(...args);
      expect([code, `${stdout}${stderr}`]).toMatchObject([0, expect.any(String)]);
      const acknowledged = performance.now();
      await row.filter({ hasText: text }).waitFor({ timeout: LIVE_MS });
      const tookMs = Math.round(performance.now() - acknowledged);
      process.stdout.write(`${text}: on the page ${tookMs} ms after its acknowledgement\n`);
    }
  });

  it("escapes HTML in a commit message", { tags: "core" }, async () => {
    const reason = '<img src=x onerror="document.title=1"><b>bold</b>';
    await dev.run("label", "web-2", "shelf=lower", "--wait", "--message", reason);
    await openScreen(page, "changes");
    await page.getByText(reason).first().waitFor();
    expect(await page.locator("main img, main b:not(.sign)").count()).toBe(0);
    await expect.poll(() => page.title(), { timeout: LIVE_MS }).toBe("Changes · prod · Ringwall");
  });

  it("logs no browser errors", { tags: "core" }, () => {
    expect(shop.complaints).toEqual([]);
  });
});

function rowsOf(page: Page): Promise<string[]> {
  return page.locator("tr[data-index]").evaluateAll((rows) =>
    rows.map((row) => {
      const cells = [...row.querySelectorAll("td")];
      const [, mode, version, state] = cells.map((cell) => cell.textContent ?? "");
      const words = [mode, version, state].map((text = "") => text.replace(/^\W+/, ""));
      return [row.querySelector("a")?.textContent, ...words].join(" ");
    }),
  );
}

function wordOf({ pairs, of }: { readonly pairs: number; readonly of: number }): string {
  if (of === 0) return "–";
  if (pairs === 0) return "none";
  return pairs === of ? "all" : `${pairs} of ${of}`;
}
