import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { PROBLEMS, type ProblemName } from "@ringwall/problems";
import { freePort } from "@ringwall/testkit";
import type { Page } from "playwright-core";
import { expect } from "vitest";
import { launchBrowser } from "../../../support/browser/browser.ts";
import { ConsoleProcess } from "../../../support/browser/console-process.ts";
import { ControlPlane, type PlaneOptions } from "../../../support/plane/control-plane.ts";

export const WAIT = { timeout: 90_000, interval: 300 };

/** The problems whose remedy depends on the case. */
const OWN_REMEDIES: readonly ProblemName[] = [
  "server-fault",
  "held",
  "service-down",
  "journals",
  "alert-delivery",
  "kept",
];

const TONES = { critical: "bad", warning: "warn", notice: "quiet" } as const;

export type Place = "status" | "check" | "doctor" | "console" | "alert";

export interface Expectation {
  /** What the alert's subjects mention, if that differs. */
  readonly inAlert?: string;
  /** What `status --check` mentions, if that differs. */
  readonly inCheck?: string;
  /** The places that cannot show the problem, each with the reason. */
  readonly except?: Partial<Record<Place, string>>;
}

interface Notification {
  readonly event: string;
  readonly status: string;
  readonly subjects: unknown;
}

/** A real control plane with every place that shows problems: the CLI, a console and an alert sink. */
export class Places implements AsyncDisposable {
  /** Ends what a test has started, before the control plane. */
  readonly started: AsyncDisposableStack;
  readonly plane: ControlPlane;
  readonly page: Page;
  /** The URL of a receiver that accepts every alert. */
  readonly sinkUrl: string;
  readonly #received: readonly Notification[];
  readonly #asMonitor: readonly string[];

  private constructor(
    parts: Pick<Places, "started" | "plane" | "page" | "sinkUrl">,
    received: readonly Notification[],
    asMonitor: readonly string[],
  ) {
    this.started = parts.started;
    this.plane = parts.plane;
    this.page = parts.page;
    this.sinkUrl = parts.sinkUrl;
    this.#received = received;
    this.#asMonitor = asMonitor;
  }

  /** Starts everything, and commits the sink `all`. */
  static async start(options: PlaneOptions = {}): Promise<Places> {
    await using starting = new AsyncDisposableStack();
    const received: Notification[] = [];
    const receiver = createServer(async (request, response) => {
      const body = await json(request).catch(() => undefined);
      if (body !== undefined) received.push(body as Notification);
      response.writeHead(204).end();
    });
    const port = await freePort();
    await once(receiver.listen(port, "127.0.0.1"), "listening");
    starting.defer(() => void receiver.close().closeAllConnections());

    const sender = options.separate ? "version-keeper" : "control-plane";
    const own = options.settings?.[sender];
    const alerts = { RINGWALL_ALERT_HOSTS: `127.0.0.1:${port}`, RINGWALL_ALERT_DELAY_MS: "500" };
    const settings = {
      ...options.settings,
      [sender]: { ...own, environment: { ...alerts, ...own?.environment } },
    };
    const plane = starting.use(await ControlPlane.start({ ...options, settings }));
    const sinkUrl = `http://127.0.0.1:${port}/`;
    const sink = JSON.stringify({ kind: "AlertSink", name: "all", url: sinkUrl });
    await plane.must(["apply", "-f", "-", "--env", "prod"], sink);

    const reach = async (role: string) => {
      const folder = join(plane.directory, role);
      const keys = ["--keys", plane.nats.keysOf(""), "--out", folder];
      await plane.must(["operator", "add", role, "--role", role, ...keys]);
      return ["--nats-url", options.url ?? plane.nats.url, "--context", folder];
    };
    const served = await ConsoleProcess.start(await reach("viewer"));
    starting.defer(() => served.stop());
    const browser = await launchBrowser();
    starting.defer(() => browser.close());
    const page = await browser.newPage();
    await page.goto(served.url);
    const asMonitor = await reach("monitor");
    return new Places({ started: starting.move(), plane, page, sinkUrl }, received, asMonitor);
  }

