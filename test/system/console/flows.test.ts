import { readFile } from "node:fs/promises";
import { create } from "@bufbuild/protobuf";
import { addressBytes, DAY_S } from "@ringwall/analysis";
import type { FlowRow } from "@ringwall/client";
import { authoredRuleId } from "@ringwall/policy";
import { createTestPerson } from "@ringwall/testkit";
import { FlowAnswer, type FlowRecord, FlowRecordSchema, FlowVerdict } from "@ringwall/wire";
import axe from "axe-core";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { launchBrowser, NO_BROWSER } from "../../support/browser/browser.ts";
import { ConsoleProcess } from "../../support/browser/console-process.ts";
import { type RecordedPlane, startRecordedPlane } from "../../support/browser/recorded-plane.ts";
import { document } from "../../support/chaos/estate.ts";
import { runCommand } from "../../support/cli/command.ts";

const WORKLOADS = ["api-1", "db-1", "web-1"].map((id, at) => ({
  id,
  labels: { env: "prod", role: id.replace("-1", "") },
  addresses: [`10.0.0.${at + 1}`],
}));
const ruleOf = (name: string, role: string, port: number) => ({
  name,
  peers: [{ workloads: { role: [role] } }],
  entries: [{ protocol: "tcp", ports: [`${port}`] }],
});
const FROM_API = ruleOf("from-api", "api", 5432);
const NO_SSH = { ...ruleOf("no-ssh", "web", 22), action: "deny" as const };
const DOCUMENTS = [
  document("ruleset", "db", {
    kind: "Ruleset",
    scope: { role: ["db"] },
    rules: [FROM_API, ruleOf("discard", "db", 9)],
    outbound: [{ ...ruleOf("backup", "", 443), peers: [{ domain: "backup.example.com" }] }],
  }),
  document("ruleset", "guard", {
    kind: "Ruleset",
    tier: "admin",
    scope: { role: ["db"] },
    rules: [NO_SSH],
  }),
];
/** A host can report any text as a rule id. */
const RULE_IDS = [
  authoredRuleId("db", FROM_API, "rules"),
  authoredRuleId("guard", NO_SSH, "rules"),
  "=1+1",
];
const SCANNED_PORTS = 120;

type Seen = readonly [
  peer: string,
  port: number,
  more?: { rule?: number; deniedBy?: number; names?: string[] },
];

/** Builds a workload's record of one minute. */
function recordOf(
  workload: string,
  inbound: readonly Seen[],
  outbound: readonly Seen[],
  daysAgo = 0,
): FlowRecord {
  const nowS = Math.floor(Date.now() / 1_000) - daysAgo * DAY_S;
  const day = Math.floor(nowS / DAY_S);
  const all = [...inbound, ...outbound];
  const peers = all.map(([peer]) => WORKLOADS.find(({ id }) => id === peer));
  const flows = all.map(([peer, port, more = {}], at) => ({
    source: addressBytes(peers[at]?.addresses[0] ?? peer),
    prefixLength: 32,
    protocol: 6,
    port,
    connections: BigInt(all.length - at),
    lastUnixS: BigInt(nowS),
    answer: more.rule === undefined ? FlowAnswer.UNANSWERED : FlowAnswer.ANSWERED,
    verdict: more.rule === undefined ? FlowVerdict.NOT_ALLOWED : FlowVerdict.ALLOWED,
    ...more,
  }));
  return create(FlowRecordSchema, {
    workload,
    parties: peers.map((peer, at) => ({
      workload: peer?.id ?? "",
      labels: peer?.labels ?? {},
      // The rules treat the two holders of this address differently, so the host's verdict stays.
      others: all[at]?.[1] === 9 ? [{ workload: "db-0", labels: { role: "db" } }] : [],
    })),
    flowParties: inbound.map((_, at) => at),
    outboundFlowParties: outbound.map((_, at) => inbound.length + at),
    page: {
      day,
      id: 1n,
      parts: 1,
      ruleIds: RULE_IDS,
      fromUnixS: BigInt(nowS - 60),
      outboundFromUnixS: BigInt(nowS - 60),
      untilUnixS: BigInt(nowS),
      flows: flows.slice(0, inbound.length),
      outboundFlows: flows.slice(inbound.length),
    },
  });
}

