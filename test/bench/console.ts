/**
 * Measures the console's load times and memory in a real browser, with 10,000 workloads and their
 * agents and 2,000 rules in 200 documents, all on one machine. RINGWALL_BENCH_SIZES sets other
 * workload counts.
 */
import { api, type Bus } from "@ringwall/bus";
import { createTestPerson, eventually, startNats } from "@ringwall/testkit";
import type { Browser, Page } from "playwright-core";
import { launchBrowser, NO_BROWSER } from "../support/browser/browser.ts";
import { ConsoleProcess } from "../support/browser/console-process.ts";
import { document } from "../support/chaos/estate.ts";
import { ControlPlane, DELIVERY_SERVICES } from "../support/plane/control-plane.ts";
import type { Document, Reported } from "../support/plane/operator.ts";
import { statusKiB } from "../support/process-figures.ts";
import { Fleet } from "./fanout/fleet.ts";
import { agentId } from "./fanout/protocol.ts";
import { report, reportMachine } from "./harness.ts";

const SIZES = (process.env.RINGWALL_BENCH_SIZES ?? "10000").split(",").map(Number);
const DOCUMENTS = 200;
const RULES_PER_DOCUMENT = 10;
const ROLES = ["web", "api", "worker", "db", "cache", "queue", "batch", "edge"] as const;
const SITES = 12;
const SLOW_MS = 120_000;
const JOINED_MS = 600_000;
const BETWEEN_KEYS_MS = 500;
const QUESTION = `view=ask&from=${agentId(0)}&to=${agentId(1)}&target=8000%2Ftcp`;

/**
 * Script injected into the page. Records long tasks, and the time from each keystroke to its DOM
 * update.
 */
const WATCH = `
  const tasks = globalThis.tasks = [], answers = globalThis.answers = [];
  new PerformanceObserver((list) => tasks.push(...list.getEntries().map(({ duration }) => duration)))
    .observe({ type: "longtask", buffered: true });
  let typedMs = 0;
  addEventListener("input", () => { typedMs = performance.now(); }, true);
  new MutationObserver((changes) => {
    const isAnswer = changes.some(({ target }) => target.parentElement?.closest(".summary, .scroller"));
    if (typedMs === 0 || !isAnswer) return;
    answers.push(performance.now() - typedMs);
    typedMs = 0;
  }).observe(document, { subtree: true, childList: true, characterData: true });
`;

const ENFORCED = document("inventory", "enforced", {
  kind: "Inventory",
  selector: { fleet: ["all"] },
  mode: "enforced",
});

/** Runs each size on a control plane of its own. */
export async function bench(): Promise<void> {
  if (NO_BROWSER !== "") return;
  process.setMaxListeners(0);
  reportMachine("console");
  for (const workloads of SIZES) await measure(workloads);
}

async function measure(workloads: number): Promise<void> {
  const nats = await startNats();
  const plane = await ControlPlane.start({ nats, separate: DELIVERY_SERVICES });
  const fleet = new Fleet();
  let server: ConsoleProcess | undefined;
  let browser: Browser | undefined;
  try {
    await plane.operator.commit([...rulesets(), ENFORCED], "the tree");
    await plane.operator.reportAll(reported(workloads));
    await plane.ready();
    const connections = Math.max(1, Math.ceil(workloads / 40));
    await fleet.order({ kind: "start", url: nats.url, agents: workloads, connections });
    await fleet.order({ kind: "open" });
    const viewer = await createTestPerson(nats.url, "reader", "viewer");
    await everybodySynced(plane.bus, workloads);
    server = await ConsoleProcess.start(["--context", viewer]);
    browser = await launchBrowser();
    await measurePage(browser, server.url, workloads);
  } finally {
    await browser?.close();
    await server?.stop();
    fleet.stop();
    await plane.close();
    await nats.stop();
  }
}

