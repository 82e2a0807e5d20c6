import type { WorkloadView } from "@ringwall/client";
import { contextFile, readContextFiles } from "@ringwall/keys";
import { notEnforcingSummary } from "../../../output/not-enforcing.ts";
import type { Paint } from "../../../output/paint.ts";
import type { Session } from "../../../session.ts";
import { devTable, LiveScreen } from "./screen.ts";
import { type DevAccess, tryCommands } from "./try-commands.ts";

/** Displays the progress and state of `ringwall dev`. */
export interface Presenter {
  /** Reports a completed startup step. */
  step(text: string): void;
  /** Reports that a child process has started. */
  started(name: string, pid: number): void;
  /** Reports an event, such as a new policy version. */
  report(text: string): void;
  /** Shows every workload's state. `waits` describes an unconfirmed commit, or is empty. */
  show(views: readonly WorkloadView[], synced: boolean, reach: DevAccess, waits: string): void;
  /** Reports that shutdown has begun. */
  stopping(): void;
}

/**
 * Picks a presenter: a live screen on a terminal, JSON lines with `--json`, otherwise plain lines.
 * `stays` is false with `--exit-when-synced`, which omits the suggested commands.
 */
export function createPresenter(session: Session, stays: boolean): Presenter {
  if (session.out.json) return new JsonPresenter(session);
  return session.out.isTerminal && stays
    ? new ScreenPresenter(session)
    : new LinePresenter(session, stays);
}

/**
 * Summarises how many workloads are SYNCED. Includes hosts that joined from outside the example,
 * although startup does not wait for them.
 */
export function syncedText(views: readonly WorkloadView[]): string {
  const count = views.filter((view) => view.state === "SYNCED").length;
  return count === views.length
    ? `every workload is SYNCED (${count})`
    : `${count} of ${views.length} ${views.length === 1 ? "workload is" : "workloads are"} SYNCED`;
}

class ScreenPresenter implements Presenter {
  readonly #session: Session;
  readonly #screen: LiveScreen;
  #hasStarted = false;
  #wasSynced = false;

  constructor(session: Session) {
    this.#session = session;
    this.#screen = new LiveScreen(session.out, () => process.stdout.rows ?? 24);
  }

  // Not shown: `ringwall status` and the logs list the processes.
  started(): void {}

  step(text: string): void {
    this.#session.out.lines([`${this.#session.out.paint.green("✓")} ${text}`]);
  }

  report(text: string): void {
    if (this.#hasStarted) this.#screen.addEvent(text);
    else this.#session.out.lines([text]);
  }

  show(views: readonly WorkloadView[], synced: boolean, reach: DevAccess, waits: string): void {
    const { paint } = this.#session.out;
    if (!this.#hasStarted) this.#session.out.lines([""]);
    this.#hasStarted = true;
    this.#wasSynced ||= synced;
    const syncSummary = syncedText(views);
    const state = synced ? paint.green(syncSummary) : paint.yellow(syncSummary);
    const title = waits === "" ? state : `${state}; ${paint.yellow(waits)}`;
    const footer = this.#wasSynced
      ? [
          "",
          "Try in a second terminal, in this directory:",
          ...tryCommands(reach, views).flatMap(({ what, command }) => [
            `  ${paint.dim(`# ${what}`)}`,
            `  ${paint.bold(command)}`,
          ]),
          paint.dim("Ctrl-C stops everything; the state stays for the next start."),
        ]
      : [];
    const heading = reach.page === undefined ? [title] : [title, pageText(reach.page, paint)];
    this.#screen.show({ heading, workloads: views, footer });
  }

  stopping(): void {
    this.#screen.close();
    this.#session.out.lines(["", "stopping agents, services and nats-server …"]);
  }
}

class LinePresenter implements Presenter {
  readonly #session: Session;
  readonly #stays: boolean;
  readonly #known = new Map<string, string>();
  #announced = false;
  #waits = "";

  constructor(session: Session, stays: boolean) {
    this.#session = session;
    this.#stays = stays;
  }

  started(): void {}

  step(text: string): void {
    this.#session.out.lines([text]);
  }

  report(text: string): void {
    // Suppress events until the first table is printed, because the table shows their result.
    if (this.#announced) this.#session.out.lines([text]);
  }

  show(views: readonly WorkloadView[], synced: boolean, reach: DevAccess, waits: string): void {
    const { out } = this.#session;
    if (waits !== "" && waits !== this.#waits) out.lines([waits]);
    this.#waits = waits;
    if (this.#announced) {
      for (const view of views) {
        const line = `${view.id} ${view.mode} version ${view.version} ${view.state}`;
        if (this.#known.get(view.id) !== line) out.lines([line]);
        this.#known.set(view.id, line);
      }
      return;
    }
    if (!synced) return;
    this.#announced = true;
    for (const view of views) {
      this.#known.set(view.id, `${view.id} ${view.mode} version ${view.version} ${view.state}`);
    }
    if (reach.page !== undefined) out.lines(["", pageText(reach.page, out.paint)]);
    out.lines(["", ...devTable(out, views), "", syncedText(views)]);
    out.lines([...notEnforcingSummary(out, views), ""]);
    if (!this.#stays) return;
    out.lines([
      "try in a second terminal, in this directory:",
      ...tryCommands(reach, views).flatMap(({ what, command }) => [`  # ${what}`, `  ${command}`]),
      "",
    ]);
  }

  stopping(): void {
    this.#session.out.lines(["stopping agents, services and nats-server"]);
  }
}

/** Formats the console link. Keep it within 80 columns, because a truncated URL is useless. */
function pageText(page: string, paint: Paint): string {
  return `In a browser: ${paint.bold(page)}`;
}

class JsonPresenter implements Presenter {
  readonly #session: Session;
  #last = "";

  constructor(session: Session) {
    this.#session = session;
  }

  started(name: string, pid: number): void {
    this.#session.out.event({ event: "process", name, pid }, () => "");
  }

  step(text: string): void {
    this.#session.out.event({ event: "step", text }, () => text);
  }

  report(text: string): void {
    this.#session.out.event({ event: "said", text }, () => text);
  }

  show(views: readonly WorkloadView[], synced: boolean, reach: DevAccess, waits: string): void {
    const workloads = views.map(({ id, mode, version, acked, state, detail, notEnforcing }) => ({
      id,
      mode,
      version: Number(version),
      acked: Number(acked),
      state,
      detail,
      notEnforcing,
    }));
    const text = JSON.stringify([workloads, waits]);
    if (text === this.#last) return;
    this.#last = text;
    const natsUrl = readContextFiles(contextFile(reach.keys)).url;
    this.#session.out.event(
      { event: "state", synced, natsUrl, context: reach.keys, page: reach.page, waits, workloads },
      () => "",
    );
  }

  stopping(): void {
    this.#session.out.event({ event: "stopping" }, () => "stopping");
  }
}