describe.skipIf(NO_BROWSER !== "")("the Flows screen", () => {
  const started = new AsyncDisposableStack();
  const complaints: string[] = [];
  let recorded: RecordedPlane;
  let reach: readonly string[];
  let page: Page;
  let origin: string;

  beforeAll(async () => {
    const scan = Array.from({ length: SCANNED_PORTS }, (_, at): Seen => ["192.0.2.7", 1000 + at]);
    const toDb: Seen[] = [
      ["api-1", 5432, { rule: 1 }],
      ["web-1", 5432],
      ["web-1", 22, { deniedBy: 2 }],
      ["api-1", 9, { deniedBy: 3 }],
    ];
    const fromDb: Seen[] = [
      ["198.51.100.1", 443, { names: ["mirror.example.com"] }],
      ["198.51.100.2", 443, { names: ["mirror.example.com", "<img src=x>"] }],
      ["198.51.100.3", 443, { names: ["api-1"] }],
      ["198.51.100.4", 443],
      ["api-1", 443, { names: ["api.shop.example.com"] }],
    ];
    const records = [
      // The console shows no gaps before the installation. This makes the time since then a gap.
      recordOf("db-1", [], [], 2),
      recordOf("db-1", toDb, fromDb),
      recordOf("web-1", scan, [["api-1", 443, { rule: 0 }]]),
    ];
    recorded = started.use(await startRecordedPlane(DOCUMENTS, WORKLOADS, records));
    reach = ["--context", await createTestPerson(recorded.url, "watcher", "observer")];
    const server = await ConsoleProcess.start(reach);
    started.defer(() => server.stop());
    const browser = await launchBrowser();
    started.defer(() => browser.close());
    const permissions = ["clipboard-read", "clipboard-write"];
    page = await browser.newPage({ viewport: { width: 1440, height: 900 }, permissions });
    page.on("pageerror", (error) => complaints.push(String(error)));
    await page.goto(server.url);
    // The token URL redirects to the page.
    await page.getByRole("navigation", { name: "Screens" }).waitFor();
    origin = new URL(server.url).origin;
  });

  afterAll(() => started.disposeAsync());

  const open = (search: string) => page.goto(`${origin}/?${search}`);
  const rows = () => page.locator(".flow-table tbody tr");
  const shown = () =>
    rows().evaluateAll((all) =>
      all.map((row) =>
        [".from", ".to", ".port", ".state", ".rule > span", ".count"]
          .map((cell) => row.querySelector(cell)?.textContent?.replace(/^[^\w=–]/, ""))
          .concat(row.querySelector("time")?.getAttribute("datetime") ?? "")
          .join(" | "),
      ),
    );
  const rowText = ({
    from,
    to,
    target,
    verdict,
    allowedBy,
    deniedBy,
    connections,
    last,
  }: FlowRow) => {
    const decision =
      verdict === "ALLOWED"
        ? ["allowed", allowedBy ?? "–"]
        : ["would be denied", deniedBy ?? "no rule allows it"];
    return [from, to, target, ...decision, connections, last].join(" | ");
  };

  /** Runs the command that the screen offers. */
  async function runShownCommand<Result>(): Promise<Result> {
    const text = (await page.locator(".head .command").getAttribute("data-command")) ?? "";
    const words = text.slice(text.lastIndexOf(" flows")).match(/'[^']*'|\S+/g) ?? [];
    const { stdout, stderr, code } = await runCommand([
      ...reach,
      "--json",
      ...words.map((word) => word.replaceAll("'", "")),
    ]);
    expect(code, stderr).toBe(0);
    return JSON.parse(stdout) as Result;
  }

  it("lists the rows and gaps of the CLI, on two pages", async () => {
    await open("view=flows");
    const { flows, missing } = await runShownCommand<{
      flows: FlowRow[];
      missing: { workload: string; reason: string }[];
    }>();
    expect(flows).toHaveLength(SCANNED_PORTS + 4);
    expect(flows[0]).toMatchObject({ allowedBy: "db/from-api" });
    await expect.poll(shown).toEqual(flows.slice(0, 100).map(rowText));
    await page.getByRole("button", { name: "Next" }).click();
    await expect.poll(shown).toEqual(flows.slice(100).map(rowText));
    const gaps = await page.locator(".gaps").textContent();
    expect(gaps).toContain("incomplete for 3 workloads");
    expect(
      missing.filter(({ workload, reason }) => !gaps?.includes(`${workload}: ${reason}`)),
    ).toEqual([]);
  });

  it.each([
    ["selector=role%3Ddb&verdict=denied&peer=role%3Dweb&since=7d", 2],
    ["workload=web-1&peer=192.0.2.0%2F24&port=1001", 1],
    ["direction=outbound&selector=role%3Dweb", 1],
  ])("agrees with its command for %s", async (search, count) => {
    await open(`view=flows&${search}`);
    const { flows } = await runShownCommand<{ flows: FlowRow[] }>();
    expect(flows).toHaveLength(count);
    await expect.poll(shown).toEqual(flows.map(rowText));
  });

  it("shows names as text, and offers a rule by name", async () => {
    await open("view=flows&direction=outbound&selector=role%3Ddb");
    await expect
      .poll(() => rows().locator(".to").allInnerTexts())
      .toEqual([
        "mirror.example.com\n198.51.100.1 and 1 more",
        "api-1\n198.51.100.3",
        "198.51.100.4",
        "api-1\napi.shop.example.com",
      ]);
    // Only the real workload is a link.
    expect(await rows().locator(".to a").count()).toBe(1);
    expect(await rows().nth(2).textContent()).toContain("unknown no name recorded");
    await rows().first().getByRole("button", { name: "How to allow" }).click();
    expect(await page.locator(".yaml").textContent()).toContain(
      "- peers: [domain:mirror.example.com]",
    );
  });

  it("sums flows by label like --group-by", async () => {
    await open("view=flows&selector=role%3Ddb&by=env");
    const { groups } = await runShownCommand<{
      groups: { target: string; connections: number }[];
    }>();
    expect(groups).toHaveLength(3);
    await expect
      .poll(() => page.locator(".groups :is(.port, .count)").allTextContents())
      .toEqual(groups.flatMap(({ target, connections }) => [target, `${connections}`]));
  });

  it("names an invalid filter and shows no rows for it", async () => {
    await open("view=flows&port=70000");
    await page.locator(".wrong", { hasText: "not a valid port" }).waitFor();
    expect(await rows().count()).toBe(0);
  });

  it("exports every page as CSV without formulas", async () => {
    await open("view=flows");
    const [download] = await Promise.all([
      page.waitForEvent("download"),
      page.getByRole("button", { name: "Export CSV" }).click(),
    ]);
    expect(download.suggestedFilename()).toBe("flows-with-gaps.csv");
    const lines = (await readFile(await download.path(), "utf8")).trimEnd().split("\r\n");
    expect(lines).toHaveLength(1 + SCANNED_PORTS + 4);
    expect(lines[4]).toContain(
      `"api-1","db-1","10.0.0.1/32","9/tcp","would be denied","'=1+1","6"`,
    );
  });

  it("is linked from a workload, and from the denied ports of a matrix cell", async () => {
    await open("view=workloads&id=db-1");
    await page.getByRole("link", { name: "Inbound flows" }).click();
    await expect.poll(() => rows().count()).toBe(4);
    await open("view=talk&by=role&from=web&to=db");
    const ports = page.locator(".denied-ports a");
    await expect.poll(() => ports.allTextContents()).toEqual(["5432/tcp", "22/tcp"]);
    await ports.last().click();
    await expect.poll(shown).toEqual([expect.stringContaining("web-1 | db-1 | 22/tcp")]);
    await page.getByRole("button", { name: "How to allow" }).click();
    await page.locator(".panel", { hasText: "no ordinary allow rule would help" }).waitFor();
    expect(await page.locator(".yaml").count()).toBe(0);
  });

  it("passes axe-core and fits the window in both themes and widths", async () => {
    await open("view=flows&selector=role%3Ddb&row=db-1+web-1+5432%2Ftcp");
    await page.locator(".yaml").waitFor();
    await page.locator(".gaps summary").click();
    await page.evaluate(axe.source);
    await page.emulateMedia({ reducedMotion: "reduce" });
    for (const width of [390, 1440]) {
      for (const colorScheme of ["dark", "light"] as const) {
        await page.setViewportSize({ width, height: 900 });
        await page.emulateMedia({ colorScheme });
        const found = await page.evaluate(
          "axe.run().then(({ violations }) => violations.map(({ id, nodes }) => id + nodes[0].html))",
        );
        expect(found).toEqual([]);
        expect(await page.evaluate("document.documentElement.scrollWidth")).toBeLessThanOrEqual(
          width,
        );
      }
    }
  });

  it("offers YAML by keyboard that allows the flow once it is committed", async () => {
    await open("view=flows");
    await rows().first().waitFor();
    await page.keyboard.press("/");
    await page.keyboard.type("role=db");
    await page.getByLabel("Only denied or would be denied").press("Space");
    await expect.poll(() => rows().count()).toBe(3);
    await page.getByLabel("Destinations").press("ArrowDown");
    for (const key of ["ArrowDown", "ArrowUp", "Enter"]) await page.keyboard.press(key);
    await page.locator(".panel button", { hasText: "Copy YAML" }).press("Enter");
    await page.getByText("Copied").waitFor();
    const text = await page.evaluate<string>("navigator.clipboard.readText()");
    expect(await page.locator(".panel .answer").textContent()).toContain("5432/tcp for 1 pair ");
    const [, name] = /^name: (\S+)$/m.exec(text) ?? [];
    await recorded.plane.operator.commit(
      [{ path: `policy/ruleset/${name}/ruleset.yaml`, text }],
      "Allow web to reach db",
    );
    await page.locator(".panel", { hasText: "The current rules allow this flow" }).waitFor();
    const { stdout } = await runCommand([
      ...reach,
      "--json",
      "explain",
      "web-1",
      "db-1",
      "5432/tcp",
    ]);
    expect(JSON.parse(stdout)).toMatchObject({ by: "rule", rules: [{ ruleset: name }] });
    await page.keyboard.press("Escape");
    await page.locator(".panel").waitFor({ state: "detached" });
  });

  it("tells a viewer that the role may not see flows", async () => {
    const server = await ConsoleProcess.start([
      "--context",
      await createTestPerson(recorded.url, "reader", "viewer"),
    ]);
    started.defer(() => server.stop());
    await page.goto(server.url);
    await page.getByRole("link", { name: "Flows", exact: true }).click();
    await page.getByText("Your role may not see flows.").waitFor();
    expect(complaints).toEqual([]);
  });
});