/** Waits until every agent has the latest policy, so that the page shows no rollout in progress. */
async function everybodySynced(bus: Bus, workloads: number): Promise<void> {
  await eventually(
    "every agent has its newest policy",
    () => api(bus).call("status.convergence", {}, { timeoutMs: SLOW_MS }),
    ({ converged, acked }) => converged && acked === workloads,
    JOINED_MS,
  );
}

async function measurePage(browser: Browser, url: string, workloads: number): Promise<void> {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.setDefaultTimeout(SLOW_MS);
  await page.addInitScript({ content: WATCH });
  await page.goto(url);
  await page.locator("tr[data-index], .sentence").first().waitFor();
  const say = (what: string, value: number) =>
    report({ bench: "console", case: what, workloads, value: Math.round(value) });
  const { origin } = new URL(page.url());
  for (const [what, search, selector] of [
    ["first sentence, ms", "", ".sentence"],
    ["whole sentence, ms", "", ".sentence:has-text('is on every host')"],
    ["first rows, ms", "view=workloads", "tr[data-index] .workload"],
    ["matrix by role, ms", "view=talk&by=role", "table.matrix"],
    ["matrix by app, ms", "view=talk&by=app", "table.matrix"],
    ["answer to a question, ms", QUESTION, ".verdict-card"],
  ] as const) {
    const began = performance.now();
    await page.goto(`${origin}/?${search}`);
    await page.locator(selector).first().waitFor();
    say(what, performance.now() - began);
    say("longest task until then, ms", await longest(page, "tasks"));
  }
  await page.goto(`${origin}/?view=workloads`);
  await page.locator(".summary", { hasText: "SYNCED" }).waitFor();
  await page.keyboard.press("/");
  await page.keyboard.type("role=web", { delay: BETWEEN_KEYS_MS });
  await page.waitForTimeout(BETWEEN_KEYS_MS);
  say("from a key in the filter to its rows, ms", await longest(page, "answers"));
  say("longest task while typing, ms", await longest(page, "tasks"));
  say("memory of the tab, MiB", await rendererMiB(browser));
}

async function longest(page: Page, what: "tasks" | "answers"): Promise<number> {
  return Math.max(0, ...(await page.evaluate<number[]>(what)));
}

/** Returns the memory of the largest renderer process, which is the one of the only tab. */
async function rendererMiB(browser: Browser): Promise<number> {
  const session = await browser.newBrowserCDPSession();
  const { processInfo } = await session.send("SystemInfo.getProcessInfo");
  const sizes = processInfo
    .filter(({ type }) => type === "renderer")
    .map(({ id }) => statusKiB(id, "RssAnon") / 1024);
  return Math.max(...sizes);
}

function reported(workloads: number): readonly Reported[] {
  return Array.from({ length: workloads }, (_, at) => ({
    id: agentId(at),
    labels: {
      fleet: "all",
      app: `app-${at % DOCUMENTS}`,
      role: ROLES[Math.floor(at / DOCUMENTS) % ROLES.length] ?? "web",
      site: `site-${at % SITES}`,
    },
    addresses: [`10.${100 + (at >> 16)}.${(at >> 8) & 255}.${at & 255}`],
  }));
}

/** Builds one ruleset per application. Each rule allows one role of some application. */
function rulesets(): readonly Document[] {
  return Array.from({ length: DOCUMENTS }, (_, app) => {
    const rules = Array.from({ length: RULES_PER_DOCUMENT }, (_rule, at) => ({
      name: `from-${at}`,
      peers: [
        {
          workloads: {
            app: [`app-${(app + at * 7) % DOCUMENTS}`],
            role: [ROLES[at % ROLES.length]],
          },
        },
      ],
      entries: [{ protocol: "tcp", ports: [`${8000 + at}`] }],
    }));
    return document("ruleset", `app-${app}`, {
      kind: "Ruleset",
      scope: { app: [`app-${app}`] },
      rules,
    });
  });
}
