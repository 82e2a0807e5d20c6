import type { Browser, Page } from "playwright-core";
import { statusKiB } from "../../support/process-figures.ts";
import { OLD_COMMITS } from "./installation.ts";

/** Each screen's name, its query string, and an element that it has only with its data. */
export const SCREENS = [
  ["Overview", "", ".sentence:has-text('is on every host')"],
  ["Connectivity", "view=talk&by=role", "table.matrix"],
  ["Workloads", "view=workloads", ".summary:has-text('SYNCED')"],
  ["one workload", "view=workloads&id=app-7-db-2", ".versions .version"],
  ["Changes", "view=changes", ".commit-row"],
  ["one commit", `view=changes&commit=${OLD_COMMITS}`, ".diff"],
  ["Explain", "view=ask&from=app-7-api-1&to=app-7-db-2&target=5432", ".verdict-card"],
  ["Flows", "view=flows", ".total[aria-busy='false']"],
  ["Map", "view=map&by=role", ".drawn .line"],
  ["Services", "view=services", ".services tbody tr"],
  ["one service", "view=services&id=team-0/app-0-api", ".endpoints tbody tr"],
  ["Rules", "view=rules", ".rulesets tbody tr"],
  ["one ruleset", "view=rules&id=app-7", ".ruleset-members"],
] as const;

const SLOW_MS = 120_000;

/** One tab of the console. */
export class ConsoleTab {
  readonly #browser: Browser;
  readonly #page: Page;
  readonly #origin: string;

  private constructor(browser: Browser, page: Page, origin: string) {
    this.#browser = browser;
    this.#page = page;
    this.#origin = origin;
  }

  /** `url` has the access token. */
  static async open(browser: Browser, url: string): Promise<ConsoleTab> {
    const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
    page.setDefaultTimeout(SLOW_MS);
    // This request stores the cookie without loading the page.
    await page.request.get(url, { maxRedirects: 0 });
    return new ConsoleTab(browser, page, new URL(url).origin);
  }

  /** Reloads the page, as a link from elsewhere does, so that it has no data yet. */
  async load(search: string, selector: string): Promise<void> {
    await this.#page.goto(`${this.#origin}/?${search}`);
    await this.#waitFor(selector);
  }

  /** Goes to a screen within the loaded page. */
  async visit(search: string, selector: string): Promise<void> {
    await this.#page.evaluate(
      `history.pushState(null, "", "/?${search}"); dispatchEvent(new Event("popstate"))`,
    );
    await this.#waitFor(selector);
  }

  /** Types into the filter of Workloads, and waits for the row of this workload to come first. */
  async find(id: string): Promise<void> {
    await this.#page.keyboard.press("/");
    await this.#page.keyboard.type(id);
    await this.#waitFor(`tr[data-index='0']:has-text('${id}')`);
  }

  /** Returns the CPU time of all of the browser's processes, and the memory of the largest renderer. */
  async usage(): Promise<{ readonly cpuMs: number; readonly tabMiB: number }> {
    const session = await this.#browser.newBrowserCDPSession();
    const { processInfo } = await session.send("SystemInfo.getProcessInfo");
    await session.detach();
    const sizes = processInfo
      .filter(({ type }) => type === "renderer")
      .map(({ id }) => statusKiB(id, "RssAnon") / 1024);
    const cpuS = processInfo.reduce((sum, { cpuTime }) => sum + cpuTime, 0);
    return { cpuMs: cpuS * 1000, tabMiB: Math.max(...sizes) };
  }

  async #waitFor(selector: string): Promise<void> {
    await this.#page.waitForSelector(selector, { state: "attached" });
  }
}