  /**
   * Waits until each place that the catalogue names shows the problem, with its severity, and with
   * `mention` among its words. No critical problem may exist, unless this one is critical.
   */
  async expectProblem(name: ProblemName, mention: string, more: Expectation = {}): Promise<void> {
    const type = PROBLEMS[name];
    const { inAlert = mention, inCheck = mention, except = {} } = more;
    const shows = (place: Place) => !(place in except) && (type.shownBy ?? place) === place;
    if (shows("status")) {
      // Only the remedy tells the problems of one topic apart.
      const remedy = OWN_REMEDIES.includes(name) ? "→" : `→ ${type.remedy}`;
      const missing = async () => {
        const lines = await this.#statusTopic(type.topic);
        // A `status` that cannot read the store names the cause, and leaves the remedy to `doctor`.
        const advice = lines.startsWith("error:") ? "→" : remedy;
        return [mention, advice].flatMap((text) =>
          lines.includes(text) ? [] : `"${text}" in: ${lines}`,
        );
      };
      await expect.poll(missing, WAIT).toEqual([]);
    }
    if (shows("doctor")) {
      const verdict = type.severity === "critical" ? "fail" : "warn";
      await expect.poll(() => this.#doctorLines(verdict), WAIT).toContain(mention);
    }
    if (shows("console")) {
      const kind = this.page.locator(`.kind.${TONES[type.severity]}`, { hasText: type.title });
      const texts = () => this.page.locator(".needs li", { has: kind }).allTextContents();
      await expect.poll(async () => (await texts()).join("\n"), WAIT).toContain(mention);
    }
    if (type.alert !== undefined && !("alert" in except))
      await expect.poll(() => this.#firing(type.alert), WAIT).toContain(inAlert);
    if (!("check" in except)) {
      const wanted =
        type.severity === "critical"
          ? { code: 6, stdout: expect.stringContaining(inCheck) }
          : { code: 0 };
      await expect.poll(() => this.check(), WAIT).toMatchObject(wanted);
    }
  }

  /** Waits until no place shows any problem but notices and `lasting`, such as `file-backend`. */
  async expectHealthy(...lasting: ProblemName[]): Promise<void> {
    const titles = lasting.map((name) => PROBLEMS[name].title);
    const shown = async () => {
      const kinds = await this.page.locator(".needs .kind:not(.quiet)").allTextContents();
      return kinds.filter((kind) => !titles.includes(kind.slice(1)));
    };
    await expect.poll(shown, WAIT).toEqual([]);
    const code = lasting.some((name) => PROBLEMS[name].severity === "critical") ? 6 : 0;
    await expect.poll(() => this.check(), WAIT).toMatchObject({ code });
    const remedies = [...lasting, "unmatched" as const].map((name) => PROBLEMS[name].remedy);
    const advice = async () => {
      const { stdout } = await this.plane.ringwall(["status"]);
      return (stdout.match(/(?<=^ +→ ).*/gm) ?? []).filter((line) => !remedies.includes(line));
    };
    await expect.poll(advice, WAIT).toEqual([]);
  }

  /** Runs `status --check` with the monitor role. */
  check() {
    return this.plane.ringwall([...this.#asMonitor, "status", "--check"]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.started.disposeAsync();
  }

  /** Returns the lines of one topic, or the error of a `status` that fails. */
  async #statusTopic(topic: string): Promise<string> {
    const { code, stdout, stderr } = await this.plane.ringwall(["status"]);
    if (code !== 0) return stderr;
    const topics = topic === "configuration" ? "(configuration|convergence)" : topic;
    return stdout.match(new RegExp(`^${topics} .*(\\n .*)*`, "gm"))?.join("\n") ?? "";
  }

  async #doctorLines(wanted: string): Promise<string> {
    const { stdout } = await this.plane.ringwall(["doctor", "--json"]);
    const checks: Record<string, string>[] = JSON.parse(stdout).checks;
    return checks
      .filter(({ verdict, todo }) => verdict === wanted && todo !== "")
      .map(({ subject, found }) => `${subject} ${found}`)
      .join("\n");
  }

  #firing(wanted: string | undefined): string {
    const last = this.#received.findLast(({ event }) => event === wanted);
    return last?.status === "firing" ? JSON.stringify(last.subjects) : "";
  }
}
