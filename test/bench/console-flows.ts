/**
 * Measures the console's flow table in a real browser, and `ringwall flows` as a baseline, with
 * 10,000 workloads that have 50 callers each. RINGWALL_BENCH_WORKLOADS sets another count.
 */
import { createTestPerson } from "@ringwall/testkit";
import type { FlowRecord } from "@ringwall/wire";
import { launchBrowser, NO_BROWSER } from "../support/browser/browser.ts";
import { ConsoleProcess } from "../support/browser/console-process.ts";
import { startRecordedPlane } from "../support/browser/recorded-plane.ts";
import { runCommand } from "../support/cli/command.ts";
import type { Reported } from "../support/plane/operator.ts";
import { reported, tree } from "./fanout/estate.ts";
import { CALLERS, dailyRecords } from "./flows/records.ts";
import { report, reportMachine } from "./harness.ts";

const WORKLOADS = Number(process.env.RINGWALL_BENCH_WORKLOADS ?? 10_000);
const FLOWS = WORKLOADS * Math.min(CALLERS, WORKLOADS);
const TURNS = 3;
const FIRST_ROWS_TARGET_MS = 2_000;
const SLOW_MS = 300_000;

/** Each round reloads the page, so the console starts with no data. */
export async function bench(): Promise<void> {
  if (NO_BROWSER !== "") throw new Error(NO_BROWSER);
  reportMachine("console-flows");
  const workloads = reported(WORKLOADS);
  await using started = new AsyncDisposableStack();
  const { url } = started.use(await startRecordedPlane(tree(), workloads, recordsOf(workloads)));
  const reach = ["--context", await createTestPerson(url, "watcher", "observer")];
  const server = await ConsoleProcess.start(reach);
  started.defer(() => server.stop());
  const browser = await launchBrowser();
  started.defer(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.setDefaultTimeout(SLOW_MS);
  // This request stores the cookie without loading the page.
  await page.request.get(server.url, { maxRedirects: 0 });
  const reportSince = (what: string, turn: number, beganMs: number, more = {}) => {
    const ms = Math.round(performance.now() - beganMs);
    report({ bench: "console-flows", case: what, flows: FLOWS, turn, ms, ...more });
  };
  for (let turn = 1; turn <= TURNS; turn += 1) {
    const beganMs = performance.now();
    await page.goto(`${new URL(server.url).origin}/?view=flows`);
    await page.locator(".flow-table tbody tr").first().waitFor();
    reportSince("first rows", turn, beganMs, { targetMs: FIRST_ROWS_TARGET_MS });
    const total = await page.locator('.total[aria-busy="false"]').textContent();
    reportSince("all flows loaded", turn, beganMs);
    if (total !== `${FLOWS.toLocaleString("en")} flows`) throw new Error(`the page has ${total}`);
    await page.goto("about:blank");
  }
  const beganMs = performance.now();
  const { code, stdout, stderr } = await runCommand([...reach, "--json", "flows"]);
  reportSince("ringwall flows --json", 1, beganMs);
  if (code !== 0) throw new Error(`ringwall flows failed: ${stderr}`);
  const { flows } = JSON.parse(stdout) as { readonly flows: readonly unknown[] };
  if (flows.length !== FLOWS) throw new Error(`ringwall flows listed ${flows.length} flows`);
}

function* recordsOf(workloads: readonly Reported[]): Generator<FlowRecord, void, void> {
  for (const at of workloads.keys()) yield* dailyRecords(workloads, at, 1);
}
