import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import {
  type AllowDraft,
  type CommittedRule,
  groupTitle,
  type VerdictGroup,
} from "@ringwall/client";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_BROWSER } from "../../support/browser/browser.ts";
import { ROOT } from "../../support/plane/paths.ts";
import { type OpenShop, openShop } from "./open-shop.ts";
import { openScreen } from "./screens.ts";

const POLL = { timeout: 30_000 };

interface Explained {
  readonly verdict: string;
  readonly allowed: boolean;
  readonly target: string;
  readonly groups: readonly VerdictGroup[];
  readonly decidingRules: readonly CommittedRule[];
  readonly draft?: AllowDraft;
}

describe.skipIf(NO_BROWSER !== "")("Explain and Rules", () => {
  let shop: OpenShop;
  let page: Page;

  beforeAll(async () => {
    shop = await openShop();
    page = shop.page;
  });

  afterAll(() => shop?.[Symbol.asyncDispose]());

  const explain = (...question: string[]) => shop.dev.read<Explained>("explain", ...question);
  const textOf = (selector: string) => page.locator(selector).first().textContent();
  const open = (search: Record<string, string>) =>
    page.goto(`${new URL(page.url()).origin}/?${new URLSearchParams(search)}`);

  /** Asks the console and the CLI, and returns the CLI's answer if both offer the same draft. */
  async function askBoth(...question: string[]): Promise<Explained> {
    const [from = "", to = "", target = ""] = question;
    await open({ view: "ask", from, to, target });
    await page.locator(".verdict-card").waitFor();
    await page.locator(".ask .loading").waitFor({ state: "detached" });
    const answer = await explain(...question);
    const { yaml = "", obstacles = [], warnings = [] } = answer.draft ?? {};
    expect((await page.locator(".draft .yaml").allTextContents()).join("")).toBe(yaml);
    expect(await page.locator(".draft .note").allTextContents()).toEqual(
      [...obstacles, ...warnings].map((text) => text.replaceAll("`", "")),
    );
    return answer;
  }

  async function apply(yaml: string, ...more: string[]) {
    const file = join(shop.directory, "draft.yaml");
    await writeFile(file, yaml);
    return shop.dev.run("apply", "-f", file, ...more);
  }

  it("takes a bare port for TCP, and says so", async () => {
    expect((await askBoth("batch-1", "db-1", "5432")).target).toBe("5432/tcp");
    expect(await textOf(".question-note")).toContain("Assuming TCP");
    expect((await shop.dev.run("explain", "batch-1", "db-1", "5432")).stdout).toContain(
      "assuming TCP",
    );
  });

  it.each([
    ["role=api|web", "role=payments env=prod", "8444", "mixed"],
    ["10.90.0.0/16", "payments-1", "9443", "mixed"],
    ["10.90.14.0/28", "payments-1", "9443", "allowed"],
    ["payments-1", "10.20.0.0/16", "5432", "mixed"],
    ["api-1", "shop/payments", "8444", "allowed"],
    ["stg-api-1", "shop/payments", "8444", "denied"],
    ["api-1", "shop/payments", "", "allowed"],
    ["stg", "payments-1", "8444", "denied"],
  ])("groups %s → %s %s as the CLI does", async (from, to, target, verdict) => {
    const answer = await askBoth(...[from, to, target].filter(Boolean));
    expect(answer.verdict).toBe(verdict);
    expect(await page.locator(".verdict-group > summary").allTextContents()).toEqual(
      answer.groups.map(groupTitle),
    );
    expect((await textOf(".verdict-card .big"))?.includes("Yes")).toBe(verdict === "allowed");
  });

  it("meets neither expected verdict if the connections differ", async () => {
    for (const expected of ["allowed", "denied"]) {
      const question = ["role=api|web", "payments-1", "8444", "--expect-verdict", expected];
      expect((await shop.dev.run("explain", ...question)).code).toBe(1);
    }
  });

  it("does not meet --expect-verdict allowed if a workload in the prefix denies the call", async () => {
    const question = ["web-1", "10.20.4.0/24", "8444/tcp", "--expect-verdict", "allowed"];
    expect(await shop.dev.run("explain", ...question)).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/^MIXED/),
    });
  });

  it.each([
    ["web-9", "db-1", "80", "did you mean web-1"],
    ["role=nope", "db-1", "80", "workload matches"],
    ["web-1", "shop/paymnts", "80", "did you mean shop/payments"],
    ["api-1", "shop/payments", "80", "it has 8444/tcp"],
    ["cart-1", "db-3", "5432", "different IP versions"],
    ["group:nope", "db-1", "80", "no address group"],
    ["web-1", "db-1", "http", "write 5432/tcp"],
  ])("says what is wrong with %s → %s %s", async (from, to, target, help) => {
    await open({ view: "ask", from, to, target });
    expect(await textOf(".question-problem")).toContain(help);
    expect((await shop.dev.run("explain", from, to, target)).stderr).toContain(help);
  });

  it("drafts an exception to an admin rule, and leads to that rule", async () => {
    const { draft, decidingRules } = await askBoth("stg-api-1", "payments-1", "8444");
    expect(draft).toMatchObject({
      yaml: expect.stringMatching(/tier: admin\npriority: 99/),
      obstacles: [],
      warnings: expect.arrayContaining([
        expect.stringMatching(/only-production.*only an operator/),
      ]),
    });
    await page.getByRole("button", { name: "Copy YAML" }).waitFor();
    expect((await shop.dev.run("explain", "stg-api-1", "payments-1")).stdout).toContain(
      "card-data/only-production",
    );
    expect(await textOf(".deciding .yaml")).toBe(decidingRules[0]?.text);
    expect(await textOf(".deciding code")).toBe(decidingRules[0]?.scope);
    await page.getByRole("link", { name: "card-data/only-production" }).click();
    expect(await textOf(".asked-rule .yaml")).toBe(decidingRules[0]?.text);
    expect(await textOf(".ruleset-source .yaml")).toContain("# A guardrail");
    expect(await page.locator(".ruleset-members a").allTextContents()).toEqual([
      "payments-1",
      "payments-2",
    ]);
  });

  it("names a ruleset's owner", async () => {
    await open({ view: "rules", id: "card-data" });
    expect(await textOf(".ruleset-source .owner")).toContain("owner: nobody");
    await shop.dev.read("apply", "--repo", join(ROOT, "examples/shop"), "--env", "prod");
    await expect.poll(() => textOf(".ruleset-source .owner")).toContain("owner: repo shop");
  });

  it("lists the rulesets of the CLI, and finds them by a workload's address", async () => {
    await openScreen(page, "rules");
    const listed = async () =>
      (await page.locator(".rulesets tbody th a").allTextContents()).sort();
    const { rulesets } = await shop.dev.read<{ rulesets: { name: string }[] }>("get", "rulesets");
    expect(await listed()).toEqual(rulesets.map(({ name }) => name).sort());
    await page.getByRole("searchbox").fill("10.20.4.11");
    await expect.poll(listed, POLL).toEqual(["card-data", "operations", "payments"]);
  });

  it("warns of the connection test that refuses a draft", async () => {
    const { draft } = await askBoth("web-1", "payments-1", "8444");
    expect(draft?.failingTests).toEqual(["must-hold/tests[1]"]);
    expect((await apply(draft?.yaml ?? "", "--dry-run")).code).not.toBe(0);
  });

  it.each([
    ["payments-1", "web-1", "8081", 2],
    ["role=cache env=prod", "shop/payments", "8444", 2],
    ["192.0.2.0/24", "web-1", "8082/udp", 1],
    ["payments-1", "api.example.org", "443", 1],
  ])("drafts rulesets that allow %s → %s %s once applied", async (from, to, target, rulesets) => {
    const { draft } = await askBoth(from, to, target);
    expect(draft?.yaml.match(/^kind: Ruleset/gm)).toHaveLength(rulesets);
    expect(await apply(draft?.yaml ?? "")).toMatchObject({ code: 0 });
    const after = await explain(from, to, target, "--expect-verdict", "allowed");
    expect([after.verdict, after.draft]).toEqual(["allowed", undefined]);
    await expect.poll(() => textOf(".verdict-card .big"), POLL).toContain("Yes");
  });

  it("names the last commit of a rule, also after a rollback restored its text", async () => {
    const guard = (port: number) =>
      `kind: Ruleset\nname: guard\ntier: admin\nscope: role=cache\nrules: [{ name: no, action: deny, peers: [{ workloads: "*" }], entries: [tcp/${port}] }]\n`;
    await apply(guard(7));
    await apply(guard(8));
    await shop.dev.read("rollback", "--yes");
    const { commits } = await shop.dev.read<{ commits: { sequence: number }[] }>("history");
    const sequence = commits[0]?.sequence;
    await apply("kind: Service\nname: unrelated\nentries: [tcp/1]\n");
    const { decidingRules } = await askBoth("web-1", "cache-1", "7");
    expect(decidingRules).toMatchObject([{ name: "guard/no", lastCommit: { sequence } }]);
    expect((await shop.dev.run("explain", "web-1", "cache-1", "7")).stdout).toContain(
      `last changed in commit ${sequence} `,
    );
    await page
      .locator(".deciding")
      .getByRole("link", { name: `commit ${sequence}` })
      .click();
    expect(new URL(page.url()).search).toBe(`?view=changes&commit=${sequence}`);
  });

  it("shows a grant's deadline, and lists the grant as no issue", async () => {
    const allow = ["allow", "batch-1", "db-1:5433", "--for", "2h", "--message", "OPS-12"];
    const { expires } = (await shop.dev.read(...allow)).grant;
    await open({ view: "ask", from: "batch-1", to: "db-1", target: "5433/tcp" });
    await expect
      .poll(() => textOf(".verdict-card"), POLL)
      .toContain(`allowed until ${expires}, then denied`);
    await open({});
    await page.getByText("Recent changes").waitFor();
    expect(await textOf("main")).not.toContain("ringwall/workload");
  });

  it("says how to lift a quarantine", async () => {
    await shop.dev.read("quarantine", "web-2");
    const { draft } = await askBoth("web-2", "api-1", "8080");
    expect(draft).toMatchObject({
      yaml: "",
      obstacles: [expect.stringContaining("web-2 --release")],
    });
    await page.locator(".end strong a").first().click();
    expect(await textOf(".ruleset-facts .note")).toContain("quarantine of web-2");
  });

  it("shows every link of the navigation on a narrow screen", async () => {
    await page.setViewportSize({ width: 390, height: 844 });
    const edges = await page
      .locator(".top nav a")
      .evaluateAll((links) => links.map((link) => link.getBoundingClientRect().right));
    expect(Math.max(...edges)).toBeLessThanOrEqual(390);
    expect(shop.complaints).toEqual([]);
  });
});
