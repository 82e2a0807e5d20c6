import type { Telemetry } from "@ringwall/telemetry";
import { type ServerReport, serverProblemLines } from "@ringwall/wire";
import type { Bus } from "../connection/connect.ts";
import { type Inspection, inspectServers } from "./inspect.ts";
import { askServers, runsOf } from "./sample.ts";
import { PROBLEM_KINDS } from "./verdict.ts";

const HEALTHY_INTERVAL_MS = 30_000;
const UNHEALTHY_INTERVAL_MS = 5000;
const PROBE_INTERVAL_MS = 2000;
const READ_COMMITS_INTERVAL_MS = 3600_000;
const QUORUM_STATES = ["ok", "at-risk", "lost", "unknown"];

/**
 * Keeps a report on the servers of a NATS cluster, for the service's status, alerts and metrics. Checks
 * twice a minute, and at once when a server joins, leaves, falls silent or disables its store. Does
 * nothing on a single server.
 */
export class ServerWatch {
  readonly #bus: Bus;
  readonly #telemetry: Pick<Telemetry, "metrics" | "log">;
  readonly #stopped: AbortSignal;
  /** Every server that has had a series, which must return to 0 after it is replaced. */
  readonly #named = new Set<string>();
  #latest: { readonly report: ServerReport; readonly atMs: number } | undefined;
  /** The last inspection that read the commits, if it found nothing wrong. */
  #commits: { readonly result: Inspection; readonly atMs: number } | undefined;
  #runs = "";
  #announced = "";
  #dueMs = 0;
  #probeDueMs = Number.POSITIVE_INFINITY;
  #isChecking = false;

  constructor(bus: Bus, telemetry: Pick<Telemetry, "metrics" | "log">, stopped: AbortSignal) {
    this.#bus = bus;
    this.#telemetry = telemetry;
    this.#stopped = stopped;
  }

  /** Undefined before the first check has ended. */
  get report(): ServerReport | undefined {
    const latest = this.#latest;
    return (
      latest && {
        ...latest.report,
        ageMs: Math.min(Math.round(performance.now() - latest.atMs), 2 ** 31),
      }
    );
  }

  /** Starts a check if one is due. Call it frequently. */
  poll(): void {
    const { info } = this.#bus.nc;
    // The client has no `info` while it is disconnected. The check then finds the quorum unknown.
    if (this.#isChecking || (info === undefined ? this.#latest === undefined : !info.cluster))
      return;
    const announced = info?.connect_urls?.toSorted().join() ?? "";
    const isDue = announced !== this.#announced || performance.now() >= this.#dueMs;
    if (!isDue && performance.now() < this.#probeDueMs) return;
    this.#announced = announced;
    this.#isChecking = true;
    void (isDue ? this.#check() : this.#probe())
      // Clients ignore a report that has grown old.
      .catch(() => undefined)
      .finally(() => {
        this.#isChecking = false;
      });
  }

  /** Between checks, sends one cheap request: only the system account is told about a full disk. */
  async #probe(): Promise<void> {
    const members = this.#latest?.report.servers ?? [];
    this.#probeDueMs = Number.POSITIVE_INFINITY;
    const answers = await askServers(this.#bus, members, false);
    if (answers === undefined) return;
    const hasFault = members.some((name) => answers.get(name)?.streams === undefined);
    // A restart can be too short to count as a fault, and still bring damage.
    if (hasFault || runsOf(answers) !== this.#runs) await this.#check();
    else this.#probeDueMs = performance.now() + PROBE_INTERVAL_MS;
  }

  async #check(): Promise<void> {
    this.#dueMs = performance.now() + HEALTHY_INTERVAL_MS;
    const isRecent = performance.now() - (this.#commits?.atMs ?? 0) < READ_COMMITS_INTERVAL_MS;
    const known = isRecent ? this.#commits?.result : undefined;
    const result = await inspectServers(this.#bus, { earlier: known, signal: this.#stopped });
    const { report, commits, runs } = result;
    this.#runs = runs;
    const atMs = performance.now();
    const isHealthy = serverProblemLines(report).length === 0;
    // Damage often comes with a crash, so the commits are read again after every fault.
    if (!isHealthy || commits?.unread.length !== 0) this.#commits = undefined;
    else if (commits !== known?.commits) this.#commits = { result, atMs };
    this.#dueMs = atMs + (isHealthy ? HEALTHY_INTERVAL_MS : UNHEALTHY_INTERVAL_MS);
    this.#probeDueMs = isHealthy ? atMs + PROBE_INTERVAL_MS : Number.POSITIVE_INFINITY;
    this.#logChanges(report);
    this.#latest = { report, atMs };
    this.#updateGauges(report);
  }

  #logChanges({ problems, quorum, summary }: ServerReport): void {
    const { log } = this.#telemetry;
    const before = this.#latest?.report;
    for (const { server, kind, detail } of problems) {
      if (!before?.problems.some((each) => each.server === server && each.kind === kind))
        log.warn({ server }, detail);
    }
    if (before !== undefined && quorum !== before.quorum)
      log[quorum === "ok" ? "info" : "warn"]({}, summary);
  }

  #updateGauges({ servers, problems, quorum }: ServerReport): void {
    const { metrics } = this.#telemetry;
    for (const server of [...servers, ...problems.map((each) => each.server)])
      this.#named.add(server);
    for (const server of this.#named) {
      for (const kind of PROBLEM_KINDS) {
        const value = Number(problems.some((each) => each.server === server && each.kind === kind));
        metrics.gauge({ name: "ringwall_server_problem", value, labels: { server, kind } });
      }
    }
    for (const state of QUORUM_STATES) {
      metrics.gauge({
        name: "ringwall_quorum",
        value: Number(state === quorum),
        labels: { state },
      });
    }
  }
}
